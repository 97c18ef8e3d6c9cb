import type { DirectClient } from '@holdfast/client/direct';
import type { HoldfastError } from '@holdfast/wire';
import type { Caller } from '../grants/caller.ts';
import type { JwtTokens } from '../jwt/jwt-tokens.ts';

/** What the parts of a handle that all apps share need from their app. None of it checks rights. */
export interface Services {
  readonly client: Pick<DirectClient, 'keyspaces' | 'keyspaceAdmin' | 'schemas'>;
  readonly purger?: { wake(): void } | undefined;
  readonly jwts?: Pick<JwtTokens, 'settle'> | undefined;
}

/** The request or the job for which a handle works. */
export interface CallerWork {
  readonly caller: Caller;
  /** Charges work to the limits of the caller. */
  spendOperations(count: number): void;
  /** Tells the audit log of a denial that does not end the work. */
  noteRefusal(error: HoldfastError): void;
}
