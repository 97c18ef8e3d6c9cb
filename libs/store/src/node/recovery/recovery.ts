import { assert, type RangeId } from '@holdfast/io';
import { CorruptionError, type Tree, WriteBatch } from '@holdfast/lsm';
import type { NodeLog } from '../../log/node-log.ts';
import type { RecoveredGroup } from '../../log/recovered-group.ts';
import {
  appliedMarkId,
  encodeAppliedMark,
  isAbsorbedMark,
  isRemovalMark,
  rangeOfDescriptorMark,
} from '../../range/state/applied-mark.ts';
import type { CommandVersion } from '../../base/format-version.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { addMarks, descriptorMarks, readDescriptor } from '../../range/state/descriptor-marks.ts';
import { findCreatedRange } from '../../log/commands/splitting.ts';
import type { Replica } from '../../range/replica.ts';
import { membershipTreeKey, type Member, storedMembership } from '../../base/member-list.ts';
import { bootstrapMembership, bootstrapRanges, DEFAULT_KEYSPACE, META_RANGE } from '../../range/bootstrap.ts';
import { encodeKeyspace, keyspaceKey } from '../../control/membership/catalog.ts';
import { INITIAL_MARK, type ReplicaParts, openReplica } from '../../range/open-replica.ts';
const INITIAL_REVISION = 1;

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
  }
  if (unborn.size > 0) proveCreations(groups, unborn);
  const replicas = new Map<RangeId, Replica>();
  for (const descriptor of descriptors) {
    const replica = openReplica(parts, descriptor, groups.get(descriptor.id));
    await replica.applier.readState();
    replicas.set(descriptor.id, replica);
  }
  return { replicas, unborn };
}

/**
 * Finds the entries that create these ranges. Only a range that exists on this node gets entries, so it was applied here
 * before them, and is committed. It is applied again without waiting for a leader: until then, the entries of the new
 * range could not be used, although they may count for its quorum.
 */
function proveCreations(
  groups: ReadonlyMap<RangeId, RecoveredGroup>,
  unborn: ReadonlyMap<RangeId, unknown>,
): void {
  for (const group of groups.values()) {
    const proved = new Set<RangeId>();
    for (const entry of group.entries) {
      const range = findCreatedRange(entry);
      // A later entry for the same range repeats the split, and need not be committed.
      if (range === undefined || !unborn.has(range) || proved.has(range)) continue;
      proved.add(range);
      group.committed = Math.max(group.committed, entry.index);
    }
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

/** Descriptors are marks of the tree, so they become durable together with the data. */
export function readDescriptors(tree: Tree): readonly RangeDescriptor[] {
  const descriptors: RangeDescriptor[] = [];
  for (const mark of tree.markedGroups()) {
    const range = rangeOfDescriptorMark(mark);
    if (range !== undefined && !isRemovalMark(tree.mark(mark)!))
      descriptors.push(readDescriptor(tree, range));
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
    addMarks(batch, descriptorMarks(tree, descriptor));
    if (descriptor.id === META_RANGE) {
      batch.put(keyspaceKey(DEFAULT_KEYSPACE.name), INITIAL_REVISION, encodeKeyspace(DEFAULT_KEYSPACE));
      const membership = storedMembership(bootstrapMembership(founders, ranges, commandVersion));
      batch.put(membershipTreeKey(), INITIAL_REVISION, membership);
    }
    batch.mark(appliedMarkId(descriptor.id), encodeAppliedMark({ ...INITIAL_MARK, commandVersion }));
  }
  tree.apply(batch);
  await tree.flush();
}
