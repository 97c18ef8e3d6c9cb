import type { KeyspaceId, NodeId, RangeId, Revision } from '@holdfast/io';
import {
  type Condition,
  type Consistency,
  HoldfastError,
  type OperationRecord,
  type OpKind,
  type Outcome,
  type ScanRowsReader,
  type TransactionAnswer,
  type TransactionStep,
  type WriteWindow,
} from '@holdfast/wire';
import type { CoordinatedSteps, Fence } from './coordinated.ts';
import type { OperationTrace } from './trace.ts';

/**
 * How long a new value lives: a number of milliseconds, or `'never'` for a value that does not expire (0 is another spelling
 * of it). Only a write that has no time to live at all gets the default of its keyspace.
 */
export type Ttl = number | 'never';

/** A fixed time of expiry, for a value that keeps the one it has. */
export interface ExpiryTime {
  /** Milliseconds since 1970. */
  readonly atMs: number;
}

/** The `ttlMs` of a put that keeps the expiry of a stored value exactly. @param expiresAtMs as it is stored: 0 = never */
export function keepExpiry(expiresAtMs: number): ExpiryTime | 'never' {
  return expiresAtMs === 0 ? 'never' : { atMs: expiresAtMs };
}

/**
 * One operation on bytes. Keys and values are not copied: do not change them until the operation has settled, because a
 * retry reads them again. The client chooses a `WriteWindow` for each attempt itself; a proxy passes on that of its caller.
 */
