import { compareBytes, EMPTY_BYTES, equalBytes, keyText, utf8 } from '@holdfast/io';
import { findJsonProblem } from '@holdfast/json';
import {
  listQueueSteps,
  type Operation,
  type RequestedStep,
  revisionRefusal,
  type TransactionRequest,
} from '@holdfast/transport';
import {
  allSteps,
  badRequest,
  changesKey,
  CONTENT_TYPE_BYTES_MAX,
  countStatementReads,
  EXPIRES_AT_MS_MAX,
  findResultStep,
  FINGERPRINT_BYTES,
  HoldfastError,
  IDEMPOTENCY_KEY_BYTES_MAX,
  isJsonType,
  isMediaType,
  isOfInterval,
  isOfRange,
  isWrite,
  KEY_BYTES_MAX,
  misusesResultStep,
  OP_KIND_MAX,
  OpKind,
  PatchFlag,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEY_BYTES_MAX,
  TRANSACTION_READS_MAX,
  TRANSACTION_STEPS_MAX,
  TTL_MS_MAX,
  valueBytesLimit,
  writesValue,
} from '@holdfast/wire';
import { PENDING_BYTES_MAX, PENDING_OPS_MAX, transactionBytes } from './limits.ts';

/** Why an operation is invalid, or undefined. Limits are those of the protocol. */
export function validateOperation(operation: Operation): HoldfastError | undefined {
  const { kind, key, value, idempotencyKey } = operation;
  const isBound = kind === OpKind.splitRange || kind === OpKind.mergeRange;
  const isOfKey = !isOfInterval(kind) && !isOfRange(kind) && !isBound;
  const needsKey = isOfKey || kind === OpKind.lookup;
  if (key.length === 0 && needsKey) return new HoldfastError('HF_KEY_INVALID');
  if ((operation.context?.length ?? 0) > KEY_BYTES_MAX) {
    return new HoldfastError('HF_BAD_REQUEST', { detail: 'the context is not one that a read has returned' });
  }
  if (key.length > KEY_BYTES_MAX || (operation.endKey?.length ?? 0) > KEY_BYTES_MAX) {
    return new HoldfastError('HF_KEY_TOO_LARGE');
  }
  if (value !== undefined && value.length > valueBytesLimit(kind, operation.patchFlags))
    return new HoldfastError('HF_VALUE_TOO_LARGE');
  if (idempotencyKey !== undefined) {
    const { length } = idempotencyKey;
    if (length > IDEMPOTENCY_KEY_BYTES_MAX) return new HoldfastError('HF_IDEMPOTENCY_KEY_INVALID');
  }
  if ((operation.contentType?.length ?? 0) > CONTENT_TYPE_BYTES_MAX) {
    return new HoldfastError('HF_BAD_REQUEST', {
      detail: `contentType has at most ${CONTENT_TYPE_BYTES_MAX} bytes`,
    });
  }
  const { endKey } = operation;
  if (endKey !== undefined && endKey.length > 0 && compareBytes(key, endKey) >= 0) {
    return new HoldfastError('HF_BAD_REQUEST', { detail: 'the end of an interval is not above its start' });
  }
  if (kind < OpKind.get || kind > OP_KIND_MAX) return new HoldfastError('HF_UNSUPPORTED');
  if (operation.transaction !== undefined) {
    const refusal = transactionRefusal(operation.transaction);
    if (refusal !== undefined) return refusal;
  }
  if (typeof operation.ttlMs === 'object' && (operation.patchFlags ?? operation.where) !== undefined)
    return badRequest('a time of expiry cannot be combined with a patch or a condition on fields');
  if (operation.fingerprint !== undefined && operation.fingerprint.length !== FINGERPRINT_BYTES)
    return badRequest(`a fingerprint has ${FINGERPRINT_BYTES} bytes`);
  if (kind === OpKind.increment && value?.length !== 8) {
    return new HoldfastError('HF_BAD_REQUEST', { detail: 'the value of an increment must have 8 bytes' });
  }
  if (!isCount(operation.revision) || !isCount(operation.minRevision)) {
    return new HoldfastError('HF_BAD_REQUEST', {
      detail: 'revision and minRevision are integers from 0 to 2^53-1',
    });
  }
  const contradiction = isWrite(kind) ? undefined : revisionRefusal(operation);
  if (contradiction !== undefined) return contradiction;
  if (!isTtl(operation.ttlMs) && !(kind === OpKind.put && isExpiryTime(operation.ttlMs))) {
    return new HoldfastError('HF_BAD_REQUEST', { detail: TTL_RULE });
  }
  if (Number.isNaN(operation.deadlineMs)) {
    return new HoldfastError('HF_BAD_REQUEST', { detail: 'deadlineMs is a number of milliseconds' });
  }
  if (!isU32(operation.limit) || !isU32(operation.limitBytes) || !isU32(operation.maxStalenessMs)) {
    return new HoldfastError('HF_BAD_REQUEST', {
      detail: 'limit, limitBytes and maxStalenessMs are integers from 0 to 2^32-1',
    });
  }
  return valueRefusal(operation);
}

