import { HoldfastError } from '@holdfast/wire';

/**
 * Most rows that the statements of one transaction change.
 *
 * Each of them takes a check and a step.
 */
export const ATOMIC_ROWS_MAX = 10_000;
/** Most rows of one batch of a change with `atomic: false`. */
export const BATCH_ROWS_MAX = 500;
/** The rows that a change reads, with the new values of their fields, in characters. */
export const SELECTED_CHARS_MAX = 16 * 1024 * 1024;
/** The rows of `RETURNING`, in characters. */
export const RETURNED_CHARS_MAX = 5 * 1024 * 1024;

/** A change does not fit into one transaction, and nothing was written. */
export class ExcessError extends HoldfastError {
  /** @param reason the limit, after "but" @param advice what works for the statement */
  constructor(reason: string, advice: string) {
    super('HF_QUERY_TOO_LARGE', {
      detail: `a change must fit into one transaction, but ${reason}: ${advice}`,
    });
  }
}
