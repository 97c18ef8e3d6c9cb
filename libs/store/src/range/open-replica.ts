import { assert, type RangeId } from '@holdfast/io';
import { CorruptionError, type Tree } from '@holdfast/lsm';
import type { Pacing } from '@holdfast/expression';
import { createConfState, type HardState, Raft } from '@holdfast/raft';
import { GroupLog } from '../log/group-log.ts';
import { RecoveredGroup } from '../log/recovered-group.ts';
import { type AppliedMark, appliedMarkId, decodeAppliedMark } from './state/applied-mark.ts';
import { ClosedKeyspaces } from './state/closed-keyspaces.ts';
import { CommandReader } from '../log/commands/command-reader.ts';
import type { CommandBuilders } from '../log/commands/command-builders.ts';
import type { RangeDescriptor } from './state/descriptor.ts';
import type { FailedEntries } from './failed-entries.ts';
import type { RangeLayout } from './range-layout.ts';
import { Replica } from './replica.ts';
import { StateMachine } from './state/state-machine.ts';
import { META_RANGE } from './bootstrap.ts';
import { COMMAND_VERSION_MIN } from '../base/format-version.ts';
import type { NodeContext } from '../base/node-context.ts';

/** The state of a range before its first entry, equal on all replicas. */
export const INITIAL_MARK: AppliedMark = {
  index: 0,
  term: 0,
  revision: 1,
  commandVersion: COMMAND_VERSION_MIN,
  timeMs: 0,
};

/** Common parameters of all replicas of a node. */
export interface ReplicaParts extends Pick<
  NodeContext,
  'tree' | 'self' | 'settings' | 'random' | 'clock' | 'hybridClock' | 'time' | 'observer'
> {
  readonly builders: CommandBuilders;
  readonly failedEntries: FailedEntries;
  /** Divides the work of all ranges on their indexes into turns of the event loop. */
  readonly pacing: Pacing;
  readonly layout: RangeLayout;
}

/** A replica without state or configuration: from the leader of the range it accepts only a snapshot. */
export function openBlankReplica(
  parts: ReplicaParts,
  range: RangeId,
  group: RecoveredGroup = new RecoveredGroup(),
): Replica {
  const nowhere = new Uint8Array(0);
  const bounds = { start: nowhere, end: nowhere };
  const descriptor = {
    id: range,
    ...bounds,
    generation: 0,
    conf: createConfState([]),
    confRevision: 0,
    closed: ClosedKeyspaces.NONE,
    indexes: [],
  };
  alignWithTree(group, INITIAL_MARK);
  return makeReplica(parts, descriptor, group, INITIAL_MARK);
}

/** The applied position of a range that the tree has. */
export function readAppliedMark(tree: Pick<Tree, 'mark'>, range: RangeId): AppliedMark {
  const bytes = tree.mark(appliedMarkId(range));
  assert(bytes !== undefined, 'a range that the tree knows has a mark');
  return decodeAppliedMark(bytes);
}

/** The replica of a range that the tree has. */
export function openReplica(
  parts: ReplicaParts,
  descriptor: RangeDescriptor,
  group: RecoveredGroup = new RecoveredGroup(),
): Replica {
  const { tree, hybridClock, time } = parts;
  const applied = readAppliedMark(tree, descriptor.id);
  if (group.baseIndex > applied.index) {
    const detail = `range ${descriptor.id} is applied up to ${applied.index}, its log begins behind ${group.baseIndex}`;
    const advice =
      'If `tree` was replaced by an older copy, put the right one back. Otherwise replace the node, or restore a backup if it is the only one';
    const problem = `the tree is older than the log allows: ${detail}. ${advice}`;
    throw new CorruptionError('manifest', 'tree', 0, problem);
  }
  hybridClock.observe(applied.revision);
  time.observe(applied.timeMs);
  alignWithTree(group, applied);
  return makeReplica(parts, descriptor, group, applied);
}

function makeReplica(
  parts: ReplicaParts,
  descriptor: RangeDescriptor,
  group: RecoveredGroup,
  applied: AppliedMark,
): Replica {
  const { tree, hybridClock, time, observer } = parts;
  for (const entry of group.entries) {
    if (entry.kind !== 0 || entry.data.length === 0) continue;
    const { lastRevision, timeMs } = new CommandReader(entry.data);
    hybridClock.observe(lastRevision);
    time.observe(timeMs);
  }
  const log = new GroupLog({
    hardState: group.hardState,
    conf: descriptor.conf,
    baseIndex: group.baseIndex,
    baseTerm: group.baseTerm,
    entries: group.entries,
  });
  const raft = new Raft(
    {
      id: parts.self.nodeId,
      group: descriptor.id,
      isFirstReplica: group.isFirstReplica,
      electionTicks: parts.settings.electionTicks,
      heartbeatTicks: parts.settings.heartbeatTicks,
      applied: applied.index,
      // Changes of the map are rare and should be visible on all nodes at once.
      commitNotice: descriptor.id === META_RANGE ? 'at-once' : 'deferred',
      clock: hybridClock,
      mayLead: () => time.mayLead && replica.mayCampaign,
      buggify: parts.settings.buggify,
    },
    log,
    parts.random,
  );
  observer.recovered?.(descriptor.id, {
    hardState: group.hardState,
    applied: applied.index,
    last: log.lastIndex(),
    lastTerm: log.term(log.lastIndex()) ?? 0,
    conf: descriptor.conf,
  });
  const { buggify } = parts.settings;
  const replica: Replica = new Replica({
    raft,
    log,
    stateMachine: new StateMachine(tree, descriptor.id, {
      pacing: parts.pacing,
      ...(observer.wrote !== undefined && { wrote: observer.wrote.bind(observer, descriptor.id) }),
    }),
    admission: { tree, pacing: parts.pacing },
    buggify,
    descriptor,
    applied,
    clock: hybridClock,
    observer,
    builders: parts.builders,
    layout: parts.layout,
    failedEntries: parts.failedEntries,
  });
  return replica;
}

/**
 * The tree can be ahead of the log: a committed entry was applied and flushed here before the log of this node had
 * synced it. The log then ends before it, or still has the entry of another leader at that index. The state of the tree
 * is committed, so the log starts after it.
 *
 * Only applied entries count as committed, and those that other records prove. The stored commit index can refer to
 * entries that were lost in the crash; it would then commit entries of an earlier leader.
 */
export function alignWithTree(group: RecoveredGroup, applied: AppliedMark): void {
  if (group.termAt(applied.index) !== applied.term) group.rebase(applied.index, applied.term);
  const { term, vote } = group.hardState;
  const lastTerm = group.entries.at(-1)?.term ?? group.baseTerm;
  const knownTerm = Math.max(term, lastTerm, applied.term);
  const aligned: HardState = {
    term: knownTerm,
    vote: knownTerm === term ? vote : 0,
    commit: Math.max(applied.index, group.committed),
  };
  group.hardState = aligned;
}
