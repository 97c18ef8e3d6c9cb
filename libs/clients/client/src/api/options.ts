import type { Ttl, AbortSignalLike, CallOptions, Fence, Key } from '@holdfast/transport';
import type { Bounds } from './interval.ts';
import type { Statement } from './query/sql-template.ts';

/** A condition in the language of `WHERE`: a text, or with values ``sql`stock >= ${count}` ``. */
export type FieldCondition = string | Statement;

interface Fenced {
  /** Only while this grant holds its lock; otherwise `HF_LOCK_NOT_HELD`. Not in leaderless keyspaces. */
  readonly fence?: Fence;
}

/** A lease, or its id. */
export type LeaseReference = number | { readonly id: number };

interface Leased {
  /**
   * The key is deleted when this lease ends, unless a later write replaces its expiry. Not with `ttlMs` or `keepTtl`, and not in
   * leaderless keyspaces. The write fails with `HF_LEASE_NOT_FOUND` if the lease has ended.
   */
  readonly lease?: LeaseReference;
}

interface Conditional extends Fenced {
  /** Only if the key has a value for which this is true; otherwise `HF_PRECONDITION_FAILED`. Not in leaderless keyspaces. */
  readonly where?: FieldCondition;
}

/** Level of a leaderless keyspace: how many of its replicas must have the write, or answer the read. */
type LeaderlessLevel = 'one' | 'quorum' | 'all';

/** Consistency of a read. The response states the level that was achieved. */
export type ConsistencyName = 'strong' | 'bounded' | 'eventual' | LeaderlessLevel;

export interface ReadOptions extends CallOptions {
  /** Default `strong`: linearizable. In a leaderless keyspace: that of the keyspace. */
  readonly consistency?: ConsistencyName | undefined;
  /** With `bounded`: greatest age of the response, in milliseconds. */
  readonly maxStalenessMs?: number | undefined;
  /** With a weaker level: the lowest acceptable revision, for example that of an own write. */
  readonly minRevision?: number | undefined;
}

export interface GetOptions extends ReadOptions {
  /** Read the state at this revision, within the retention time. */
  readonly revision?: number | undefined;
  /** Read the state at this time, by the clock of the cluster. It stands for a `revision`, so only one of them can be given. */
  readonly at?: Date | undefined;
}

export interface WriteCallOptions extends CallOptions {
  /**
   * Identifies this write: 1 to 255 bytes of UTF-8. After a lost response the client can then repeat the write instead
   * of reporting `unknown`, and it is applied once.
   */
  readonly idempotencyKey?: string | undefined;
  /** In a leaderless keyspace: replicas that must have the write on disk. Default: the level of the keyspace. */
  readonly consistency?: LeaderlessLevel | undefined;
  /** In a leaderless keyspace: the new revision is above this one, which the caller has seen. */
  readonly minRevision?: number | undefined;
  /**
   * In a leaderless keyspace that keeps concurrent values: the context of a read, or of an earlier write. The write replaces what
   * that has returned. Default: a new value stands beside the others, and a deletion removes all that a replica has.
   */
  readonly context?: Uint8Array | undefined;
}

/** At least one bound is required. Only `prefix: ''` selects all keys, and `end` cannot be empty. */
export interface DeleteRangeCallOptions
  extends Bounds, CallOptions, Pick<WriteCallOptions, 'consistency' | 'minRevision'> {
  // Unlike the bounds of a read, these must not be undefined, which would widen the deletion.
  readonly prefix?: Key;
  readonly start?: Key;
  readonly end?: Key;
  /** Most keys. Default: all. */
  readonly limit?: number | undefined;
}

export interface DeleteOptions extends WriteCallOptions, Conditional {
  /** Only if the key has exactly this revision; otherwise `HF_PRECONDITION_FAILED`. */
  readonly ifRevision?: number;
}

export interface SetOptions extends WriteCallOptions, Conditional, Leased {
  /** Time to live in milliseconds; `'never'` or 0 for no expiry. Default: that of the keyspace. */
  readonly ttlMs?: Ttl | undefined;
  /** The key keeps its expiry, and a new key gets the default of the keyspace. Not with `ttlMs`, and not in leaderless keyspaces. */
  readonly keepTtl?: boolean | undefined;
  /** Default: that of the codec. */
  readonly contentType?: string | undefined;
  /** Return whether the key had a value before. Costs a read when the write is applied. */
  readonly returnExisted?: boolean | undefined;
}

