/** Numbers of the data path. Part of the protocol: never changed, never reused. */

import {
  PATCHED_PUT_BYTES_MAX,
  RESTORED_ROWS_BYTES_MAX,
  TRANSACTION_BYTES_MAX,
  VALUE_BYTES_MAX,
} from './limits.ts';

export const OpKind = {
  get: 1,
  put: 2,
  delete: 3,
  /** Revision, content type and expiry, without the value. */
  getRevision: 4,
  scan: 5,
  /** Adds to an 8-byte integer; see `DataRequestBuilder.increment`. */
  increment: 6,
  /** Checks and dependent steps in one range: see `transaction.ts`. Its key is that of its first step. */
  transaction: 7,
  /** Deletes at most `limit` keys of `key .. end key`. Returns their number and where to continue. */
  deleteRange: 8,
  /** The outcome of the write with an idempotency key (in `key`), from one range. `limit`: its generation. */
  lookup: 9,
  /**
   * Closes the keyspace permanently in the range of `key`, then removes at most `limit` of its keys from there on (0 =
   * none). Returns their number and where to continue.
   */
  dropKeyspace: 10,
  /** Creates or drops an index in the range of `key`: see `index-request.ts`. */
  index: 11,
  /** A part of a query: the range of `key` evaluates its part of `key .. end key`. */
  query: 12,
  /**
   * For backups: the stored versions of the keys in `key .. end key` above one revision and up to another, see
   * `stored-rows.ts`.
   */
  exportRows: 13,
  /** Likewise the records of idempotency keys of a range, from `key` on. */
  exportRecords: 14,
  /** A step of restoring a range: see `restore-step.ts`. */
  restoreStep: 15,
  /** Writes stored rows, all in the range of `key`. */
  restoreRows: 16,
  /** A range shall begin at `key`; an empty key is the first one of the keyspace. */
  splitRange: 17,
  /** No range shall begin at `key`: the range before it takes over the one that does. */
  mergeRange: 18,
  /** In a leaderless keyspace of sets: adds and removes elements, see `set-change.ts`. */
  changeSet: 19,
  /** Sets or lifts a write fence in the range of `key`: see `restore-step.ts`. Returns where to continue. */
  fence: 20,
  /** Inspects, compacts or repairs the replica with `key .. end key`: see `maintenance-request.ts`. */
  maintenance: 21,
  /** Sets or removes the schema of the keyspace in the range of `key`: see `schema-record.ts` of `libs/base/catalog`. Returns where to continue. */
  schema: 22,
  /** A transaction of puts as one block: see `row-block.ts`. Its key is the greatest one. From format 7 on. */
  putRows: 23,
} as const;
export type OpKind = (typeof OpKind)[keyof typeof OpKind];
/** The greatest number of a kind of operation. */
export const OP_KIND_MAX = 23;

/**
 * Steps of transactions that are no operations of their own. They share the numbers of {@link OpKind}.
 *
 * The operand of `sum`, `min` and `max` is a number: see `number-types.ts`. The key gets the result, and the operand if it has
 * no value. Numbers of different types do not match.
 */
export const StepKind = {
  sum: 24,
  min: 25,
  max: 26,
  /** A put whose key ends in the revision of the transaction: see `revision-key.ts`. */
  putAtRevision: 27,
  /** Changes a part of a JSON document, or replaces a value and keeps its expiry: see {@link PatchFlag}. */
  patch: 28,
  /** Writes nothing, and returns its value as the result of the whole transaction: see `result-step.ts`. */
  result: 29,
} as const;
export type StepKind = (typeof StepKind)[keyof typeof StepKind];

/** How a step of the kind `patch` works. Without any flag, its value is a merge patch (RFC 7396) for a document that must exist. */
export const PatchFlag = {
  /** The value is a JSON Patch (RFC 6902). */
  jsonPatch: 1,
  /** The value is the new one, of any type. Unlike a put, the step can keep the expiry of the key. */
  replaces: 2,
  /** A key without a value is patched as if it had an empty object, and gets the content type of the step. */
  creates: 4,
  /** The result of the step has the value after it, or the one before it. */
  returnsNew: 8,
  returnsOld: 16,
  /** A key with a value keeps its expiry or its lease, so the time to live of the step applies only to a new one. */
  keepsExpiry: 32,
  /**
   * The value is an `UPDATE`, a `DELETE` or an `INSERT` for this row: see `statement-step.ts`. The result
   * of the step is `found` if the statement has changed the row.
   */
  statement: 64,
  /** See {@link PATCHED_PUT}. A node of version 6 refuses this flag; without it, that node would store the patch as the value. */
  patchedPut: 128,
} as const;

/** The {@link PatchFlag}s of a put that keeps the expiry of its key. */
export const KEEP_TTL: number = PatchFlag.replaces | PatchFlag.creates | PatchFlag.keepsExpiry;

/**
 * The {@link PatchFlag}s of a put whose value is the result of a JSON Patch. That is applied to the stored document, or to an empty
 * object if the key has no JSON. The content type and the expiry are those of a put.
 */
