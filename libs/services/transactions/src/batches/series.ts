import { base64Url, EMPTY_BYTES, formatKey, fromBase64, type Random } from '@holdfast/io';
import {
  BATCH_ROWS_MAX,
  type ChangedRows,
  type ChangeOutline,
  EXPIRING_ROW,
  outlineChange,
  QueryError,
  QueryRequestError,
  type TransactionEffects,
  type TransactionState,
} from '@holdfast/query';
import { CostError } from '@holdfast/expression';
import { describeRow, type ErrorCode, HoldfastError } from '@holdfast/wire';
import { StatementError } from '../changes/statement-error.ts';
import { ConflictLoop, type LoopClock } from '../retry/conflict-loop.ts';
import { type BatchAttempt, type BatchEnding, commitBatch } from './commit-batch.ts';
import { type Batch, BatchFinder } from './batch-finder.ts';
import { BatchSize } from './batch-size.ts';
import type { Checkpoint, Effects } from './checkpoint.ts';
import { findRepeatedKey } from './repeated-key.ts';
import { readColumn, readRows, type StatementAccess } from './statement-rows.ts';

/** Attempts in a row without progress. Each of their requests has its own deadline. */
const ATTEMPTS_MAX = 100;
const NO_DEADLINE = { getEndMs: () => Number.POSITIVE_INFINITY };
/** Errors that a smaller batch can avoid. */
const TOO_LARGE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'HF_QUERY_TOO_LARGE',
  'HF_BATCH_TOO_LARGE',
  'HF_VALUE_TOO_LARGE',
]);
const WHOLE: Batch = { first: undefined, end: undefined, keys: 0 };

/** How far a statement has come. */
export interface BatchProgress {
  /** The first key that no batch has covered, in base64url; null when the statement is complete. */
  readonly next: string | null;
  readonly changed: number;
  /** The keys that the batches have covered, and the number of all keys at the beginning. Both are 0 for a single transaction. */
  readonly scanned: number;
  readonly total: number;
  /** The `NOW()` and the types of the first batch, which all others use. It is valid only for the same text. */
  readonly pinned?: string | undefined;
}

/** A statement for {@link runInBatches}, and the row of the type `T` that stores its progress. */
export interface BatchRun<T> extends StatementAccess {
  readonly clock: LoopClock;
  readonly random: Random;
  readonly text: string;
  /** The values of `$1`, `$2` and so on, as JSON texts. */
  readonly parameters: readonly string[];
  readonly checkpoint: Pick<Checkpoint<T>, 'read' | 'write'>;
  /** The progress in the row of the checkpoint; undefined before the first batch. @throws if the row is not that of this statement */
  readonly readProgress: (row: T | undefined) => BatchProgress | undefined;
  readonly toRow: (progress: BatchProgress) => T;
  /** Most keys of a batch. With it, even a statement that fits into one transaction is divided. */
  readonly keysMax?: number | undefined;
  readonly onProgress: (progress: BatchProgress) => void;
  /** Awaited between the reads of a batch and its commit. It ends the run by throwing. */
  readonly beforeCommit?: () => Promise<void>;
  /** Awaited after each batch but the last. It ends the run by throwing. */
  readonly betweenBatches?: (() => Promise<void>) | undefined;
}

/**
 * Validates a statement without running it.
 *
 * @throws HoldfastError `HF_QUERY_INVALID` or `HF_QUERY_TOO_LARGE` unless the text is a valid INSERT, UPDATE or DELETE
 */
export function checkChange(text: string, parameters: readonly string[]): ChangeOutline {
  try {
    return outlineChange(text, parameters);
  } catch (error) {
    if (error instanceof CostError) throw new HoldfastError('HF_QUERY_TOO_LARGE', { detail: error.message });
    if (!(error instanceof QueryError || error instanceof QueryRequestError)) throw error;
    throw new HoldfastError('HF_QUERY_INVALID', { detail: error.message });
  }
}

/**
 * Runs an INSERT, UPDATE or DELETE from its checkpoint to its end. One that is too large for a transaction runs for one interval of
 * keys after the other. Each of these batches is a transaction that also advances the checkpoint, so each row is changed once.
 *
 * @throws HoldfastError of the first row that fails. Its batch has changed nothing, and a later run begins with it.
 */
export async function runInBatches<T>(run: BatchRun<T>): Promise<BatchProgress> {
  const batches = new Batches(run);
  let progress = await batches.advance(undefined);
  while (progress.next !== null) {
    if (run.betweenBatches !== undefined) await run.betweenBatches();
    progress = await batches.advance(progress);
  }
  return progress;
}

interface EvaluatedBatch {
  readonly batch: Batch;
  readonly effects: TransactionEffects;
}

