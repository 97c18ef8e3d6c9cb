/**
 * Format 6 records the failure of an optimistic check, as in a transaction that has cancelled a message just after it has moved. A request
 * that gets such a record continues with the next key of a series, as the gateways of 0.1.0 do, and a lookup of its outcome follows them.
 */
import { base64Url, concatBytes, pureKernels, utf8 } from '@holdfast/io';
import { type OperationRecord, OpKind } from '@holdfast/wire';

export const FORMAT_6_ATTEMPTS_MAX = 16;
/** After the name of a queue and U+0000, this is a key without a row, above all its others. Every attempt checks it. */
export const QUEUE_END = '~';

/** @param attempt from 0, whose key is that of the request */
export function toAttemptKey(idempotencyKey: Uint8Array, attempt: number): Uint8Array {
  if (attempt === 0) return idempotencyKey;
  const digest = pureKernels.sha256(concatBytes([Uint8Array.of(attempt), idempotencyKey]));
  return utf8(`attempt-${base64Url(digest)}`);
}

/** Whether a further attempt can have followed the one with this record. */
export function mayHaveNextAttempt({ kind, succeeded, keys }: OperationRecord): boolean {
  const isEnd = (key: Uint8Array): boolean => key.at(-2) === 0 && key.at(-1) === QUEUE_END.charCodeAt(0);
  return kind === OpKind.transaction && !succeeded && keys.some(({ key }) => isEnd(key));
}