export interface Operation extends WriteWindow {
  readonly kind: OpKind;
  /** Its name, or its id if known. */
  readonly keyspace: string | KeyspaceId;
  /**
   * For an operation that continues an earlier one, such as the next page of a scan: its {@link OpResult.keyspaceId}. If `keyspace` has
   * another id now, the operation fails with `HF_KEYSPACE_NOT_FOUND`. Default 0: any id.
   */
  readonly keyspaceId?: number | undefined;
  /** 1 to KEY_BYTES_MAX bytes. Scan: the first key, may be empty. */
  readonly key: Uint8Array;
  /** Put: at most VALUE_BYTES_MAX bytes. Increment: 8 bytes, two's complement, little-endian. */
  readonly value?: Uint8Array | undefined;
  /** Put: ASCII bytes, at most CONTENT_TYPE_BYTES_MAX. */
  readonly contentType?: Uint8Array | undefined;
  /**
   * Put: `PatchFlag`s, with which `value` is a patch. The result has the returned document, if any, and always says whether the key had
   * a value. Not in leaderless keyspaces.
   */
  readonly patchFlags?: number | undefined;
  /** Put, deletion: a condition on fields, from `encodeFieldCondition`, which must hold besides `condition`. Likewise. */
  readonly where?: Uint8Array | undefined;
  /** Put, increment: attaches the key to this lease, in place of an expiry. Otherwise `HF_LEASE_NOT_FOUND`. */
  readonly lease?: number | undefined;
  /** For proxies: the name of a tenant. Leases that it grants belong to it, and it finds no others. Default: all leases. */
  readonly leaseTenant?: string | undefined;
  /** Put, deletion, increment: only while this grant holds its lock. Otherwise `HF_LOCK_NOT_HELD`. */
  readonly fence?: Fence | undefined;
  /** Write: its condition. */
  readonly condition?: Condition | undefined;
  /** Write: the revision that `Condition.revisionEquals` compares with. Read: read at this revision. */
  readonly revision?: number | undefined;
  /** Put, and increment of a new counter. Default: that of the keyspace. An {@link ExpiryTime} is for puts, and not over HTTP. */
  readonly ttlMs?: Ttl | ExpiryTime | undefined;
  /** Write: 1 to IDEMPOTENCY_KEY_BYTES_MAX bytes. With it, a write with an unknown outcome is repeated. */
  readonly idempotencyKey?: Uint8Array | undefined;
  /**
   * Write: the idempotency key belongs to this call only, so its record is kept for five minutes instead of a day.
   * `long-call`: it belongs to this call, but the call can outlast a brief record. Leaderless keyspaces keep no records,
   * and accept only keys that belong to one call.
   */
  readonly briefRecord?: boolean | 'long-call' | undefined;
  /** An earlier attempt of the caller may have been applied. Leaderless keyspaces then reject an increment as `unknown`. */
  readonly maybeApplied?: boolean | undefined;
  /** The operation waits for a range map that is requested after its submission. No effect when a gateway stands between. */
  readonly needsNewMap?: boolean | undefined;
  /** For restores into leaderless keyspaces: the limits of the keyspace are for new values, not for those that it had. */
  readonly ignoresLimits?: boolean | undefined;
  /** A write of the restore of a whole cluster. A leaderless keyspace accepts it only until that restore has ended. */
  readonly isCompleteRestore?: boolean | undefined;
  /**
   * For a proxy whose caller repeats a write: a revision from before the first attempt, or 0. If one of the keyspaces has replaced
   * another one of its name since then, the operation fails with `HF_KEYSPACE_NOT_FOUND`, because the record of the first attempt
   * is gone. Default: this is no repetition.
   */
  readonly repeatedSince?: number | undefined;
  /** Read: default strong. */
  readonly consistency?: Consistency | undefined;
  /** Bounded read: greatest age of the response. */
  readonly maxStalenessMs?: number | undefined;
  /** Weaker read: only this node answers, from its own replica. Default: any. */
  readonly node?: NodeId | undefined;
  /** Weaker read: the lowest acceptable revision. A strong read includes all completed writes anyway. */
  readonly minRevision?: number | undefined;
  /** Write in a leaderless keyspace that keeps concurrent values: {@link OpResult.context} of a read, whose values it replaces. */
  readonly context?: Uint8Array | undefined;
  /** Longest time until the caller gets a result, in milliseconds. Default: that of the client. */
  readonly deadlineMs?: number | undefined;
  /** Scan: the key after the last, above `key`; empty = to the end of the keyspace. */
  readonly endKey?: Uint8Array | undefined;
  /** Scan: most rows in this response; 0 = the limit of the node. */
  readonly limit?: number | undefined;
  /** Scan: most bytes of rows in this response; 0 = the limit of the node. */
  readonly limitBytes?: number | undefined;
  /** Scan: from the last key to the first. */
  readonly reverse?: boolean | undefined;
  /** Scan: without values. */
  readonly keysOnly?: boolean | undefined;
  /** Scan: return only the number of rows: {@link OpResult.count}. */
  readonly countOnly?: boolean | undefined;
  /** Strong scan of the latest state: the response has the revision of the snapshot. */
  readonly pinned?: boolean | undefined;
  /** Write: set {@link OpResult.found} to whether the key had a value before. Costs a read. */
  readonly returnExisted?: boolean | undefined;
  /** Transaction: its steps; `key` is that of the first one, or any key if it has nothing but {@link CoordinatedSteps}. */
  readonly transaction?: TransactionRequest | undefined;
  /** Statement for a gateway: it may change rows or indexes, so a lost response leaves its outcome unknown. */
  readonly isChange?: boolean | undefined;
  /** Lookup: the range to ask. Default: all. */
  readonly range?: RangeId | undefined;
  /**
   * For clients that act for several tenants: the tenant of the operation, a number above 0, u32. A tenant with many
   * operations waits for its turn, here and at the nodes, without delaying the others. Default: none.
   */
  readonly tenant?: number | undefined;
  /** Follows the operation. Default: that of `ClientOptions.trace`. */
  readonly trace?: OperationTrace | undefined;
}

/** Checks and dependent steps, on any keys. At most TRANSACTION_STEPS_MAX in total. */
export interface TransactionRequest extends CoordinatedSteps {
  readonly checks: readonly RequestedCheck[];
  /** Executed when all checks hold. */
  readonly success: readonly RequestedStep[];
  /** Executed otherwise. */
  readonly failure: readonly RequestedStep[];
}

export interface RequestedCheck {
  /** Default: that of the operation. */
  readonly keyspace?: string | KeyspaceId | undefined;
  readonly key: Uint8Array;
  readonly condition: Condition;
  /** For `Condition.revisionEquals`. */
  readonly revision?: number | undefined;
  /** For `Condition.valueEquals`. For `Condition.matches`: from `encodeFieldCondition`. */
  readonly value?: Uint8Array | undefined;
  /** See `CheckStep.isRequired`. Not over HTTP. */
  readonly isRequired?: boolean | undefined;
}

