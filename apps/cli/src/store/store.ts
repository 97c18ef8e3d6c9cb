/** A value and its metadata. */
export interface StoredValue {
  readonly bytes: Buffer;
  readonly contentType: string;
  readonly revision: number;
}

/** One row of a scan. */
export interface Row extends StoredValue {
  readonly key: Buffer;
  /** Time of expiry, in milliseconds since 1970; undefined = never. */
  readonly expiresAtMs?: number | undefined;
  /** The id of the lease that the key is attached to, if any. */
  readonly lease?: number | undefined;
}

/** Read levels. The last three belong to leaderless keyspaces. */
export const READ_LEVELS = ['strong', 'eventual', 'one', 'quorum', 'all'] as const;
export type ReadLevel = (typeof READ_LEVELS)[number];
/** A scan of a leaderless keyspace reads one replica. */
export const SCAN_LEVELS: readonly ReadLevel[] = ['strong', 'eventual', 'one'];

export interface ReadOptions {
  /** Default: that of the keyspace. */
  readonly consistency?: ReadLevel | undefined;
  /** Read the state at this revision. */
  readonly revision?: number | undefined;
}

export interface WriteOptions {
  /** A condition on fields, without parameters. */
  readonly where?: string | undefined;
  readonly ifRevision?: number | undefined;
  readonly ifAbsent?: boolean | undefined;
  /** With a key, a write whose response was lost can be repeated. */
  readonly idempotencyKey?: string | undefined;
}

export interface PutOptions extends WriteOptions {
  readonly contentType: string;
  readonly ttlMs?: number | undefined;
}

export interface IncrementOptions extends Pick<WriteOptions, 'idempotencyKey'> {
  /** Time to live of the counter if this operation creates it. */
  readonly ttlMs?: number | undefined;
}

/** Bounds are keys; `end` is excluded. */
export interface ScanOptions extends ReadOptions {
  readonly prefix?: Buffer | undefined;
  readonly start?: Buffer | undefined;
  readonly end?: Buffer | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  /** False: each range is read in its latest state. Default: all at one revision. */
  readonly snapshot?: boolean | undefined;
  /** Maximum number of rows. */
  readonly limit?: number | undefined;
}

/** An event of a watch. `bytes` and `contentType` are empty unless it is a put. */
export interface Change {
  readonly type: 'put' | 'delete' | 'expire';
  readonly key: Buffer;
  readonly revision: number;
  /** The value of `from` for a watch that continues after this change. */
  readonly resume: number;
  readonly bytes: Buffer;
  readonly contentType: string;
}

export interface WatchOptions {
  /** Only keys with this prefix. */
  readonly prefix: Buffer;
  /** Only changes after this revision; undefined = from now on. */
  readonly from: number | undefined;
  /** Ends the watch normally. */
  readonly signal: AbortSignal;
}

export interface Entry {
  readonly key: Buffer;
  readonly bytes: Buffer;
  readonly contentType: string;
  /** Time of expiry, in milliseconds since 1970; infinite = never; undefined = the default of the keyspace. */
  readonly expiresAtMs?: number | undefined;
  readonly idempotencyKey?: string | undefined;
}

/** The remaining time to live of an entry, in milliseconds, at least 1. */
export function toTtlMs({ expiresAtMs }: Entry): number | 'never' | undefined {
  if (expiresAtMs === undefined) return undefined;
  return Number.isFinite(expiresAtMs) ? Math.max(1, expiresAtMs - Date.now()) : 'never';
}

export function hasExpired({ expiresAtMs = Number.POSITIVE_INFINITY }: Entry): boolean {
  return expiresAtMs <= Date.now();
}

/** A view of the same memory. */
export function asBuffer({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}
