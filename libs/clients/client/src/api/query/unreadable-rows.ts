import { HoldfastError, type Outcome } from '@holdfast/wire';

/** A statement has changed its rows, but a row of `RETURNING` has a number that JavaScript would change. */
export class UnreadableRowsError extends HoldfastError {
  override readonly name: string = 'UnreadableRowsError';
  /** All rows of `RETURNING`, each as a JSON text with all its digits. */
  readonly rows: readonly string[];

  /** @param outcome `not_applied` inside a transaction, which then does not commit */
  constructor(rows: readonly string[], cause: HoldfastError, outcome: Outcome) {
    const detail = `${cause.detail}; the property rows of this error has all ${rows.length} rows as JSON text`;
    super(cause.code, { detail, outcome, cause });
    this.rows = rows;
  }
}
