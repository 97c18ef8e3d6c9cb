import { DISK_KINDS } from '@holdfast/encryption/testing';
import { type Disk, nodeId, Prng, pureKernels, randomInteger, type RangeId, rangeId } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { type Entry, EntryKind, type HardState, type Ready } from '@holdfast/raft';
import { runLengthCodec, SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { NodeLog, type NodeLogOptions } from './node-log.ts';
import { RecoveredGroup } from './recovered-group.ts';

function readyOf(work: { readonly hardState?: HardState; readonly entries?: readonly Entry[] }): Ready {
  return {
    softState: undefined,
    messages: [],
    snapshot: undefined,
    hardState: work.hardState,
    entries: work.entries ?? [],
    messagesAfterPersist: [],
    committed: [],
    readStates: [],
    readsDropped: [],
    snapshotsNeeded: [],
    mustSync: true,
  };
}

function open(disk: Disk, options: Partial<NodeLogOptions> = {}) {
  return NodeLog.open({
    disk,
    directory: '/log',
    hardStateDirectory: '/hard-state',
    kernels: pureKernels,
    segmentBytes: 2048,
    codec: runLengthCodec,
    ...options,
  });
}

function commit(log: NodeLog): Promise<void> {
  return new Promise((resolve, reject) => {
    log.commit((error) => (error === undefined ? resolve() : reject(error)));
  });
}

/** What one group's log must hold, kept the dumb way. */
interface Model {
  hardState: HardState;
  base: number;
  entries: Entry[];
}

function sameEntries(group: RecoveredGroup, model: Model): boolean {
  const expected = model.entries.slice(group.baseIndex);
  return (
    group.entries.length === expected.length &&
    group.entries.every((entry, i) => entry.term === expected[i].term && entry.index === expected[i].index)
  );
}

function samePromise({ hardState }: RecoveredGroup, model: Model): boolean {
  return hardState.term === model.hardState.term && hardState.vote === model.hardState.vote;
}

function sameCommit({ hardState }: RecoveredGroup, model: Model): boolean {
  return hardState.commit === model.hardState.commit;
}

/** After a restart one group goes on alone, and every segment of the life before is dropped. */
async function forgetsNothingOfQuietGroups(
  disk: Disk,
  log: NodeLog,
  groups: ReadonlyMap<RangeId, RecoveredGroup>,
  label: string,
): Promise<void> {
  const busy = rangeId(1);
  let last = groups.get(busy)?.lastIndex ?? 0;
  const term = (groups.get(busy)?.hardState.term ?? 0) + 1;
  for (const [id, group] of groups) {
    const lastTerm = group.entries.at(-1)?.term;
    if (lastTerm !== undefined) log.compacted(id, group.lastIndex, lastTerm);
  }
  last++;
  const entries = [{ index: last, term, kind: EntryKind.normal, data: new Uint8Array(10) }];
  log.append(busy, readyOf({ hardState: { term, vote: 0, commit: 0 }, entries }));
  await commit(log);
  log.dropSegments();
  await log.close();
  const { groups: again } = await open(disk);
  for (const [id, group] of groups) {
    if (id === busy) continue;
    expect(again.get(id)?.hardState, `${label}, quiet group ${id}`).toEqual(group.hardState);
    expect(again.get(id)?.lastIndex, `${label}, quiet group ${id}`).toBe(group.lastIndex);
  }
}

describe('NodeLog', () => {
  it('drops no segment that a group under way has written to, whenever it checks', async () => {
    const isWhole = async (): Promise<boolean> => {
      let log: NodeLog | undefined;
      const disk = new SimDisk({ seed: 1, onOperation: () => log?.dropSegments() });
      ({ log } = await open(disk));
      const id = rangeId(1);
      for (let index = 1; index <= 20; index++) {
        const entry = { index, term: 1, kind: EntryKind.normal, data: new Uint8Array(600) };
        log.append(id, readyOf({ entries: [entry] }));
      }
      await commit(log);
      await log.close();
      log = undefined;
      return open(disk).then(
        ({ groups }) => groups.get(id)?.entries.length === 20,
        () => false,
      );
    };
    expect(await isWhole()).toBe(true);
  });

  it('names the groups that keep the oldest segment, and drops it when they let go', async () => {
    const { log } = await open(new SimDisk({ seed: 1 }));
    const [idle, busy] = [rangeId(1), rangeId(2)];
    const entry = (index: number): Entry => ({
      index,
      term: 1,
      kind: EntryKind.normal,
      data: new Uint8Array(600),
    });
    log.append(idle, readyOf({ entries: [entry(1)] }));
    for (let index = 1; index <= 20; index++) {
      log.append(busy, readyOf({ entries: [entry(index)] }));
      await commit(log);
    }
    const full = log.diskBytes;
    expect(full).toBeGreaterThan(4 * 2048);
    log.compacted(busy, 20, 1);
    log.dropSegments();
    await commit(log);
    expect(log.pinning()).toEqual([[idle, 1]]);
    expect(log.diskBytes).toBeGreaterThanOrEqual(full);
    log.compacted(idle, 1, 1);
    expect(log.pinning()).toEqual([]);
    log.dropSegments();
    await log.close();
    expect(log.diskBytes).toBeLessThanOrEqual(2 * 2048);
  });

  it.each(DISK_KINDS)(
    'recovers every group as acknowledged, after a power loss at any moment, with segments dropped, on a disk that is $kind',
    async ({ mount }) => {
      for (let seed = 1; seed <= scaled(210); seed++) {
        const random = new Prng(seed);
        const disk = new SimDisk({ seed, crashAfter: randomInteger(random, 1, 150) });
        const groups: RangeId[] = [rangeId(1), rangeId(2), rangeId(3)];
        const acknowledged = new Map<RangeId, Model>();
        const written = new Map<RangeId, Model>();
        for (const group of groups) {
          const empty = (): Model => ({ hardState: { term: 0, vote: 0, commit: 0 }, base: 0, entries: [] });
          acknowledged.set(group, empty());
          written.set(group, empty());
        }
        try {
          const buggify = (point: string): boolean => point === 'compress-now' && random.nextU32() % 4 > 0;
          const { log } = await open(await mount(disk), {
            buggify,
            ...(seed <= 150 && { codec: undefined }),
          });
          for (let step = 0; step < 80; step++) {
            for (const group of groups) {
              if (randomInteger(random, 0, 2) === 0) continue;
              const model = written.get(group)!;
              const term = model.hardState.term + randomInteger(random, 0, 1);
              const first = Math.max(model.base + 1, model.entries.length + 1 - randomInteger(random, 0, 2));
              const entries = Array.from({ length: randomInteger(random, 0, 4) }, (_, i): Entry => ({
                index: first + i,
                term,
                kind: 0,
                data: new Uint8Array(randomInteger(random, 0, 200)),
              }));
              const hardState: HardState = { term, vote: nodeId(1 + (term % 3)), commit: model.base };
              log.append(group, readyOf({ hardState, entries }));
              model.hardState = hardState;
              if (entries.length > 0) model.entries = [...model.entries.slice(0, first - 1), ...entries];
            }
            await commit(log);
            for (const group of groups) {
              const { hardState, base, entries } = written.get(group)!;
              acknowledged.set(group, { hardState, base, entries: [...entries] });
            }
            if (step % 5 === 4) {
              for (const group of groups) {
                const model = written.get(group)!;
                if (model.entries.length === 0) continue;
                model.base = Math.max(model.base, model.entries.length - 3);
                if (model.base > 0) log.compacted(group, model.base, model.entries[model.base - 1].term);
              }
              log.dropSegments();
            }
          }
        } catch {
          // The power loss.
        }
        const survivor = await mount(disk.crash());
        const { log, groups: recovered } = await open(survivor);
        for (const group of groups) {
          const found = recovered.get(group) ?? new RecoveredGroup();
          // What the last, unacknowledged commit wrote may be there in part, record by record.
          const candidates = [acknowledged.get(group)!, written.get(group)!];
          const label = `seed ${seed}, group ${group}`;
          for (const same of [samePromise, sameCommit]) {
            expect(
              candidates.some((model) => same(found, model)),
              `${label}, ${same.name}`,
            ).toBe(true);
          }
          expect(
            candidates.some((model) => sameEntries(found, model)),
            label,
          ).toBe(true);
          expect(found.baseIndex, label).toBeLessThanOrEqual(written.get(group)!.base);
        }
        await forgetsNothingOfQuietGroups(survivor, log, recovered, `seed ${seed}`);
      }
    },
  );

  it('distinguishes the first replica of its group from later ones, also after a restart', async () => {
    const disk = new SimDisk({ seed: 1 });
    const [voter, holder, removed] = [1, 2, 3].map(rangeId);
    const groups = [voter, holder, removed];
    const hardState = { term: 1, vote: nodeId(2), commit: 0 };
    const entries = [{ index: 1, term: 1, kind: EntryKind.normal, data: new Uint8Array(1_500) }];
    let { log } = await open(disk);
    const areFirst = (): readonly boolean[] => groups.map((group) => log.blankGroup(group).isFirstReplica);
    expect(areFirst()).toEqual([true, true, true]);
    for (const group of groups) log.append(group, readyOf({ hardState }));
    for (const group of [holder, removed]) log.append(group, readyOf({ entries }));
    log.forget(removed);
    await commit(log);
    // The second restart reads only the beginning of a later segment.
    for (let restart = 0; restart < 2; restart++) {
      expect(areFirst()).toEqual([true, false, false]);
      await log.close();
      ({ log } = await open(disk));
      expect(areFirst()).toEqual([true, false, false]);
      log.compacted(holder, 1, 1);
      log.append(holder, readyOf({ entries: [{ ...entries[0], index: 2 }] }));
      await commit(log);
      log.dropSegments();
    }
    await log.close();
  });

  it('keeps a segment whose commit is still in progress', async () => {
    const timers: (() => void)[] = [];
    const disk = new SimDisk({ seed: 1, timer: { schedule: (_, task) => void timers.push(task) } });
    const step = async (): Promise<void> => {
      for (let i = 0; i < 20; i++) await Promise.resolve();
      timers.shift()?.();
    };
    const run = async <T>(work: Promise<T>): Promise<T> => {
      let settled = false;
      const mark = (): void => void (settled = true);
      work.then(mark, mark);
      for (let i = 0; i < 1_000 && !settled; i++) await step();
      expect(settled).toBe(true);
      return work;
    };
    const group = rangeId(1);
    const entry = (index: number): Entry => ({ index, term: 1, kind: 0, data: new Uint8Array(600) });
    const { log } = await run(open(disk, { codec: undefined }));
    log.append(group, readyOf({ entries: [entry(1)] }));
    await run(commit(log));
    log.compacted(group, 1, 1);
    for (let i = 0; i < 12; i++) log.append(group, readyOf({ entries: [entry(i + 2)] }));
    const first = log.diskBytes;
    const committing = commit(log);
    // In the middle of a commit over several segments.
    for (let i = 0; i < 1_000 && log.diskBytes < first + 2 * 2048; i++) await step();
    expect(log.diskBytes).toBe(first + 2 * 2048);
    log.dropSegments();
    await run(committing);
    await run(log.close());
    const { groups } = await run(open(disk));
    expect(groups.get(group)?.entries.map(({ index }) => index)).toEqual(
      Array.from({ length: 12 }, (_, i) => i + 2),
    );
  });
});

describe('a compressed NodeLog', () => {
  const SEGMENT_BYTES = 64 * 1024;
  const GROUPS = [rangeId(1), rangeId(2)];
  const random = new Prng(1);
  const sparse = (): Uint8Array =>
    Uint8Array.from({ length: 3000 }, (_, i) => (i % 500 === 0 ? random.nextU32() : 0));
  const noise = (): Uint8Array => Uint8Array.from({ length: 3000 }, () => random.nextU32());

  /** Each commit has one entry of both groups. */
  async function written(commits: number, dataOf: (index: number) => Uint8Array, isEnabled = true) {
    const disk = new SimDisk({ seed: 1 });
    const { log } = await open(disk, {
      segmentBytes: SEGMENT_BYTES,
      ...(!isEnabled && { codec: undefined }),
    });
    const entries: Entry[] = [];
    for (let index = 1; index <= commits; index++) {
      const entry = { index, term: 1, kind: EntryKind.normal, data: dataOf(index) };
      entries.push(entry);
      for (const group of GROUPS) log.append(group, readyOf({ entries: [entry] }));
      await commit(log);
    }
    await log.close();
    const again = await open(disk, { segmentBytes: SEGMENT_BYTES });
    await again.log.close();
    for (const group of GROUPS) expect(again.groups.get(group)?.entries).toEqual(entries);
    return { disk, log, recovered: again.log };
  }

  it('needs fewer segments, and counts the original bytes, also after a restart', async () => {
    const plain = await written(20, sparse, false);
    const { log, recovered } = await written(20, sparse);
    expect([plain.log.diskBytes, log.diskBytes]).toEqual([2 * SEGMENT_BYTES, SEGMENT_BYTES]);
    for (const { uncompressedBytes } of [log, recovered]) {
      expect(uncompressedBytes - SEGMENT_BYTES).toBeGreaterThan(20 * 2 * 2900);
    }
  });

  it('ends a segment that stands for four times its size', async () => {
    const { log } = await written(100, sparse);
    expect(log.diskBytes).toBeGreaterThanOrEqual(
      Math.ceil((100 * 2 * 3000) / (4 * SEGMENT_BYTES)) * SEGMENT_BYTES,
    );
  });

  it('keeps the order around values that do not compress, and around large ones', async () => {
    const { log } = await written(40, (index) => {
      if (index === 30) return new Uint8Array(300 * 1024);
      return index <= 3 ? noise() : sparse();
    });
    expect(log.uncompressedBytes).toBeGreaterThan(log.diskBytes);
  });

  it('stays readable without a codec until compression is enabled, and names the codec afterwards', async () => {
    const without = { segmentBytes: SEGMENT_BYTES, codec: undefined };
    await expect(open((await written(2, sparse, false)).disk, without)).resolves.toBeDefined();
    await expect(open((await written(2, sparse)).disk, without)).rejects.toThrow('LZ4');
  });
});
