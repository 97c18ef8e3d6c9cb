import type { KeyspaceId, NodeId, RangeId } from '@holdfast/io';
import {
  type ScanSegment,
  type Condition,
  type Consistency,
  HoldfastError,
  type OpKind,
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

/** What every operation has. */
interface BaseOperation<Kind extends OpKind> {
  readonly kind: Kind;
  /** Its name, or its id if known. */
  readonly keyspace: string | KeyspaceId;
  /**
   * For an operation that continues an earlier one, such as the next page of a scan: the `keyspaceId` of its result. If `keyspace`
   * has another id now, the operation fails with `HF_KEYSPACE_NOT_FOUND`. Default 0: any id.
   */
  readonly keyspaceId?: number | undefined;
  /** 1 to KEY_BYTES_MAX bytes. For an interval, it is the first key, and may be empty. */
  readonly key: Uint8Array;
  /** Longest time until the caller gets a result, in milliseconds. Default: that of the client. */
  readonly deadlineMs?: number | undefined;
  /**
   * For a gateway whose caller retries a request with an unknown outcome: a revision from before the first attempt, or 0. What could
   * apply the request twice is then refused: a keyspace that has replaced another one of its name since that revision
   * (`HF_KEYSPACE_NOT_FOUND`), and an increment in a leaderless keyspace. Default: this is no retry.
   */
  readonly repeatedSince?: number | undefined;
  /** The operation waits for a range map that is requested after its submission. No effect over HTTP. */
  readonly needsNewMap?: boolean | undefined;
  /**
   * For clients that act for several tenants: the tenant of the operation, a number above 0, u32. A tenant with many
   * operations waits for its turn, here and at the nodes, without delaying the others. Default: none.
   */
  readonly tenant?: number | undefined;
  /** Is told what the write has stored, before its result is delivered. No effect over HTTP. */
  readonly meter?: WriteMeter | undefined;
  /** Follows the operation. Default: that of `ClientOptions.trace`. */
  readonly trace?: OperationTrace | undefined;
}

/** Which state a read sees, and which replica may serve it. */
export interface ReadFields {
  /** Default: strong, or the level of a leaderless keyspace. */
  readonly consistency?: Consistency | undefined;
  /** Reads the state at this revision. Default 0: the latest one. */
  readonly revision?: number | undefined;
  /** For a bounded read: the greatest age of the response, in milliseconds. */
  readonly maxStalenessMs?: number | undefined;
  /** For a weaker read: the lowest acceptable revision. A strong read includes all completed writes anyway. */
  readonly minRevision?: number | undefined;
  /** For a weaker read: only this node answers, from its own replica. Default: any. */
  readonly node?: NodeId | undefined;
}

/**
 * Who has chosen an idempotency key, if not the application. `call`: it was generated for the attempts of one call, so its record is
 * kept for five minutes instead of a day. `long-call`: likewise, but the call can last longer than that. Leaderless keyspaces keep
 * no records, and accept only generated keys.
 */
export type IdempotencyScope = 'call' | 'long-call';

/** What makes a retry of a write recognizable (docs/reference/retries.md). */
export interface Idempotency {
  /** 1 to IDEMPOTENCY_KEY_BYTES_MAX bytes. With it, a write with an unknown outcome is retried. */
  readonly idempotencyKey?: Uint8Array | undefined;
  readonly idempotencyScope?: IdempotencyScope | undefined;
}

/**
 * What all writes of data have. The client chooses a `WriteWindow` for each attempt itself; a gateway passes on that of its caller.
 * A strong keyspace refuses a level and a context.
 */
export interface WriteFields extends Idempotency, WriteWindow {
  /** In a leaderless keyspace: how many replicas must have the write. Default: the level of the keyspace. */
  readonly consistency?: Consistency | undefined;
  /** In a leaderless keyspace: a revision that the write must follow. */
  readonly minRevision?: number | undefined;
  /** Where concurrent values are kept: the `context` of a read, whose values the write replaces. */
  readonly context?: Uint8Array | undefined;
  /** For gateways: the name of a tenant. The write finds only the leases of that tenant. Default: all leases. */
  readonly leaseTenant?: string | undefined;
  /** For gateways: whether the caller may read all keys with this prefix, which a step needs for an event of a feed. Default: it may. */
  readonly mayReadPrefix?: ((prefix: string, keyspace: string | KeyspaceId) => boolean) | undefined;
  /** For restores into leaderless keyspaces: the limits of the keyspace are for new values, not for those that it had. */
  readonly ignoresLimits?: boolean | undefined;
  /** A write of the restore of a whole cluster. A leaderless keyspace accepts it only until that restore has ended. */
  readonly isCompleteRestore?: boolean | undefined;
}

/** The conditions of a write of one key. */
export interface ConditionFields {
  readonly condition?: Condition | undefined;
  /** What `Condition.revisionEquals` compares with. */
  readonly revision?: number | undefined;
  /** The write is applied only while this grant holds its lock. Otherwise `HF_LOCK_NOT_HELD`. */
  readonly fence?: Fence | undefined;
  /** Sets `found` of the result to whether the key had a value before. Costs a read. */
  readonly returnExisted?: boolean | undefined;
}

/** The keys from `key` up to `endKey`. */
interface IntervalFields {
  /** The key after the last one, above `key`. Default and empty: the end of the keyspace. */
  readonly endKey?: Uint8Array | undefined;
  /** Most keys for one response. Default 0: the limit of the node. */
  readonly limit?: number | undefined;
}

/** Reads one key. `getRevision` leaves out the value. */
export interface GetOperation
  extends BaseOperation<typeof OpKind.get | typeof OpKind.getRevision>, ReadFields {
  /** For change feeds: `get` also returns a value that has expired, until its deletion is in the log. Not over HTTP. */
  readonly includesExpired?: boolean | undefined;
  /** For statements: `get` reads at a snapshot like a query, and the result has its revision. Not over HTTP. */
  readonly pinned?: boolean | undefined;
}

export interface ScanOperation extends BaseOperation<typeof OpKind.scan>, ReadFields, IntervalFields {
  /** Most bytes of rows in the response. Default 0: the limit of the node. */
  readonly limitBytes?: number | undefined;
  /** From the last key to the first. */
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Only the rows of this segment. A response can then have none, and still a resume key. Not over HTTP. */
  readonly segment?: ScanSegment | undefined;
  /** The result has only the `count` of the rows. */
  readonly countOnly?: boolean | undefined;
  /** Without a revision: the result has that of its snapshot, for the following pages. */
  readonly pinned?: boolean | undefined;
  /** The keyspace belongs to a global or unique index, so it is in no map. */
  readonly isOfIndex?: boolean | undefined;
}

export interface PutOperation extends BaseOperation<typeof OpKind.put>, WriteFields, ConditionFields {
  /** At most VALUE_BYTES_MAX bytes. Default: empty. */
  readonly value?: Uint8Array | undefined;
  /** ASCII, at most CONTENT_TYPE_BYTES_MAX bytes. */
  readonly contentType?: Uint8Array | undefined;
  /** Default: that of the keyspace. An {@link ExpiryTime} is not available over HTTP. */
  readonly ttlMs?: Ttl | ExpiryTime | undefined;
  /**
   * `PatchFlag`s, with which `value` is a patch. The result has the returned document, if any, and always says whether the key had
   * a value. Not in leaderless keyspaces.
   */
  readonly patchFlags?: number | undefined;
  /** A condition on fields, from `encodeFieldCondition`, which must hold besides `condition`. Not in leaderless keyspaces. */
  readonly where?: Uint8Array | undefined;
  /** Attaches the key to this lease, in place of an expiry. Otherwise `HF_LEASE_NOT_FOUND`. */
  readonly lease?: number | undefined;
}

export interface DeleteOperation
  extends BaseOperation<typeof OpKind.delete>, WriteFields, ConditionFields, Pick<PutOperation, 'where'> {}

export interface IncrementOperation
  extends BaseOperation<typeof OpKind.increment>, WriteFields, ConditionFields, Pick<PutOperation, 'lease'> {
  /** The number to add: 8 bytes, two's complement, little-endian. */
  readonly value: Uint8Array;
  /** For a new counter. Default: that of the keyspace. */
  readonly ttlMs?: Ttl | undefined;
}

/** Changes a set in a leaderless keyspace. A condition and a time to live are passed on only to be refused there. */
export interface ChangeSetOperation
  extends
    BaseOperation<typeof OpKind.changeSet>,
    WriteFields,
    Pick<ConditionFields, 'condition' | 'revision'> {
  /** From `encodeSetChange`. */
  readonly value: Uint8Array;
  readonly ttlMs?: Ttl | undefined;
}

export interface DeleteRangeOperation
  extends BaseOperation<typeof OpKind.deleteRange>, WriteFields, IntervalFields {}

/** Its `key` is that of the first step, or any key if it has nothing but {@link CoordinatedSteps}. */
export interface TransactionOperation extends BaseOperation<typeof OpKind.transaction>, WriteFields {
  readonly transaction: TransactionRequest;
  /**
   * For a layer that compiles requests to transactions: FINGERPRINT_BYTES bytes that identify the request. A retry under the same
   * idempotency key is then recognized even if it compiles to other steps. These must have the same keyspaces and the same greatest
   * key, and their results the same meaning. Default: the steps identify it. Not over HTTP.
   */
  readonly fingerprint?: Uint8Array | undefined;
  /**
   * Its idempotency key is that of a statement (ADR 0173). The record then has the kind `query`, and always has the response: a
   * transaction with a larger one is refused. A repetition of a refused one gets the response of a failed check. With a step of
   * the kind `result`, the response can be as large as the transaction, and only a success is recorded. Not over HTTP.
   */
  readonly isStatement?: boolean | undefined;
}

/** Many writes as one transaction, whose result has no steps for them. Over HTTP, a failed condition can end as `HF_PRECONDITION_FAILED`. */
export interface PutRowsOperation
  extends
    BaseOperation<typeof OpKind.putRows>,
    WriteFields,
    Pick<TransactionOperation, 'fingerprint' | 'isStatement'> {
  /** See `row-block.ts` of `libs/base/wire`. `key` is its greatest one. */
  readonly value: Uint8Array;
  /** Nothing is written unless it holds for each key. `revisionEquals` is not available over HTTP. */
  readonly condition?: typeof Condition.absent | typeof Condition.revisionEquals | undefined;
  /** Of all rows. Default: that of the keyspace. */
  readonly ttlMs?: Ttl | undefined;
}

/** Finds the outcome of the write whose idempotency key is `key`. */
export interface LookupOperation extends BaseOperation<typeof OpKind.lookup>, ReadFields {
  /** The range to ask. Default: all. */
  readonly range?: RangeId | undefined;
  /** With `range`: the generation that it must have. Default 0: any. */
  readonly generation?: number | undefined;
}

/** A request in `value` that the replica of `key` evaluates on its part of an interval: see {@link OpKind}. */
export interface EvaluateOperation
  extends
    BaseOperation<
      typeof OpKind.query | typeof OpKind.maintenance | typeof OpKind.exportRows | typeof OpKind.exportRecords
    >,
    ReadFields,
    Pick<ScanOperation, 'endKey' | 'reverse' | 'pinned'> {
  readonly value: Uint8Array;
  /** The range to ask. Default: that of `key`. */
  readonly range?: RangeId | undefined;
}

/** Changes a range as a whole: its bounds, its indexes, its schemas, its closed keyspaces or the state of its restore. See {@link OpKind}. */
export interface RangeChangeOperation extends BaseOperation<
  | typeof OpKind.splitRange
  | typeof OpKind.mergeRange
  | typeof OpKind.index
  | typeof OpKind.dropKeyspace
  | typeof OpKind.fence
  | typeof OpKind.schema
  | typeof OpKind.restoreStep
> {
  /** The request, for the kinds that have one. */
  readonly value?: Uint8Array | undefined;
  /** For `restoreStep`, which has no key. */
  readonly range?: RangeId | undefined;
  /** For `dropKeyspace`: most keys to remove. */
  readonly limit?: number | undefined;
}

/** Writes stored rows of a backup, all in the range of `key`. */
export interface RestoreRowsOperation extends BaseOperation<typeof OpKind.restoreRows>, Idempotency {
  readonly value: Uint8Array;
}

type KeyWriteKinds = PutOperation | DeleteOperation | IncrementOperation;
type DataKinds =
  | GetOperation
  | ScanOperation
  | KeyWriteKinds
  | ChangeSetOperation
  | DeleteRangeOperation
  | TransactionOperation
  | PutRowsOperation
  | LookupOperation;
type AllKinds = DataKinds | EvaluateOperation | RangeChangeOperation | RestoreRowsOperation;
type FieldName<T> = T extends unknown ? keyof T : never;

/**
 * Declares the fields of other kinds as absent. TypeScript would otherwise accept them in a spread or a variable, where the operation
 * would ignore them. Code that treats all kinds alike can then also read any field.
 */
export type Exact<T> = T extends unknown
  ? T & { readonly [Name in Exclude<FieldName<AllKinds>, keyof T>]?: undefined }
  : never;

/**
 * One operation on bytes. Keys and values are not copied: do not change them until the operation has settled, because a retry reads
 * them again.
 */
export type Operation = Exact<AllKinds>;
/** The operations of applications. Both transports support them. */
export type DataOperation = Exact<DataKinds>;
export type KeyWrite = Exact<KeyWriteKinds>;
/** An operation of any kind that still lacks some fields. */
export type OperationWithout<Name extends keyof Operation, Kind = Operation> = Kind extends unknown
  ? Omit<Kind, Name>
  : never;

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
  /** As `Operation.keyspaceId`, for the keyspace of this check. Only the compiler of conditions sets it. */
  readonly keyspaceId?: number | undefined;
  /** For `Condition.revisionEquals`. */
  readonly revision?: number | undefined;
  /** For `Condition.valueEquals`. For `Condition.matches`: from `encodeFieldCondition`. */
  readonly value?: Uint8Array | undefined;
  /** Over HTTP, in place of the other fields of `Condition.sameMatches`: the checks of a statement, as its gateway has sealed them. */
  readonly sealed?: string | undefined;
  /** See `CheckStep.isRequired`. Not over HTTP. */
  readonly isRequired?: boolean | undefined;
  /** See `CheckStep.isOptimistic`. Not over HTTP. */
  readonly isOptimistic?: boolean | undefined;
  /** See `CheckStep.retryOf`. Over HTTP, it applies to all checks. */
  readonly retryOf?: number | undefined;
}

