import { equalBytes, fromHex, type NodeId } from '@holdfast/io';
import { WriteBatch } from '@holdfast/lsm';
import { createConfState } from '@holdfast/raft';
import { deleteReplicaData } from '../../control/placement/replica-gc.ts';
import { META_RANGE } from '../../range/bootstrap.ts';
import { INITIAL_MARK, readAppliedMark } from '../../range/open-replica.ts';
import {
  type AppliedMark,
  appliedMarkId,
  descriptorMarkId,
  encodeAppliedMark,
  isAbsorbedMark,
  markAt,
  REMOVAL_MARK,
} from '../../range/state/applied-mark.ts';
import { ClosedKeyspaces } from '../../range/state/closed-keyspaces.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { addMarks, descriptorMarks } from '../../range/state/descriptor-marks.ts';
import type { Storage } from '../recovery/open-storage.ts';
import { readDescriptors } from '../recovery/recovery.ts';
import type { RecoveryPlan } from './plan-recovery.ts';
import { replayLogs } from './replay-logs.ts';

/**
 * Makes this node the only voter of the rewritten ranges that the plan gives it, and deletes its other replicas of their keys.
 * The next start discards their logs, which end before the new applied position.
 */
export async function rewriteRanges(storage: Storage, plan: RecoveryPlan, self: NodeId): Promise<void> {
  const { tree, log } = storage;
  const [meta] = plan.ranges;
  // Every node needs the records of the cluster to find the others, so it keeps `meta` as a learner until it gets a snapshot.
  const metaConf = createConfState(
    meta.nodes,
    plan.survivors.filter((node) => !meta.nodes.includes(node)),
  );
  const isMetaLearner = meta.isRewritten && meta.nodes[0] !== self;
  const untouched = new Set(plan.ranges.flatMap(({ range, isRewritten }) => (isRewritten ? [] : [range])));
  if (isMetaLearner) untouched.add(META_RANGE);
  const stored = readDescriptors(tree);
  const replayed = await replayLogs(
    storage,
    stored.filter(({ id }) => !untouched.has(id)),
    'apply',
  );
  const local = new Map(replayed.map(({ descriptor }) => [descriptor.id, descriptor]));
  const closed = [...stored, ...local.values()].reduce(
    (all, one) => all.union(one.closed),
    ClosedKeyspaces.NONE,
  );
  const position = { index: plan.restartAt, term: plan.restartAt };
  const latest = readDescriptors(tree).reduce(
    (before, { id }): AppliedMark => {
      const { revision, commandVersion, timeMs } = readAppliedMark(tree, id);
      return markAt(position, before, { lastRevision: revision, version: commandVersion, timeMs });
    },
    markAt(position, INITIAL_MARK),
  );

  const batch = new WriteBatch();
  const own: RangeDescriptor[] = [];
  const replaced: RangeDescriptor[] = [];
  for (const outcome of plan.ranges) {
    const { range: id, nodes, isRewritten } = outcome;
    // The merge that has ended the range here does not count, and the node may get a replica again.
    if (isAbsorbedMark(tree.mark(descriptorMarkId(id)))) batch.mark(descriptorMarkId(id), REMOVAL_MARK);
    if (!isRewritten || nodes[0] !== self) continue;
    const [start, end] = [fromHex(outcome.start), fromHex(outcome.end)];
    const old = local.get(id);
    const isKept = old !== undefined && equalBytes(old.end, end);
    local.delete(id);
    // The prediction of the plan was wrong. The rows are there, but the local keys belong to other bounds.
    if (old !== undefined && !isKept) replaced.push(old);
    const descriptor = {
      ...(isKept ? old : { id, start, end, confRevision: 0, closed, indexes: [] }),
      generation: plan.restartAt,
      conf: id === META_RANGE ? metaConf : createConfState(nodes),
      splitting: undefined,
      merging: undefined,
      frozen: undefined,
    };
    own.push(descriptor);
    batch.mark(appliedMarkId(id), encodeAppliedMark(latest));
  }
  const follower = isMetaLearner ? stored.find(({ id }) => id === META_RANGE) : undefined;
  if (follower !== undefined) addMarks(batch, descriptorMarks(tree, { ...follower, conf: metaConf }));
  for (const old of replaced) await deleteReplicaData(tree, old, () => own);
  for (const descriptor of own) addMarks(batch, descriptorMarks(tree, descriptor));
  tree.apply(batch);
  for (const old of local.values()) await deleteReplicaData(tree, old, () => own);
  await tree.flush();
  if (!isMetaLearner) return;
  // Its changes of members refer to the configuration that has been replaced.
  log.forget(META_RANGE);
  await new Promise<void>((resolve, reject) => log.commit((error) => (error ? reject(error) : resolve())));
}
