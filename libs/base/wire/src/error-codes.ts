import { type ErrorCode, ERRORS } from './errors.ts';

/**
 * Results of a write that the log has decided, and that are stored under its idempotency key. A mismatch is not one of them:
 * the other request can be an earlier attempt, from before one of its keyspaces was recreated.
 */
const VERDICTS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'HF_PRECONDITION_FAILED',
  'HF_VALUE_NOT_INTEGER',
  'HF_PATCH_FAILED',
  'HF_PATCH_TEST_FAILED',
  'HF_SCHEMA_VIOLATION',
]);

/** Whether the cluster stores this refusal under the idempotency key, so that it holds for every copy of the request. */
export function isVerdict({ code }: { readonly code: ErrorCode }): boolean {
  return VERDICTS.has(code);
}

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERRORS, code);
}

/** A write without a response has no code, and a newer gateway can have codes that this client does not know. */
export function parseErrorCode(code = 'HF_TIMEOUT'): ErrorCode {
  return isErrorCode(code) ? code : 'HF_INTERNAL';
}
