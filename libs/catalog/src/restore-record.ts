import { decodeUtf8, utf8 } from '@holdfast/io';

/** The key of the {@link RestoreRecord} in the system keyspace. */
export const CLUSTER_RESTORE_KEY: Uint8Array = utf8('cluster-restore');

/** Names the latest complete restore into a cluster. A restore that begins later replaces the record, and so takes over. */
export interface RestoreRecord {
  /** Random, and the same after a resumption. */
  readonly id: string;
  /** The id of the backup. */
  readonly backup: string;
  /** Whether all rows are written. Until then, keyspaces and indexes cannot be changed, and no backup is made. */
  readonly isDone: boolean;
}

export function encodeRestoreRecord(record: RestoreRecord): Uint8Array {
  return utf8(JSON.stringify(record));
}

export function decodeRestoreRecord(bytes: Uint8Array): RestoreRecord {
  return JSON.parse(decodeUtf8(bytes) ?? '') as RestoreRecord;
}
