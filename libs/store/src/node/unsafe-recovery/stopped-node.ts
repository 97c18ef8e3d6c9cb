import { decodeKeyspaceRecord, KEYSPACE_RECORDS, servingReplicas } from '@holdfast/catalog';
import { isWithin, joinPath, pureKernels, toHex } from '@holdfast/io';
import { EntryKind } from '@holdfast/raft';
import { CommandReader } from '../../log/commands/command-reader.ts';
import { MutationKind } from '../../log/commands/command.ts';
import { readStoredValue } from '../../base/stored-value.ts';
import { META_RANGE, SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import {
  type DirectoryIdentity,
  ExpelledError,
  IdentityFile,
  readIdentity,
  writeIdentity,
} from '../../base/identity.ts';
import { MemberList } from '../../base/member-list.ts';
import type { NodeOptions } from '../../base/node-options.ts';
import { DEFAULT_SETTINGS } from '../../base/settings.ts';
import { checkLogEnds, hasLostTree } from '../recovery/check-log-ends.ts';
import { lockDirectory, openStorage, type Storage } from '../recovery/open-storage.ts';
import { readDescriptors } from '../recovery/recovery.ts';
import { SCRATCH_DIRECTORY } from '../../range/snapshot/scratch-directory.ts';
import { readAppliedMark } from '../../range/open-replica.ts';
import { hasNext } from '../../base/cursor.ts';
import { wallMsOfRevision } from '@holdfast/wire';
import { dataKey } from '../../base/tree-keys.ts';
import type { DiskReport, KeyspaceReport, ReplicaReport } from './disk-report.ts';
import { RecoveryError, type RecoveryPlan } from './plan-recovery.ts';
import { replayLogs } from './replay-logs.ts';
import { rewriteRanges } from './rewrite-ranges.ts';

export type StoppedNodeOptions = Pick<
  NodeOptions,
  'disk' | 'directory' | 'random' | 'clock' | 'tree' | 'kernels'
>;

/**
 * Reads the data directory of a stopped node. Like a start, this removes the torn end of its log. A directory with a lost or
 * outdated log is reported as stale.
 *
 * @throws RecoveryError when it is no data directory; DiskError, with `ELOCKED` when the node is running; the corruption errors
 * of engine and log
 */
export function inspectDisk(options: StoppedNodeOptions): Promise<DiskReport> {
  return withStorage(options, 'inspect', async (identity, storage) => {
    const { isRecovering = false } = identity;
    const memberList = new MemberList(storage.tree, []);
    await memberList.refresh(0, () => undefined);
    return {
      clusterId: identity.clusterId,
      node: identity.nodeId,
      isStale: identity.isStale,
      hasOldTree: readDescriptors(storage.tree).some(
        ({ id }) => readAppliedMark(storage.tree, id).index < (storage.groups.get(id)?.baseIndex ?? 0),
      ),
      isRecovering,
      losses: identity.losses ?? [],
      members: memberList.members.map(({ id }) => id),
      membersRevision: memberList.revision,
      lostNodes: identity.recovery?.lostNodes ?? [],
      keyspaces: await readKeyspaces(storage),
      replicas: await readReplicas(storage, isRecovering),
    };
  });
}

/**
 * Prepares the directory of a survivor, which then continues without the lost nodes when it is started. If this is
 * interrupted, the node does not start until a recovery has been completed.
 *
 * @throws like {@link inspectDisk}
 */
export function applyRecovery(options: StoppedNodeOptions, plan: RecoveryPlan): Promise<void> {
  return withStorage(options, 'change', async (identity, storage) => {
    const { disk, directory } = options;
    const { survivors, lostNodes, rangeIdMax, losses } = plan;
    await writeIdentity(disk, directory, { ...identity, isRecovering: true, losses });
    await rewriteRanges(storage, plan, identity.nodeId);
    const recovery = { survivors, lostNodes, rangeIdMax, revision: 0, isAlone: survivors.length === 1 };
    await writeIdentity(disk, directory, {
      ...identity,
      isStale: false,
      isRecovering: undefined,
      losses,
      peerEpochs: {},
      logEnds: {},
      recovery,
    });
  });
}

async function withStorage<R>(
  options: StoppedNodeOptions,
  purpose: 'inspect' | 'change',
  use: (identity: DirectoryIdentity, storage: Storage) => Promise<R>,
): Promise<R> {
  const { disk, directory, kernels = pureKernels } = options;
  const identity = await readIdentity(disk, directory);
  if (identity === undefined) throw new RecoveryError(`${directory} is not the data directory of a node`);
  if (identity.removed)
    throw new RecoveryError(`node ${identity.nodeId} was removed from the cluster: leave its directory out`);
  const lock = await lockDirectory(disk, directory);
  try {
    if (await hasLostTree(disk, directory, identity))
      throw new RecoveryError(
        `node ${identity.nodeId} has lost its directory \`tree\`: put it back, leave the node out, or restore a backup into a new cluster`,
      );
    const file = new IdentityFile(disk, directory, identity);
    // Not recorded, so that the operator can still put the right log back.
    let { isStale } = identity;
    await checkLogEnds(disk, directory, kernels, file).catch((error: unknown) => {
      if (!(error instanceof ExpelledError)) throw error;
      isStale = true;
    });
    // An inspection must not create an empty log in the place of a lost one.
    const hasLog = (await disk.list(directory)).includes('log');
    const logDirectory = hasLog || purpose === 'change' ? undefined : joinPath(SCRATCH_DIRECTORY, 'log');
    const storage = await openStorage(options, DEFAULT_SETTINGS, kernels, () => undefined, logDirectory);
    try {
      return await use({ ...file.content, isStale }, storage);
    } finally {
      await storage.log.close();
      await storage.tree.close();
    }
  } finally {
    await lock.release();
  }
}

/** @param isRecovering the tree can have entries that were never committed, so Raft must not continue any range */
async function readReplicas(storage: Storage, isRecovering: boolean): Promise<readonly ReplicaReport[]> {
  const replicas = await replayLogs(storage, readDescriptors(storage.tree), 'predict');
  return replicas.map(
    ({ descriptor: { id, start, end, generation }, applied, confs, parent, isStable, isComplete }) => ({
      range: id,
      start: toHex(start),
      end: toHex(end),
      generation,
      term: applied.term,
      index: applied.index,
      confs,
      // A range gets entries only after the split has been applied.
      parent: applied.index === 0 ? parent : undefined,
      isStable: isStable && !isRecovering,
      isComplete,
      // A new range has revision 1.
      lastWriteMs: applied.revision > 1 ? wallMsOfRevision(applied.revision) : 0,
    }),
  );
}

/** Puts in the log count whatever their conditions are, because the result serves only to describe a plan. */
async function readKeyspaces({ tree, groups }: Storage): Promise<readonly KeyspaceReport[]> {
  const [start, end] = [KEYSPACE_RECORDS.start, KEYSPACE_RECORDS.end].map((key) =>
    dataKey(SYSTEM_KEYSPACE, key),
  );
  const values: Uint8Array[] = [];
  const cursor = tree.iterator({ start, end });
  try {
    while (await hasNext(cursor)) values.push(cursor.value.slice());
  } finally {
    cursor.close();
  }
  for (const { kind, data } of groups.get(META_RANGE)?.entries ?? []) {
    if (kind !== EntryKind.normal || data.length === 0) continue;
    for (const op = new CommandReader(data); op.next();)
      if (op.kind === MutationKind.put && isWithin({ start, end }, op.key)) values.push(op.value);
  }
  const records = values.flatMap((value) => decodeKeyspaceRecord(readStoredValue(value).value) ?? []);
  const latest = [...new Map(records.map((record) => [record.name, record])).values()];
  return latest
    .filter(({ state }) => state === 'active')
    .map(({ id, name, replication }) => ({
      id,
      name,
      ...(replication !== 'raft' && { leaderlessOn: servingReplicas(replication).map(({ node }) => node) }),
    }));
}
