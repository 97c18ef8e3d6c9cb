import { ATOMIC_ROWS_MAX, CostError, MUST_MATCH, toGuard } from '@holdfast/expression';
import {
  base64Url,
  type Cancel,
  compareBytes,
  EMPTY_BYTES,
  fromBase64,
  fullJitterMs,
  type KeyInterval,
  type KeyspaceId,
  keySuccessor,
  keyText,
  Prng,
  type Revision,
  sleep,
} from '@holdfast/io';
import { asIs, execute, type OpResult } from '@holdfast/transport';
import {
  Condition,
  type ErrorCode,
  hasCode,
  HoldfastError,
  type OperationRecord,
  OpKind,
  readTransactionAnswer,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEY_BYTES_MAX,
} from '@holdfast/wire';
import type { PinnedBindings } from '../bind/bindings.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import type { FoundRow } from '../change/row-change.ts';
import { buildWrites, type PermitWrite, type RowFailure, type RowWrite } from '../change/row-writes.ts';
import { RESULT_CHARS_ENOUGH, ROW_CHARS_MAX } from '../execute/result-size.ts';
import {
  asApplied,
  blame,
  changedAll,
  type ChangeResult,
  countChanged,
  describeFailures,
  unchanged,
} from './change-result.ts';
import {
  type GuardedKey,
  isEvaluatedResult,
  listEvaluatedWrites,
  toEvaluatedOperation,
} from './evaluated-write.ts';
import type { RequestScope } from './keyspace-reader.ts';
import {
  type AttemptRecords,
  ignoreFailure,
  type Intent,
  type SelectedRows,
  type StatementRecord,
} from './statement-record.ts';
import type { TransactionView } from './transaction-view.ts';
import { toOperation } from './write-operation.ts';

/** Longest delay between two attempts, in milliseconds. */
const RETRY_MS_MAX = 100;

/** The keys of the rows of an atomic statement together, in bytes. Its transaction has each of them twice, in a check and in a step. */
const KEYS_BYTES_MAX = TRANSACTION_KEY_BYTES_MAX / 2;

/** The errors of a step whose statement a range evaluates. */
const EVALUATION_ERRORS: ReadonlySet<ErrorCode> = new Set([
  'HF_PATCH_TEST_FAILED',
  'HF_PATCH_FAILED',
  'HF_QUERY_TOO_LARGE',
  'HF_BAD_REQUEST',
]);

/** The parameters for the changes of one page. */
export interface ChangingStatement extends RequestScope {
  /** Undefined without an idempotency key. */
  readonly record: StatementRecord | undefined;
  /** Its rows are never changed one by one. */
  readonly mustBeAtomic: boolean;
  readonly keyspace: string | KeyspaceId;
  /** The keyspace in which the rows were found. They are not written to another one with its name. */
  readonly keyspaceId: number;
  /** See `GrantedRows.keys`. */
  readonly readable: readonly KeyInterval[] | undefined;
  readonly permitWrite: PermitWrite;
  readonly select: SelectAgain;
}

/** The results of the query of a change at one revision. */
export interface Selection {
  readonly planned: PlannedStatement;
  readonly pinned: PinnedBindings;
  readonly revision: Revision;
  readonly rows: readonly FoundRow[];
  /** The order key of each row. */
  readonly orders: readonly Uint8Array[];
  /** False when the statement has further rows. */
  readonly isWhole: boolean;
}

/**
 * Runs the query of a change again.
 *
 * @param keys undefined = all that the caller may read
 * @param at undefined = in the latest state
 */
export type SelectAgain = (keys: readonly KeyInterval[] | undefined, at?: SelectedRows) => Promise<Selection>;

/** The writes for a selection, and the rows of RETURNING for them. */
interface Prepared {
  readonly writes: readonly RowWrite[];
  readonly failures: readonly RowFailure[];
  readonly rows: readonly string[];
}

/** The limit that keeps the rows of a statement from being one transaction. */
interface Excess {
  readonly excess: string;
}

type AttemptResult = ChangeResult | Excess | 'conflict';

