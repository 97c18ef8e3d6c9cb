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

/**
 * A page can have more rows than the retry budget of the transport, so one short write stall would fail the rest. Rows that were refused
 * as overload are sent in a further round, if the previous one made progress and there is time for another.
 */
const ROUNDS_MAX = 3;

const TOO_LATE = new HoldfastError('HF_DEADLINE_EXCEEDED', {
  detail: 'the deadline had passed before the change of this row began',
  outcome: 'not_applied',
});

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
  const { clock, endsAtMs } = statement;
  const byRow = new Map<FoundRow, ChangeResult>();
  for (let round = 0, { rows } = page; round < ROUNDS_MAX && rows.length > 0; round++) {
    const beganMs = clock.monotonicMs();
    const outcomes = await changeRows(statement, { ...page, rows }, isRepeated);
    for (const [i, row] of rows.entries()) byRow.set(row, outcomes[i]);
    const refused = rows.filter((_, i) => outcomes[i].changes.failures.at(0)?.code === 'HF_OVERLOADED');
    const nowMs = clock.monotonicMs();
    if (refused.length === rows.length || nowMs - beganMs >= endsAtMs - nowMs) break;
    rows = refused;
  }
  const results = [...byRow.values()];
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

async function changeRows(
  statement: ChangingStatement,
  page: Selection,
  isRepeated: boolean,
): Promise<readonly ChangeResult[]> {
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
  return Promise.all(begun);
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
    if (statement.clock.monotonicMs() >= statement.endsAtMs) throw TOO_LATE;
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