/** Chooses intervals of keys, and commits what the coordinator of the statement returns for them (ADR 0173). */
class Batches<T> {
  readonly #run: BatchRun<T>;
  readonly #outline: ChangeOutline;
  readonly #finder: BatchFinder;
  readonly #size: BatchSize;
  readonly #loop: ConflictLoop;
  /** See {@link BatchProgress.total}. Undefined until this run divides the statement. */
  #total: number | undefined;
  /** The batch that was read while the last one was committed. Its checks fail if that one has changed what it has read. */
  #next: EvaluatedBatch | undefined;
  /** False once such a batch has failed, because the later ones would probably be read twice too. */
  #readsAhead = true;

  constructor(run: BatchRun<T>) {
    this.#run = run;
    this.#outline = checkChange(run.text, run.parameters);
    this.#finder = new BatchFinder(run);
    this.#size = new BatchSize(run.keysMax);
    this.#loop = new ConflictLoop(run.clock, run.random);
  }

  /** Commits one batch, unless the statement is complete. @param committed the result of the previous call */
  advance(committed: BatchProgress | undefined): Promise<BatchProgress> {
    const size = this.#outline.divisibleBy === undefined ? undefined : this.#size;
    return commitBatch(this.#loop, NO_DEADLINE, size, (how) => this.#attempt(committed, how));
  }

  async #attempt(
    committed: BatchProgress | undefined,
    { history, isInRanges }: BatchAttempt,
  ): Promise<BatchEnding<BatchProgress>> {
    this.#run.checkStop();
    let [progress, batch] = [committed, WHOLE];
    const early = this.#next;
    this.#next = undefined;
    try {
      if (history.attempt > 1 || committed === undefined) progress = await this.#readProgress();
      if (progress?.next === null) return { result: progress };
      batch = early?.batch ?? (await this.#findBatch(progress));
      const effects = early?.effects ?? (await this.#evaluate(progress, batch, isInRanges));
      return { result: await this.#change(progress, batch, effects, isInRanges) };
    } catch (cause) {
      if (!(cause instanceof HoldfastError) || history.attempt > ATTEMPTS_MAX) throw cause;
      if (early !== undefined) {
        this.#readsAhead = false;
        return { conflict: { cause, remedy: 'avoided' } };
      }
      const isTransient = cause.retryable || cause.outcome !== 'not_applied' || cause.code === 'HF_COMPACTED';
      // Rows can fail because this batch has been committed meanwhile, by another worker or by an attempt without a response.
      if (isTransient || (await this.#readProgress())?.next !== progress?.next)
        return { conflict: { cause } };
      if (!TOO_LARGE.has(cause.code)) throw cause;
      return { excess: explainExcess(cause, this.#outline, batch) };
    }
  }

  async #readProgress(): Promise<BatchProgress | undefined> {
    return this.#run.readProgress(await this.#run.checkpoint.read());
  }

  async #findBatch(progress: BatchProgress | undefined): Promise<Batch> {
    if (progress !== undefined) this.#size.divide();
    const [{ keys }, { divisibleBy }] = [this.#size, this.#outline];
    if (keys === undefined || divisibleBy === undefined) return WHOLE;
    if (this.#total === undefined) {
      // The checks read all rows, so they are repeated only after an edit of the statement, which discards `pinned`.
      if (progress?.pinned === undefined) {
        await checkExpiries(this.#run, this.#outline);
        await checkInsertedKeys(this.#run, this.#outline);
        await checkProposedValues(this.#run, this.#outline);
      }
      this.#total = progress?.total ?? (await this.#finder.count(divisibleBy));
    }
    return this.#finder.find(divisibleBy, fromBase64(progress?.next ?? ''), keys);
  }

  #evaluate(
    before: BatchProgress | undefined,
    batch: Batch,
    readCommitted: boolean,
  ): Promise<TransactionEffects> {
    const interval = { start: fromBase64(before?.next ?? ''), end: batch.end ?? EMPTY_BYTES };
    // Other writes wait for a transaction, so it stays small if it can.
    const isDivisible = this.#outline.divisibleBy !== undefined && batch.keys !== 1;
    const changedRowsMax = isDivisible ? BATCH_ROWS_MAX : undefined;
    return evaluate(this.#run, {
      writes: [],
      interval,
      readCommitted,
      pinned: before?.pinned,
      changedRowsMax,
    });
  }

  async #change(
    before: BatchProgress | undefined,
    batch: Batch,
    effects: TransactionEffects,
    readCommitted: boolean,
  ): Promise<BatchProgress> {
    await this.#run.beforeCommit?.();
    const progress: BatchProgress = {
      next: batch.end === undefined ? null : base64Url(batch.end),
      changed: (before?.changed ?? 0) + effects.writes.length,
      scanned: (before?.scanned ?? 0) + batch.keys,
      total: this.#total ?? 0,
      pinned: effects.pinned,
    };
    // A batch that could not be read ahead is read in its turn, and reports its error then.
    const [commit, next] = await Promise.allSettled([
      this.#commit(progress, effects, readCommitted),
      this.#readAhead(progress),
    ]);
    if (commit.status === 'rejected') throw commit.reason;
    this.#next = next.status === 'fulfilled' ? next.value : undefined;
    this.#size.onCommit(effects.writes.length);
    this.#run.onProgress(progress);
    return progress;
  }

  async #readAhead(progress: BatchProgress): Promise<EvaluatedBatch | undefined> {
    if (!this.#readsAhead || progress.next === null) return undefined;
    const batch = await this.#findBatch(progress);
    return { batch, effects: await this.#evaluate(progress, batch, false) };
  }

  async #commit(progress: BatchProgress, effects: Effects, readCommitted: boolean): Promise<void> {
    try {
      if (await this.#run.checkpoint.write(this.#run.toRow(progress), effects)) return;
    } catch (error) {
      // A commit that evaluates the rows cannot say which of them has failed. The next attempt is an ordinary one, and can.
      if (!readCommitted || !(error instanceof HoldfastError)) throw error;
    }
    throw new HoldfastError('HF_CONFLICT', {
      detail: 'other writes keep changing the rows of the statement',
    });
  }
}

/** The batch of an expiring row refuses it too, but only after the earlier ones have been committed. */
async function checkExpiries<T>(run: BatchRun<T>, { expiringRows: text }: ChangeOutline): Promise<void> {
  if (text === undefined) return;
  for await (const count of readColumn(run, { text, parameters: run.parameters }, 'n'))
    if (count !== 0) throw new HoldfastError('HF_QUERY_INVALID', { detail: EXPIRING_ROW });
}

/** A batch sees only its own keys, so it would take a key that an earlier one has inserted for an existing row. */
async function checkInsertedKeys<T>(run: BatchRun<T>, { insertedKeys }: ChangeOutline): Promise<void> {
  if (insertedKeys === undefined) return;
  const { text, column } = insertedKeys;
  const key = await findRepeatedKey(() => readColumn(run, { text, parameters: run.parameters }, column));
  if (key === undefined) return;
  const detail = `SELECT returns the key ${JSON.stringify(key.slice(0, 100))} twice`;
  throw new HoldfastError('HF_QUERY_INVALID', { detail });
}

/** Likewise, it would update a row that an earlier one has written, which a single transaction refuses. */
async function checkProposedValues<T>(run: BatchRun<T>, { proposedValues }: ChangeOutline): Promise<void> {
  if (proposedValues === undefined) return;
  const { text, list } = proposedValues;
  async function* read(): AsyncGenerator<string, void, undefined> {
    for await (const row of readRows(run, { text, parameters: run.parameters })) yield* await list(row);
  }
  if ((await findRepeatedKey(read)) === undefined) return;
  const detail =
    'ON CONFLICT DO UPDATE cannot affect a row a second time, and SELECT returns a value of its target twice: find it with GROUP BY … HAVING COUNT(*) > 1';
  throw new HoldfastError('HF_QUERY_INVALID', { detail });
}

/** Adds why smaller batches are no remedy. */
function explainExcess(
  cause: HoldfastError,
  { divisibleBy, obstacle }: ChangeOutline,
  { first }: Batch,
): HoldfastError {
  const { code, outcome, detail: reason = cause.message } = cause;
  if (obstacle === undefined ? first === undefined : code === 'HF_VALUE_TOO_LARGE') return cause;
  const subject =
    first === undefined
      ? `the statement cannot run in batches, because ${obstacle}`
      : `${describeRow(formatKey(first), divisibleBy)} is too much for a batch, which cannot divide a row`;
  return new HoldfastError(code, { detail: `${subject}: ${reason}`, outcome, cause });
}

/** Runs the statement for an interval of keys, as the only one of a transaction. @throws HoldfastError, also if a row fails */
async function evaluate<T>(run: BatchRun<T>, state: TransactionState): Promise<TransactionEffects> {
  const { client, text, parameters } = run;
  const page = await client.statements.page({ text, parameters, transaction: state });
  const { changes, transaction } = page as { changes: ChangedRows; transaction: TransactionEffects };
  const failure = changes.failures.at(0);
  if (failure !== undefined) {
    const detail = `${describeRow(failure.key, failure.keyspace)}: ${failure.detail}`;
    throw new HoldfastError(new StatementError(changes).code, {
      detail,
      outcome: 'not_applied',
      retryable: false,
    });
  }
  return transaction;
}
