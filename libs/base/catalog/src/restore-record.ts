import { decodeUtf8, utf8 } from '@holdfast/io';

/** The key of the {@link RestoreRecord} in the system keyspace. */
export const CLUSTER_RESTORE_KEY: Uint8Array = utf8('cluster-restore');

/** Names the latest complete restore into a cluster. A restore that begins later replaces the record, and so takes over. */
export interface RestoreRecord {
  /** Random, and the same after a resumption. */
  readonly id: string;
  /** Counts the restores into the cluster. It is the fencing token with which ranges reject an earlier restore. */
  readonly epoch: number;
  /** The id of the backup. */
  readonly backup: string;
  /** The revision of the restored state. */
  readonly revision: number;
  /**
   * `writing`: another restore can take over, and then clears the cluster. `opening`: all rows are written and some ranges may have
   * accepted writes of clients, so the restore can only be completed. Until `done`, keyspaces and indexes cannot be changed, and no
   * backup is made.
   */
  readonly state: 'writing' | 'opening' | 'done';
}

export function encodeRestoreRecord(record: RestoreRecord): Uint8Array {
  return utf8(JSON.stringify(record));
}

export function decodeRestoreRecord(bytes: Uint8Array): RestoreRecord {
  return JSON.parse(decodeUtf8(bytes) ?? '') as RestoreRecord;
}
