import {
  assert,
  briefBytes,
  decodeInt64,
  EMPTY_BYTES,
  type KeyspaceId,
  loadU16,
  loadU32,
  loadU53,
  storeU16,
  storeU32,
  storeU53,
  toDataView,
} from '@holdfast/io';
import {
  changesKey,
  Condition,
  findReturned,
  OpKind,
  PatchFlag,
  StepKind,
  valueBytesLimit,
} from './data-ops.ts';
import {
  STEP_RESULT as RESULT,
  TRANSACTION_ANSWER as ANSWER,
  TRANSACTION_HEAD as HEAD,
  TRANSACTION_STEP as STEP,
} from './generated/layout.ts';
import { ProtocolError } from './holdfast-error.ts';
import { readNumber } from './number-types.ts';
import { misusesResultStep } from './result-step.ts';
import { isKeyOfNextRevision } from './revision-key.ts';
import { readSeenMatches, TRANSACTION_READS_MAX } from './seen-matches.ts';
import { isStatementStep } from './statement-step.ts';
import { readSeenRows, SEEN_ROWS_MAX } from './seen-rows.ts';
import {
  KEY_BYTES_MAX,
  SMALL_TRANSACTION_KEY_BYTES_MAX,
  SMALL_TRANSACTION_STEPS_MAX,
  TRANSACTION_STEPS_MAX,
} from './limits.ts';
import { assertU53, putU53 } from './u53.ts';
import { FINGERPRINT_BYTES } from './fingerprint.ts';

/**
 * A transaction within one operation: checks, and two lists of steps, one of which is performed completely or not at
 * all.
 *
 * ```
 * +--------+------+------+---+----------+-----+--------------+-------+----------+- -
 * | checks | ok   | else | 0 | step     | key | content type | value | step     |
 * | u16    | u16  | u16  |u16| 32 bytes |     |              |       | 32 bytes |
 * +--------+------+------+---+----------+-----+--------------+-------+----------+- -
 *
 *  +----------+-----------+----------+--------------+------+-----------+--------------+----------+
 *  | revision | ttl ms    | keyspace | value length | key  | kind      | content type | flags    |
 *  | u64      | u64       | u32      | u32          | u16  | condition | length u8    | u8, 0, 0 |
 *  +----------+-----------+----------+--------------+------+-----------+--------------+----------+
 * ```
 *
 * A patch has its flags in the field `condition`, and the limit of its result in the field `revision`. With bit 0x20 of
 * `kind`, the field `ttl ms` has the id of a lease. A check has its `retryOf` there, or 0.
 * With bit 0x02 of `flags`, a put has its time of expiry there.
 */
export interface Transaction {
  readonly checks: readonly CheckStep[];
  /** Performed when all checks succeed. */
  readonly success: readonly TransactionStep[];
  /** Performed otherwise. */
  readonly failure: readonly TransactionStep[];
}

/** The steps of both lists, whichever is performed. */
export function allSteps<Step>({
  success,
  failure,
}: Readonly<Record<'success' | 'failure', readonly Step[]>>): readonly Step[] {
  return failure.length === 0 ? success : success.concat(failure);
}

/** Whether a transaction needs `LARGE_TRANSACTION_VERSION`. */
export function isLargeTransaction(
  transaction: Readonly<Record<keyof Transaction, readonly Pick<CheckStep, 'key'>[]>>,
): boolean {
  const all = transaction.checks.concat(allSteps(transaction));
  return (
    all.length > SMALL_TRANSACTION_STEPS_MAX ||
    all.reduce((sum, { key }) => sum + key.length, 0) > SMALL_TRANSACTION_KEY_BYTES_MAX
  );
}

/** The detail of `HF_BATCH_TOO_LARGE` for such a transaction before that version. */
export const LARGE_TRANSACTION_RULE = `a transaction of more than ${SMALL_TRANSACTION_STEPS_MAX} checks and steps, or ${SMALL_TRANSACTION_KEY_BYTES_MAX} bytes of keys, needs format 7: finalize the upgrade of the cluster`;

