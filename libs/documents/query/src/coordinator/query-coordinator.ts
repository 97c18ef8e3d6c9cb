import { CostError, MismatchError, Pacer, type Pacing, RequestPacing, STEPS_MAX } from '@holdfast/expression';
import type { Clock, Revision } from '@holdfast/io';
import { capture, revisionRefusal, type Transport } from '@holdfast/transport';
import { Consistency, hasCode, HoldfastError } from '@holdfast/wire';
import { QueryRequestError } from '../bind/bindings.ts';
import type { SchemaCatalog } from '../bind/schema-catalog.ts';
import { isCompound } from '../change/plan-statement.ts';
import { GroupMemory } from '../execute/group-memory.ts';
import { QueryError } from '../language/query-error.ts';
import { PlanCache, type PlanCounters } from './plan-cache.ts';
import { CompoundRun } from './compound-run.ts';
import { type GlobalIndexes, GlobalLookup } from './global-lookup.ts';
import { planKeyRead, readKeys } from './key-read.ts';
import { nameFailures, nameKeyspace } from './keyspace-errors.ts';
import {
  createPause,
  explainPlan,
  KeyspaceReader,
  readResultPage,
  type RequestScope,
} from './keyspace-reader.ts';
import { NextBatches } from './next-batches.ts';
import {
  bindCurrent,
  bindPinned,
  bindUntyped,
  isSchemaError,
  type ParsedRequest,
  parseRequest,
  planPrepared,
  type PreparedStatement,
} from './prepared-statement.ts';
import { ReadMeter, STEPS_PER_READ } from './read-meter.ts';
import type { SelectPage } from './result-page.ts';
import { SortedRuns } from './sorted-runs.ts';
import {
  decodePinned,
  decodeStatementCursor,
  encodeStatementCursor,
  type ResultPosition,
  type StatementCursor,
} from './statement-cursor.ts';
import type { StatementPage, StatementRequest, StatementRunner } from './statement.ts';
import { PartialWritesError, TransactionView } from './transaction-view.ts';
import type { ReadAhead } from '../execute/run-sorter.ts';

import type { SelectPlan } from '../plan/select-plan.ts';
import { Change, type ChangeCommitter } from './change.ts';

export interface CoordinatorOptions extends Partial<
  Pick<RequestScope, 'schemas' | 'uniqueIndexes' | 'plans'>