export const PATCHED_PUT: number =
  PatchFlag.patchedPut | PatchFlag.replaces | PatchFlag.creates | PatchFlag.jsonPatch;

export function isPatchedPut(patchFlags = 0): boolean {
  return (patchFlags & PatchFlag.patchedPut) !== 0;
}

/** The {@link PatchFlag}s of a put; undefined for a plain one. */
export function toPutFlags(isPatched: boolean, keepsExpiry: boolean): number | undefined {
  return (isPatched ? PATCHED_PUT : 0) | (keepsExpiry ? KEEP_TTL : 0) || undefined;
}

/** What the caller of a patch has asked for. */
export interface PatchSettings {
  readonly isJsonPatch: boolean;
  readonly create?: boolean | undefined;
  readonly returning?: 'new' | 'old' | undefined;
  /** Without one, the key keeps its expiry. */
  readonly hasTtl: boolean;
}

export function toPatchFlags({ isJsonPatch, create, returning, hasTtl }: PatchSettings): number {
  return (
    (isJsonPatch ? PatchFlag.jsonPatch : 0) |
    (create === true ? PatchFlag.creates : 0) |
    (returning === 'new' ? PatchFlag.returnsNew : returning === 'old' ? PatchFlag.returnsOld : 0) |
    (hasTtl ? 0 : PatchFlag.keepsExpiry)
  );
}

/** Which version of the document the result of a write has, if any. */
export function findReturned({
  patchFlags = 0,
}: {
  readonly patchFlags?: number | undefined;
}): PatchSettings['returning'] {
  if ((patchFlags & PatchFlag.returnsNew) !== 0) return 'new';
  return (patchFlags & PatchFlag.returnsOld) === 0 ? undefined : 'old';
}

export function isStepKind(kind: number): kind is StepKind {
  return kind >= StepKind.sum && kind <= StepKind.result;
}

/** True for the steps of a transaction that can change their key. */
export function changesKey(kind: number): boolean {
  return kind !== OpKind.get && kind !== StepKind.result;
}

/** True for steps that write a value of their own, which can expire. */
export function writesValue(kind: number): boolean {
  return kind === OpKind.put || (kind >= StepKind.sum && kind <= StepKind.putAtRevision);
}

/** True for writes that can give a key its first value. The limits and the time to live of the keyspace apply to them. */
export function mayCreateKey(kind: number): boolean {
  return writesValue(kind) || kind === OpKind.increment || kind === StepKind.patch;
}

/** True for operations that have checks and steps, or stand for them, and the response of a transaction. */
export function isTransaction(kind: number): boolean {
  return kind === OpKind.transaction || kind === OpKind.putRows;
}

/** True for writes that can have an idempotency key. */
export function takesIdempotencyKey(kind: number): boolean {
  return (
    kind === OpKind.put ||
    kind === OpKind.delete ||
    kind === OpKind.increment ||
    isTransaction(kind) ||
    kind === OpKind.deleteRange
  );
}

/** True for operations on the data of a keyspace. The others can also name deleted keyspaces, which no map has. */
export function isOfData(kind: number): boolean {
  return kind <= OpKind.deleteRange || kind === OpKind.changeSet || kind === OpKind.putRows;
}

/** True for operations that go through the log. */
export function isWrite(kind: number): boolean {
  return (
    kind === OpKind.put ||
    kind === OpKind.delete ||
    kind === OpKind.increment ||
    isTransaction(kind) ||
    kind === OpKind.deleteRange ||
    kind === OpKind.dropKeyspace ||
    kind === OpKind.index ||
    kind === OpKind.fence ||
    kind === OpKind.schema ||
    kind === OpKind.restoreStep ||
    kind === OpKind.restoreRows ||
    kind === OpKind.splitRange ||
    kind === OpKind.mergeRange ||
    kind === OpKind.changeSet ||
    isStepKind(kind)
  );
}

/** True for reads for backups, which also return expired and deleted versions. */
export function isExport(kind: number): boolean {
  return kind === OpKind.exportRows || kind === OpKind.exportRecords;
}

/** True for reads whose value is a request that the replica evaluates over an interval of keys. */
export function isEvaluated(kind: number): boolean {
  return kind === OpKind.query || kind === OpKind.maintenance;
}

/** True for operations that name a range instead of a key. */
export function isOfRange(kind: number): boolean {
  return kind === OpKind.lookup || kind === OpKind.exportRecords || kind === OpKind.restoreStep;
}

/** True for operations on an interval of keys, which may begin with the keyspace. */
export function isOfInterval(kind: number): boolean {
  return (
    kind === OpKind.scan ||
    kind === OpKind.deleteRange ||
    kind === OpKind.dropKeyspace ||
    kind === OpKind.index ||
    kind === OpKind.fence ||
    kind === OpKind.schema ||
    isEvaluated(kind) ||
    kind === OpKind.exportRows
  );
}

