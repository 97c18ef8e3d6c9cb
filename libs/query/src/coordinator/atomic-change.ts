import { fullJitterMs, type KeyInterval, keyText, Prng, type Revision } from '@holdfast/io';
import { asIs, execute, type Operation } from '@holdfast/transport';
import {
  HoldfastError,
  type OperationRecord,
  OpKind,
  readTransactionAnswer,
  TRANSACTION_BYTES_MAX,
} from '@holdfast/wire';
import { buildWrites, type RowFailure, type RowWrite } from '../change/row-writes.ts';
import { ROW_CHARS_MAX } from '../execute/result-size.ts';
import { ATOMIC_ROWS_MAX } from '../language/change-parser.ts';
import type { PlannedStatement } from '../plan/plan-statement.ts';
import { CostError } from '../value/cost-error.ts';
import { type ChangingStatement, describeFailures, spanOfKey } from './change-page.ts';
import type { ChangedRows } from './statement.ts';
import type { Intent, PageResult } from './statement-record.ts';
import { toOperation } from './write-operation.ts';

/** Longest delay between two attempts, in milliseconds. */
const RETRY_MS_MAX = 100;

/** The results of the query of a change at one revision. */
export interface Selection {
  readonly planned: PlannedStatement;
  /** The time with which it was planned. */
  readonly nowMs: number;
  readonly revision: Revision;
  readonly rows: readonly string[];
  /** False when the statement has further rows. */
  readonly isWhole: boolean;
}

/**
 * Runs the query of a change again.
 *
 * @param keys undefined = all that the caller may read
 * @param at undefined = in the latest state
 */
export type SelectAgain = (
  keys: readonly KeyInterval[] | undefined,
  at?: Pick<Selection, 'nowMs'> & { readonly revision: number },
) => Promise<Selection>;

/** Adds all writes of a statement to a transaction that is committed later. @throws HoldfastError, and then adds none */
export type BufferWrites = (keyspace: Operation['keyspace'], writes: readonly RowWrite[]) => void;

export interface AtomicResult extends PageResult {
  readonly rows: readonly string[];
  /** False when a repetition of the request could have another result. */
  readonly isComplete: boolean;
}

/** The writes for a selection, and the rows of RETURNING for them. */
interface Prepared {
  readonly writes: readonly RowWrite[];
  readonly failures: readonly RowFailure[];
  readonly rows: readonly string[];
}

/**
 * Changes all rows of a statement in one transaction, which requires the revisions that were read. After a conflict, the rows
 * are selected again, until the deadline.
 *
 * With an idempotency key, each attempt first records its {@link Intent}. A repeated request follows the recorded intents, so it
 * sends the same transactions under the same keys, and at most one of them is ever applied (ADR 0106).
 */
export class AtomicChange {
  readonly #statement: ChangingStatement;
  readonly #select: SelectAgain;
  readonly #buffer: BufferWrites | undefined;
  /** The keys of the rows that are selected again; undefined = all. */
  #keys: readonly KeyInterval[] | undefined;
  /** The revision of a recorded attempt is gone, so it is not known which keys the later ones have selected from. */
  #isCompacted = false;

  constructor(statement: ChangingStatement, select: SelectAgain, buffer: BufferWrites | undefined) {
    this.#statement = statement;
    this.#select = select;
    this.#buffer = buffer;
  }