/** Whether a transaction has a patch, a condition on fields or a required check. */
function usesDocuments({ checks, success, failure }: Transaction): boolean {
  const isPatch = ({ kind }: TransactionStep): boolean => kind === StepKind.patch;
  return (
    success.some(isPatch) ||
    failure.some(isPatch) ||
    checks.some(({ condition, isRequired }) => condition === Condition.matches || isRequired === true)
  );
}

/** The end of the interval of a check, empty for that of the keyspace; undefined for a check of one key. @throws ProtocolError */
export function findEndKey({
  condition,
  value,
}: Pick<CheckStep, 'condition' | 'value'>): Uint8Array | undefined {
  if (condition === Condition.sameRows) return readSeenRows(value).endKey;
  return condition === Condition.sameMatches ? readSeenMatches(value).endKey : undefined;
}

/** What the checks of statements read again: see {@link TRANSACTION_READS_MAX}. @throws ProtocolError */
export function countStatementReads(
  checks: readonly { readonly condition: Condition; readonly value?: Uint8Array | undefined }[],
): number {
  let reads = 0;
  for (const { condition, value } of checks)
    if (condition === Condition.sameMatches && value !== undefined) reads += readSeenMatches(value).reads;
  return reads;
}

/**
 * Whether a transaction stands for a write of one key that returns no value. Its outcome is as small as that of a put, so it can be
 * part of a client session.
 */
export function hasSmallOutcome(transaction: Transaction): boolean {
  const { checks, success, failure } = transaction;
  if (success.length !== 1 || failure.length > 0 || !checks.every(({ isRequired }) => isRequired === true))
    return false;
  const [step] = success;
  const isWrite = step.kind === OpKind.put || step.kind === OpKind.delete || step.kind === StepKind.patch;
  return isWrite && findReturned(step) === undefined && !isStatementStep(step) && usesDocuments(transaction);
}

/** A condition on one key before the transaction. */
export interface CheckStep {
  readonly keyspace: KeyspaceId;
  readonly key: Uint8Array;
  /** Not `none`. */
  readonly condition: Condition;
  /** For `revisionEquals`. For `sameMatches` and `sameAnswer`: the revision that was read. */
  readonly revision: number;
  /** For `valueEquals`. For `sameRows`: `SeenRows`. For `sameMatches`: `SeenMatches`. For `sameAnswer`: `SeenAnswer`. For `matches`: the fingerprint of its source, and its program. */
  readonly value: Uint8Array;
  /**
   * If it fails, the transaction ends with `HF_PRECONDITION_FAILED` and the revision of the key, as a conditional put does. Only in
   * transactions of one key.
   */
  readonly isRequired?: boolean | undefined;
  /**
   * It verifies a read of the sender, which tries again with the same idempotency key if it fails. So that failure is not recorded,
   * except before {@link OPTIMISTIC_CHECK_VERSION}. Such checks are the first of their transaction.
   */
  readonly isOptimistic?: boolean | undefined;
  /**
   * The revision of the first failed attempt of its transaction, which is then its age. If this attempt fails too, what the check has
   * read is reserved for the next one, for at most RESERVATION_MS (ADR 0174). It is not written to the log.
   */
  readonly retryOf?: number | undefined;
}

/** The {@link CheckStep.retryOf} of a transaction. All its checks that have one agree on it. */
export function findRetryOf(checks: readonly Pick<CheckStep, 'retryOf'>[]): number | undefined {
  return checks.find(({ retryOf }) => retryOf !== undefined)?.retryOf;
}

