import { utf8 } from '@holdfast/io';
import type { ChangedRows } from '@holdfast/query';
import { describeRow, HoldfastError, parseErrorCode } from '@holdfast/wire';

/**
 * An `INSERT`, `UPDATE` or `DELETE` did not change all of its rows. The code is that of the first failure. The outcome is `not_applied`
 * only if certainly no row was changed.
 */
export class StatementError extends HoldfastError {
  override readonly name: string = 'StatementError';
  /** The result of the batches that have had a response. One that has ended with the error `cause` may have changed further rows. */
  readonly changes: ChangedRows;
  /** After a batch that has certainly changed nothing: the `cursor` with which a new call continues at that batch. */
  readonly cursor: string | undefined;

  /** @param cause the error that ended the statement before its last batch @param cursor that of the last batch */
  constructor(changes: ChangedRows, cause?: HoldfastError, cursor?: string) {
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
    this.cursor = (cause?.outcome ?? 'not_applied') === 'not_applied' ? cursor : undefined;
  }
}