  get #mustBeAtomic(): boolean {
    return this.#statement.planned.mustBeAtomic === true || this.#buffer !== undefined;
  }

  intentFor(selection: Selection): Intent {
    const { revision, nowMs } = selection;
    return this.#mustBeAtomic || fits(selection) ? { isAtomic: true, revision, nowMs } : { isAtomic: false };
  }

  /**
   * @param recorded the intent of an earlier request for the first attempt
   * @returns undefined when nothing was changed, and the rows have to be changed one by one
   * @throws HoldfastError `HF_CONFLICT` at the deadline; `HF_QUERY_TOO_LARGE` when they must not be changed one by one
   */
  async run(first: Selection, recorded: Intent | undefined): Promise<AtomicResult | undefined> {
    const { record, keyspaceId, clock } = this.#statement;
    let [selection, intent, earlier] = [first, this.intentFor(first), recorded];
    for (let attempt = 0, beganMs = clock.monotonicMs(); ; attempt++) {
      const agreed = earlier ?? intent;
      if (!agreed.isAtomic) return undefined;
      const outcome =
        earlier === undefined ? await this.#attempt(selection, attempt) : await this.#repeat(agreed, attempt);
      if (typeof outcome === 'object') return outcome;
      if (outcome === 'too large') {
        if (this.#mustBeAtomic) throw this.#tooLarge();
        intent = { isAtomic: false };
      } else {
        if (earlier === undefined) await this.#backOff(attempt, clock.monotonicMs() - beganMs, selection);
        beganMs = clock.monotonicMs();
        selection = await this.#select(this.#keys);
        intent = this.intentFor(selection);
      }
      earlier = await record?.propose(keyspaceId, attempt + 1, intent);
    }
  }

  async #attempt(selection: Selection, attempt: number): Promise<AtomicResult | 'conflict' | 'too large'> {
    const { keyspace, keyspaceId, transport, request, record, planned } = this.#statement;
    const prepared = await this.#prepare(selection);
    if (prepared === undefined) return 'too large';
    const { writes, failures } = prepared;
    if (failures.length > 0 || writes.length === 0)
      return unchanged(selection, describeFailures(failures), true);
    if (this.#buffer !== undefined) {
      this.#buffer(keyspace, writes);
      return { ...(await this.#applied(selection, prepared, 0)), revision: selection.revision };
    }
    const operation = toOperation(writes);
    // Only LIMIT lets other rows take the place of these. Otherwise a long search is not repeated, which shortens the next attempt.
    if (planned.insertion === undefined && planned.plan.limit === undefined)
      this.#keys = writes.map(({ key }) => spanOfKey(key));
    const common = {
      keyspace,
      keyspaceId,
      tenant: request.tenant,
      deadlineMs: Math.max(1, this.#leftMs),
      ...(record && {
        idempotencyKey: record.attemptKey(keyspaceId, attempt),
        briefRecord: request.briefRecord,
      }),
    };
    let revision: number;
    try {
      const result = await execute(transport, { ...operation, ...common }, asIs, undefined);
      if (operation.kind === OpKind.transaction && !result.succeeded) return 'conflict';
      ({ revision } = result);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (error.outcome !== 'not_applied' || error.code === 'HF_IDEMPOTENCY_MISMATCH')
        return unchanged(selection, { unknown: writes.length }, false);
      if (error.code === 'HF_PRECONDITION_FAILED') return 'conflict';
      if (error.code === 'HF_BATCH_TOO_LARGE') return 'too large';
      // During an upgrade to version 3, only single writes can keep their expiry.
      if (error.code === 'HF_UNSUPPORTED' && writes.length > 1 && !this.#mustBeAtomic) return 'too large';
      return unchanged(selection, describeFailures(blameAll(writes, error)), !error.retryable);
    }
    return this.#applied(selection, prepared, revision);
  }

  /** Finishes an attempt that an earlier request has begun, or finds its result. */
  async #repeat(
    intent: Intent & { readonly isAtomic: true },
    attempt: number,
  ): Promise<AtomicResult | 'conflict' | 'too large'> {
    const { record, keyspaceId, planned } = this.#statement;
    const outcome = await record?.findAttempt(keyspaceId, attempt);
    if (outcome === undefined || !wasApplied(outcome)) {
      const selection = await this.#selectAt(intent);
      return selection === undefined ? 'conflict' : this.#attempt(selection, attempt);
    }
    const { kind, payload, revision, keys } = outcome;
    const changed = kind === OpKind.transaction ? readTransactionAnswer(payload).results.length : 1;
    if (planned.returning === undefined) return changedAll(changed, revision, []);
    const selection = await this.#selectAt(intent);
    const prepared = selection && (await this.#prepare(selection));
    // Other rows than those that were written must never be returned.
    const written = new Set(keys.map(({ key }) => keyText(key)));
    const isSame =
      prepared?.writes.length === changed && prepared.writes.every(({ key }) => written.has(keyText(key)));
    if (selection !== undefined && isSame) return this.#applied(selection, prepared, revision);
    const detail = `the statement has changed ${changed} rows at the revision ${revision}, but the rows of RETURNING are no longer available`;
    throw new HoldfastError('HF_COMPACTED', { detail, outcome: 'applied' });
  }

  /** Undefined when the nodes no longer have the revision. */
  async #selectAt(intent: Intent & { readonly isAtomic: true }): Promise<Selection | undefined> {
    try {
      return this.#isCompacted ? undefined : await this.#select(this.#keys, intent);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'HF_COMPACTED') throw error;
      this.#isCompacted = true;
      return undefined;
    }
  }

  /** Undefined when the rows do not fit into a transaction. */
  async #prepare(selection: Selection): Promise<Prepared | undefined> {
    // The deadline also ends a page early.
    if (!selection.isWhole) this.#checkDeadline();
    if (!fits(selection)) return undefined;
    const { pacing, writable } = this.#statement;
    const context = { pacing, writable, checkDeadline: this.#checkDeadline };
    const writes: RowWrite[] = [];
    const failures: RowFailure[] = [];
    let bytes = 0;
    for await (const one of buildWrites(selection.planned, selection.rows, context)) {
      if ('error' in one) failures.push(one);
      else if ((bytes += one.document.length) > TRANSACTION_BYTES_MAX) return undefined;
      else writes.push(one);
    }
    // Before the write, so that a statement whose result is too large changes nothing.
    return { writes, failures, rows: await this.#format(selection, writes, Number.MAX_SAFE_INTEGER) };
  }

  /** The rows of RETURNING. @param revision that of the writes @throws CostError */
  async #format(
    { planned }: Selection,
    writes: readonly RowWrite[],
    revision: number,
  ): Promise<readonly string[]> {
    const { pacing } = this.#statement;
    const rows: string[] = [];
    if (planned.returning === undefined) return rows;
    let chars = 0;
    for (const write of writes) {
      if (pacing.isOver) await pacing.wait();
      if (revision === Number.MAX_SAFE_INTEGER) this.#checkDeadline();
      const row = planned.returning.format(write.kind === 'delete' ? write : { ...write, revision }, pacing);
      chars += row.length;
      if (chars > ROW_CHARS_MAX)
        throw new CostError(`the rows of RETURNING have more than ${ROW_CHARS_MAX} characters: return less`);
      rows.push(row);
    }
    return rows;
  }

  async #applied(selection: Selection, { writes, rows }: Prepared, revision: number): Promise<AtomicResult> {
    if (selection.planned.returning?.readsRevision !== true) return changedAll(writes.length, revision, rows);
    try {
      return changedAll(writes.length, revision, await this.#format(selection, writes, revision));
    } catch (error) {
      if (!(error instanceof CostError)) throw error;
      throw new HoldfastError('HF_QUERY_TOO_LARGE', { detail: error.message, outcome: 'applied' });
    }
  }

  /** Statements that have failed together must not retry together. @throws HoldfastError `HF_CONFLICT` when no time is left */
  async #backOff(attempt: number, tookMs: number, { revision }: Selection): Promise<void> {
    const { clock, endsAtMs } = this.#statement;
    const random = new Prng((revision + Math.floor(endsAtMs * 1000)) % 2 ** 32);
    const delayMs = fullJitterMs(
      { base: Math.min(Math.max(1, tookMs), RETRY_MS_MAX), cap: RETRY_MS_MAX },
      attempt,
      random,
    );
    // A write that is still under way at the deadline has an unknown outcome, so no attempt begins just before it.
    if (this.#leftMs < delayMs + 2 * Math.min(tookMs, RETRY_MS_MAX) + 1) {
      const detail = `${attempt + 1} attempts conflicted with other writes; nothing was changed`;
      throw new HoldfastError('HF_CONFLICT', { detail });
    }
    await new Promise<void>((resolve) => clock.schedule(delayMs, resolve));
  }

  #tooLarge(): HoldfastError {
    const subject = this.#buffer
      ? 'a statement inside a transaction'
      : 'an INSERT, or a change with LIMIT or RETURNING,';
    const detail = `${subject} must fit into one transaction (${ATOMIC_ROWS_MAX} rows, about 2 MiB, and the limits for indexes): change fewer rows at once`;
    return new HoldfastError('HF_QUERY_TOO_LARGE', { detail });
  }

  get #leftMs(): number {
    return this.#statement.endsAtMs - this.#statement.clock.monotonicMs();
  }

  readonly #checkDeadline = (): void => {
    if (this.#leftMs <= 0) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
  };
}

function fits({ isWhole, rows }: Selection): boolean {
  return isWhole && rows.length <= ATOMIC_ROWS_MAX;
}

function wasApplied({ kind, refusal, succeeded }: OperationRecord): boolean {
  return refusal === undefined && (kind !== OpKind.transaction || succeeded);
}

/** The error of a transaction does not say which of its rows has caused it. */
function blameAll(writes: readonly RowWrite[], cause: HoldfastError): readonly RowFailure[] {
  const detail = `the transaction of all ${writes.length} rows has failed: ${cause.detail ?? cause.message}`;
  const error = writes.length === 1 ? cause : new HoldfastError(cause.code, { detail });
  return writes.map(({ key }) => ({ key, error }));
}

const NO_CHANGES: ChangedRows = { changed: 0, unknown: 0, failed: 0, failures: [], atomic: true };

function changedAll(changed: number, revision: number, rows: readonly string[]): AtomicResult {
  return { revision: revision as Revision, changes: { ...NO_CHANGES, changed }, rows, isComplete: true };
}

function unchanged({ revision }: Selection, counts: Partial<ChangedRows>, isComplete: boolean): AtomicResult {
  return { revision, changes: { ...NO_CHANGES, ...counts }, rows: [], isComplete };
}