/** A step. It sees the writes of earlier steps. */
export interface TransactionStep {
  readonly kind:
    | typeof OpKind.get
    | typeof OpKind.put
    | typeof OpKind.delete
    | typeof OpKind.increment
    | StepKind;
  readonly keyspace: KeyspaceId;
  readonly key: Uint8Array;
  /** Put: the value. Increment: 8 bytes, two's complement, little-endian. {@link StepKind}: see there. Otherwise empty. */
  readonly value: Uint8Array;
  readonly contentType: Uint8Array;
  /** Put and {@link StepKind}: time to live in milliseconds; 0 = no expiry. */
  readonly ttlMs: number;
  /** The caller has given no time to live, so `ttlMs` is the default of the keyspace. */
  readonly ttlByDefault?: boolean | undefined;
  /** It adds data of a caller to a companion, and so is refused while the keyspace of that companion exceeds its quota. */
  readonly needsQuota?: boolean | undefined;
  /**
   * Put of a row of a backup: `ttlMs` is its time of expiry, and the limits of the keyspace and its rule for media types do not apply.
   * Needs {@link RESTORED_STEP_VERSION}.
   */
  readonly isRestored?: boolean | undefined;
  /**
   * Put: the sender does not read its result. If the range that decides has only such steps, from {@link OMITTED_RESULTS_VERSION} on,
   * its replicas do not look the keys up, the response has no results, and the record names only the greatest key.
   */
  readonly omitsResult?: boolean | undefined;
  /** Patch: its `PatchFlag`s. */
  readonly patchFlags?: number | undefined;
  /** Patch: the limit of its keyspace for values, as the sender knows it; 0 = none. */
  readonly valueBytesMax?: number | undefined;
  /**
   * The id of a lease, in place of `ttlMs`. A write attaches the key to it. A deletion does nothing unless the key is attached to
   * it, and its result is `found` only if it has deleted the key.
   */
  readonly lease?: number | undefined;
}

/** The result of one step. */
export interface StepResult {
  /** Get: that of the value, 0 when there is none. Write: that of the transaction. */
  readonly revision: number;
  /** The key has a value; for a write: it had one before. */
  readonly found: boolean;
  /** Get: the value. Increment: the new number, 8 bytes, two's complement, little-endian. Patch: the requested value. */
  readonly value: Uint8Array;
  readonly contentType: Uint8Array;
  /** Of that value: milliseconds since 1970; 0 = never. */
  readonly expiresAtMs: number;
  /** Patch: the size of the new value as it is stored, rounded to a multiple of 32 bytes. */
  readonly storedBytes?: number | undefined;
  /** The id of the lease that this value is attached to, if any. Such a value has no time of expiry. */
  readonly lease?: number | undefined;
}

export interface TransactionAnswer {
  /** Index of the first check that failed; undefined when all succeeded. */
  readonly failedCheck: number | undefined;
  /** One for each performed step. */
  readonly results: readonly StepResult[];
}

const NO_FAILED_CHECK = 0xffff;
const KIND_CHECK = 0;
/** The kind of a check with {@link CheckStep.isRequired}. */
const KIND_REQUIRED_CHECK = 0x40;
/** Sixteen bits of this unit hold the size of any value. */
const STORED_UNIT_BYTES = 32;
const FLAG_FOUND = 1;
/** Flag of a result: the field of the expiry has the id of a lease. */
const FLAG_LEASED = 2;
/** Flag in the kind of a step: {@link TransactionStep.lease}. */
const WITH_LEASE = 0x20;
/** Flag in the kind of a step: {@link TransactionStep.ttlByDefault}. */
const TTL_BY_DEFAULT = 0x80;
/** Flag of a step: {@link TransactionStep.needsQuota}. */
const NEEDS_QUOTA = 1;
/** Flag of a step: {@link TransactionStep.isRestored}. */
const IS_RESTORED = 2;
/** Flag of a check: {@link CheckStep.isOptimistic}. */
const IS_OPTIMISTIC = 4;
/** Flag of a step: {@link TransactionStep.omitsResult}. */
const OMITS_RESULT = 8;

/** The first version of commands that does not ignore {@link TransactionStep.omitsResult}. */
export const OMITTED_RESULTS_VERSION = 7;

