import { decodeKeyspaceRecord, KEYSPACE_RECORDS } from '@holdfast/catalog';
import { pureKernels } from '@holdfast/io';
import { type Tree, WriteBatch } from '@holdfast/lsm';
import { changeConfiguration, createConfState, decodeConfChange, EntryKind } from '@holdfast/raft';
import { CommandReader } from '../../log/commands/command-reader.ts';
import { readStoredValue } from '../../base/stored-value.ts';
import { META_RANGE, SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import { type DirectoryIdentity, readIdentity, writeIdentity } from '../../base/identity.ts';
import { MemberList } from '../../base/member-list.ts';
import type { NodeOptions } from '../../base/node-options.ts';
import { DEFAULT_SETTINGS } from '../../base/settings.ts';
import {
  appliedMarkId,
  descriptorMarkId,
  encodeAppliedMark,
  firstMark,
} from '../../range/state/applied-mark.ts';
import { deleteReplicaData } from '../../control/placement/replica-gc.ts';
import { ClosedKeyspaces } from '../../range/state/closed-keyspaces.ts';
import { encodeDescriptor } from '../../range/state/descriptor.ts';
import { fromHex, toHex } from '../../base/hex.ts';
import { openStorage, type Storage } from '../recovery/open-storage.ts';
import { readDescriptors } from '../recovery/recovery.ts';
import { readAppliedMark } from '../../range/open-replica.ts';
import { hasNext } from '../../base/cursor.ts';
import { wallMsOfRevision } from '../../base/revision.ts';
import { dataKey } from '../../base/tree-keys.ts';
import type { DiskReport, KeyspaceReport, ReplicaReport } from './disk-report.ts';
import { RecoveryError, type RecoveryPlan } from './plan-recovery.ts';

export type StoppedNodeOptions = Pick<
  NodeOptions,
  'disk' | 'directory' | 'random' | 'clock' | 'tree' | 'kernels'
>;

/**
 * Reads the data directory of a stopped node. Like a start, this removes the torn end of its log.
 *
 * @throws RecoveryError when it is no data directory; DiskError, with `ELOCKED` when the node is running; the corruption errors
 * of engine and log
 */
export function inspectDisk(options: StoppedNodeOptions): Promise<DiskReport> {
  return withStorage(options, async (identity, storage) => {
    const memberList = new MemberList(storage.tree, []);
    await memberList.refresh(0, () => undefined);
    return {
      clusterId: identity.clusterId,
      node: identity.nodeId,
      isStale: identity.isStale,
      members: memberList.members.map(({ id }) => id),
      membersRevision: memberList.revision,
      lostNodes: identity.recovery?.lostNodes ?? [],
      keyspaces: await readKeyspaces(storage.tree),
      replicas: readReplicas(storage),
    };
  });
}

/**
 * Prepares the directory of a survivor, which then continues without the lost nodes when it is started. A plan can be
 * applied again.
 *
 * @throws like {@link inspectDisk}
 */
export function applyRecovery(options: StoppedNodeOptions, plan: RecoveryPlan): Promise<void> {
  return withStorage(options, async (identity, { tree }) => {
    const { survivors, lostNodes, groups, spans, rangeIdMax, generationsMin, generation } = plan;
    // First, so that ranges which are created below never exist beside the lost nodes.
    const recovered = {
      ...identity,
      isStale: false,
      peerEpochs: {},
      recovery: { survivors, lostNodes, groups, spans, rangeIdMax, generationsMin, revision: 0 },
    };
    await writeIdentity(options.disk, options.directory, recovered);
    const closed = readDescriptors(tree).reduce(
      (all, range) => all.union(range.closed),
      ClosedKeyspaces.NONE,
    );
    // Replicas that their range has left can have logs that contradict its continuation, or keys of a range that is created below.
    for (const old of readDescriptors(tree)) {
      if (
        old.id === META_RANGE ||
        plan.ranges.some(({ range, nodes }) => range === old.id && nodes.includes(identity.nodeId))
      )
        continue;
      const others = readDescriptors(tree).filter(({ id }) => id !== old.id);
      await deleteReplicaData(tree, old, others);
    }
    const batch = new WriteBatch();
    for (const { range: id, state, nodes, start, end } of plan.ranges) {
      if (state !== 'lost' || nodes[0] !== identity.nodeId || tree.mark(descriptorMarkId(id)) !== undefined)
        continue;
      const bounds = { start: fromHex(start), end: fromHex(end) };
      const descriptor = {
        id,
        ...bounds,
        generation,
        conf: createConfState(nodes),
        confRevision: 0,
        closed,
        indexes: [],
      };
      batch.mark(descriptorMarkId(id), encodeDescriptor(descriptor));
      batch.mark(appliedMarkId(id), encodeAppliedMark(firstMark(readAppliedMark(tree, META_RANGE))));
    }
    tree.apply(batch);
    await tree.flush();
  });
}

async function withStorage<R>(
  options: StoppedNodeOptions,
  use: (identity: DirectoryIdentity, storage: Storage) => Promise<R>,
): Promise<R> {
  const { disk, directory, kernels = pureKernels } = options;
  const identity = await readIdentity(disk, directory);
  if (identity === undefined) throw new RecoveryError(`${directory} is not the data directory of a node`);
  if (identity.removed)
    throw new RecoveryError(`node ${identity.nodeId} was removed from the cluster: leave its directory out`);
  const lock = await disk.lock(directory);
  try {
    const storage = await openStorage(options, DEFAULT_SETTINGS, kernels, () => undefined);
    try {
      return await use(identity, storage);
    } finally {
      await storage.log.close();
      await storage.tree.close();
    }
  } finally {
    await lock.release();
  }
}

function readReplicas({ tree, groups }: Storage): readonly ReplicaReport[] {
  return readDescriptors(tree).map(({ id, start, end, generation, conf }) => {
    const command = groups.get(id)?.entries.findLast(({ kind, data }) => kind === 0 && data.length > 0);
    const logged = command === undefined ? 0 : new CommandReader(command.data).lastRevision;
    const applied = readAppliedMark(tree, id);
    const revision = Math.max(applied.revision, logged);
    const confs = [conf];
    let lastChange = applied.index + 1;
    for (const { kind, index, data } of groups.get(id)?.entries ?? []) {
      if (kind !== EntryKind.confChange || index <= applied.index) continue;
      const next = changeConfiguration(confs[confs.length - 1], decodeConfChange(data));
      if (typeof next !== 'string') confs.push(next);
      lastChange = index;
    }
    // A new range has revision 1.
    const lastWriteMs = revision > 1 ? wallMsOfRevision(revision) : 0;
    return {
      range: id,
      start: toHex(start),
      end: toHex(end),
      generation,
      conf,
      confs,
      lastChange,
      lastWriteMs,
    };
  });
}

async function readKeyspaces(tree: Tree): Promise<readonly KeyspaceReport[]> {
  const { start, end } = KEYSPACE_RECORDS;
  const cursor = tree.iterator({
    start: dataKey(SYSTEM_KEYSPACE, start),
    end: dataKey(SYSTEM_KEYSPACE, end),
  });
  const keyspaces: KeyspaceReport[] = [];
  try {
    while (await hasNext(cursor)) {
      const record = decodeKeyspaceRecord(readStoredValue(cursor.value).value);
      if (record?.state !== 'active') continue;
      const { id, name, replication } = record;
      const holders =
        replication === 'raft' ? undefined : replication.replicas.filter(({ role }) => role !== 'standby');
      keyspaces.push({ id, name, ...(holders && { leaderlessOn: holders.map(({ node }) => node) }) });
    }
  } finally {
    cursor.close();
  }
  return keyspaces;
}
