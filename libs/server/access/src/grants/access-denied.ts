import { type ErrorCode, HoldfastError } from '@holdfast/wire';
import type { Role } from './principal.ts';

/** What a caller would have needed. */
export interface MissingRight {
  readonly role?: Role;
  /** The name; absent for the cluster itself. */
  readonly keyspace?: string;
  /** The id of the principal, on a public route that has authenticated it by itself. */
  readonly principal?: string;
}

/**
 * A refusal for lack of a right. The caller may be told that the object does not exist, so the code alone does not tell the audit
 * log that it is one.
 */
export class AccessDenied extends HoldfastError {
  readonly missing: MissingRight;

  constructor(code: ErrorCode, missing: MissingRight = {}, detail?: string) {
    super(code, { detail });
    this.missing = missing;
  }
}