/**
 * Changes rows in one transaction, which requires the revisions that were read. After a conflict, the rows
 * are selected again, and the ranges evaluate the statement for them when they apply the transaction, so that other writes cannot
 * starve it (ADR 0130). The two kinds of attempts alternate until the deadline.
 *
 * With an idempotency key, all repetitions of a request share their {@link AttemptRecords}. An attempt begins only when the one
 * before it can no longer be applied, so at most one of them ever is (ADR 0106).
 */
export class AtomicChange {
  readonly #statement: ChangingStatement;
  readonly #attempts: AttemptRecords | undefined;
  /** The keys of the rows that are selected again; undefined = all. */
  #keys: readonly KeyInterval[] | undefined;

  /** Set once this statement has waited for the others that compete for the same first rows. */
  #releaseMutex: Cancel | undefined;
  #prepared: readonly [Selection, Promise<Prepared | Excess>] | undefined;

  constructor(statement: ChangingStatement, attempts: AttemptRecords | undefined) {
    this.#statement = statement;
    this.#attempts = attempts;
  }

  #intentFor({ revision, pinned, isWhole, rows }: Selection): Intent {
    const fits = isWhole && rows.length <= ATOMIC_ROWS_MAX;
    return {
      isAtomic: this.#statement.mustBeAtomic || fits,
      revision,
      pinned,
      isNarrowed: this.#keys !== undefined,
    };
  }

  /** The intent of an attempt with these rows, as it is recorded. */
  async toRecorded(selection: Selection, intent: Intent = this.#intentFor(selection)): Promise<Intent> {
    if (!intent.isAtomic) return intent;
    // The attempt reports the error, unless an earlier request has recorded another intent.
    const prepared = await this.#prepare(selection).catch(() => undefined);
    const keys = prepared !== undefined && 'writes' in prepared ? prepared.writes.map(({ key }) => key) : [];
    const last = keys.sort(compareBytes).at(-1);
    return { ...intent, lastKey: last && base64Url(last) };
  }

  /**
   * @param recorded the intent of an earlier request for the first attempt
   * @returns an excess when nothing was changed, because the rows are not one transaction
   * @throws HoldfastError `HF_CONFLICT` at the deadline
   */
  run(first: Selection, recorded?: Intent): Promise<ChangeResult | Excess> {
    return this.#run(first, recorded).finally(() => this.#releaseMutex?.());
  }

  async #run(first: Selection, recorded: Intent | undefined): Promise<ChangeResult | Excess> {
    const { clock, select, mustBeAtomic } = this.#statement;
    let [selection, intent, earlier] = [first, this.#intentFor(first), recorded];
    let excess: Excess = { excess: 'it has too many rows' };
    for (let attempt = 0, beganMs = clock.monotonicMs(); ; attempt++) {
      const agreed = earlier ?? intent;
      if (!agreed.isAtomic) return excess;
      const outcome =
        earlier === undefined
          ? await this.#attempt(selection, attempt)
          : await this.#repeat(agreed, attempt, first.planned);
      if (outcome !== 'conflict') {
        if (!('excess' in outcome) || mustBeAtomic) return outcome;
        [excess, intent] = [outcome, { isAtomic: false }];
      } else {
        if (earlier === undefined) await this.#backOff(attempt, clock.monotonicMs() - beganMs, selection);
        beganMs = clock.monotonicMs();
        selection = await select(this.#keys);
        intent = this.#intentFor(selection);
      }
      earlier = await this.#attempts?.propose?.(attempt + 1, await this.toRecorded(selection, intent));
    }
  }

  async #attempt(selection: Selection, attempt: number): Promise<AttemptResult> {
    const { transaction, readable } = this.#statement;
    const prepared = await this.#prepare(selection);
    if ('excess' in prepared) return prepared;
    const { writes, failures } = prepared;
    if (failures.length > 0 || writes.length === 0)
      return unchanged(selection, describeFailures(failures, readable), true);
    return transaction === undefined
      ? this.#commit(selection, prepared, attempt)
      : this.#buffer(selection, prepared, transaction);
  }

  /** The owner of the transaction commits the writes, and retries after a conflict. */
  async #buffer(
    selection: Selection,
    prepared: Prepared,
    transaction: TransactionView,
  ): Promise<ChangeResult> {
    const [{ planned, revision }, { writes }] = [selection, prepared];
    const rows = await this.#rowsAt(0, selection, prepared);
    const guarded = writes.map(({ key }) => ({ key, guard: MUST_MATCH }));
    const evaluated =
      transaction.isReadCommitted && planned.mustBeAtomic !== true
        ? toEvaluatedOperation(planned, guarded)
        : undefined;
    transaction.buffer(planned.plan.keyspace, writes, evaluated?.transaction.success);
    return changedAll(writes.length, revision, rows);
  }

  async #commit(selection: Selection, prepared: Prepared, attempt: number): Promise<AttemptResult> {
    const [{ planned }, { writes }] = [selection, prepared];
    // Only LIMIT lets other rows take the place of these. Otherwise a long search is not repeated, which shortens the next attempt.
    if (planned.insertion === undefined && planned.plan.limit === undefined)
      this.#keys = writes.map(({ key }) => ({ start: key, end: keySuccessor(key) }));
    const evaluated = isEvaluated(attempt)
      ? toEvaluatedOperation(planned, listGuardedKeys(selection, writes))
      : undefined;
    const result = await this.#send(evaluated ?? toOperation(writes), attempt);
    const wasEvaluated = evaluated !== undefined;
    if (result instanceof HoldfastError) {
      if (wasEvaluated && (await this.#isRefusedForGood(result, attempt))) return 'conflict';
      return (await this.#findOtherOutcome(result, attempt)) ?? this.#toFailure(result, selection, writes);
    }
    if (!wasEvaluated && writes.length > 1 && !result.succeeded) return 'conflict';
    const { revision } = result;
    const written = wasEvaluated ? listEvaluatedWrites(writes, result.transaction().results) : writes;
    try {
      const rows = wasEvaluated
        ? await this.#format(selection, written, revision)
        : await this.#rowsAt(revision, selection, prepared);
      return changedAll(written.length, revision, rows);
    } catch (error) {
      throw asApplied(error, written.length);
    }
  }

  async #send(operation: ReturnType<typeof toOperation>, attempt: number): Promise<OpResult | HoldfastError> {
    const { keyspace, keyspaceId, transport, request } = this.#statement;
    const common = {
      keyspace,
      keyspaceId,
      tenant: request.tenant,
      meter: request.meter,
      deadlineMs: Math.max(1, this.#leftMs),
      ...(this.#attempts && {
        idempotencyKey: this.#attempts.key(attempt),
        idempotencyScope: request.idempotencyScope,
      }),
    };
    try {
      return await execute(transport, { ...operation, ...common }, asIs, undefined);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return error;
    }
  }

  /**
   * Whether a range could not evaluate the statement for a row. The next attempt finds the reason itself, and may begin only if no
   * repetition of this one can still be applied.
   */
  async #isRefusedForGood({ code, outcome }: HoldfastError, attempt: number): Promise<boolean> {
    if (outcome !== 'not_applied' || !EVALUATION_ERRORS.has(code)) return false;
    return this.#attempts === undefined || (await this.#attempts.find(attempt))?.refusal !== undefined;
  }

  /** Without intents, another request can have made this attempt for another version of the row. Its outcome then holds. */
  async #findOtherOutcome({ code }: HoldfastError, attempt: number): Promise<AttemptResult | undefined> {
    if (code !== 'HF_IDEMPOTENCY_MISMATCH' || this.#attempts?.propose !== undefined) return undefined;
    const outcome = await this.#attempts?.find(attempt).catch(ignoreFailure);
    if (outcome === undefined) return undefined;
    const changed = countChanged(outcome);
    return changed === undefined ? 'conflict' : changedAll(changed, outcome.revision, []);
  }

  #toFailure(error: HoldfastError, selection: Selection, writes: readonly RowWrite[]): AttemptResult {
    if (error.outcome !== 'not_applied' || error.code === 'HF_IDEMPOTENCY_MISMATCH')
      return unchanged(selection, { unknown: writes.length }, false);
    if (error.code === 'HF_PRECONDITION_FAILED') return 'conflict';
    const excess = error.detail ?? error.message;
    if (error.code === 'HF_BATCH_TOO_LARGE') return { excess };
    return unchanged(
      selection,
      describeFailures(blame(writes, error), this.#statement.readable),
      !error.retryable,
    );
  }

  /** Finishes an attempt that an earlier request has begun, or finds its result. */
  async #repeat(
    intent: SelectedRows,
    attempt: number,
    { returning }: PlannedStatement,
  ): Promise<AttemptResult> {
    let outcome = await this.#attempts?.find(attempt);
    if (outcome === undefined || countChanged(outcome) === undefined) {
      const selection = await this.#selectAt(intent);
      if (selection !== undefined) return this.#attempt(selection, attempt);
      outcome ??= await this.#abort(intent, attempt);
    }
    const changed = outcome && countChanged(outcome);
    if (outcome === undefined || changed === undefined) return 'conflict';
    const { kind, payload, revision } = outcome;
    if (returning === undefined) return changedAll(changed, revision, []);
    const results = kind === OpKind.transaction ? readTransactionAnswer(payload).results : undefined;
    const wasEvaluated = results?.some(isEvaluatedResult) === true;
    try {
      const [selection, prepared] = await this.#prepareAgain(intent, outcome, results?.length ?? 1);
      const rows = wasEvaluated
        ? await this.#format(selection, listEvaluatedWrites(prepared.writes, results), revision)
        : await this.#rowsAt(revision, selection, prepared);
      return changedAll(changed, revision, rows);
    } catch (error) {
      throw asApplied(error, changed);
    }
  }

  /**
   * An attempt that cannot be rebuilt may still be under way. A transaction that fails takes its idempotency key, in its range.
   *
   * @returns its outcome, if it has got there first
   */
  async #abort({ lastKey }: SelectedRows, attempt: number): Promise<OperationRecord | undefined> {
    if (lastKey === undefined) return undefined;
    const key = fromBase64(lastKey);
    const checks = [Condition.exists, Condition.absent].map((condition) => ({ key, condition }));
    const result = await this.#send(
      { kind: OpKind.transaction, key, transaction: { checks, success: [], failure: [] } },
      attempt,
    );
    if (!(result instanceof HoldfastError)) return undefined;
    const outcome =
      result.code === 'HF_IDEMPOTENCY_MISMATCH' ? await this.#attempts?.find(attempt) : undefined;
    if (outcome === undefined) throw result;
    return outcome;
  }

  /** The rows of the transaction of an earlier request. */
  async #prepareAgain(
    intent: SelectedRows,
    { revision, keys }: OperationRecord,
    steps: number,
  ): Promise<readonly [Selection, Prepared]> {
    const selection = await this.#selectAt(intent);
    const prepared = selection && (await this.#prepare(selection));
    // Other rows than those that were written must never be returned.
    const written = new Set(keys.map(({ key }) => keyText(key)));
    const isSame =
      prepared !== undefined &&
      'writes' in prepared &&
      prepared.writes.length === steps &&
      prepared.writes.every(({ key }) => written.has(keyText(key)));
    if (selection !== undefined && isSame) return [selection, prepared];
    const detail = `the statement has changed ${steps} rows at the revision ${revision}, but the rows of RETURNING are no longer available`;
    throw new HoldfastError('HF_COMPACTED', { detail, outcome: 'applied' });
  }

  /** Undefined when the nodes no longer have its revision, or that of the attempt whose rows it selects from. */
  async #selectAt(intent: SelectedRows): Promise<Selection | undefined> {
    if (!intent.isNarrowed) this.#keys = undefined;
    else if (this.#keys === undefined) return undefined;
    try {
      return await this.#statement.select(this.#keys, intent);
    } catch (error) {
      if (!hasCode(error, 'HF_COMPACTED')) throw error;
      this.#keys = undefined;
      return undefined;
    }
  }

  #prepare(selection: Selection): Promise<Prepared | Excess> {
    if (this.#prepared?.[0] !== selection) this.#prepared = [selection, this.#build(selection)];
    return this.#prepared[1];
  }

  async #build(selection: Selection): Promise<Prepared | Excess> {
    if (selection.rows.length > ATOMIC_ROWS_MAX)
      return { excess: `it has more than ${ATOMIC_ROWS_MAX} rows` };
    if (!selection.isWhole)
      return { excess: `the rows that it reads reach the limit of ${RESULT_CHARS_ENOUGH} characters` };
    const { pacing, permitWrite } = this.#statement;
    const context = { pacing, permitWrite, checkDeadline: this.#checkDeadline };
    const writes: RowWrite[] = [];
    const failures: RowFailure[] = [];
    let bytes = 0;
    for await (const one of buildWrites(selection.planned, selection.rows, context)) {
      if ('error' in one) failures.push(one);
      else if ((bytes += one.document.length) > TRANSACTION_BYTES_MAX)
        return { excess: `its documents have more than ${TRANSACTION_BYTES_MAX} bytes` };
      else writes.push(one);
    }
    const keysBytes = writes.reduce((sum, { key }) => sum + key.length, 0);
    // A statement with a failed row sends nothing, so it stays atomic.
    if (keysBytes > KEYS_BYTES_MAX && failures.length === 0)
      return { excess: `its keys have ${keysBytes} bytes together, and the limit is ${KEYS_BYTES_MAX}` };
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

  /** The rows of RETURNING once the revision of the writes is known. @throws CostError */
  async #rowsAt(
    revision: number,
    selection: Selection,
    { writes, rows }: Prepared,
  ): Promise<readonly string[]> {
    return selection.planned.returning?.readsRevision === true
      ? this.#format(selection, writes, revision)
      : rows;
  }

  /**
   * Statements that have failed together must not retry together. Of those with a `LIMIT`, only one can get the first rows, so they
   * retry one at a time.
   *
   * @throws HoldfastError `HF_CONFLICT` when no time is left
   */
  async #backOff(attempt: number, tookMs: number, { revision, planned }: Selection): Promise<void> {
    const { clock, endsAtMs, retryMutex, request, keyspaceId } = this.#statement;
    const isSerialized = planned.plan.limit !== undefined;
    const random = new Prng((revision + Math.floor(endsAtMs * 1000)) % 2 ** 32);
    const base = Math.min(Math.max(1, tookMs), RETRY_MS_MAX);
    const delayMs = isSerialized ? 0 : fullJitterMs({ base, cap: RETRY_MS_MAX }, attempt, random);
    // A write that is still under way at the deadline has an unknown outcome, so no attempt begins just before it.
    const lastMs = endsAtMs - 2 * Math.min(tookMs, RETRY_MS_MAX) - 1;
    if (isSerialized) {
      // The parameters often differ only in who takes the rows.
      const name = JSON.stringify([request.tenant, keyspaceId, request.text]);
      this.#releaseMutex ??= await new Promise<Cancel>((resolve) =>
        retryMutex.acquire(name, lastMs, resolve),
      );
    }
    if (clock.monotonicMs() + delayMs >= lastMs) {
      const detail = `${attempt + 1} attempts conflicted with other writes; nothing was changed`;
      throw new HoldfastError('HF_CONFLICT', { detail });
    }
    await sleep(clock, delayMs);
  }

  get #leftMs(): number {
    return this.#statement.endsAtMs - this.#statement.clock.monotonicMs();
  }

  readonly #checkDeadline = (): void => {
    if (this.#leftMs <= 0) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
  };
}

/** All repetitions of a request must agree on this, so it depends on nothing else. */
function isEvaluated(attempt: number): boolean {
  return attempt % 2 === 1;
}

/** With `LIMIT`, another row has to take the place of one that no longer qualifies. Such a statement has a write for each row. */
function listGuardedKeys({ planned, orders }: Selection, writes: readonly RowWrite[]): readonly GuardedKey[] {
  const isLimited = planned.plan.limit !== undefined;
  return writes.map(({ key }, i) => ({ key, guard: isLimited ? toGuard(orders[i]) : EMPTY_BYTES }));
}
