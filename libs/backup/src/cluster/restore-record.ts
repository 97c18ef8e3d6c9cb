import {
  CLUSTER_RESTORE_KEY,
  decodeRestoreRecord,
  type RestoreRecord,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';
import { HoldfastError, OpKind } from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';
import { execute } from './retry.ts';

export const RESTORE_RECORD = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: CLUSTER_RESTORE_KEY };

type Cluster = Pick<BackupWorld, 'client' | 'clock'>;

/** @param revision 0: the latest one */
export async function readRestoreRecord(
  cluster: Cluster,
  signal: AbortSignalLike | undefined,
  revision = 0,
): Promise<RestoreRecord | undefined> {
  const { found, value } = await execute(cluster, { kind: OpKind.get, ...RESTORE_RECORD, revision }, signal);
  return found ? decodeRestoreRecord(value) : undefined;
}

/** @throws HoldfastError `HF_CONFLICT` when the cluster has only a part of a backup at this revision */
export async function checkNotRestoring(
  cluster: Cluster,
  revision: number,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const record = await readRestoreRecord(cluster, signal, revision);
  if (record === undefined || record.isDone) return;
  const detail = `the restore of ${record.backup} into this cluster is not complete, so a backup would lack rows`;
  throw new HoldfastError('HF_CONFLICT', { detail });
}