export interface RequestedStep {
  /** Get, put, delete, increment, or a `StepKind`, which HTTP does not have. */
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
  /** See `TransactionStep.needsQuota`. @internal */
  readonly needsQuota?: boolean | undefined;
  /** See `TransactionStep.omitsResult`. No effect over HTTP. @internal */
  readonly omitsResult?: boolean | undefined;
  /** Put, in place of `ttlMs`: the stored expiry of a row of a backup. See `TransactionStep.isRestored`. Not over HTTP. @internal */
  readonly restoredExpiry?: number | undefined;
  /**
   * The id of a lease: a positive safe integer. Put and increment: the key gets this lease in place of an expiry, so `ttlMs` and
   * the flag that keeps the expiry are refused. Delete: the key is deleted only if it has this lease, and only then is its result `found`; not over HTTP.
   */
  readonly lease?: number | undefined;
}

/** The error for a read at a revision below its own minimum, or undefined. */
export function revisionRefusal({
  revision = 0,
  minRevision = 0,
}: Pick<Operation, 'revision' | 'minRevision'>): HoldfastError | undefined {
  if (revision === 0 || revision >= minRevision) return undefined;
  return new HoldfastError('HF_BAD_REQUEST', { detail: 'revision is below minRevision' });
}

/** Charges writes to whoever has caused them. */
export interface WriteMeter {
  /** @param bytes of the stored keys and values, including their copies in change feeds */
  chargeWritten(bytes: number): void;
}
