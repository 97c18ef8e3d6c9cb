import { assert, type RangeId } from '@holdfast/io';
import { CorruptionError, type Tree, WriteBatch } from '@holdfast/lsm';
import type { Pacing } from '@holdfast/query';
import { confStateOf, type HardState, Raft } from '@holdfast/raft';
import { wallMsOfRevision } from '../time/hybrid-clock.ts';
import { GroupLog } from '../log/group-log.ts';
import type { NodeLog } from '../log/node-log.ts';
import { RecoveredGroup } from '../log/recovered-group.ts';
import {
  type AppliedMark,
  appliedMarkOf,
  decodeAppliedMark,
  descriptorMarkOf,
  encodeAppliedMark,
  isAbsorbedMark,
  isRemovalMark,
  rangeOfDescriptorMark,
  timeOf,
} from '../range/applied-mark.ts';
import { ClosedKeyspaces } from '../range/closed-keyspaces.ts';
import { CommandReader } from '../command/command-reader.ts';
import { COMMAND_VERSION_MAX, type CommandVersion } from '../command/command.ts';
import type { CommandBuilders } from '../command/command-builders.ts';
import { decodeDescriptor, encodeDescriptor, type RangeDescriptor } from '../range/descriptor.ts';
import type { RangeLayout } from '../range/range-layout.ts';
import { createsRange } from '../split/splitting.ts';
import { Replica } from '../range/replica.ts';
import { StateMachine } from '../range/state-machine.ts';
import { membershipTreeKey, type Member, storedMembership } from '../membership/roster.ts';
import {
  bootstrapMembership,
  bootstrapRanges,
  DEFAULT_KEYSPACE,
  META_RANGE,
} from '../membership/bootstrap.ts';
import { canaryOf } from '../faults/canary.ts';
import { encodeKeyspace, keyspaceKey } from '../membership/catalog.ts';
import type { NodeContext } from '../node/node-context.ts';

/** The state of a range before its first entry, equal on all replicas. */
const INITIAL_MARK: AppliedMark = { index: 0, term: 0, revision: 1 };
const INITIAL_REVISION = 1;

/** Common parameters of all replicas of a node. */
export interface ReplicaParts extends Pick<
  NodeContext,
  'tree' | 'self' | 'settings' | 'random' | 'clock' | 'hybridClock' | 'time' | 'observer'
> {
  readonly builders: CommandBuilders;
  /** Divides the work of all ranges on their indexes into turns of the event loop. */
  readonly pacing: Pacing;
  readonly layout: RangeLayout;
}

/** The replicas of a node after a restart. */
export interface OpenedReplicas {
  readonly replicas: Map<RangeId, Replica>;
  /**
   * Logs of ranges that were created here by a split, which is not in the tree. It is applied again from the log of the
   * divided range, unless a snapshot has replaced that: then the range gets one, too.
   */
  readonly unborn: ReadonlyMap<RangeId, RecoveredGroup>;
}

/**
 * Creates the replicas from the tree and the log. In a new directory, writes the initial state first.
 *
 * @param founders the nodes of a new cluster; undefined for a joining node, which gets its ranges from the others
 * @throws CorruptionError when the log shows that the tree has had ranges that are missing: it was lost.
 */
export async function openReplicas(
  parts: ReplicaParts,
  log: Pick<NodeLog, 'forget'>,
  groups: ReadonlyMap<RangeId, RecoveredGroup>,
  founders: readonly Member[] | undefined,
): Promise<OpenedReplicas> {
  const { tree } = parts;
  let descriptors = readDescriptors(tree);
  finishRemovals(parts, log, groups);
  if (descriptors.length === 0 && groups.size === 0 && founders !== undefined) {
    descriptors = bootstrapRanges(founders, parts.settings.splits);
    await writeInitialState(tree, founders, descriptors, parts.settings.commandVersion);
  }
  const known = new Set(descriptors.map(({ id }) => id));
  // A replica that waited for its first snapshot has only votes in the log.
  const unborn = new Map([...groups].filter(([range, { lastIndex }]) => !known.has(range) && lastIndex > 0));
  for (const [range, { baseIndex }] of unborn) {
    // The tree had the range when its log was compacted.
    if (known.size === 0 || baseIndex > 0) {
      const detail = `the log holds entries of range ${range} but the tree does not know it`;
      throw new CorruptionError('manifest', 'tree', 0, detail);
    }
    proveCreation(groups, range);
  }
  const replicas = new Map<RangeId, Replica>();
  for (const descriptor of descriptors) {
    const replica = openReplica(parts, descriptor, groups.get(descriptor.id));
    await replica.applier.readState();
    replicas.set(descriptor.id, replica);
  }
  return { replicas, unborn };
}

/**
 * Finds the entry that creates a range. Only a range that exists on this node gets entries, so it was applied here
 * before them, and is committed. It is applied again without waiting for a leader: until then, the entries of the new
 * range could not be used, although they may count for its quorum.
 */
function proveCreation(groups: ReadonlyMap<RangeId, RecoveredGroup>, range: RangeId): void {
  for (const group of groups.values()) {
    const creation = group.entries.find(({ kind, data }) => kind === 0 && createsRange(data, range));
    if (creation === undefined) continue;
    group.committed = Math.max(group.committed, creation.index);
    return;
  }
}

