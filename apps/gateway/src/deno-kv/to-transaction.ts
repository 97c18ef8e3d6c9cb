import {
  checkedStep,
  type RequestedCheck,
  type RequestedStep,
  type TransactionRequest,
} from '@holdfast/client';
import {
  type AtomicWrite,
  type KvCheck,
  type KvMutation,
  type KvValue,
  MutationType,
  decodeVersionstamp,
  type StoredForm,
  toStoredForm,
  ValueEncoding,
} from '@holdfast/deno-kv';
import {
  Condition,
  HoldfastError,
  keyOfNextRevision,
  OpKind,
  readNumber,
  StepKind,
  TTL_MS_MAX,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';
import { checkKey } from './limits.ts';

/** A revision that no version has. */
const NEVER = Number.MAX_SAFE_INTEGER;
/** No key of Deno KV. */
const ANY_KEY = Uint8Array.of(0);

/**
 * An atomic write as a transaction. Yields after each mutation.
 *
 * @param nowMs milliseconds since 1970
 * @throws HoldfastError HF_BAD_REQUEST, HF_KEY_INVALID, HF_KEY_TOO_LARGE, HF_VALUE_TOO_LARGE, HF_UNSUPPORTED.
 */
export function* toTransaction(
  { checks, mutations, enqueues }: AtomicWrite,
  nowMs: number,
): Generator<undefined, TransactionRequest, undefined> {
  if (enqueues > 0) {
    throw new HoldfastError('HF_UNSUPPORTED', {
      detail: 'queues are not supported over KV Connect, and Deno itself does not offer them there',
    });
  }
  if (checks.length + mutations.length === 0) {
    // It returns a versionstamp, like any other.
    return { checks: [], success: [{ kind: OpKind.get, key: ANY_KEY }], failure: [] };
  }
  const conditions = checks.map(toCheck);
  const success: RequestedStep[] = [];
  for (const mutation of mutations) {
    success.push(checkedStep(toStep(mutation, nowMs)));
    yield;
  }
  return { checks: conditions, success, failure: [] };
}

function toCheck({ key, versionstamp }: KvCheck): RequestedCheck {
  checkKey(key);
  if (versionstamp.length === 0) return { key, condition: Condition.absent };
  return { key, condition: Condition.revisionEquals, revision: decodeVersionstamp(versionstamp) ?? NEVER };
}

function toStep({ type, key, value, expiresAtMs, isLimited }: KvMutation, nowMs: number): RequestedStep {
  checkKey(type === MutationType.setVersionstampedKey ? keyOfNextRevision(key) : key);
  if (type === MutationType.delete || value === undefined) return { kind: OpKind.delete, key };
  const stored = toStoredForm(value);
  if (stored.value.length > VALUE_BYTES_MAX) throw new HoldfastError('HF_VALUE_TOO_LARGE');
  const written = { ...stored, ttlMs: toTtlMs(expiresAtMs, nowMs) };
  switch (type) {
    case MutationType.set:
      return { kind: OpKind.put, key, ...written };
    case MutationType.setVersionstampedKey:
      return { kind: StepKind.putAtRevision, key: keyOfNextRevision(key), ...written };
    default:
      checkOperand(type, value, stored, isLimited);
      return { kind: ARITHMETIC[type], key, ...written };
  }
}

const ARITHMETIC = {
  [MutationType.sum]: StepKind.sum,
  [MutationType.min]: StepKind.min,
  [MutationType.max]: StepKind.max,
} as const;

/** Clients send whatever they are given. */
function checkOperand(
  type: keyof typeof ARITHMETIC,
  { encoding }: KvValue,
  { contentType, value }: StoredForm,
  isLimited: boolean,
): void {
  const refuse = (detail: string): never => {
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  };
  if (isLimited) refuse('limits for the result of a sum are not supported');
  if (type !== MutationType.sum && encoding !== ValueEncoding.u64) refuse('min and max need a KvU64');
  if (readNumber(contentType, value) === undefined) refuse('a sum needs a KvU64, a number or a bigint');
}

/** The time left, so that the clocks of clients and nodes may differ. Undefined without an expiry: the keyspace decides. */
function toTtlMs(expiresAtMs: number, nowMs: number): RequestedStep['ttlMs'] {
  if (expiresAtMs <= 0) return undefined;
  const leftMs = Math.max(1, expiresAtMs - nowMs);
  return leftMs > TTL_MS_MAX ? 'never' : leftMs;
}
