/**
 * `malformed`: the patch is invalid, whatever the document is. `inapplicable`: it does not fit the document. `test-failed`: a
 * `test` operation has found another value. `too-large`: the document would exceed its limit.
 */
export type PatchFailure = 'malformed' | 'inapplicable' | 'test-failed' | 'too-large';

/** A patch that cannot be applied. The message has positions and types, but no values. Only that of `assign` names a member. */
export class PatchError extends Error {
  override readonly name = 'PatchError';
  readonly failure: PatchFailure;

  constructor(failure: PatchFailure, message: string) {
    super(message);
    this.failure = failure;
  }
}
