import {
  CLUSTER_RESTORE_KEY,
  decodeRestoreRecord,
  encodeRestoreRecord,
  type RestoreRecord,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { type KeyspaceId, utf8 } from '@holdfast/io';
import { Condition, HoldfastError, OpKind } from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';
import { execute } from './retry.ts';

const PLACE = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: CLUSTER_RESTORE_KEY };
const JSON_TYPE = utf8('application/json');

type Cluster = Pick<BackupWorld, 'client' | 'clock'>;

export interface StoredRestoreRecord extends RestoreRecord {
  /** The revision of the record itself. */
  readonly writtenAt: number;
}

/** @param at 0: the latest revision */
export async function readRestoreRecord(
  cluster: Cluster,
  signal: AbortSignalLike | undefined,
  at = 0,
): Promise<StoredRestoreRecord | undefined> {
  const get = { kind: OpKind.get, ...PLACE, revision: at };
  const { found, value, revision } = await execute(cluster, get, signal);
  return found ? { ...decodeRestoreRecord(value), writtenAt: revision } : undefined;
}

/**
 * Replaces the record if it is still `before`. So of a restore that opens the cluster and one that clears it, only one continues.
 *
 * @returns whether the cluster has `record` now
 */
export async function replaceRestoreRecord(
  cluster: Cluster,
  before: StoredRestoreRecord | undefined,
  record: RestoreRecord,
  signal: AbortSignalLike | undefined,
): Promise<boolean> {
  const put = {
    kind: OpKind.put,
    ...PLACE,
    value: encodeRestoreRecord(record),
    contentType: JSON_TYPE,
    condition: Condition.revisionEquals,
    revision: before?.writtenAt ?? 0,
  };
  // A retry fails its condition when the first attempt has taken effect.
  await execute(cluster, put, signal).catch(unlessPreconditionFailed);
  const latest = await readRestoreRecord(cluster, signal);
  return latest?.id === record.id && latest.state === record.state;
}

export function unlessPreconditionFailed(error: unknown): void {
  if (!(error instanceof HoldfastError) || error.code !== 'HF_PRECONDITION_FAILED') throw error;
}

/** @throws HoldfastError `HF_CONFLICT` when the cluster has only a part of a backup at this revision */
export async function checkNotRestoring(
  cluster: Cluster,
  revision: number,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const record = await readRestoreRecord(cluster, signal, revision);
  if (record === undefined || record.state === 'done') return;
  const detail = `the restore of ${record.backup} into this cluster is not complete, so a backup would lack rows`;
  throw new HoldfastError('HF_CONFLICT', { detail });
}
