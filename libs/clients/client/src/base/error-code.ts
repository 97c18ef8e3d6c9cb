import { type ErrorCode, ERRORS } from '@holdfast/wire';

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERRORS, code);
}

/** A write without a response has no code, and a newer gateway can have codes that this client does not know. */
export function parseErrorCode(code = 'HF_TIMEOUT'): ErrorCode {
  return isErrorCode(code) ? code : 'HF_INTERNAL';
}