/** The limit for the value of an operation or a step, in bytes. */
export function valueBytesLimit(kind: number, patchFlags?: number): number {
  if (isPatchedPut(patchFlags)) return PATCHED_PUT_BYTES_MAX;
  // A query inside a transaction has the keys of its pending writes.
  if (isTransaction(kind) || kind === OpKind.query) return TRANSACTION_BYTES_MAX;
  return kind === OpKind.restoreRows ? RESTORED_ROWS_BYTES_MAX : VALUE_BYTES_MAX;
}

export const OpFlag = {
  /** Scan: from the last key to the first. */
  reverse: 1,
  /**
   * Write, in the same bit: the sender knows of a limit of the keyspace that the write exceeds, which the node may not have
   * learned yet. It is sent only because its idempotency key can have a record. A leaderless keyspace gets such writes from restores
   * only, and lets a set or the concurrent values of a key grow as large as a merge of its replicas can make them.
   */
  exceedsLimits: 1,
  /** Scan: keys and revisions, no values. */
  keysOnly: 2,
  /** Write to a leaderless keyspace, in the same bit: accepted if and only if the whole cluster is being restored. */
  isCompleteRestore: 2,
  /** Write: return whether the key had a value before. Costs a read where the write is applied. */
  returnExisted: 4,
  /** Scan: return the number of rows only. */
  countOnly: 8,
  /** Get, in the same bit: also return a value that has expired but is not deleted yet. */
  includesExpired: 8,
  /** Transaction, in the same bit: its idempotency key is that of a statement. See `TransactionOperation.isStatement`. */
  isStatement: 8,
  /**
   * Scan of the latest state: the response is a snapshot and has its revision for the following pages. Get: it reads like a query,
   * and the context of the response is the revision of its snapshot, in 8 bytes.
   */
  pinned: 16,
  /**
   * Write: the idempotency key belongs to one call, so its record is kept for minutes instead of a day.
   */
  briefRecord: 32,
  /** Write: the caller has given no time to live, so it is the default of the keyspace. */
  ttlByDefault: 64,
  /** Put: the field of the time to live holds the time of expiry instead, in milliseconds since 1970. */
  expiresAt: 128,
} as const;

/** How rows are restored: the first byte of the value of `restoreRows`. The rest of its header and the rows follow. */
export const RestoreFlag = {
  /** Keep their revisions: only between the steps `clear` and `end`. Otherwise they get the revision of the write. */
  keepRevisions: 1,
  /** Omit rows whose key has a value. Not with `keepRevisions`. */
  onlyAbsent: 2,
  /**
   * The rows are records of idempotency keys. Without `keepRevisions`, which needs format 7, each is a single record whose first key is in
   * the range, and joins those that the range has.
   */
  records: 4,
  /** Only in the log: a table of the tree follows instead of rows. */
  table: 8,
  /** Only in the log: some rows of the table expire. */
  expiring: 16,
} as const;

/** The condition of a write. The state machine checks it at the entry's position in the log. */
export const Condition = {
  none: 0,
  absent: 1,
  exists: 2,
  /** The key's revision is the op's `revision`. */
  revisionEquals: 3,
  /** Checks of transactions: the key's value is that of the check. */
  valueEquals: 4,
  /** Checks of transactions: an interval has the same rows, see `seen-rows.ts`. */
  sameRows: 5,
  /** Checks of transactions: the key has a document for which an expression is true, see `field-condition.ts` of `libs/documents/expression`. */
  matches: 6,
  /** Checks of transactions: a statement would find the same rows, see `seen-matches.ts`. */
  sameMatches: 7,
  /** Checks of transactions: a statement would learn the same from the row, see `seen-answer.ts`. */
  sameAnswer: 8,
} as const;
export type Condition = (typeof Condition)[keyof typeof Condition];

export const Consistency = {
  /** Linearizable. */
  strong: 0,
  /** Not older than `maxStalenessMs`. */
  bounded: 1,
  eventual: 2,
  /** In a leaderless keyspace: one replica has the write on disk, or has answered the read. */
  one: 3,
  /** Likewise a majority of the replicas. */
  quorum: 4,
  /** Likewise all replicas. */
  all: 5,
} as const;
export type Consistency = (typeof Consistency)[keyof typeof Consistency];

/** Whether this is a level of leaderless keyspaces. */
export function isLeaderlessLevel(level: number): level is 3 | 4 | 5 {
  return level >= Consistency.one && level <= Consistency.all;
}

/** In place of the id of a range: the operation is for a leaderless keyspace. */
export const LEADERLESS_RANGE = 0;

export const AnswerFlag = {
  /** The key had a value: before a write with `returnExisted`, or at the revision of a read. */
  found: 1,
  /** The first response to this idempotency key, sent again. */
  replayed: 2,
  /** Scan: there are more rows; continue at the resume key. */
  more: 4,
  /** Served by the leader. */
  leader: 8,
  /** Transaction: all checks succeeded. */
  succeeded: 16,
  /** Read: the value expires. The time follows the value. */
  expires: 32,
  /** Record of an operation: it includes the keys of its write. */
  names: 64,
  /** Scan: the response ended early, because the node had read `SCAN_READS_MAX` versions for it. */
  exhausted: 128,
  /** Together with `expires`, in the same bit: the id of a lease follows the value in place of the time. */
  leased: 128,
} as const;
