/** What data nodes and restores need to know of API keys, which own schedules. */
import { HoldfastError } from '@holdfast/wire';

/** The system record of an API key is under this prefix, followed by its id. */
export const API_KEY_PREFIX = 'api-key/';

/** While this system record exists, no stored credential is accepted. A recovery writes it, because it can have lost revocations. */
export const CREDENTIAL_SUSPENSION_KEY = 'credential-suspension';

/** The members of a key's record that end the key or its rights. Times are milliseconds since 1970. */
export interface ApiKeyValidity {
  readonly revokedAtMs?: number | undefined;
  readonly expiresAtMs?: number | undefined;
  /** One with a `keyspaceId` ends when that keyspace is deleted. */
  readonly grants?: readonly { readonly keyspace: string; readonly keyspaceId?: number | undefined }[];
}

/** Whether the id of a principal is that of an API key. No other kind of id is hexadecimal. */
export function isApiKeyId(id: string): boolean {
  return /^[0-9a-f]+$/.test(id);
}

/** A stored credential may have lost its revocation in a recovery. It has not ended, so what it owns only waits. */
export class SuspendedError extends HoldfastError {
  constructor() {
    super('HF_UNAVAILABLE', {
      detail:
        'stored credentials are suspended, because a recovery of the cluster can have lost revocations: an administrator must check them, and run holdfast api-key resume',
      outcome: 'not_applied',
      // Beyond usual deadlines, so that clients report this error.
      retryAfterMs: 30_000,
    });
  }
}
