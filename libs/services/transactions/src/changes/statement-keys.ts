/** The idempotency keys of statements, and what their records say (ADR 0173). */
import {
  base64Url,
  concatBytes,
  decodeUtf8,
  EMPTY_BYTES,
  equalBytes,
  pureKernels,
  type Random,
  utf8,
} from '@holdfast/io';
import type { SavedResult } from '@holdfast/query';
import type { Idempotency } from '@holdfast/transport';
import {
  type OperationRecord,
  OpKind,
  parseErrorCode,
  readTransactionAnswer,
  RESULT_TYPE,
  type StepResult,
} from '@holdfast/wire';
import { mayHaveNextAttempt, toAttemptKey } from '../retry/format-6-attempts.ts';

/** An idempotency key for one request and its repetitions. */
export function generateStatementKey(random: Random): Idempotency {
  const digits = Array.from({ length: 4 }, () => random.nextU32().toString(36));
  return { idempotencyKey: utf8(`query-${digits.join('')}`), idempotencyScope: 'long-call' };
}

/** The key of a further record of a statement: that of a batch (`page`), or that it has ended. */
export function deriveKey(purpose: 'page' | 'result' | 'end', parts: readonly Uint8Array[]): Uint8Array {
  return utf8(`query-${purpose}-${base64Url(pureKernels.sha256(concatBytes(parts)))}`);
}

/** The rows stay as they are, behind a character that no JSON has. */
export function encodeSaved(saved: SavedResult | undefined): Uint8Array {
  if (saved === undefined) return EMPTY_BYTES;
  const { rows = [], ...rest } = saved;
  return utf8([JSON.stringify(rest), ...rows].join('\0'));
}

export function decodeSaved(bytes: Uint8Array): SavedResult | undefined {
  if (bytes.length === 0) return undefined;
  const [head, ...rows] = (decodeUtf8(bytes) ?? '').split('\0');
  return { rows, ...(JSON.parse(head) as SavedResult) };
}

/** Separates the saved result of a change from the results of its rows. */
export function splitResults(all: readonly StepResult[]): {
  readonly saved: SavedResult | undefined;
  readonly results: readonly StepResult[];
} {
  const last = all.at(-1);
  return last !== undefined && equalBytes(last.contentType, RESULT_TYPE)
    ? { saved: decodeSaved(last.value), results: all.slice(0, -1) }
    : { saved: undefined, results: all };
}

/**
 * Returns the outcome of the request with an idempotency key. For a statement, its `kind` is `OpKind.query`, and `succeeded` says
 * whether it has ended. It has a `refusal` if a row of its first transaction has failed. Its `keys` name only the keyspace.
 */
export async function findOperation(
  find: (idempotencyKey: Uint8Array) => Promise<OperationRecord | undefined>,
  idempotencyKey: Uint8Array,
): Promise<OperationRecord | undefined> {
  let record = await find(idempotencyKey);
  for (let attempt = 1; record !== undefined && mayHaveNextAttempt(record); attempt++) {
    const next = await find(toAttemptKey(idempotencyKey, attempt));
    if (next === undefined) break;
    record = next;
  }
  // That of a gateway has no keys, and has been interpreted there.
  if (record?.kind !== OpKind.query || record.keys.length === 0) return record;
  const { saved } = splitResults(record.succeeded ? readTransactionAnswer(record.payload).results : []);
  const end =
    record.succeeded && saved?.cursor === undefined ? record : await find(deriveKey('end', [idempotencyKey]));
  const failure = saved?.changes.failures.at(0);
  return {
    ...record,
    refusal: failure && parseErrorCode(failure.code),
    succeeded: end !== undefined,
    revision: (end ?? record).revision,
    counter: 0,
    existed: false,
    payload: EMPTY_BYTES,
    keys: [{ ...record.keys[0], key: EMPTY_BYTES }],
  };
}