/** The first version of commands that does not ignore {@link CheckStep.isOptimistic}. */
export const OPTIMISTIC_CHECK_VERSION = 7;

/** The first format in which all nodes know {@link TransactionStep.isRestored}. */
export const RESTORED_STEP_VERSION = 7;

/** Size of the response before the results of its steps, in bytes. */
export const TRANSACTION_ANSWER_HEAD_BYTES: number = ANSWER.bytes;
/** Size of a result before its content type and value, in bytes. */
export const STEP_RESULT_HEAD_BYTES: number = RESULT.bytes;

/** The caller has validated external input, so limits are assertions. */
export function encodeTransaction({ checks, success, failure }: Transaction): Uint8Array {
  const count = checks.length + success.length + failure.length;
  assert(count > 0 && count <= TRANSACTION_STEPS_MAX, 'a transaction has 1 to TRANSACTION_STEPS_MAX steps');
  let length: number = HEAD.bytes;
  for (const { key, value } of checks) length += STEP.bytes + key.length + value.length;
  for (const step of success) length += stepBytes(step);
  for (const step of failure) length += stepBytes(step);
  const bytes = briefBytes(length);
  storeU16(bytes, HEAD.checkCount, checks.length);
  storeU16(bytes, HEAD.successCount, success.length);
  storeU16(bytes, HEAD.failureCount, failure.length);
  let at: number = HEAD.bytes;
  for (const check of checks) at = writeCheck(bytes, at, check);
  for (const step of success) at = writeStep(bytes, at, step);
  for (const step of failure) at = writeStep(bytes, at, step);
  return bytes;
}

function stepBytes({ key, contentType, value }: TransactionStep): number {
  return STEP.bytes + key.length + contentType.length + value.length;
}

// These write to zeroed memory, and return the position of the next step.

function writeCheck(bytes: Uint8Array, at: number, check: CheckStep): number {
  assertU53(check.revision);
  storeU53(bytes, at + STEP.revision, check.revision);
  if (check.retryOf !== undefined) storeU53(bytes, at + STEP.ttlMs, check.retryOf);
  bytes[at + STEP.condition] = check.condition;
  if (check.isRequired === true) bytes[at + STEP.kind] = KIND_REQUIRED_CHECK;
  if (check.isOptimistic === true) bytes[at + STEP.flags] = IS_OPTIMISTIC;
  return writeContent(bytes, at, check, EMPTY_BYTES);
}

function writeStep(bytes: Uint8Array, at: number, step: TransactionStep): number {
  const { lease, ttlMs } = step;
  assertU53(lease ?? ttlMs);
  storeU53(bytes, at + STEP.ttlMs, lease ?? ttlMs);
  const flag = lease === undefined ? (step.ttlByDefault === true ? TTL_BY_DEFAULT : 0) : WITH_LEASE;
  bytes[at + STEP.kind] = step.kind | flag;
  if (step.needsQuota === true) bytes[at + STEP.flags] = NEEDS_QUOTA;
  if (step.omitsResult === true) bytes[at + STEP.flags] |= OMITS_RESULT;
  if (step.isRestored === true) bytes[at + STEP.flags] |= IS_RESTORED;
  if (step.kind === StepKind.patch) {
    bytes[at + STEP.condition] = step.patchFlags ?? 0;
    storeU53(bytes, at + STEP.revision, step.valueBytesMax ?? 0);
  }
  return writeContent(bytes, at, step, step.contentType);
}

function writeContent(
  bytes: Uint8Array,
  at: number,
  { keyspace, key, value }: CheckStep | TransactionStep,
  contentType: Uint8Array,
): number {
  assert(key.length > 0 && key.length <= KEY_BYTES_MAX, 'key of 1 to KEY_BYTES_MAX bytes');
  storeU32(bytes, at + STEP.keyspaceId, keyspace);
  storeU32(bytes, at + STEP.valueLength, value.length);
  storeU16(bytes, at + STEP.keyLength, key.length);
  bytes[at + STEP.contentTypeLength] = contentType.length;
  const keyAt = at + STEP.bytes;
  const valueAt = keyAt + key.length + contentType.length;
  bytes.set(key, keyAt);
  if (contentType.length > 0) bytes.set(contentType, keyAt + key.length);
  bytes.set(value, valueAt);
  return valueAt + value.length;
}

