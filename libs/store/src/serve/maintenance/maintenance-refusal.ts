import { type ErrorCode, HoldfastError, ProtocolError } from '@holdfast/wire';

/** The response to a maintenance request that has failed. Undefined for errors that are not caused by the request. */
export function toMaintenanceRefusal(
  error: unknown,
): { readonly code: ErrorCode; readonly detail: string } | undefined {
  if (!(error instanceof HoldfastError)) return undefined;
  // The frame around a malformed request is intact, so only this operation fails.
  return { code: error instanceof ProtocolError ? 'HF_BAD_REQUEST' : error.code, detail: error.detail ?? '' };
}
