import { EMPTY_BYTES, nodeId, Prng, pureKernels, type RangeId, rangeId } from '@holdfast/io';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { EntryKind, type Ready } from '@holdfast/raft';
import { SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { SetClock } from '../../../testing/set-clock.ts';
import { HybridClock } from '../../base/time/hybrid-clock.ts';
import { NodeLog } from '../../log/node-log.ts';
import { RecoveredGroup } from '../../log/recovered-group.ts';
import { appliedMarkId, encodeAppliedMark } from '../../range/state/applied-mark.ts';
import { CommandBuilders } from '../../log/commands/command-builders.ts';
import { NodeTime } from '../../base/time/node-time.ts';
import { UNPACED } from '../../range/state/indexes/paced-work.ts';
import { FailedEntries } from '../../range/failed-entries.ts';
import { RangeLayout } from '../../range/range-layout.ts';
import { META_RANGE } from '../../range/bootstrap.ts';
import { handshakeSelf } from '../../base/peers/handshake-self.ts';
import { DEFAULT_SETTINGS } from '../../base/settings.ts';
import { keepBases, type OpenedReplicas, openReplicas } from './recovery.ts';
import { alignWithTree } from '../../range/open-replica.ts';
import { encodeLockKey } from '../../base/tree-keys.ts';
import { testMark } from '../../../testing/test-mark.ts';

function groupOf(commit: number, ...terms: readonly number[]): RecoveredGroup {
  const group = new RecoveredGroup();
  group.hardState = { term: 4, vote: 0, commit };
  group.append(terms.map((term, i) => ({ index: i + 1, term, kind: EntryKind.normal, data: EMPTY_BYTES })));
  return group;
}

describe('alignWithTree', () => {
  it('does not take an old leader’s entries for committed because their replacement was lost', () => {
    // Entries 2 .. 9 of term 4 and the news that 8 is committed were handed out together; the entries were lost.
    const group = groupOf(8, 2, 2, 2);
    alignWithTree(group, testMark({ index: 1, term: 2, revision: 1 }));
    expect(group.hardState).toEqual({ term: 4, vote: 0, commit: 1 });
    expect(group.lastIndex).toBe(3);
  });

  it('starts the log behind what the tree holds and the log does not', () => {
    const group = groupOf(1, 2, 2);
    alignWithTree(group, testMark({ index: 5, term: 5, revision: 1 }));
    expect(group.hardState).toEqual({ term: 5, vote: 0, commit: 5 });
    expect(group.lastIndex).toBe(5);
  });
});

/** What a node finds in its directory when it starts. */
class Directory {
  readonly disk = new SimDisk({ seed: 1 });
  readonly #nodes: number;

  constructor(nodes = 1) {
    this.#nodes = nodes;
  }

  async start(treeName = 'tree'): Promise<{
    readonly tree: Tree;
    readonly log: NodeLog;
    readonly opened: Awaited<ReturnType<typeof openReplicas>>;
  }> {
    const { disk } = this;
    const tree = await Tree.open({ disk, directory: `/data/${treeName}` });
    const { log, groups } = await NodeLog.open({
      disk,
      directory: '/data/log',
      hardStateDirectory: '/data/hard-state',
      kernels: pureKernels,
    });
    const clock = new SetClock();
    const time = new NodeTime(clock);
    const parts = {
      clock,
      tree,
      self: handshakeSelf(
        { clusterId: '0'.repeat(32), nodeId: nodeId(1), address: 'a:1' },
        { diskId: 1, epoch: 1 },
      ),
      settings: DEFAULT_SETTINGS,
      random: new Prng(1),
      hybridClock: new HybridClock(time),
      time,
      observer: {},
      builders: new CommandBuilders(),
      failedEntries: new FailedEntries({ content: {}, update: async () => undefined }, tree),
      layout: new RangeLayout(),
      pacing: UNPACED,
    };
    const founders = Array.from({ length: this.#nodes }, (_, i) => ({
      id: nodeId(i + 1),
      address: `a:${i + 1}`,
    }));
    const opened = await openReplicas(parts, log, groups, founders);
    keepBases(log, opened.replicas);
    return { tree, log, opened };
  }
}

async function persist(log: NodeLog, range: RangeId, index: number, term: number): Promise<void> {
  const entries = [{ index, term, kind: EntryKind.normal, data: EMPTY_BYTES }];
  const ready: Ready = {
    softState: undefined,
    messages: [],
    snapshot: undefined,
    hardState: { term, vote: 0, commit: 0 },
    entries,
    messagesAfterPersist: [],
    committed: [],
    readStates: [],
    readsDropped: [],
    snapshotsNeeded: [],
    mustSync: true,
  };
  log.append(range, ready);
  await new Promise<void>((resolve, reject) => {
    log.commit((error) => (error === undefined ? resolve() : reject(error)));
  });
}

it('a node whose tree is ahead of its log starts again and again, whatever is appended in between', async () => {
  const directory = new Directory();
  const lastOf = ({ replicas }: OpenedReplicas): number | undefined =>
    replicas.get(META_RANGE)?.log.lastIndex();
  const first = await directory.start();
  await persist(first.log, META_RANGE, 1, 1);
  // A quorum of others had entries 2 .. 5; they were applied and flushed, and the power went.
  const batch = new WriteBatch();
  batch.mark(appliedMarkId(META_RANGE), encodeAppliedMark(testMark({ index: 5, term: 1, revision: 9 })));
  first.tree.apply(batch);
  await first.tree.flush();
  await first.tree.close();
  await first.log.close();
  const second = await directory.start();
  expect(lastOf(second.opened)).toBe(5);
  await persist(second.log, META_RANGE, 6, 1);
  await second.tree.close();
  await second.log.close();
  expect(lastOf((await directory.start()).opened)).toBe(6);
});

it('a node keeps the log of a range whose creation a snapshot has skipped, and refuses one without its tree', async () => {
  const directory = new Directory(3);
  const first = await directory.start();
  const right = rangeId(99);
  await persist(first.log, right, 1, 1);
  await first.tree.close();
  await first.log.close();
  const { opened, tree, log } = await directory.start();
  expect([...opened.unborn].map(([range, { lastIndex }]) => [range, lastIndex])).toEqual([[right, 1]]);
  await tree.close();
  await log.close();
  await expect(directory.start('lost')).rejects.toThrow('the log holds entries of range 99');
});

it('a node starts although the locks of a range are damaged, and waits for a copy of the range', async () => {
  const directory = new Directory(3);
  const first = await directory.start();
  const batch = new WriteBatch();
  batch.put(encodeLockKey(META_RANGE, new Uint8Array(16)), 9, new Uint8Array(500));
  first.tree.apply(batch);
  await first.tree.flush();
  await first.tree.close();
  await first.log.close();
  const tables = directory.disk.files('/data/tree').filter(({ path }) => path.endsWith('.sst'));
  for (const { inode } of tables) inode.flipBit(100, 1);
  const { replicas } = (await directory.start()).opened;
  const meta = replicas.get(META_RANGE);
  expect([meta?.applier.isStuck, meta?.completeRevision]).toEqual([true, 0]);
});