const SPACE = 0x20;
/** The usual type, which need not be decoded and parsed for each step. */
const JSON_TYPE = utf8('application/json');

/** Whether HTTP can carry the bytes as the value of a header field, which it trims (RFC 9110, section 5.5). */
export function fitsHeader(bytes: Uint8Array): boolean {
  return (
    bytes[0] !== SPACE && bytes.at(-1) !== SPACE && bytes.every((byte) => byte >= SPACE && byte !== 0x7f)
  );
}

/** The member of a step that has its value once that is validated. A copy of the step keeps it, and JSON cannot forge it. */
const CHECKED_VALUE = Symbol('checked value');

type CheckedStep = RequestedStep & { [CHECKED_VALUE]?: Uint8Array | undefined };

/** Whether the step has the value with which it has passed {@link checkedStep}. */
export function isChecked(step: Partial<CheckedStep>): boolean {
  return step.value !== undefined && step[CHECKED_VALUE] === step.value;
}

/**
 * Validates the value of a step ahead of its transaction, so that a gateway can divide this work among turns of the event loop.
 * The step and its bytes must not change afterwards.
 *
 * @param isParsedJson the value has the type of JSON, and the strict parser has already scanned it
 * @throws HoldfastError `HF_BAD_REQUEST`
 * @internal
 */
export function checkedStep<S extends RequestedStep>(step: S, isParsedJson = false): S {
  const refusal = isParsedJson ? undefined : valueRefusal(step);
  if (refusal !== undefined) throw refusal;
  (step as CheckedStep)[CHECKED_VALUE] = step.value;
  return step;
}

/** A gateway must be able to return the type, and queries and indexes must be able to read what they take for JSON. */
function valueRefusal({
  kind,
  contentType,
  value = EMPTY_BYTES,
}: Operation | RequestedStep): HoldfastError | undefined {
  if (!writesValue(kind) || contentType === undefined) return undefined;
  const type = equalBytes(contentType, JSON_TYPE) ? undefined : keyText(contentType);
  if (type !== undefined && type !== '' && !isMediaType(type))
    return new HoldfastError('HF_BAD_REQUEST', {
      detail:
        'a content type must be a media type such as text/plain, in ASCII and without surrounding spaces',
    });
  if (type !== undefined && !isJsonType(type)) return undefined;
  const problem = findJsonProblem(value);
  if (problem === undefined) return undefined;
  return new HoldfastError('HF_BAD_REQUEST', { detail: `the value is not valid JSON: ${problem}` });
}

/** The error when too many operations are in progress, or undefined. */
export function overload(pendingOps: number, pendingBytes: number): HoldfastError | undefined {
  return pendingOps < PENDING_OPS_MAX && pendingBytes < PENDING_BYTES_MAX ? undefined : overloadError();
}

export function overloadError(): HoldfastError {
  const detail = 'too many operations in progress in this client';
  return new HoldfastError('HF_OVERLOADED', { detail, retryAfterMs: 10 });
}

