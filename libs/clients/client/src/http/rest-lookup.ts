import { EMPTY_BYTES } from '@holdfast/io';
import { type OperationRecord, OpKind, parseErrorCode } from '@holdfast/wire';
import type { JsonObject } from './rest-problem.ts';

/** The names of operations in records of a gateway. */
const KINDS: ReadonlyMap<unknown, OpKind> = new Map<unknown, OpKind>([
  ['put', OpKind.put],
  ['delete', OpKind.delete],
  ['increment', OpKind.increment],
  ['transaction', OpKind.transaction],
  ['delete_range', OpKind.deleteRange],
  ['statement', OpKind.query],
]);

/**
 * The outcome of a write under its idempotency key; undefined when the body is not that of a gateway. It has neither
 * keys nor payload.
 */
export function readOperationRecord(body: JsonObject | undefined): OperationRecord | undefined {
  const { operation, outcome, code, revision, value = 0, existed = false, succeeded = false } = body ?? {};
  const kind = KINDS.get(operation);
  const expiresAtMs = Date.parse(String(body?.['expires_at']));
  if (kind === undefined || !Number.isSafeInteger(revision) || Number.isNaN(expiresAtMs)) return undefined;
  if (code !== undefined && typeof code !== 'string') return undefined;
  return {
    kind,
    refusal: code === undefined ? code : parseErrorCode(code),
    revision: Number(revision),
    counter: Number(value),
    existed: existed === true,
    succeeded: kind === OpKind.query ? outcome === 'applied' : succeeded === true,
    expiresAtMs,
    keys: [],
    payload: EMPTY_BYTES,
  };
}