> {
  /** Without it, a change must be part of a transaction. */
  readonly committer?: ChangeCommitter;
  /** Without them, a statement asks every range that can have its keys. */
  readonly indexes?: GlobalIndexes;
}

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
  readonly #uniqueIndexes: RequestScope['uniqueIndexes'];
  readonly #lookup: GlobalLookup | undefined;
  readonly #runs: SortedRuns;
  readonly #nextBatches: NextBatches;
  readonly #committer: ChangeCommitter | undefined;
  readonly #plans: RequestScope['plans'];
  readonly #cache = new PlanCache();

  constructor(
    transport: Transport,
    clock: Clock,
    { indexes, uniqueIndexes, schemas, committer, plans = 'best' }: CoordinatorOptions = {},
  ) {
    this.#plans = plans;
    this.#committer = committer;
    this.#schemas = schemas;
    this.#uniqueIndexes = uniqueIndexes;
    this.#lookup = indexes && new GlobalLookup(transport, indexes);
    this.#runs = new SortedRuns(clock);
    this.#nextBatches = new NextBatches(clock);
    this.#transport = transport;
    this.#clock = clock;
    this.#pacer = Pacer.on(clock);
    this.#planningPacer = Pacer.on(clock);
  }

  get counters(): Readonly<PlanCounters> {
    return this.#cache.counters;
  }

  async page(given: StatementRequest): Promise<StatementPage> {
    const request = capture(given);
    const endsAtMs = this.#clock.monotonicMs() + (request.deadlineMs ?? this.#transport.deadlineMs);
    if (request.transaction !== undefined) checkFitsTransaction(request);
    const cursor = decodeStatementCursor(request);
    const planning = new RequestPacing(this.#planningPacer);
    try {
      const parsed = await parseRequest(request, planning, this.#plans === 'best' ? this.#cache : undefined);
      const run = (): Promise<StatementPage> => this.#page(request, parsed, cursor, endsAtMs, planning);
      const page = await run().catch((error: unknown) => {
        const isMissing = hasCode(error, 'HF_KEYSPACE_NOT_FOUND') && error.outcome === 'not_applied';
        if (!isMissing || cursor !== undefined || this.#schemas === undefined) throw error;
        // A name can have passed to another keyspace since its schema was cached.
        for (const { keyspace } of parsed.granted.values()) this.#schemas.forget(keyspace);
        return run();
      });
      return nameFailures(page, parsed.parsed.keyspaces[0]);
    } catch (error) {
      if (error instanceof PartialWritesError) return NEEDS_ALL_WRITES;
      // Work that ends at a limit has not been charged.
      if (error instanceof CostError) this.#planningPacer.charge(STEPS_MAX);
      throw toApiError(error, request);
    }
  }

  async #page(
    request: StatementRequest,
    parsed: ParsedRequest,
    cursor: StatementCursor | undefined,
    endsAtMs: number,
    planning: Pacing,
  ): Promise<StatementPage> {
    const warnings = new Set<string>();
    const pacing = new RequestPacing(this.#pacer);
    const reads = new ReadMeter(request.onReads);
    const transaction = request.transaction && new TransactionView(request, request.transaction, pacing);
    const scope: RequestScope = {
      transport: this.#transport,
      clock: this.#clock,
      pacing,
      reads,
      memory: this.#memory,
      nextBatches: this.#nextBatches,
      schemas: this.#schemas,
      uniqueIndexes: this.#uniqueIndexes,
      // Neither has checks for what it reads.
      lookup: transaction === undefined ? this.#lookup : undefined,
      runs: transaction === undefined ? this.#runs : undefined,
      transaction,
      plans: this.#plans,
      request,
      endsAtMs,
      isAbandoned: isRead(parsed.parsed.statement) ? request.isAbandoned : undefined,
      warn: (warning) => {
        if (warnings.size < WARNINGS_MAX) warnings.add(warning);
      },
    };
    const prepared = await this.#bind(scope, parsed, cursor, planning);
    transaction?.pin(prepared.pinned);
    let page: StatementPage;
    try {
      page = await this.#run(scope, prepared, cursor);
    } finally {
      reads.charge(Math.floor(pacing.steps / STEPS_PER_READ));
    }
    return {
      ...page,
      columns: page.plan === undefined ? prepared.bound.columns : undefined,
      reads: Math.floor(reads.total),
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
    const planned = planPrepared(prepared, this.#planningPacer);
    return planned.kind === 'select'
      ? readSelectPage(scope, prepared, planned.plan, cursor)
      : new Change(scope, prepared, planned, cursor).page(this.#committer);
  }

  async #bind(
    scope: RequestScope,
    request: ParsedRequest,
    cursor: StatementCursor | undefined,
    pacing: Pacing,
  ): Promise<PreparedStatement> {
    const pinned = cursor ?? decodePinned(scope.request.transaction?.pinned);
    if (pinned !== undefined) return bindPinned(request, pinned, pacing);
    try {
      return await bindCurrent(request, scope, pacing);
    } catch (error) {
      // An earlier request may have applied the statement, before a new schema has made it invalid.
      const { statement, explain } = request.parsed;
      const isRecorded = scope.request.idempotencyKey !== undefined && explain === 'no' && !isRead(statement);
      if (!isRecorded || !(error instanceof QueryError && (await isSchemaError(error, request, pacing))))
        throw error;
      return bindUntyped(request, error, pacing);
    }
  }
}

function isRead({ kind }: { readonly kind: string }): boolean {
  return kind === 'select' || kind === 'join';
}

const NEEDS_ALL_WRITES: StatementPage = {
  rows: [],
  revision: 0 as Revision,
  transaction: { checks: [], scope: '', writes: [], needsAllWrites: true },
};

/** Most warnings of one page. */
const WARNINGS_MAX = 8;

/** @throws HoldfastError `HF_BAD_REQUEST` */
function checkFitsTransaction({ consistency = Consistency.strong, idempotencyKey }: StatementRequest): void {
  if (consistency === Consistency.strong && idempotencyKey === undefined) return;
  const detail = 'a statement inside a transaction takes no idempotency key, and no consistency but strong';
  throw new HoldfastError('HF_BAD_REQUEST', { detail });
}

/** Converts errors of the query library to those of the API. */
function toApiError(error: unknown, request: StatementRequest): unknown {
  if (error instanceof QueryError || error instanceof MismatchError)
    return nameKeyspace(new HoldfastError('HF_QUERY_INVALID', { detail: error.message }), request);
  if (error instanceof QueryRequestError)
    return new HoldfastError('HF_BAD_REQUEST', { detail: error.message });
  if (error instanceof CostError) return new HoldfastError('HF_QUERY_TOO_LARGE', { detail: error.message });
  return error instanceof HoldfastError ? nameKeyspace(error, request) : error;
}

/** One page of a SELECT from one keyspace. */
async function readSelectPage(
  scope: RequestScope,
  { parsed: { explain }, pinned, granted, bound }: PreparedStatement,
  plan: SelectPlan,
  cursor: StatementCursor | undefined,
): Promise<StatementPage> {
  const { request } = scope;
  const [rows] = granted.values();
  const reader = new KeyspaceReader(scope, rows);
  const statement = { plan, keys: reader.rows.keys, call: 'call' in bound ? bound.call : undefined };
  const refusal = revisionRefusal(request);
  if (refusal !== undefined && explain !== 'plan') throw refusal;
  const keyRead = cursor === undefined ? planKeyRead(scope, statement) : undefined;
  const whole = keyRead && (await readKeys(scope, reader, keyRead, explain));
  if (whole !== undefined) return whole;
  if (explain === 'plan') return explainPlan(scope, reader, plan);
  reader.id = cursor?.keyspaceId ?? reader.id;
  const { consistency, revision = 0 } = request;
  const isAnalyzed = explain === 'analyze';
  const pause = isAnalyzed ? undefined : createPause(scope, [rows]);
  const read = (from: ResultPosition | undefined, rowsMax: number, ahead?: ReadAhead): Promise<SelectPage> =>
    reader.select(statement, { consistency, ahead, isAnalyzed, pause }).page(from, rowsMax, revision);
  const result = await readResultPage(scope, { plan, pinned, isAnalyzed, read }, [reader], cursor);
  const { position, orders: _orders, isLate: _isLate, ...page } = result;
  if (position === undefined) return page;
  return {
    ...page,
    cursor: encodeStatementCursor(request, { ...position, ...pinned, keyspaceId: reader.id }),
  };
}
