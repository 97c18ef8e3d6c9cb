import { isAmong, MUST_MATCH, toGuard } from '@holdfast/expression';
import {
  base64Url,
  EMPTY_BYTES,
  equalBytes,
  formatKey,
  type KeyInterval,
  type KeyspaceId,
  keySuccessor,
  pureKernels,
  type Revision,
  utf8,
} from '@holdfast/io';
import { revisionRefusal, type TransactionRequest } from '@holdfast/transport';
import { badRequest, Consistency, HoldfastError, TRANSACTION_BYTES_MAX } from '@holdfast/wire';
import { BATCH_ROWS_MAX, ExcessError } from '../language/atomic-limits.ts';
import { type ChangedKeys, findChangedKeys } from '../change/changed-keys.ts';
import type { UniqueIndex } from '../change/conflict-target.ts';
import { HeldValues } from '../change/held-values.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import { buildWrites, type RowFailure, type RowWrite } from '../change/row-writes.ts';
import { explainKeyWrite } from '../plan/explain.ts';
import {
  blame,
  type Committed,
  describeChanges,
  formatReturned,
  readCommitted,
  type SavedResult,
  toPendingRows,
} from './change-result.ts';
import { ChangeSearch, type Selection } from './change-search.ts';
import { toEvaluatedTransaction } from './evaluated-write.ts';
import { estimateValueSteps, findArbiters } from './holder-search.ts';
import { InsertSourceRun } from './insert-source.ts';
import { buildKeyWrite, takesKeyPlan } from './key-write.ts';
import { checkDeadline, explainPlan, KeyspaceReader, type RequestScope } from './keyspace-reader.ts';
import { changeNamedRows } from './named-change.ts';
import { bindPinned, planPrepared, type PreparedStatement } from './prepared-statement.ts';
import { encodeStatementCursor, type StatementCursor, stringifyWithBytes } from './statement-cursor.ts';
import type { StatementPage, StatementRequest } from './statement.ts';
import type { TransactionView } from './transaction-view.ts';
import { toTransaction } from './write-operation.ts';

/** Commits the changes that are not part of a transaction. */
export interface ChangeCommitter {
  commit(change: Change): Promise<StatementPage>;
}

/** What a change would do at one snapshot. */
export interface Evaluation {
  /** Applies it, or fails if another write has come first. Undefined if there is nothing to write. */
  readonly transaction: TransactionRequest | undefined;
  readonly revision: Revision;
  /** The number of the rows that it writes. */
  readonly count: number;
  /** The result, once the transaction has been applied. */
  readonly saved: SavedResult;
  /** The result if the transaction is refused with this error. */
  readonly refuse: (error: HoldfastError) => SavedResult;
  /** Whether this refusal only means that another write has taken a unique value first, which `ON CONFLICT` handles. It can read. */
  readonly isOvertaken: (error: HoldfastError) => Promise<boolean>;
}

interface Writes {
  readonly writes: readonly RowWrite[];
  readonly failures: readonly RowFailure[];
}

/** One request of an INSERT, UPDATE or DELETE. It only reads, and says what there is to write (ADR 0173). */
export class Change {
  readonly request: StatementRequest;
  /** The deadline, on the monotonic clock. */
  readonly endsAtMs: number;
  /** The most rows of the batch that the request is for. Undefined: it is for the whole statement. */
  readonly batchRows: number | undefined;
  /** What works if the statement is too much for one transaction. */
  readonly advice: string;
  readonly #scope: RequestScope;
  readonly #prepared: PreparedStatement;
  readonly #planned: PlannedStatement;
  readonly #reader: KeyspaceReader;
  readonly #search: ChangeSearch;
  readonly #source: InsertSourceRun | undefined;
  /** Undefined inside a transaction. */
  readonly #named: ChangedKeys | undefined;
  readonly #after: Uint8Array | undefined;
  /** The keys that are searched. */
  #keys: readonly KeyInterval[] | undefined;
  /** The unique indexes whose conflicts the latest evaluation has handled. */
  #arbiters: readonly UniqueIndex[] = [];

  constructor(
    scope: RequestScope,
    prepared: PreparedStatement,
    planned: PlannedStatement,
    cursor: StatementCursor | undefined,
  ) {
    const { request, transaction } = scope;
    const [rows] = prepared.granted.values();
    const isBatch = cursor !== undefined || request.atomic === false;
    this.request = request;
    this.endsAtMs = scope.endsAtMs;
    this.batchRows = isBatch ? Math.min(request.rowsMax ?? BATCH_ROWS_MAX, BATCH_ROWS_MAX) : undefined;
    this.advice = transaction ? FEWER_ROWS : advise(planned);
    this.#scope = scope;
    this.#prepared = prepared;
    this.#planned = planned;
    this.#source = planned.insertion?.hasSource === true ? new InsertSourceRun(scope) : undefined;
    this.#reader = new KeyspaceReader(scope, rows);
    this.#reader.id = cursor?.keyspaceId ?? this.#reader.id;
    this.#search = new ChangeSearch(scope, this.#reader, this.advice);
    this.#named = transaction ? undefined : findChangedKeys(prepared.parsed, planned);
    this.#after = cursor?.after;
    this.#keys = this.#reader.rows.keys;
  }