type AnyStep = Omit<TransactionStep, 'kind'> &
  Pick<CheckStep, 'condition' | 'revision' | 'isRequired' | 'isOptimistic' | 'retryOf'> & {
    readonly kind: number;
  };

/**
 * Decodes a transaction from the value of an operation. Its byte fields are views.
 * @throws ProtocolError when the bytes are not a transaction, or contain an invalid step.
 */
export function readTransaction(bytes: Uint8Array): Transaction {
  if (bytes.length < HEAD.bytes) throw new ProtocolError('malformed', 'head of a transaction');
  const checks = loadU16(bytes, HEAD.checkCount);
  const successes = loadU16(bytes, HEAD.successCount);
  const count = checks + successes + loadU16(bytes, HEAD.failureCount);
  if (count === 0 || count > TRANSACTION_STEPS_MAX) throw new ProtocolError('limit', `${count} steps`);
  const lists: Record<keyof Transaction, AnyStep[]> = { checks: [], success: [], failure: [] };
  let at: number = HEAD.bytes;
  for (let i = 0; i < count; i++) {
    const step = readStep(bytes, at);
    if (!isPossible(step, i < checks)) throw new ProtocolError('malformed', 'step of a transaction');
    (i < checks ? lists.checks : i < checks + successes ? lists.success : lists.failure).push(step);
    at += STEP.bytes + step.key.length + step.contentType.length + step.value.length;
  }
  if (at !== bytes.length) throw new ProtocolError('malformed', 'steps and bytes differ in length');
  if (misusesResultStep(lists)) throw new ProtocolError('malformed', 'place of a result step');
  if (countStatementReads(lists.checks) > TRANSACTION_READS_MAX)
    throw new ProtocolError('limit', 'the reads of statements');
  return lists as Transaction;
}

/**
 * Removes in place from an encoded transaction what its caller has not requested: the defaults and limits of its keyspaces, and the
 * programs of its conditions, of which the fingerprints of the sources remain. Accepts any bytes.
 *
 * @returns the number of the remaining bytes
 */
export function keepRequested(steps: Uint8Array): number {
  const view = toDataView(steps);
  let [at, removed]: number[] = [HEAD.bytes, 0];
  while (at + STEP.bytes <= steps.length) {
    const kind = steps[at + STEP.kind];
    const valueAt =
      at + STEP.bytes + view.getUint16(at + STEP.keyLength, true) + steps[at + STEP.contentTypeLength];
    const valueBytes = view.getUint32(at + STEP.valueLength, true);
    if (valueAt + valueBytes > steps.length) break;
    if ((kind & TTL_BY_DEFAULT) !== 0) putU53(view, at + STEP.ttlMs, 0);
    const isPatch = (kind & ~(TTL_BY_DEFAULT | WITH_LEASE)) === StepKind.patch;
    if (isPatch) putU53(view, at + STEP.revision, 0);
    const hasProgram =
      (kind === KIND_CHECK || kind === KIND_REQUIRED_CHECK) &&
      steps[at + STEP.condition] === Condition.matches;
    const keptBytes = hasProgram ? Math.min(valueBytes, FINGERPRINT_BYTES) : valueBytes;
    view.setUint32(at + STEP.valueLength, keptBytes, true);
    if (removed > 0) steps.copyWithin(at - removed, at, valueAt + keptBytes);
    removed += valueBytes - keptBytes;
    at = valueAt + valueBytes;
  }
  steps.copyWithin(at - removed, at);
  return steps.length - removed;
}