function transactionRefusal(transaction: TransactionRequest): HoldfastError | undefined {
  const steps = allSteps(transaction);
  const { checks, fences = [] } = transaction;
  const count = checks.length + steps.length + fences.length + listQueueSteps(transaction).length;
  if (count > TRANSACTION_STEPS_MAX) {
    const detail = `a transaction has at most ${TRANSACTION_STEPS_MAX} checks and steps`;
    return new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
  }
  if (count === 0)
    return new HoldfastError('HF_BAD_REQUEST', { detail: 'a transaction needs at least one step' });
  if (transactionBytes(transaction) > TRANSACTION_BYTES_MAX) {
    return new HoldfastError('HF_BATCH_TOO_LARGE', {
      detail: `a transaction has at most ${TRANSACTION_BYTES_MAX} bytes`,
    });
  }
  const excess = readsRefusal(checks);
  if (excess !== undefined) return excess;
  const all = [...checks, ...steps];
  if (all.reduce((sum, { key }) => sum + key.length, 0) > TRANSACTION_KEY_BYTES_MAX) {
    const detail = `the keys of a transaction have at most ${TRANSACTION_KEY_BYTES_MAX} bytes together, counted in each check and step`;
    return new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
  }
  if (misusesResultStep(transaction))
    return badRequest('a result is the last step of a transaction that writes nothing if it fails');
  const result = findResultStep(transaction);
  for (const part of all) {
    const { key, value } = part;
    if (key.length === 0) return new HoldfastError('HF_KEY_INVALID');
    if (key.length > KEY_BYTES_MAX) return new HoldfastError('HF_KEY_TOO_LARGE');
    if (
      part !== result &&
      (value?.length ?? 0) > valueBytesLimit(OpKind.put, 'patchFlags' in part ? part.patchFlags : undefined)
    )
      return new HoldfastError('HF_VALUE_TOO_LARGE');
  }
  for (const step of steps) {
    const { contentType, ttlMs, kind, value } = step;
    if ((contentType?.length ?? 0) > CONTENT_TYPE_BYTES_MAX) {
      return new HoldfastError('HF_BAD_REQUEST', { detail: 'content type of a step' });
    }
    if (!isTtl(ttlMs)) return new HoldfastError('HF_BAD_REQUEST', { detail: TTL_RULE });
    if (kind === OpKind.increment && value?.length !== 8) {
      return new HoldfastError('HF_BAD_REQUEST', { detail: 'the value of an increment must have 8 bytes' });
    }
    const problem = findLeaseProblem(step);
    if (problem !== undefined) return new HoldfastError('HF_BAD_REQUEST', { detail: problem });
    const refusal = isChecked(step) ? undefined : valueRefusal(step);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

function readsRefusal(checks: TransactionRequest['checks']): HoldfastError | undefined {
  try {
    if (countStatementReads(checks) <= TRANSACTION_READS_MAX) return undefined;
  } catch {
    return badRequest('the check of a statement is not one that a statement has returned');
  }
  const detail = `the statements of a transaction read at most ${TRANSACTION_READS_MAX} rows and entries`;
  return new HoldfastError('HF_QUERY_TOO_LARGE', { detail });
}

function findLeaseProblem({ kind, lease, ttlMs, patchFlags = 0 }: RequestedStep): string | undefined {
  if (lease === undefined) return undefined;
  if (!isCount(lease) || lease === 0) return 'the id of a lease is an integer from 1 to 2^53-1';
  if (!changesKey(kind)) return 'a read takes no lease';
  const hasExpiry = ttlMs !== undefined || (patchFlags & PatchFlag.keepsExpiry) !== 0;
  return hasExpiry ? 'a write with a lease can neither have a time to live nor keep one' : undefined;
}

function isCount(value: number | undefined): boolean {
  return value === undefined || (Number.isSafeInteger(value) && value >= 0);
}

const TTL_RULE = `ttlMs is an integer from 0 to ${TTL_MS_MAX}, or 'never'`;

function isTtl(value: Operation['ttlMs']): boolean {
  if (typeof value === 'number') return isCount(value) && value <= TTL_MS_MAX;
  return value === undefined || value === 'never';
}

function isExpiryTime(value: Operation['ttlMs']): boolean {
  const atMs = typeof value === 'object' ? value?.atMs : 0;
  return Number.isInteger(atMs) && atMs > 0 && atMs <= EXPIRES_AT_MS_MAX;
}

function isU32(value: number | undefined): boolean {
  return value === undefined || (Number.isInteger(value) && value >= 0 && value <= 0xffff_ffff);
}
