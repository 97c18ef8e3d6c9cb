import { decodeJsonObject, utf8 } from '@holdfast/io';

/**
 * A record of the system keyspace that keeps all versions above a revision until a backup or a change feed has read
 * them. It is in force for as long as it exists.
 */
export interface RetentionHold {
  readonly revision: number;
  /** The id of the only keyspace whose rows it keeps. Default: it keeps everything. */
  readonly keyspace?: number | undefined;
  /** Only of a change feed or a stream: the prefix of the keys that it copies, for which their writers are charged. */
  readonly feedPrefix?: string | undefined;
}

export interface RetentionHoldRecord extends RetentionHold {
  /**
   * The leader of `meta` deletes the record when the cluster has run for so many milliseconds since it was written, in case its reader
   * has ended early. The row itself has no expiry, which would pass while the cluster is stopped (ADR 0138).
   */
  readonly ttlMs: number;
}

export const RETENTION_HOLD_PREFIX = 'retention-hold/';
export const RETENTION_HOLDS = { start: utf8(RETENTION_HOLD_PREFIX), end: utf8('retention-hold0') } as const;

export function retentionHoldKey(name: string): Uint8Array {
  return utf8(RETENTION_HOLD_PREFIX + name);
}

export function encodeRetentionHold(hold: RetentionHoldRecord): Uint8Array {
  return utf8(JSON.stringify(hold));
}

/** Undefined for any other bytes. */
export function decodeRetentionHold(bytes: Uint8Array): RetentionHold | undefined {
  const { revision, keyspace, feedPrefix }: Partial<RetentionHold> = decodeJsonObject(bytes) ?? {};
  return typeof revision === 'number' && Number.isSafeInteger(revision) && revision >= 0
    ? {
        revision,
        ...(typeof keyspace === 'number' && { keyspace }),
        ...(typeof feedPrefix === 'string' && { feedPrefix }),
      }
    : undefined;
}