export interface RequestedStep {
  /** Get, put, delete or increment. */
  readonly kind: TransactionStep['kind'];
  /** Default: that of the operation. */
  readonly keyspace?: string | KeyspaceId | undefined;
  readonly key: Uint8Array;
  /** Put: the value. Increment: 8 bytes, two's complement, little-endian. */
  readonly value?: Uint8Array | undefined;
  readonly contentType?: Uint8Array | undefined;
  /** Put, and increment of a new counter. Default: that of the keyspace. */
  readonly ttlMs?: Ttl | undefined;
  /** Put: `PatchFlag`s, with which `value` is a patch. */
  readonly patchFlags?: number | undefined;
  /**
   * The id of a lease: a positive safe integer. Put and increment: the key gets this lease in place of an expiry, so `ttlMs` and
   * the flag that keeps the expiry are refused. Delete: the key is deleted only if it has this lease, and only then is its result `found`; not over HTTP.
   */
  readonly lease?: number | undefined;
}

/** The role of the replica that responded. */
export type ReplicaRole = 'leader' | 'follower';

/**
 * The result of a successful operation. Byte fields are views of the received frame, which is never written again. Copy
 * a field to keep it: a view keeps the whole frame in memory.
 */
export interface OpResult {
  /** Write: `applied`. Read: `not_applied`. */
  readonly outcome: Outcome;
  /** Read: the key has a value. Write: it had one before; determined only with a condition or `returnExisted`. */
  readonly found: boolean;
  /** Write: its revision. Read: that of the value, 0 if absent. */
  readonly revision: Revision;
  readonly contentType: Uint8Array;
  /** The value; empty if absent. Increment: the new one, 8 bytes, two's complement, little-endian. */
  readonly value: Uint8Array;
  /** This is the stored result of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
  /** The consistency that was achieved, which may be weaker than requested. */
  readonly servedLevel: Consistency;
  /** The response is at most this old; 0 for strong reads. */
  readonly stalenessMs: number;
  /** The role of the replica in its range. Strong reads and writes are answered by the leader. */
  readonly role: ReplicaRole;
  /** When the value expires, milliseconds since 1970; 0 = never. */
  readonly expiresAtMs: number;
  /** Get: the id of the lease that the key is attached to, if any. Such a key has no time of expiry. */
  readonly lease?: number | undefined;
  /**
   * Where concurrent values are kept: what a later write of this client replaces. After a write, only if the key has no other
   * values. Otherwise empty.
   */
  readonly context: Uint8Array;
  /** Counting scan: number of rows. Deletion of a range: number of deleted keys. Otherwise 0. */
  readonly count: number;
  /** Transaction: all checks held. */
  readonly succeeded: boolean;
  /** Transaction: the results of its steps; byte fields are views. @throws ProtocolError */
  transaction(): TransactionAnswer;
  /** Successful lookup: the outcome of the write. @throws ProtocolError */
  record(): OperationRecord;
  /** Scan: a new cursor before the first row. Get: the same for concurrent values, if there are several. */
  rows(): ScanRowsReader;
  readonly rowCount: number;
  /** Scan: stored versions that were read, if there were so many that the response ended early. Not over HTTP. */
  readonly reads?: number;
  /**
   * Scan: where to continue, as the next `key`, or in reverse as the next `endKey`; undefined = the scan is complete. A
   * page also ends at the end of a range, so an empty page can have a resume key.
   */
  readonly resumeKey: Uint8Array | undefined;
  /** The id of the keyspace that has answered. Over HTTP, it is known only together with a `resumeKey`. */
  readonly keyspaceId?: number | undefined;
}

/**
 * Receives the result of an operation: exactly one call, never during the submission. One sink can serve many
 * operations and distinguish them by their tags.
 */
export interface OpSink {
  /** Nothing refers to a result after `done`, so that the memory of a large response can be freed at once. */
  readonly isDoneWithResults?: boolean;
  done(result: OpResult, tag: number): void;
  failed(error: HoldfastError, tag: number): void;
}

/** The error for a read at a revision below its own minimum, or undefined. */
export function revisionRefusal({
  revision = 0,
  minRevision = 0,
}: Pick<Operation, 'revision' | 'minRevision'>): HoldfastError | undefined {
  if (revision === 0 || revision >= minRevision) return undefined;
  return new HoldfastError('HF_BAD_REQUEST', { detail: 'revision is below minRevision' });
}
