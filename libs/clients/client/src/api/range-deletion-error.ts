import { HoldfastError } from '@holdfast/wire';

/** The deletion of an interval failed after some steps. Call it again to delete the rest. */
export class RangeDeletionError extends HoldfastError {
  override readonly name: string = 'RangeDeletionError';
  /** Number of keys that are certainly deleted. */
  readonly deleted: number;

  /** @param cause the failed step; its code becomes that of this error */
  constructor(deleted: number, cause: HoldfastError) {
    super(cause.code, {
      detail: `${deleted} keys were deleted, call again for the rest: ${cause.message}`,
      outcome: 'unknown',
      cause,
    });
    this.deleted = deleted;
  }
}