function readStep(bytes: Uint8Array, at: number): AnyStep {
  if (bytes.length - at < STEP.bytes) throw new ProtocolError('malformed', 'head of a step');
  const revision = loadU53(bytes, at + STEP.revision);
  const ttlMs = loadU53(bytes, at + STEP.ttlMs);
  if (Number.isNaN(revision + ttlMs)) throw new ProtocolError('malformed', 'head of a step');
  const key = at + STEP.bytes;
  const contentType = key + loadU16(bytes, at + STEP.keyLength);
  const value = contentType + bytes[at + STEP.contentTypeLength];
  const end = value + loadU32(bytes, at + STEP.valueLength);
  if (end > bytes.length) throw new ProtocolError('malformed', 'step longer than its transaction');
  const kind = bytes[at + STEP.kind];
  const isLeased = (kind & WITH_LEASE) !== 0;
  const step = {
    kind: kind & ~(TTL_BY_DEFAULT | WITH_LEASE),
    ttlByDefault: (kind & TTL_BY_DEFAULT) === 0 ? undefined : true,
    condition: bytes[at + STEP.condition] as Condition,
    revision,
    ttlMs: isLeased ? 0 : ttlMs,
    lease: isLeased ? ttlMs : undefined,
    keyspace: loadU32(bytes, at + STEP.keyspaceId) as KeyspaceId,
    key: bytes.subarray(key, contentType),
    contentType: slicePart(bytes, contentType, value),
    value: slicePart(bytes, value, end),
    isRequired: kind === KIND_REQUIRED_CHECK || undefined,
    isOptimistic: (bytes[at + STEP.flags] & IS_OPTIMISTIC) !== 0 || undefined,
    retryOf: kind === KIND_CHECK && ttlMs !== 0 ? ttlMs : undefined,
    needsQuota: (bytes[at + STEP.flags] & NEEDS_QUOTA) !== 0 || undefined,
    isRestored: (kind === OpKind.put && (bytes[at + STEP.flags] & IS_RESTORED) !== 0) || undefined,
    omitsResult: (bytes[at + STEP.flags] & OMITS_RESULT) !== 0 || undefined,
    patchFlags: undefined as number | undefined,
    valueBytesMax: undefined as number | undefined,
  };
  if (step.kind === StepKind.patch) {
    step.patchFlags = step.condition;
    step.valueBytesMax = revision;
    // Callers that take checks and steps alike must not find a condition in the flags.
    step.condition = Condition.none;
    step.revision = 0;
  }
  return step;
}

/** Most fields are empty, and a view costs more than reading a step. */
function slicePart(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return start === end ? EMPTY_BYTES : bytes.subarray(start, end);
}

function isPossible(step: AnyStep, check: boolean): boolean {
  const { kind, condition, key, value } = step;
  if (key.length === 0 || key.length > KEY_BYTES_MAX) return false;
  if (value.length > valueBytesLimit(OpKind.put, step.patchFlags) && kind !== StepKind.result) return false;
  if (step.lease !== undefined) {
    const keepsExpiry = ((step.patchFlags ?? 0) & PatchFlag.keepsExpiry) !== 0;
    if (step.lease === 0 || check || !changesKey(kind) || keepsExpiry || step.ttlByDefault === true)
      return false;
  }
  if (check) {
    if (kind !== KIND_CHECK && step.isRequired !== true) return false;
    if (condition <= Condition.none || condition > Condition.sameAnswer) return false;
    if (condition === Condition.sameAnswer) return value.length >= 4;
    if (condition === Condition.sameMatches) return value.length > 0;
    if (condition === Condition.sameRows) return readSeenRows(value).count <= SEEN_ROWS_MAX;
    return condition === Condition.valueEquals || condition === Condition.matches || value.length === 0;
  }
  if (kind === StepKind.patch) return true;
  if (condition !== Condition.none) return false;
  switch (kind) {
    case OpKind.put:
    case StepKind.result:
      return true;
    case StepKind.putAtRevision:
      return isKeyOfNextRevision(key);
    case StepKind.sum:
    case StepKind.min:
    case StepKind.max:
      return readNumber(step.contentType, value) !== undefined;
    case OpKind.get:
    case OpKind.delete:
      return value.length === 0;
    case OpKind.increment:
      return value.length === 8 && Number.isSafeInteger(decodeInt64(value));
    default:
      return false;
  }
}

