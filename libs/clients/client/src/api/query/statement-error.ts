import { utf8 } from '@holdfast/io';
import type { ChangedRows } from '@holdfast/query';
import { describeRow, HoldfastError, type Outcome } from '@holdfast/wire';
import { parseErrorCode } from '../../base/error-code.ts';

/**
 * An `INSERT`, `UPDATE` or `DELETE` did not change all of its rows. The code is that of the first failure. The outcome is `not_applied`
 * only if certainly no row was changed.
 */
export class StatementError extends HoldfastError {
  override readonly name: string = 'StatementError';
  /** The result of the batches that have had a response. One that has ended with the error `cause` may have changed further rows. */
  readonly changes: ChangedRows;

  /** @param cause the error that ended the statement before its last batch */
  constructor(changes: ChangedRows, cause?: HoldfastError) {
    const { changed, failed, failures, through } = changes;
    const first = failures.at(0);
    const conflict = cause === undefined ? first?.conflict : undefined;
    const extent = through === undefined ? '' : ` up to the key ${JSON.stringify(through)}`;
    const counts = `${changed} rows were changed${extent}, and ${failed} failed`;
    const further = cause?.outcome === 'unknown' ? 'further rows may have been changed: ' : '';
    const reason = cause
      ? further + cause.message
      : first && `${describeRow(first.key, first.keyspace)}: ${first.code}: ${first.detail}`;
    super(cause?.code ?? parseErrorCode(first?.code), {
      detail: reason === undefined ? counts : `${counts}; ${reason}`,
      outcome: changed > 0 || cause?.outcome === 'unknown' ? 'unknown' : 'not_applied',
      retryable: false,
      conflict: conflict && { ...conflict, key: conflict.key === undefined ? undefined : utf8(conflict.key) },
      cause,
    });
    this.changes = changes;
  }
}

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
