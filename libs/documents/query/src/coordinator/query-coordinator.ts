import { assert, type Clock, type KeyInterval } from '@holdfast/io';
import { capture, ConflictQueues, revisionRefusal, type Transport } from '@holdfast/transport';
import { Consistency, hasCode, HoldfastError, userKeyspace } from '@holdfast/wire';
import { isAmong } from '../change/row-writes.ts';
import {
  parseBindings,
  PARAMETERS_MAX,
  QueryRequestError,
  type SentStatement,
} from '../message/query-request.ts';
import { CostError } from '../value/cost-error.ts';
import { GroupMemory } from '../execute/group-memory.ts';
import { type Pacing, Pacer } from '../execute/pacer.ts';
import { isCompound, type PlannedStatement, planParsed } from '../plan/plan-statement.ts';
import { QUERY_CHARS_MAX, TEXT_STEPS } from '../language/token-stream.ts';
import type { ParsedQuery } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { parseQuery } from '../language/parse-query.ts';
import { STEPS_MAX } from '../value/work-budget.ts';
import { ATOMIC_ROWS_MAX } from '../language/change-parser.ts';
import {
  asApplied,
  AtomicChange,
  type AtomicResult,
  type SelectAgain,
  type Selection,
} from './atomic-change.ts';
import { changePage, type ChangingStatement, spanOfKey } from './change-page.ts';
import { checkFields, type FieldCatalog } from './check-fields.ts';
import { CompoundRun, type CompoundStatement } from './compound-run.ts';
import { type GlobalIndexes, GlobalLookup } from './global-lookup.ts';
import type { Pause } from './group-checkpoint.ts';
import { createPause, KeyspaceReader, readResultPage, type RequestScope } from './keyspace-reader.ts';
import { isLateError, type SelectPage } from './result-page.ts';
import type { SelectRun } from './select-page.ts';
import {
  type GrantedRows,
  choosePageRows,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from './statement.ts';
import {
  decodeStatementCursor,
  encodeStatementCursor,
  type ResultPosition,
  type StatementCursor,
} from './statement-cursor.ts';
import { InsertSourceRun } from './insert-source.ts';
import { type Intent, type SelectedRows, StatementRecord } from './statement-record.ts';
import { SortedRuns } from './sorted-runs.ts';
import { TransactionView } from './transaction-view.ts';

/** Executes statements on the nodes: each range processes its own rows, and the results are merged here. */
export class QueryCoordinator implements StatementRunner {
  readonly #transport: Transport;
  readonly #clock: Clock;
  /** Shared by all statements of the client. */
  readonly #pacer: Pacer;
  /** Parsing and planning cannot pause, so concurrent statements take turns. They do not wait for running ones. */
  readonly #planningPacer: Pacer;
  readonly #memory = new GroupMemory();
  readonly #fields: FieldCatalog | undefined;
  readonly #lookup: GlobalLookup | undefined;
  readonly #runs: SortedRuns;
  readonly #queues: ConflictQueues;

  /** @param indexes without them, a statement asks every range that can have its keys */
  constructor(
    transport: Transport,
    clock: Clock,
    { indexes, fields }: { readonly indexes?: GlobalIndexes; readonly fields?: FieldCatalog } = {},
  ) {
    this.#fields = fields;
    this.#lookup = indexes && new GlobalLookup(transport, indexes);
    this.#runs = new SortedRuns(clock);
    this.#queues = new ConflictQueues(clock);
    this.#transport = transport;
    this.#clock = clock;
    this.#pacer = Pacer.on(clock);
    this.#planningPacer = Pacer.on(clock);
  }

  async page(given: StatementRequest): Promise<StatementPage> {
    const warnings = new Set<string>();
    const request = capture(given);
    const transaction = request.transaction && new TransactionView(request, request.transaction, this.#pacer);
    const page = await this.#page(request, transaction, (warning) => {
      if (warnings.size < WARNINGS_MAX) warnings.add(warning);
    });
    return {
      ...page,
      ...(warnings.size > 0 && { warnings: [...warnings] }),
      ...(transaction && { transaction: transaction.effects }),
    };
  }

  async #page(
    request: StatementRequest,
    transaction: TransactionView | undefined,
    warn: RequestScope['warn'],
  ): Promise<StatementPage> {
    if (transaction !== undefined) checkFitsTransaction(request);
    const cursor = decodeStatementCursor(request);
    const nowMs = cursor?.nowMs ?? this.#clock.wallMs();
    try {
      // The caller has just parsed the parameters, so long ones are planned in a turn of their own.
      this.#planningPacer.charge(
        request.parameters.reduce((sum, { length }) => sum + PARAMETER_STEPS * length, 0),
      );
      const planned = await planRequest(request, nowMs, this.#planningPacer);
      const scope = {
        transport: this.#transport,
        clock: this.#clock,
        pacing: this.#pacer,
        memory: this.#memory,
        fields: this.#fields,
        // Neither has checks for what it reads.
        ...(transaction === undefined && { lookup: this.#lookup, runs: this.#runs }),
        transaction,
        queues: this.#queues,
        request,
        endsAtMs: this.#clock.monotonicMs() + (request.deadlineMs ?? this.#transport.deadlineMs),
        warn,
      };
      if ('parsed' in planned) {
        const run = new CompoundRun(scope, planned, cursor);
        await checkFields(this.#fields, planned.fields, request);
        return await run.page();
      }
      const { keyspace } = planned.plan;
      const rows = request.permit?.(keyspace, planned.kind) ?? {
        keyspace: userKeyspace(keyspace),
        keys: undefined,
      };
      await checkFields(this.#fields, planned.fields, request);
      return await new StatementRun(scope, { planned, nowMs, rows }).page(cursor);
    } catch (error) {
      throw toApiError(error);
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

/** Steps to parse one character of a parameter. */
const PARAMETER_STEPS = 2;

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
  if (!(error instanceof HoldfastError) || error.code !== 'HF_KEYSPACE_NOT_FOUND') return error;
  return new HoldfastError(error.code, {
    detail: 'the keyspace that the statement names does not exist',
    cause: error,
  });
}

/** A statement on one keyspace, planned and authorized. */
interface RunnableStatement {
  readonly planned: PlannedStatement;
  /** The time with which it was planned, in milliseconds since 1970. */
  readonly nowMs: number;
  readonly rows: GrantedRows;
}

/** One page of one statement. */
class StatementRun {
  readonly #scope: RequestScope;
  /** A repeated change takes the time of the first request, and is planned again with it. */
  #planned: PlannedStatement;
  #nowMs: number;
  readonly #rows: GrantedRows;
  readonly #reader: KeyspaceReader;
  readonly #pause: Pause | undefined;
  readonly #source: InsertSourceRun | undefined;
  /** What a change has read after its first selection: see `StatementPage.reads`. */
  #laterReads = 0;

  constructor(scope: RequestScope, { planned, nowMs, rows }: RunnableStatement) {
    this.#scope = scope;
    this.#planned = planned;
    this.#nowMs = nowMs;
    this.#source = planned.insertion?.hasSource === true ? new InsertSourceRun(scope) : undefined;
    this.#reader = new KeyspaceReader(scope, rows);
    this.#rows = this.#reader.rows;
    this.#pause = createPause(scope, [rows]);
  }

  page(cursor: StatementCursor | undefined): Promise<StatementPage> {
    return this.#page(cursor).finally(() => this.#scope.memory.release(this));
  }

  async #page(cursor: StatementCursor | undefined): Promise<StatementPage> {
    const { explain, kind } = this.#planned;
    if (explain === 'plan') return this.#source?.explain(this.#nowMs) ?? this.#explain();
    if (explain === 'analyze' && kind !== 'select') {
      const detail = 'EXPLAIN ANALYZE runs a SELECT only; EXPLAIN shows the plan of a change';
      throw new HoldfastError('HF_QUERY_INVALID', { detail });
    }
    if (kind !== 'select' && this.#scope.transaction === undefined) checkReadsLatest(this.#scope.request);
    const refusal = revisionRefusal(this.#scope.request);
    if (refusal !== undefined) throw refusal;
    this.#reader.id = cursor?.keyspaceId ?? 0;
    if (kind !== 'select')
      return this.#change(cursor, choosePageRows({ rowsMax: this.#scope.request.rowsMax }));
    const result = {
      plan: this.#planned.plan,
      nowMs: this.#nowMs,
      isAnalyzed: explain === 'analyze',
      read: (from: ResultPosition | undefined, rowsMax: number) => this.#find(from, rowsMax),
    };
    return this.#toPage(await readResultPage(this.#scope, result, [this.#reader], cursor));
  }

  #toPage({ position, orders: _orders, isLate: _isLate, ...page }: SelectPage): StatementPage {
    if (position === undefined) return page;
    const next = { ...position, nowMs: this.#nowMs, keyspaceId: this.#keyspaceId };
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
   * that must be counted. Undefined when the nodes no longer have that revision.
   */
  async #findRepeated(
    cursor: StatementCursor | undefined,
    pageRows: number,
    { revision, nowMs }: SelectedRows,
  ): Promise<StatementPage | undefined> {
    await this.#planAt(nowMs);
    try {
      const page = await this.#findSeparate(cursor && { ...cursor, revision }, pageRows, revision);
      this.#laterReads += page.reads;
      this.#reserve(page.rows);
      return this.#toPage(page);
    } catch (error) {
      if (!hasCode(error, 'HF_COMPACTED')) throw error;
      return undefined;
    }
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
    const page = this.#toPage(selected);
    const record = this.#record();
    const statement: ChangingStatement = {
      transport: this.#scope.transport,
      clock: this.#scope.clock,
      pacing: this.#scope.pacing,
      queues: this.#scope.queues,
      request: this.#scope.request,
      record,
      planned: this.#planned,
      nowMs: this.#nowMs,
      keyspace: this.#rows.keyspace,
      keyspaceId: this.#keyspaceId,
      readable: this.#rows.keys,
      permitWrite: (key) => {
        const { keys, writable = keys, onDenied } = this.#rows;
        const isGranted = isAmong(key, writable);
        if (!isGranted) onDenied?.();
        return isGranted;
      },
      endsAtMs: this.#scope.endsAtMs,
      // A weak read could return the version that has just failed the condition of the write.
      reread: async (key) =>
        (await this.#select([spanOfKey(key)], Consistency.strong).page(undefined, 1, 0)).rows[0],
    };
    const atomic = new AtomicChange(
      statement,
      (...wanted) => this.#selectAgain(...wanted),
      this.#scope.transaction,
    );
    const first = this.#toSelection(selected, page.cursor === undefined && this.#mayBeAtomic);
    const earlier = await record?.begin(this.#keyspaceId, atomic.intentFor(first));
    const reads = (): number => (page.reads ?? 0) + this.#laterReads;
    const { rows = this.#planned.returning ? undefined : [] } = earlier?.result ?? {};
    if (earlier?.result !== undefined && rows !== undefined)
      return { ...earlier.result, rows, reads: reads() };
    const applied = await atomic.run(first, earlier?.intent).catch((error: unknown) => {
      throw earlier?.result === undefined ? error : asApplied(error, earlier.result.changes.changed);
    });
    const changeSeparately = async (intent: Intent | undefined): Promise<AtomicResult> => {
      const recorded = intent !== undefined && 'revision' in intent ? intent : undefined;
      const repeated = recorded && (await this.#findRepeated(cursor, pageRows, recorded));
      const { rows: found, revision, cursor: next } = repeated ?? page;
      const { changes, isComplete } = await changePage(
        { ...statement, nowMs: this.#nowMs },
        found,
        intent !== undefined,
      );
      return {
        changes:
          intent !== undefined && repeated === undefined ? { ...changes, undercounted: true } : changes,
        isComplete,
        revision,
        ...(next === undefined ? {} : { cursor: next }),
        rows: [],
      };
    };
    const { isComplete, ...result } = applied ?? (await changeSeparately(earlier?.intent));
    if (isComplete && earlier?.result === undefined) await record?.complete(this.#keyspaceId, result);
    return { ...result, reads: reads() };
  }

  /** See {@link SelectAgain}. */
  async #selectAgain(...[keys, at]: Parameters<SelectAgain>): Promise<Selection> {
    if (at !== undefined) await this.#planAt(at.nowMs);
    const run = this.#select(keys ?? this.#rows.keys, Consistency.strong);
    const page = await run.page(undefined, ATOMIC_ROWS_MAX + 1, at?.revision ?? 0);
    this.#laterReads += page.reads;
    return this.#toSelection(this.#checkInTime(page), page.position === undefined);
  }

  async #planAt(nowMs: number): Promise<void> {
    if (nowMs === this.#nowMs) return;
    const planned = await planRequest(this.#scope.request, nowMs, this.#scope.pacing);
    assert('plan' in planned, 'a change has neither joins nor subqueries');
    this.#planned = planned;
    this.#nowMs = nowMs;
  }

  #toSelection({ rows, orders, revision }: SelectPage, isWhole: boolean): Selection {
    this.#reserve(rows);
    return { planned: this.#planned, nowMs: this.#nowMs, revision, rows, orders, isWhole };
  }

  #reserve(rows: readonly string[]): void {
    const chars = rows.reduce((sum, { length }) => sum + length, 0);
    this.#scope.memory.resize(this, UPDATE_COPIES * chars, SMALL_UPDATE_BYTES);
  }

  #record(): StatementRecord | undefined {
    const { idempotencyKey } = this.#scope.request;
    const leftMs = (): number => Math.max(1, this.#scope.endsAtMs - this.#scope.clock.monotonicMs());
    return (
      idempotencyKey &&
      new StatementRecord(this.#scope.transport, this.#scope.request, idempotencyKey, this.#rows, leftMs)
    );
  }

  /**
   * @param share of the time until the deadline
   * @param revision the only one at which the rows may be read; 0 for any
   */
  async #find(
    cursor: ResultPosition | undefined,
    pageRows: number,
    share = 1,
    revision = this.#scope.request.revision ?? 0,
  ): Promise<SelectPage> {
    const { consistency } = this.#scope.request;
    // A change must not take a weak default from its keyspace.
    const level = this.#planned.kind === 'select' ? consistency : Consistency.strong;
    const spareMs = (1 - share) * (this.#scope.endsAtMs - this.#scope.clock.monotonicMs());
    const run = this.#select(this.#rows.keys, level, this.#scope.endsAtMs - spareMs);
    try {
      return await run.page(cursor, pageRows, revision);
    } catch (error) {
      const isCompacted = error instanceof HoldfastError && error.code === 'HF_COMPACTED';
      if (!isCompacted || cursor === undefined || revision !== 0 || this.#planned.kind === 'select')
        throw error;
      // A change proceeds in key order, so it has not touched the rows after its cursor. It can finish at a later revision.
      return run.page({ ...cursor, revision: 0 }, pageRows, 0);
    }
  }

  #select(
    keys: readonly KeyInterval[] | undefined,
    consistency: Consistency | undefined,
    endsAtMs = this.#scope.endsAtMs,
  ): Pick<SelectRun, 'page'> {
    const source = this.#source;
    if (source !== undefined) {
      return {
        page: async (cursor, rowsMax, wanted) => {
          const { planned, subqueries, revision, reads } = await source.load(this.#nowMs, wanted);
          this.#planned = planned;
          this.#laterReads += reads;
          const run = this.#reader.select({ ...this.#sent(keys), subqueries }, planned.plan, {
            consistency,
            endsAtMs,
          });
          return run.page(cursor, rowsMax, revision);
        },
      };
    }
    const { plan, explain, kind } = this.#planned;
    const pause = kind === 'select' && explain === 'no' ? this.#pause : undefined;
    return this.#reader.select(this.#sent(keys), plan, {
      consistency,
      isAnalyzed: explain === 'analyze',
      pause,
      endsAtMs,
    });
  }

  async #explain(): Promise<StatementPage> {
    const { revision = 0 } = this.#scope.request;
    const statement = [this.#sent(this.#rows.keys), this.#planned.plan, revision] as const;
    return {
      rows: [],
      ...((await this.#reader.explainLookup(...statement)) ?? (await this.#reader.explain(...statement))),
    };
  }

  #sent(keys: readonly KeyInterval[] | undefined): SentStatement {
    const { text, parameters } = this.#scope.request;
    return { text, parameters, nowMs: this.#nowMs, keys };
  }

  /** The id of the keyspace that the statement reads; 0 until the first response. */
  get #keyspaceId(): number {
    return this.#reader.id;
  }
}

/** @throws HoldfastError HF_QUERY_INVALID, QueryError, CostError */
async function planRequest(
  { text, parameters }: StatementRequest,
  nowMs: number,
  pacing: Pacing,
): Promise<(PlannedStatement | CompoundStatement) & Pick<ParsedQuery, 'fields'>> {
  if (text.length > QUERY_CHARS_MAX || parameters.length > PARAMETERS_MAX) {
    const detail = `a statement has at most ${QUERY_CHARS_MAX} characters and ${PARAMETERS_MAX} parameters`;
    throw new HoldfastError('HF_QUERY_INVALID', { detail });
  }
  if (pacing.isOver) await pacing.wait();
  const parameterSteps = parameters.reduce((sum, { length }) => sum + length, 0);
  pacing.charge(parameterSteps);
  try {
    const bindings = parseBindings({ parameters, nowMs });
    // The parser reads an array once more, for the types of its elements.
    if (pacing.isOver) await pacing.wait();
    pacing.charge(parameterSteps + TEXT_STEPS * text.length);
    const parsed = parseQuery(text, bindings);
    if (pacing.isOver) await pacing.wait();
    const planned = isCompound(parsed) ? { parsed, bindings } : planParsed(text, parsed);
    if ('plan' in planned) pacing.charge(planned.plan.steps);
    const { unusedParameter: unused } = parsed;
    if (unused !== undefined) {
      const detail = `the statement does not use the parameter $${unused}; inside quotes or a comment, $${unused} is only text`;
      throw new HoldfastError('HF_QUERY_INVALID', { detail });
    }
    return { ...planned, fields: parsed.fields };
  } catch (error) {
    if (error instanceof CostError) pacing.charge(STEPS_MAX);
    throw error;
  }
}