/** The node stopped after it had deleted the data of a replica, and before it had deleted its log. */
function finishRemovals(
  { tree, observer }: ReplicaParts,
  log: Pick<NodeLog, 'forget'>,
  groups: ReadonlyMap<RangeId, RecoveredGroup>,
): void {
  for (const mark of tree.markedGroups()) {
    const range = rangeOfDescriptorMark(mark);
    if (range === undefined || !isRemovalMark(tree.mark(mark)!)) continue;
    const group = groups.get(range);
    // The mark of a range that was merged stays.
    if (isAbsorbedMark(tree.mark(mark)) && (group?.lastIndex ?? 0) === 0) continue;
    log.forget(range);
    group?.clear();
    observer.removed?.(range);
  }
}

/**
 * Records where the log of each group begins. For a tree that was ahead of the log, this position has changed: without
 * a new base, the next entries would follow a gap, and the next recovery would reject them.
 */
export function keepBases(log: NodeLog, replicas: ReadonlyMap<RangeId, Replica>): void {
  for (const [range, replica] of replicas) {
    const base = replica.log.firstIndex() - 1;
    const term = replica.log.term(base);
    assert(term !== undefined, 'the log of a group knows the term in front of it');
    log.compacted(range, base, term);
  }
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
    conf: confStateOf([]),
    confRevision: 0,
    closed: ClosedKeyspaces.NONE,
    indexes: [],
  };
  alignWithTree(group, INITIAL_MARK);
  return makeReplica(parts, descriptor, group, INITIAL_MARK);
}

/** Descriptors are marks of the tree, so they become durable together with the data. */
export function readDescriptors(tree: Tree): readonly RangeDescriptor[] {
  const descriptors: RangeDescriptor[] = [];
  for (const mark of tree.markedGroups()) {
    if (rangeOfDescriptorMark(mark) === undefined || isRemovalMark(tree.mark(mark)!)) continue;
    const descriptor = decodeDescriptor(tree.mark(mark)!);
    assert(descriptor !== undefined, 'a stored descriptor is readable');
    descriptors.push(descriptor);
  }
  return descriptors;
}

/**
 * Flushed before the node serves anything. So a directory without descriptors is either new or has lost its tree, and
 * the log shows which.
 */
async function writeInitialState(
  tree: Tree,
  founders: readonly Member[],
  ranges: readonly RangeDescriptor[],
  commandVersion: CommandVersion,
): Promise<void> {
  const batch = new WriteBatch();
  for (const descriptor of ranges) {
    batch.mark(descriptorMarkOf(descriptor.id), encodeDescriptor(descriptor));
    if (descriptor.id === META_RANGE) {
      batch.put(keyspaceKey(DEFAULT_KEYSPACE.name), INITIAL_REVISION, encodeKeyspace(DEFAULT_KEYSPACE));
      const membership = storedMembership(
        bootstrapMembership(founders, ranges, commandVersion === COMMAND_VERSION_MAX),
      );
      batch.put(membershipTreeKey(), INITIAL_REVISION, membership);
    }
    batch.mark(appliedMarkOf(descriptor.id), encodeAppliedMark({ ...INITIAL_MARK, commandVersion }));
  }
  tree.apply(batch);
  await tree.flush();
}

/** The applied position of a range that the tree has. */
export function markOf(tree: Pick<Tree, 'mark'>, range: RangeId): AppliedMark {
  const bytes = tree.mark(appliedMarkOf(range));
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
  const applied = markOf(tree, descriptor.id);
  if (group.baseIndex > applied.index) {
    const detail = `range ${descriptor.id} is applied up to ${applied.index}, its log begins behind ${group.baseIndex}`;
    throw new CorruptionError('manifest', 'tree', 0, `the tree is older than the log allows: ${detail}`);
  }
  hybridClock.observe(applied.revision);
  time.observe(timeOf(applied));
  const { commit } = group.hardState;
  alignWithTree(group, applied);
  if (canaryOf(parts.settings.canary).replica.canary === 'stored-commit-trusted') {
    group.hardState = { ...group.hardState, commit: Math.max(applied.index, commit) };
  }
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
    const { version, lastRevision, timeMs } = new CommandReader(entry.data);
    hybridClock.observe(lastRevision);
    time.observe(version === 1 ? wallMsOfRevision(lastRevision) : timeMs);
  }
  const log = new GroupLog({
    hardState: group.hardState,
    conf: descriptor.conf,
    baseIndex: group.baseIndex,
    baseTerm: group.baseTerm,
    entries: group.entries,
  });
  const generationMin = parts.self.generationsMin[descriptor.id] ?? 0;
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
      mayLead: (): boolean => time.mayLead && replica.descriptor.generation >= generationMin,
      lostNodes: parts.self.lostNodes,
      buggify: parts.settings.buggify,
      ...canaryOf(parts.settings.canary).raft,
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
  const { buggify, canary } = parts.settings;
  const { replica: planted } = canaryOf(canary);
  const replica: Replica = new Replica({
    raft,
    log,
    stateMachine: new StateMachine(tree, descriptor.id, {
      ...planted,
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
    ...planted,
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