export interface PatchOptions
  extends CallOptions, Pick<WriteCallOptions, 'idempotencyKey'>, Conditional, Leased {
  /** Patch a key without a value as if it had an empty object. Default: that is `HF_KEY_NOT_FOUND`. */
  readonly create?: boolean | undefined;
  /** Return the document after the patch, or the one before it. */
  readonly returning?: 'new' | 'old' | undefined;
  /** A new time to live in milliseconds; `'never'` or 0 for no expiry. Default: the key keeps its expiry. */
  readonly ttlMs?: Ttl | undefined;
  /** Only if the key has exactly this revision; otherwise `HF_PRECONDITION_FAILED`. */
  readonly ifRevision?: number;
}

/** The options of a patch that is a step of a transaction. */
export type PatchStepOptions = Pick<PatchOptions, 'create' | 'returning' | 'ttlMs' | 'lease'>;

/** The options of a put that is a step of a transaction. */
export type SetStepOptions = Pick<SetOptions, 'ttlMs' | 'keepTtl' | 'contentType' | 'lease'>;

export interface IncrementOptions extends Omit<WriteCallOptions, 'context'>, Fenced, Leased {
  /**
   * Time to live in milliseconds for a counter that this call creates; an existing counter keeps its own. `'never'` or
   * 0 for no expiry. Default: that of the keyspace.
   */
  readonly ttlMs?: Ttl | undefined;
}

/** The condition of a `compareAndSet`: exactly one of the two. */
export type CompareOptions = SetOptions &
  (
    | {
        /** The key has exactly this revision. */
        readonly ifRevision: number;
        readonly ifAbsent?: false;
      }
    | {
        /** The key has no value. */
        readonly ifAbsent: boolean;
        readonly ifRevision?: never;
      }
  );

/** The options of an operation in a batch, which has one deadline and one signal for all. */
export type PerCall<Options> = Options extends unknown ? Omit<Options, keyof CallOptions> : never;

export interface WatchCallOptions extends Bounds {
  /** Only this key. It cannot be combined with other bounds. */
  readonly key?: Key | undefined;
  /** Only changes after this revision: the `revision` of a scan, or the `resume` of an earlier watch. Default: from now on. */
  readonly from?: number | undefined;
  /** Also return progress marks. Default: false. */
  readonly progress?: boolean | undefined;
  /** Ends the watch, and the loop over it, without an error. */
  readonly signal?: AbortSignalLike | undefined;
}

export interface ScanCallOptions extends Bounds, ReadOptions {
  /** From the last key to the first. */
  readonly reverse?: boolean | undefined;
  /** Read every page at this revision, within the retention time. */
  readonly revision?: number | undefined;
  /** Read the state at this time, by the clock of the cluster. It stands for a `revision`, so only one of them can be given. */
  readonly at?: Date | undefined;
  /**
   * By default, all pages and ranges are read at one revision, so the scan has to end within the retention window. With `false`,
   * each page shows the latest state of its range: the scan can take any time, but it can show a part of a transaction.
   * Leaderless keyspaces have no snapshots, and reject `true`.
   */
  readonly snapshot?: boolean | undefined;
  /** Return keys and revisions without values. */
  readonly keysOnly?: boolean | undefined;
  /** Most rows. */
  readonly limit?: number | undefined;
  /** Rows per request. Default 1,000. */
  readonly pageSize?: number | undefined;
}

export interface QueryOptions extends Omit<WriteCallOptions, 'consistency' | 'context'> {
  /** Default `strong`, which is the only level of an `UPDATE` or `DELETE`. */
  readonly consistency?: ConsistencyName | undefined;
  /** With `bounded`: greatest age of the response, in milliseconds. */
  readonly maxStalenessMs?: number | undefined;
  /** With a weaker level: the lowest acceptable revision. */
  readonly minRevision?: number | undefined;
  /** Read the state at this revision. An `UPDATE` or `DELETE` rejects it. */
  readonly revision?: number | undefined;
  /** Read the state at this time, by the clock of the cluster. It stands for a `revision`, so only one of them can be given. */
  readonly at?: Date | undefined;
  /** Rows per request: at most 1,000, and 500 for a batch of an `UPDATE` or `DELETE`. */
  readonly pageSize?: number | undefined;
  /**
   * False: an `UPDATE` or `DELETE` may always run in batches, so its search can take longer than one deadline. By default, it is
   * one transaction if its rows fit into one.
   */
  readonly atomic?: false | undefined;
  /** Continues a `SELECT` after a page: the `cursor` that `Query.page` has returned for the same statement and parameters. */
  readonly cursor?: string | undefined;
  /** Return integers outside of the safe range as `bigint`. Default false: a row with one is an error. */
  readonly bigint?: boolean | undefined;
}
