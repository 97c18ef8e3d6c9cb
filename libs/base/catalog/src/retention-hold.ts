import { decodeJsonObject, utf8 } from '@holdfast/io';

/**
 * A record of the system keyspace that keeps all versions above a revision until a backup or a change feed has read
 * them. It expires by itself, in case its reader ends early.
 */
export interface RetentionHold {
  readonly revision: number;
  /** The id of the only keyspace whose rows it keeps. Default: it keeps everything. */
  readonly keyspace?: number | undefined;
}

const PREFIX = 'retention-hold/';
export const RETENTION_HOLDS = { start: utf8(PREFIX), end: utf8('retention-hold0') } as const;

export function retentionHoldKey(name: string): Uint8Array {
  return utf8(PREFIX + name);
}

export function encodeRetentionHold(hold: RetentionHold): Uint8Array {
  return utf8(JSON.stringify(hold));
}

/** Undefined for any other bytes. */
export function decodeRetentionHold(bytes: Uint8Array): RetentionHold | undefined {
  const { revision, keyspace }: Partial<RetentionHold> = decodeJsonObject(bytes) ?? {};
  return typeof revision === 'number' && Number.isSafeInteger(revision) && revision >= 0
    ? { revision, ...(typeof keyspace === 'number' && { keyspace }) }
    : undefined;
}