export function encodeTransactionAnswer({ failedCheck, results }: TransactionAnswer): Uint8Array {
  let length = ANSWER.bytes;
  for (const { contentType, value } of results) length += RESULT.bytes + contentType.length + value.length;
  const bytes = briefBytes(length);
  storeU16(bytes, ANSWER.stepCount, results.length);
  storeU16(bytes, ANSWER.failedCheck, failedCheck ?? NO_FAILED_CHECK);
  let at: number = ANSWER.bytes;
  for (const { revision, expiresAtMs, lease, contentType, value, found, storedBytes = 0 } of results) {
    storeU53(bytes, at + RESULT.revision, revision);
    storeU53(bytes, at + RESULT.expiresAtMs, lease ?? expiresAtMs);
    storeU32(bytes, at + RESULT.valueLength, value.length);
    bytes[at + RESULT.contentTypeLength] = contentType.length;
    storeU16(bytes, at + RESULT.storedUnits, Math.round(storedBytes / STORED_UNIT_BYTES));
    bytes[at + RESULT.flags] = (found ? FLAG_FOUND : 0) | (lease === undefined ? 0 : FLAG_LEASED);
    at += RESULT.bytes;
    if (contentType.length > 0) bytes.set(contentType, at);
    at += contentType.length;
    if (value.length > 0) bytes.set(value, at);
    at += value.length;
  }
  return bytes;
}

/** Decodes the response to a transaction. Its byte fields are views. @throws ProtocolError */
export function readTransactionAnswer(bytes: Uint8Array): TransactionAnswer {
  if (bytes.length < ANSWER.bytes) throw new ProtocolError('malformed', 'answer to a transaction');
  const count = loadU16(bytes, ANSWER.stepCount);
  if (count > TRANSACTION_STEPS_MAX) throw new ProtocolError('limit', `${count} results`);
  const failedCheck = loadU16(bytes, ANSWER.failedCheck);
  const results: StepResult[] = [];
  let at: number = ANSWER.bytes;
  for (let i = 0; i < count; i++) {
    if (bytes.length - at < RESULT.bytes) throw new ProtocolError('malformed', 'result of a step');
    const revision = loadU53(bytes, at + RESULT.revision);
    const expiresAtMs = loadU53(bytes, at + RESULT.expiresAtMs);
    if (Number.isNaN(revision + expiresAtMs)) throw new ProtocolError('malformed', 'result of a step');
    const contentType = at + RESULT.bytes;
    const value = contentType + bytes[at + RESULT.contentTypeLength];
    const end = value + loadU32(bytes, at + RESULT.valueLength);
    if (end > bytes.length) throw new ProtocolError('malformed', 'result longer than its answer');
    const isLeased = (bytes[at + RESULT.flags] & FLAG_LEASED) !== 0;
    results.push({
      revision,
      found: (bytes[at + RESULT.flags] & FLAG_FOUND) !== 0,
      value: slicePart(bytes, value, end),
      contentType: slicePart(bytes, contentType, value),
      expiresAtMs: isLeased ? 0 : expiresAtMs,
      lease: isLeased ? expiresAtMs : undefined,
      storedBytes: STORED_UNIT_BYTES * loadU16(bytes, at + RESULT.storedUnits) || undefined,
    });
    at = end;
  }
  if (at !== bytes.length) throw new ProtocolError('malformed', 'results and bytes differ in length');
  return { failedCheck: failedCheck === NO_FAILED_CHECK ? undefined : failedCheck, results };
}
