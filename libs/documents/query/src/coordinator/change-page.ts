import { HoldfastError } from '@holdfast/wire';
import type { FoundRow } from '../change/row-change.ts';
import { ROW_STEPS, toRowError } from '../change/row-writes.ts';
import { AtomicChange, type ChangingStatement, type SelectAgain, type Selection } from './atomic-change.ts';
import {
  changedAll,
  type ChangeResult,
  countChanged,
  describeFailures,
  NO_CHANGES,
  unchanged,
} from './change-result.ts';
import { type AttemptRecords, ignoreFailure } from './statement-record.ts';
import { sumOfChanges } from './statement.ts';

/** The rows for one page of a change, and the cursor after them. */
export interface FoundPage extends Selection {
  readonly cursor: string | undefined;
  /** An earlier request may have changed further rows of this page, which no longer match. */
  readonly isUndercounted?: true;
}

/**
 * Runs an {@link AtomicChange} for each row of a page, concurrently, so that a row that fails does not stop the others (ADR 0143).
 *
 * @param isRepeated an earlier request with the same idempotency key has begun this page
 */
export async function changePage(
  statement: ChangingStatement,
  page: FoundPage,
  isRepeated: boolean,
): Promise<ChangeResult> {
  const begun: Promise<ChangeResult>[] = [];
  for (const row of page.rows) {
    if (statement.pacing.isOver) await statement.pacing.wait();
    const attempts = statement.record?.ofRow(row.key);
    const result = changeRow(statement, page, row, attempts).then((own) =>
      isRepeated && attempts !== undefined ? withEarlierChange(own, attempts) : own,
    );
    // Handled below, when all changes have begun.
    result.catch(() => undefined);
    begun.push(result);
  }
  const results = await Promise.all(begun);
  const changes = results.reduce((sum, result) => sumOfChanges(sum, result.changes), NO_CHANGES);
  const isComplete = results.every((result) => result.isComplete);
  const { revision, cursor, isUndercounted } = page;
  return {
    revision,
    ...(cursor !== undefined && { cursor }),
    changes: { ...changes, atomic: false, ...(isUndercounted && { undercounted: true }) },
    rows: [],
    isComplete,
  };
}

async function changeRow(
  statement: ChangingStatement,
  page: Selection,
  row: FoundRow,
  attempts: AttemptRecords | undefined,
): Promise<ChangeResult> {
  const { pacing, readable } = statement;
  const first = { ...page, rows: [row], orders: [], isWhole: true };
  let conflicts = 0;
  const select: SelectAgain = async (keys) => {
    // All rows of a page can conflict at once, and each of them then sends the whole statement again.
    if (pacing.isOver) await pacing.wait();
    pacing.charge(ROW_STEPS + page.planned.plan.steps);
    // The range evaluates the second attempt, or replays that of a concurrent repetition. A read could miss the row that this has changed.
    if (++conflicts === 1) return first;
    return { ...(await statement.select(keys)), isWhole: true };
  };
  try {
    const change = new AtomicChange({ ...statement, select }, attempts);
    const result = await change.run(first);
    if ('excess' in result) throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail: result.excess });
    return result;
  } catch (cause) {
    const error = toRowError(cause);
    return unchanged(page, describeFailures([{ key: row.key, error }], readable), !error.retryable);
  }
}

/** A row can cease to match, or fail, because an earlier request has changed it. */
async function withEarlierChange(own: ChangeResult, attempts: AttemptRecords): Promise<ChangeResult> {
  const { changed, unknown, failures } = own.changes;
  // The earlier requests had the same rights.
  if (changed + unknown > 0 || failures.at(0)?.code === 'HF_FORBIDDEN') return own;
  try {
    for (let attempt = 0; ; attempt++) {
      const outcome = await attempts.find(attempt);
      if (outcome === undefined) return own;
      const count = countChanged(outcome);
      if (count !== undefined) return changedAll(count, outcome.revision, []);
    }
  } catch (error) {
    ignoreFailure(error);
    return unchanged(own, { unknown: 1 }, false);
  }
}
