import { ATOMIC_ROWS_MAX, CostError, isAmong, Pacer, STEPS_MAX } from '@holdfast/expression';
import type { Clock, KeyedMutex, KeyInterval } from '@holdfast/io';
import { capture, createRetryMutex, revisionRefusal, type Transport } from '@holdfast/transport';
import { Consistency, hasCode, HoldfastError } from '@holdfast/wire';
import { type PinnedBindings, QueryRequestError } from '../bind/bindings.ts';
import type { SchemaCatalog } from '../bind/schema-catalog.ts';
import { isCompound, type PlannedStatement, planStatement } from '../change/plan-statement.ts';
import { readFoundRows } from '../change/row-writes.ts';
import { GroupMemory } from '../execute/group-memory.ts';
import { classifyStatement } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { AtomicChange, type ChangingStatement, type SelectAgain, type Selection } from './atomic-change.ts';
import { changePage, type FoundPage } from './change-page.ts';
import { asApplied } from './change-result.ts';
import { CompoundRun } from './compound-run.ts';
import { type GlobalIndexes, GlobalLookup } from './global-lookup.ts';
import type { Pause } from './group-checkpoint.ts';
import { InsertSourceRun } from './insert-source.ts';
import {
  createPause,
  KeyspaceReader,
  readResultPage,
  remainingMs,
  type RequestScope,
} from './keyspace-reader.ts';
import {
  bindCurrent,
  bindPinned,
  isSchemaError,
  type ParsedRequest,
  parseRequest,
  type PreparedStatement,
} from './prepared-statement.ts';
import { isLateError, type SelectPage } from './result-page.ts';
import type { SelectRun } from './select-page.ts';
import { SortedRuns } from './sorted-runs.ts';
import {
  decodePinned,
  decodeStatementCursor,
  encodeStatementCursor,
  type ResultPosition,
  type StatementCursor,
} from './statement-cursor.ts';
import { type SelectedRows, StatementRecord } from './statement-record.ts';
import {
  choosePageRows,
  type GrantedRows,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from './statement.ts';
import { TransactionView } from './transaction-view.ts';
import type { ReadAhead } from '../execute/run-sorter.ts';
import { PageAdmission } from './page-admission.ts';

/** Executes statements on the nodes: each range processes its own rows, and the results are merged here. */
export class QueryCoordinator implements StatementRunner {
  readonly #transport: Transport;
  readonly #clock: Clock;
  /** Shared by all statements of the client. */
  readonly #pacer: Pacer;
  /** Parsing and planning cannot pause, so concurrent statements take turns. They do not wait for running ones. */
  readonly #planningPacer: Pacer;
  readonly #memory = new GroupMemory();
  readonly #schemas: SchemaCatalog | undefined;
  readonly #lookup: GlobalLookup | undefined;
  readonly #runs: SortedRuns;
  readonly #retryMutex: KeyedMutex;
  readonly #pages: PageAdmission;

  /** @param indexes without them, a statement asks every range that can have its keys */
  constructor(
    transport: Transport,
    clock: Clock,
    { indexes, schemas }: { readonly indexes?: GlobalIndexes; readonly schemas?: SchemaCatalog } = {},
  ) {
    this.#schemas = schemas;
    this.#lookup = indexes && new GlobalLookup(transport, indexes);
    this.#runs = new SortedRuns(clock);
    this.#retryMutex = createRetryMutex(clock);
    this.#pages = new PageAdmission(clock);
    this.#transport = transport;
    this.#clock = clock;
    this.#pacer = Pacer.on(clock);
    this.#planningPacer = Pacer.on(clock);
  }

  async page(given: StatementRequest): Promise<StatementPage> {
    const request = capture(given);
    const endsAtMs = this.#clock.monotonicMs() + (request.deadlineMs ?? this.#transport.deadlineMs);
    if (request.transaction !== undefined) checkFitsTransaction(request);
    const cursor = decodeStatementCursor(request);
    try {
      const parsed = await parseRequest(request, this.#planningPacer);
      const run = (): Promise<StatementPage> => this.#page(request, parsed, cursor, endsAtMs);
      return await run().catch((error: unknown) => {
        const isMissing = hasCode(error, 'HF_KEYSPACE_NOT_FOUND') && error.outcome === 'not_applied';
        if (!isMissing || cursor !== undefined || this.#schemas === undefined) throw error;
        // A name can have passed to another keyspace since its schema was cached.
        for (const { keyspace } of parsed.granted.values()) this.#schemas.forget(keyspace);
        return run();
      });
    } catch (error) {
      // Work that ends at a limit has not been charged.
      if (error instanceof CostError) this.#planningPacer.charge(STEPS_MAX);
      throw toApiError(error);
    }
  }

  async #page(
    request: StatementRequest,
    parsed: ParsedRequest,
    cursor: StatementCursor | undefined,
    endsAtMs: number,
  ): Promise<StatementPage> {
    const warnings = new Set<string>();
    const transaction = request.transaction && new TransactionView(request, request.transaction, this.#pacer);
    const scope: RequestScope = {
      transport: this.#transport,
      clock: this.#clock,
      pacing: this.#pacer,
      memory: this.#memory,
      schemas: this.#schemas,
      // Neither has checks for what it reads.
      ...(transaction === undefined && { lookup: this.#lookup, runs: this.#runs }),
      transaction,
      retryMutex: this.#retryMutex,
      pages: this.#pages,
      request,
      endsAtMs,
      isAbandoned: ['select', 'join'].includes(parsed.parsed.statement.kind)
        ? request.isAbandoned
        : undefined,
      warn: (warning) => {
        if (warnings.size < WARNINGS_MAX) warnings.add(warning);
      },
    };
    const prepared = await this.#bind(scope, parsed, cursor);
    transaction?.pin(prepared.pinned);
    const page = await this.#run(scope, prepared, cursor);
    return {
      ...page,
      ...(warnings.size > 0 && { warnings: [...warnings] }),
      ...(transaction && { transaction: transaction.effects }),
    };
  }

  #run(
    scope: RequestScope,
    prepared: PreparedStatement,
    cursor: StatementCursor | undefined,
  ): Promise<StatementPage> {
    if (isCompound(prepared.parsed)) return new CompoundRun(scope, prepared, cursor).page();
    const planned = planStatement(scope.request.text, prepared.statement);
    this.#planningPacer.charge(planned.plan.steps);
    return new StatementRun(scope, prepared, planned).page(cursor);
  }

  async #bind(
    scope: RequestScope,
    request: ParsedRequest,
    cursor: StatementCursor | undefined,
  ): Promise<PreparedStatement> {
    const pacing = this.#planningPacer;
    const pinned = cursor ?? decodePinned(scope.request.transaction?.pinned);
    if (pinned !== undefined) return bindPinned(request, pinned, pacing);
    try {
      return await bindCurrent(request, scope, pacing);
    } catch (error) {
      // An earlier request may have applied the statement, before a new schema has made it invalid.
      const [rows] = request.granted.values();
      const record =
        classifyStatement(scope.request.text) === 'write' ? openRecord(scope, rows, request) : undefined;
      if (record === undefined || !(await isSchemaError(error, request, pacing))) throw error;
      const reader = new KeyspaceReader(scope, rows);
      await reader.confirm(0);
      const intent = await record.findIntent(reader.id, 0);
      if (intent === undefined || !('pinned' in intent)) throw error;
      return bindPinned(request, intent.pinned, pacing);
    }
  }
}

/** Most warnings of one page. */
const WARNINGS_MAX = 8;

/** A row that is being updated is in memory as text, as a document, and as the new document. */
const UPDATE_COPIES = 3;
/** An update with at most this many bytes is never refused for its memory. */
const SMALL_UPDATE_BYTES = 64 * 1024;

/** The share of its remaining time in which an atomic change must find all its rows. The rest is for the write, or for the error. */
const ATOMIC_SEARCH_SHARE = 0.9;
/** The share after which a page of separate writes stops searching, so that the rows that it has found can still be changed. */
const PAGE_SEARCH_SHARE = 0.5;

/** @throws HoldfastError `HF_BAD_REQUEST` when a change would select its rows from an old state, and so miss some. */
function checkReadsLatest({ consistency = Consistency.strong, revision = 0 }: StatementRequest): void {
  if (consistency === Consistency.strong && revision === 0) return;
  const detail =
    'INSERT, UPDATE and DELETE work on the latest state: they take no revision, and no consistency but strong';
  throw new HoldfastError('HF_BAD_REQUEST', { detail });
}

/** @throws HoldfastError `HF_BAD_REQUEST` */
function checkFitsTransaction({ consistency = Consistency.strong, idempotencyKey }: StatementRequest): void {
  if (consistency === Consistency.strong && idempotencyKey === undefined) return;
  const detail = 'a statement inside a transaction takes no idempotency key, and no consistency but strong';
  throw new HoldfastError('HF_BAD_REQUEST', { detail });
}

/** Converts errors of the query library to those of the API. */
function toApiError(error: unknown): unknown {
  if (error instanceof QueryError) return new HoldfastError('HF_QUERY_INVALID', { detail: error.message });
  if (error instanceof QueryRequestError)
    return new HoldfastError('HF_BAD_REQUEST', { detail: error.message });
  if (error instanceof CostError) return new HoldfastError('HF_QUERY_TOO_LARGE', { detail: error.message });
  if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) return error;
  return new HoldfastError(error.code, {
    detail: 'the keyspace that the statement names does not exist',
    cause: error,
  });
}

/** One page of one statement. */
class StatementRun {
  readonly #scope: RequestScope;
  /** A repeated change takes the time and the types of the first request, and is planned again with them. */
  #planned: PlannedStatement;
  #prepared: PreparedStatement;
  readonly #rows: GrantedRows;
  readonly #reader: KeyspaceReader;
  readonly #pause: Pause | undefined;
  readonly #source: InsertSourceRun | undefined;
  /** What a change has read after its first selection: see `StatementPage.reads`. */
  #laterReads = 0;
  /** The size of the largest selection. A page stays in memory while single rows of it are selected again. */
  #reservedChars = 0;

  constructor(scope: RequestScope, prepared: PreparedStatement, planned: PlannedStatement) {
    const [rows] = prepared.granted.values();
    this.#scope = scope;
    this.#planned = planned;
    this.#prepared = prepared;
    this.#source = planned.insertion?.hasSource === true ? new InsertSourceRun(scope) : undefined;
    this.#reader = new KeyspaceReader(scope, rows);
    this.#rows = this.#reader.rows;
    this.#pause = createPause(scope, [rows]);
  }

  page(cursor: StatementCursor | undefined): Promise<StatementPage> {
    return this.#page(cursor).finally(() => this.#scope.memory.release(this));
  }

  async #page(cursor: StatementCursor | undefined): Promise<StatementPage> {
    const [{ explain }, { kind }] = [this.#prepared.parsed, this.#planned];
    if (explain === 'plan') return this.#source?.explain(this.#prepared) ?? this.#explain();
    if (explain === 'analyze' && kind !== 'select') {
      const detail = 'EXPLAIN ANALYZE runs a SELECT only; EXPLAIN shows the plan of a change';
      throw new HoldfastError('HF_QUERY_INVALID', { detail });
    }
    if (kind !== 'select' && this.#scope.transaction === undefined) checkReadsLatest(this.#scope.request);
    const refusal = revisionRefusal(this.#scope.request);
    if (refusal !== undefined) throw refusal;
    this.#reader.id = cursor?.keyspaceId ?? this.#reader.id;
    if (kind !== 'select')
      return this.#change(cursor, choosePageRows({ rowsMax: this.#scope.request.rowsMax }));
    const { consistency, revision = 0 } = this.#scope.request;
    const result = {
      plan: this.#planned.plan,
      pinned: this.#prepared.pinned,
      isAnalyzed: explain === 'analyze',
      read: (from: ResultPosition | undefined, rowsMax: number, ahead?: ReadAhead) =>
        this.#select(this.#rows.keys, consistency, this.#scope.endsAtMs, ahead).page(from, rowsMax, revision),
    };
    return this.#toPage(await readResultPage(this.#scope, result, [this.#reader], cursor));
  }

  #toPage({ position, orders: _orders, isLate: _isLate, ...page }: SelectPage): StatementPage {
    if (position === undefined) return page;
    const next = { ...position, ...this.#prepared.pinned, keyspaceId: this.#keyspaceId };
    return { ...page, cursor: encodeStatementCursor(this.#scope.request, next) };
  }

  get #mustBeAtomic(): boolean {
    return this.#planned.mustBeAtomic === true || this.#scope.transaction !== undefined;
  }

  /** False when each row is changed by itself, however few there are. */
  get #mayBeAtomic(): boolean {
    return this.#scope.request.cursor === undefined && this.#scope.request.atomic !== false;
  }

  /** The rows for one page of a change. If it may be atomic, the page has a position only because of its size. */
  async #findChanged(cursor: StatementCursor | undefined, pageRows: number): Promise<SelectPage> {
    if (!this.#mayBeAtomic) {
      if (this.#mustBeAtomic) {
        const detail = 'the statement is one transaction: it takes no cursor, and atomic cannot be false';
        throw new HoldfastError('HF_BAD_REQUEST', { detail });
      }
      return this.#findSeparate(cursor, pageRows);
    }
    const rowsMax = this.#mustBeAtomic ? ATOMIC_ROWS_MAX : pageRows;
    // Only a further row tells whether a full page has all of them.
    const wanted = rowsMax > ATOMIC_ROWS_MAX ? rowsMax : rowsMax + 1;
    const page = this.#checkInTime(await this.#find(undefined, wanted, ATOMIC_SEARCH_SHARE));
    if (this.#mustBeAtomic || page.rows.length <= rowsMax) return page;
    const position = { revision: page.revision, given: rowsMax, after: page.orders[rowsMax - 1] };
    return { ...page, rows: page.rows.slice(0, rowsMax), position };
  }

  /** The rows for one page of separate writes. @param revision see {@link #find} */
  #findSeparate(
    cursor: StatementCursor | undefined,
    pageRows: number,
    revision?: number,
  ): Promise<SelectPage> {
    return this.#find(cursor, pageRows, PAGE_SEARCH_SHARE, revision).catch((error: unknown) => {
      if (!isLateError(error)) throw error;
      return this.#find(cursor, pageRows, 1, revision);
    });
  }

  /**
   * The page that an earlier request has begun. Rows that it has changed may no longer match, so only its revision has all
   * that must be counted. When the nodes no longer have that revision, the page has the rows that match now.
   */
  async #findRepeated(
    cursor: StatementCursor | undefined,
    pageRows: number,
    { revision, pinned }: SelectedRows,
  ): Promise<FoundPage> {
    await this.#planAt(pinned);
    const exact = await this.#findSeparate(cursor && { ...cursor, revision }, pageRows, revision).catch(
      (error: unknown) => {
        if (!hasCode(error, 'HF_COMPACTED')) throw error;
        return undefined;
      },
    );
    const page = exact ?? (await this.#findSeparate(cursor, pageRows));
    this.#laterReads += page.reads;
    return { ...(await this.#toFoundPage(page)), ...(exact === undefined && { isUndercounted: true }) };
  }

  /** Whether a statement is atomic must not depend on time or load. @throws HoldfastError `HF_DEADLINE_EXCEEDED` */
  #checkInTime(page: SelectPage): SelectPage {
    if (page.isLate !== true) return page;
    const optOut = this.#mustBeAtomic
      ? ''
      : ', or set atomic to false (--no-atomic) to change each row by itself';
    const detail = `the statement has not found all its rows in time, so this request has changed none: use an index or a longer deadline${optOut}`;
    // A retry in the rest of this deadline could only replace this error by one without advice.
    const retryAfterMs = Math.max(1, Math.ceil(this.#scope.endsAtMs - this.#scope.clock.monotonicMs()));
    throw new HoldfastError('HF_DEADLINE_EXCEEDED', { detail, outcome: 'not_applied', retryAfterMs });
  }

  async #change(cursor: StatementCursor | undefined, pageRows: number): Promise<StatementPage> {
    const selected = await this.#findChanged(cursor, pageRows);
    const first = await this.#toFoundPage(selected);
    const write = (): Promise<StatementPage> => this.#write(first, selected.reads, cursor, pageRows);
    if (first.rows.length <= ATOMIC_ROWS_MAX || this.#mustBeAtomic) return write();
    return this.#scope.pages.run(this.#scope.request.tenant, remainingMs(this.#scope), write);
  }

  async #write(
    first: FoundPage,
    firstReads: number,
    cursor: StatementCursor | undefined,
    pageRows: number,
  ): Promise<StatementPage> {
    const statement = this.#toChangingStatement();
    const { record, keyspaceId } = statement;
    const atomic = new AtomicChange(statement, record?.ofStatement(keyspaceId));
    const { intent, result: earlier } =
      (await record?.begin(keyspaceId, await atomic.toRecorded(first))) ?? {};
    const reads = (): number => firstReads + this.#laterReads;
    if (earlier?.rows !== undefined) return { ...earlier, rows: earlier.rows, reads: reads() };
    let outcome = await atomic.run(first, intent).catch((error: unknown) => {
      throw earlier === undefined ? error : asApplied(error, earlier.changes.changed);
    });
    if ('excess' in outcome) {
      if (this.#mustBeAtomic) throw this.#tooLarge(outcome.excess);
      const isRepeated = intent !== undefined && 'revision' in intent;
      const page = isRepeated ? await this.#findRepeated(cursor, pageRows, intent) : first;
      outcome = await changePage(statement, page, isRepeated);
    }
    const { isComplete, ...result } = outcome;
    if (isComplete && earlier === undefined) await record?.complete(keyspaceId, result);
    return { ...result, reads: reads() };
  }

  #toChangingStatement(): ChangingStatement {
    const { keyspace, keys, writable = keys, onDenied } = this.#rows;
    return {
      ...this.#scope,
      record: openRecord(this.#scope, this.#rows, this.#prepared),
      mustBeAtomic: this.#mustBeAtomic,
      keyspace,
      keyspaceId: this.#keyspaceId,
      readable: keys,
      permitWrite: (key) => {
        const isGranted = isAmong(key, writable);
        if (!isGranted) onDenied?.();
        return isGranted;
      },
      select: (...wanted) => this.#selectAgain(...wanted),
    };
  }

  #tooLarge(excess: string): HoldfastError {
    const subject = this.#scope.transaction
      ? 'a statement inside a transaction'
      : 'an INSERT, or a change with LIMIT or RETURNING,';
    const detail = `${subject} must fit into one transaction, but ${excess}; change fewer rows at once`;
    return new HoldfastError('HF_QUERY_TOO_LARGE', { detail });
  }

  /** See {@link SelectAgain}. */
  async #selectAgain(...[keys, at]: Parameters<SelectAgain>): Promise<Selection> {
    if (at !== undefined) await this.#planAt(at.pinned);
    const run = this.#select(keys ?? this.#rows.keys, Consistency.strong);
    const page = await run.page(undefined, ATOMIC_ROWS_MAX + 1, at?.revision ?? 0);
    this.#laterReads += page.reads;
    return this.#toSelection(this.#checkInTime(page), page.position === undefined);
  }

  async #planAt(pinned: PinnedBindings): Promise<void> {
    if (JSON.stringify(pinned) === JSON.stringify(this.#prepared.pinned)) return;
    const { request, pacing } = this.#scope;
    this.#prepared = await bindPinned(this.#prepared, pinned, pacing);
    this.#planned = planStatement(request.text, this.#prepared.statement);
    pacing.charge(this.#planned.plan.steps);
  }

  async #toFoundPage(page: SelectPage): Promise<FoundPage> {
    const { cursor } = this.#toPage(page);
    return { ...(await this.#toSelection(page, cursor === undefined && this.#mayBeAtomic)), cursor };
  }

  async #toSelection({ rows: results, orders, revision }: SelectPage, isWhole: boolean): Promise<Selection> {
    const chars = results.reduce((sum, { length }) => sum + length, 0);
    this.#reservedChars = Math.max(this.#reservedChars, chars);
    this.#scope.memory.resize(this, UPDATE_COPIES * this.#reservedChars, SMALL_UPDATE_BYTES);
    const rows = await readFoundRows(this.#planned, results, this.#scope.pacing);
    return { planned: this.#planned, pinned: this.#prepared.pinned, revision, rows, orders, isWhole };
  }

  /**
   * The rows of a change.
   *
   * @param share of the time until the deadline
   * @param revision the only one at which the rows may be read; 0 for any
   */
  async #find(
    cursor: ResultPosition | undefined,
    pageRows: number,
    share = 1,
    revision = this.#scope.request.revision ?? 0,
  ): Promise<SelectPage> {
    const spareMs = (1 - share) * (this.#scope.endsAtMs - this.#scope.clock.monotonicMs());
    // A change must not take a weak default from its keyspace.
    const run = this.#select(this.#rows.keys, Consistency.strong, this.#scope.endsAtMs - spareMs);
    try {
      return await run.page(cursor, pageRows, revision);
    } catch (error) {
      const isCompacted = hasCode(error, 'HF_COMPACTED');
      if (!isCompacted || cursor === undefined || revision !== 0) throw error;
      // A change proceeds in key order, so it has not touched the rows after its cursor. It can finish at a later revision.
      return run.page({ ...cursor, revision: 0 }, pageRows, 0);
    }
  }

  #select(
    keys: readonly KeyInterval[] | undefined,
    consistency: Consistency | undefined,
    endsAtMs = this.#scope.endsAtMs,
    ahead?: ReadAhead,
  ): Pick<SelectRun, 'page'> {
    const source = this.#source;
    if (source !== undefined) {
      return {
        page: async (cursor, rowsMax, wanted) => {
          const { planned, revision, reads } = await source.load(this.#prepared, wanted);
          this.#planned = planned;
          this.#laterReads += reads;
          const run = this.#reader.select(
            { plan: planned.plan, keys },
            {
              consistency,
              endsAtMs,
            },
          );
          return run.page(cursor, rowsMax, revision);
        },
      };
    }
    const [{ explain }, { plan, kind }] = [this.#prepared.parsed, this.#planned];
    const pause = kind === 'select' && explain === 'no' ? this.#pause : undefined;
    return this.#reader.select(
      { plan, keys },
      {
        consistency,
        isAnalyzed: explain === 'analyze',
        pause,
        ahead,
        endsAtMs,
      },
    );
  }

  async #explain(): Promise<StatementPage> {
    const { revision = 0 } = this.#scope.request;
    const statement = [{ plan: this.#planned.plan, keys: this.#rows.keys }, revision] as const;
    return {
      rows: [],
      ...((await this.#reader.explainLookup(...statement)) ?? (await this.#reader.explain(...statement))),
    };
  }

  /** The id of the keyspace that the statement reads; 0 until the first response. */
  get #keyspaceId(): number {
    return this.#reader.id;
  }
}

/** Undefined without an idempotency key. */
function openRecord(
  scope: RequestScope,
  rows: GrantedRows,
  { granted }: ParsedRequest,
): StatementRecord | undefined {
  const [, ...sources] = granted.values();
  const { transport, request } = scope;
  return (
    request.idempotencyKey &&
    new StatementRecord(transport, request, request.idempotencyKey, [rows, ...sources], () =>
      remainingMs(scope),
    )
  );
}