  /** The id is 0 until the keyspace has been read. Another one with its name must not be written. */
  get target(): { readonly keyspace: string | KeyspaceId; readonly keyspaceId: number } {
    return { keyspace: this.#reader.rows.keyspace, keyspaceId: this.#reader.id };
  }

  /** The greatest key, if the keys follow from the text and the parameters alone. */
  get greatestKey(): Uint8Array | undefined {
    return this.#named?.greatest;
  }

  /** It has no meaning as several transactions. */
  get mustBeAtomic(): boolean {
    return this.#planned.mustBeAtomic === true;
  }

  /** Other rows take the place of those that it loses. */
  get hasLimit(): boolean {
    return this.#planned.plan.limit !== undefined;
  }

  /** Identifies the statement. With other rights, the same text is another one: it has other rows, and must not see these results. */
  computeDigest(): Uint8Array {
    const [rows, ...sources] = this.#prepared.granted.values();
    const rights = [rows.keys, rows.writable, ...sources.map(({ keys }) => keys)].map((keys) =>
      keys?.map(({ start, end }) => [base64Url(start), base64Url(end)]),
    );
    return pureKernels.sha256(utf8(JSON.stringify([this.request.text, this.request.parameters, rights])));
  }

  async findKeyspaceId(): Promise<number> {
    if (this.#reader.id === 0) await this.#reader.confirm(0);
    return this.#reader.id;
  }

  /** For the coordinator. */
  async page(committer: ChangeCommitter | undefined): Promise<StatementPage> {
    const { transaction } = this.#scope;
    if (this.#prepared.parsed.explain === 'plan') return this.#explain();
    this.#checkRequest();
    try {
      if (transaction !== undefined) return await this.#buffer(transaction);
      if (committer === undefined) throw badRequest('this change must be part of a transaction');
      const page = await committer.commit(this);
      const next = await this.#search.nextBatch;
      if (next !== undefined && page.cursor !== undefined)
        this.#scope.nextBatches.put(this.#nameBatch(next.after), next.page);
      return page;
    } finally {
      this.#search.release();
    }
  }

  /** The time in `pinned` tells executions of one statement apart. */
  #nameBatch(after: Uint8Array | undefined): string {
    const { pinned } = this.#prepared;
    return stringifyWithBytes([this.request.tenant, this.computeDigest(), this.#reader.id, pinned, after]);
  }

  #checkRequest(): void {
    const { transaction, request } = this.#scope;
    const { consistency = Consistency.strong, revision = 0 } = request;
    if (this.#prepared.parsed.explain === 'analyze') {
      const detail = 'EXPLAIN ANALYZE runs a SELECT only; EXPLAIN shows the plan of a change';
      throw new HoldfastError('HF_QUERY_INVALID', { detail });
    }
    if (transaction === undefined && (consistency !== Consistency.strong || revision !== 0))
      throw badRequest(
        'INSERT, UPDATE and DELETE work on the latest state: they take no revision, and no consistency but strong',
      );
    const refusal = revisionRefusal(request);
    if (refusal !== undefined) throw refusal;
    if (this.batchRows === undefined || (!this.mustBeAtomic && transaction === undefined)) return;
    const clause = this.#planned.insertion ? 'INSERT' : this.hasLimit ? 'LIMIT' : 'RETURNING';
    const subject = transaction
      ? 'the statement is part of a transaction'
      : `a statement with ${clause} is one transaction`;
    throw badRequest(`${subject}: it takes no cursor, and atomic cannot be false`);
  }

  async #explain(): Promise<StatementPage> {
    if (this.#planned.insertion?.uniqueTarget !== undefined) await this.#findArbiters(true);
    if (this.#source !== undefined) return this.#source.explain(this.#prepared);
    const steps = (await this.planKeyWrite())?.success;
    if (steps === undefined) return explainPlan(this.#scope, this.#reader, this.#planned.plan);
    const plan = explainKeyWrite(steps.length, this.#named?.where);
    return { rows: [], plan, revision: await this.#reader.latestRevision() };
  }

  /** The transaction of the key plan, which needs no read. If it fails, {@link evaluate} finds the reason. */
  planKeyWrite(): Promise<TransactionRequest | undefined> | undefined {
    const [scope, planned, named] = [this.#scope, this.#planned, this.#named];
    const isPossible = this.batchRows === undefined && this.#prepared.schemaError === undefined;
    return isPossible && named !== undefined && takesKeyPlan(scope, planned, named, this.#reader.rows)
      ? buildKeyWrite(scope, planned, named)
      : undefined;
  }

  /**
   * Reads the latest state.
   *
   * @param isInRanges if they can, the ranges evaluate the statement again for the rows that it has found, in place of checks
   * @param admit see {@link ChangeSearch.findAll}
   * @throws HoldfastError, which can be an `ExcessError`; QueryError, CostError
   */
  async evaluate(
    isInRanges: boolean,
    batchRows = this.batchRows,
    admit?: () => Promise<void>,
  ): Promise<Evaluation> {
    const { schemaError, pinned } = this.#prepared;
    if (schemaError !== undefined) throw schemaError;
    const planned = this.#planned;
    if (planned.insertion?.handlesValues === true) await this.#findArbiters(false);
    const early =
      this.request.readsAhead === true && batchRows !== undefined
        ? this.#scope.nextBatches.take(this.#nameBatch(this.#after))
        : undefined;
    const selection = await (batchRows === undefined
      ? this.#findAll(admit)
      : this.#search.findBatch(planned, this.#after, batchRows, early));
    const { writes, failures } = await this.#build(selection);
    // A result without a commit has the revision of its read, which must not be before that of an earlier batch.
    if (early !== undefined && (failures.length > 0 || writes.length === 0))
      return this.evaluate(isInRanges, batchRows);
    const { revision, orders } = selection;
    const fail = (failed: readonly RowFailure[]): SavedResult => ({
      changes: { ...describeChanges(0, failed, this.#reader.rows.keys), atomic: batchRows === undefined },
      revision,
    });
    const common = {
      revision,
      count: writes.length,
      refuse: (error: HoldfastError) => fail(blame(writes, error)),
      isOvertaken: (error: HoldfastError) => this.#isOvertaken(writes, error),
    };
    if (failures.length > 0) return { ...common, transaction: undefined, saved: fail(failures) };
    const progress = this.#describeProgress(writes, selection);
    if (writes.length === 0) return { ...common, transaction: undefined, saved: { ...progress, revision } };
    // Before the write, so that a statement whose result is too large changes nothing.
    const rows = await formatReturned(this.#scope, planned, writes, Number.MAX_SAFE_INTEGER);
    // Only LIMIT lets other rows take the place of these. Otherwise a long search is not repeated, which shortens the next attempt.
    if (planned.insertion === undefined && !this.hasLimit && writes.length <= BATCH_ROWS_MAX)
      this.#keys = writes.map(({ key }) => ({ start: key, end: keySuccessor(key) }));
    // With LIMIT, each row has a write, and must keep its place in the order.
    const guard = (i: number): Uint8Array => (this.hasLimit ? toGuard(orders[i]) : EMPTY_BYTES);
    const evaluated = isInRanges
      ? toEvaluatedTransaction(
          planned,
          writes.map(({ key }, i) => ({ key, guard: guard(i) })),
        )
      : undefined;
    const pending = toPendingRows(planned, writes, pinned, evaluated !== undefined);
    return {
      ...common,
      transaction: evaluated ?? toTransaction(writes),
      saved: { ...progress, isInRanges: evaluated !== undefined, ...(pending ? { pending } : { rows }) },
    };
  }

  async #isOvertaken(writes: readonly RowWrite[], error: HoldfastError): Promise<boolean> {
    const { code, conflict } = error;
    if (code !== 'HF_NOT_UNIQUE' || this.#planned.insertion?.handlesValues !== true) return false;
    const [{ key }] = blame(writes, error);
    const wouldBeFound =
      conflict?.key !== undefined &&
      isAmong(conflict.key, this.#reader.rows.keys) &&
      this.#arbiters.some(({ name }) => name === conflict.index);
    if (wouldBeFound && writes.some((write) => write.kind === 'insert' && equalBytes(write.key, key)))
      return true;
    // The error names one index, although the other row can have the value of the target too. The index can also be new.
    await this.#findArbiters(true);
    const now = (await this.#build(await this.#findAll())).writes;
    const isSame = (write: RowWrite, i: number): boolean =>
      equalBytes(write.key, writes[i].key) && write.revision === writes[i].revision;
    return now.length !== writes.length || !now.every(isSame);
  }

  async #findArbiters(isLatest: boolean): Promise<void> {
    this.#arbiters = await findArbiters(this.#scope, this.#reader, this.#planned, isLatest);
  }

  #describeProgress(
    writes: readonly RowWrite[],
    { through }: Selection,
  ): Pick<SavedResult, 'changes' | 'cursor'> {
    const changes = describeChanges(writes.length, []);
    if (this.batchRows === undefined) return { changes };
    const last = writes.at(-1)?.key;
    const next = {
      revision: 0,
      given: 0,
      after: through,
      ...this.#prepared.pinned,
      keyspaceId: this.#reader.id,
    };
    return {
      changes: { ...changes, atomic: false, ...(last && { through: formatKey(last) }) },
      ...(through && { cursor: encodeStatementCursor(this.request, next) }),
    };
  }

  /** The transaction can be that of an earlier request. @throws HoldfastError with the outcome `applied` if the rows cannot be returned */
  async readResult(committed: Committed): Promise<StatementPage> {
    const { pacing } = this.#scope;
    const pinned = committed.saved?.pending?.pinned ?? this.#prepared.pinned;
    const isSame =
      pinned === this.#prepared.pinned || JSON.stringify(pinned) === JSON.stringify(this.#prepared.pinned);
    const planned = isSame
      ? this.#planned
      : planPrepared(await bindPinned(this.#prepared, pinned, pacing), pacing);
    return readCommitted(this.#scope, planned, this.#named?.keys, committed);
  }

  /** The owner of the transaction commits the writes, and retries after a conflict. */
  async #buffer(transaction: TransactionView): Promise<StatementPage> {
    const planned = this.#planned;
    if (planned.insertion?.handlesValues === true) await this.#findArbiters(false);
    const byKey =
      this.#arbiters.length > 0 ? undefined : await changeNamedRows(this.#scope, this.#reader, planned);
    if (byKey !== undefined) return byKey;
    const selection = await this.#findAll();
    const { revision } = selection;
    const { writes, failures } = await this.#build(selection);
    if (failures.length > 0 || writes.length === 0)
      return { revision, rows: [], changes: describeChanges(0, failures, this.#reader.rows.keys) };
    const rows = await formatReturned(this.#scope, planned, writes, 0);
    const evaluated =
      transaction.isReadCommitted && !this.mustBeAtomic
        ? toEvaluatedTransaction(
            planned,
            writes.map(({ key }) => ({ key, guard: MUST_MATCH })),
          )
        : undefined;
    transaction.buffer(planned.plan.keyspace, writes, evaluated?.success);
    return { revision, rows, changes: describeChanges(writes.length, []) };
  }

  #findAll(admit?: () => Promise<void>): Promise<Selection> {
    const { revision = 0 } = this.request;
    const parts = this.#source?.load(this.#prepared, revision) ?? [
      { planned: this.#planned, revision, chars: 0 },
    ];
    return this.#search.findAll(parts, this.#keys, this.#arbiters, admit);
  }

  async #build({ parts, holders = [] }: Selection): Promise<Writes> {
    const { keys, writable = keys, onDenied } = this.#reader.rows;
    const { pacing } = this.#scope;
    const held =
      this.#arbiters.length === 0 ? undefined : new HeldValues(this.#planned.plan.keyspace, this.#arbiters);
    for (const row of holders) {
      if (pacing.isOver) await pacing.wait();
      pacing.charge(estimateValueSteps(this.#arbiters, row.document));
      held?.add(row.key, row.document, row);
    }
    const context = {
      held,
      insertedKeys: new Set<string>(),
      pacing,
      checkDeadline: () => checkDeadline(this.#scope),
      permitWrite: (key: Uint8Array): boolean => {
        const isGranted = isAmong(key, writable);
        if (!isGranted) onDenied?.();
        return isGranted;
      },
    };
    const [writes, failures]: readonly [RowWrite[], RowFailure[]] = [[], []];
    let bytes = 0;
    for (const { planned, rows } of parts) {
      for await (const one of buildWrites(planned, rows, context)) {
        if ('error' in one) failures.push(one);
        else if ((bytes += one.kind === 'delete' ? 0 : one.document.length) <= TRANSACTION_BYTES_MAX)
          writes.push(one);
        else
          throw new ExcessError(`its documents have more than ${TRANSACTION_BYTES_MAX} bytes`, this.advice);
      }
    }
    return { writes, failures };
  }
}

const FEWER_ROWS = 'change fewer rows at once';

function advise({ mustBeAtomic, insertion, returning, plan }: PlannedStatement): string {
  if (mustBeAtomic !== true)
    return `set atomic to false (--no-atomic) to change the rows in batches, run it as a job, or ${FEWER_ROWS}`;
  const isDivisible = insertion?.hasSource === true && returning === undefined && plan.limit === undefined;
  if (isDivisible) return `run it as a job or in a migration, or ${FEWER_ROWS}`;
  if (insertion !== undefined) return FEWER_ROWS;
  return `${FEWER_ROWS} with LIMIT, or set atomic to false (--no-atomic) without LIMIT and RETURNING`;
}
