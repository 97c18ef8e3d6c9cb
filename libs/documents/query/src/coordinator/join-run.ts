import { MismatchError, valueOfJson } from '@holdfast/expression';
import { assert } from '@holdfast/io';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { formatExpression } from '../bind/format-expression.ts';
import { isInKeyOrder } from '../execute/page.ts';
import { type FirstRows, JoinSource } from '../join/join-source.ts';
import { JOIN_BATCH_ROWS_MAX } from '../join/table-join.ts';
import type { SentStatement } from '../message/query-request.ts';
import type { PlanStep } from '../plan/explain.ts';
import { type JoinPlan, withKeys } from '../plan/join-plan.ts';
import { PAGE_ROWS_MAX, SPANS_MAX } from '../plan/single-paths.ts';
import { needsIndex, planTable } from '../plan/table-plan.ts';
import type { Pause } from './group-checkpoint.ts';
import { type KeyspaceReader, remainingMs, type RequestScope, toPageResources } from './keyspace-reader.ts';
import { addCosts, isLateError, ResultPage, type SelectPage } from './result-page.ts';
import type { ResultPosition } from './statement-cursor.ts';
import { STREAMED_ROWS_MAX } from './statement.ts';
import type { ReadAhead } from '../execute/run-sorter.ts';

/** The values of a lookup in a plan. */
const UNKNOWN_VALUES = '["?"]';
/** Each page of the first table has this many times the rows of the one before, because not all of them may have matches. */
const PAGE_GROWTH = 4;

export interface JoinScope extends RequestScope {
  readonly revision: number;
  readonly isAnalyzed: boolean;
  reader(keyspace: string): KeyspaceReader;
}

/** The query for one keyspace of a join. */
interface TableQuery {
  readonly reader: KeyspaceReader;
  readonly statement: SentStatement;
}

/** Reads the pages of a join, or of a SELECT without FROM. */
export class JoinRun {
  readonly #scope: JoinScope;

  readonly #plan: JoinPlan;
  /** With EXPLAIN ANALYZE: the plan of the first query of each table, and the cost of all of them. */
  readonly #measured = new Map<number, Pick<PlanStep, 'actual' | 'from'>>();
  #reads = 0;

  constructor(scope: JoinScope, plan: JoinPlan) {
    this.#scope = scope;

    this.#plan = plan;
  }

  /** @throws HoldfastError `HF_QUERY_INVALID` when a keyspace lacks the index for its join; `HF_CONFLICT` while that is not ready */
  async checkIndexes(): Promise<void> {
    for (const [table, step] of this.#plan.steps.entries())
      if (step.kind === 'keyspace' && needsIndex(step)) await this.#explainTable(table, 1);
  }

  async page(
    cursor: ResultPosition | undefined,
    rowsMax: number,
    pause?: Pause,
    ahead?: ReadAhead,
  ): Promise<SelectPage> {
    try {
      return await this.#page(cursor, rowsMax, pause, ahead);
    } catch (error) {
      if (!(error instanceof MismatchError)) throw error;
      // Joined rows have only the keys that the statement uses. With all of them, the same error names its row.
      const again = new JoinRun(this.#scope, withKeys(this.#plan)).#page(cursor, rowsMax, pause, ahead);
      const named: unknown = await again.catch((other: unknown) => other);
      const found = named instanceof MismatchError ? named : error;
      const step = this.#plan.steps.find(({ name }) => name === found.table);
      if (step?.kind !== 'keyspace') throw found;
      const detail = `the keyspace ${JSON.stringify(step.keyspace)}: ${found.message}`;
      throw new HoldfastError('HF_QUERY_INVALID', { detail });
    }
  }

  async #page(
    cursor: ResultPosition | undefined,
    rowsMax: number,
    pause?: Pause,
    ahead?: ReadAhead,
  ): Promise<SelectPage> {
    const scope = this.#scope;
    const page = new ResultPage(this.#plan.result, cursor, rowsMax, toPageResources(scope, pause, ahead));
    const { limit = rowsMax, offset } = page.plan;
    // An aggregate can only pause after a lookup, so its first ones must be short.
    const batchRows = pause !== undefined && page.plan.kind === 'groups' ? 1 : JOIN_BATCH_ROWS_MAX;
    const source = new JoinSource(this.#plan, {
      pacing: page.pacing,
      memory: scope.memory,
      onRequest: (request) => page.onRequest(request),
      scan: (after) => this.#scan(after, isInKeyOrder(page.plan) ? limit + offset : batchRows),
      lookUp: (...wanted) => this.#lookUp(...wanted),
      // For a caller with access to some keys only, each value is searched in each of their intervals.
      valuesMax: (table) => Math.max(1, Math.floor(SPANS_MAX / (this.#reader(table).rows.keys?.length ?? 1))),
    });
    this.#reads = 0;
    try {
      const result = await page.read([source], scope.revision);
      const plan = scope.isAnalyzed ? this.#describe(this.#measured) : undefined;
      return { ...result, plan, reads: result.reads + this.#reads };
    } finally {
      source.close();
    }
  }

  async explain(): Promise<PlanStep> {
    const tables = new Map<number, Pick<PlanStep, 'from'>>();
    for (const [table, { kind }] of this.#plan.steps.entries())
      if (kind === 'keyspace') tables.set(table, { from: [await this.#explainTable(table)] });
    return this.#describe(tables);
  }

  async *#scan(after: Uint8Array | undefined, firstRows: number): AsyncGenerator<FirstRows> {
    const query = await this.#query(0, []);
    let position: ResultPosition | undefined = { revision: this.#scope.revision, given: 0, after };
    // What has been read but not joined is read again by the next request. Only a sort is worth that, which reads all rows per page.
    // A cursor points at the last row that was joined, which may have further matches.
    const repeated = after === undefined ? 0 : 1;
    const rowsMax = isInKeyOrder(query.statement.plan) ? PAGE_ROWS_MAX + repeated : STREAMED_ROWS_MAX;
    for (let rows = firstRows + repeated; position !== undefined; rows *= PAGE_GROWTH) {
      const from: ResultPosition = position;
      const read = (endsAtMs?: number): Promise<SelectPage> =>
        this.#read(0, query, from, Math.min(rows, rowsMax), endsAtMs);
      // A scan returns what it has found at its deadline. That must leave time to join these rows.
      const page: SelectPage = isInKeyOrder(query.statement.plan)
        ? await read(this.#scope.endsAtMs - remainingMs(this.#scope) / 2).catch((error: unknown) => {
            if (!isLateError(error)) throw error;
            return read();
          })
        : await read();
      ({ position } = page);
      yield { ...page, readTo: position?.after };
    }
  }

  async *#lookUp(
    table: number,
    values: readonly string[],
    mismatchOf?: number,
  ): AsyncGenerator<readonly string[]> {
    const query = await this.#query(table, values, mismatchOf);
    let position: ResultPosition | undefined;
    do {
      const page: SelectPage = await this.#read(table, query, position, STREAMED_ROWS_MAX);
      yield page.rows;
      ({ position } = page);
    } while (position !== undefined);
  }

  async #read(
    table: number,
    { reader, statement }: TableQuery,
    position: ResultPosition | undefined,
    rowsMax: number,
    endsAtMs: number = this.#scope.endsAtMs,
  ): Promise<SelectPage> {
    const { isAnalyzed, revision } = this.#scope;
    const page = await reader.select(statement, { isAnalyzed, endsAtMs }).page(position, rowsMax, revision);
    this.#reads += page.reads;
    for (const { actual } of page.plan?.from ?? []) {
      const { actual: before, from = page.plan && [page.plan] } = this.#measured.get(table) ?? {};
      if (actual !== undefined && from !== undefined)
        this.#measured.set(table, { actual: addCosts(before, actual), from });
    }
    return page;
  }

  async #query(table: number, values: readonly string[], mismatchOf?: number): Promise<TableQuery> {
    const { pacing } = this.#scope;
    if (pacing.isOver) await pacing.wait();
    const reader = this.#reader(table);
    const plan = planTable(this.#scope.request.text, this.#plan, {
      table,
      values: values.map(valueOfJson),
      mismatchOf,
    });
    pacing.charge(plan.steps);
    return {
      reader,
      statement: { plan, keys: reader.rows.keys },
    };
  }

  #reader(table: number): KeyspaceReader {
    const step = this.#plan.steps[table];
    assert(step.kind === 'keyspace', 'only keyspaces are read');
    return this.#scope.reader(step.keyspace);
  }

  async #explainTable(table: number, rangesMax?: number): Promise<PlanStep> {
    const step = this.#plan.steps[table];
    const values = step.kind === 'keyspace' ? step.equalities.map(() => UNKNOWN_VALUES) : [];
    const { reader, statement } = await this.#query(table, values);
    try {
      return (await reader.explain(statement, this.#scope.revision, rangesMax)).plan;
    } catch (error) {
      const { revision = 0 } = this.#scope.request;
      if (!hasCode(error, 'HF_CONFLICT') || revision === 0) throw error;
      // An index never becomes ready for an earlier revision.
      const detail = `${error.detail}: read a revision at which it is ready`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false, cause: error });
    }
  }

  /** @param tables what the ranges do for each keyspace */
  #describe(tables: ReadonlyMap<number, Pick<PlanStep, 'actual' | 'from'>>): PlanStep {
    const { steps, result } = this.#plan;
    let plan: PlanStep = { step: 'one row' };
    for (const [table, step] of steps.entries()) {
      if (step.kind === 'unnest') {
        plan = { step: 'unnest', detail: formatExpression(step.array), from: [plan] };
        if (step.on !== undefined) plan = { step: 'filter', detail: formatExpression(step.on), from: [plan] };
        continue;
      }
      const rows = { step: table === 0 ? 'read' : 'lookup', detail: step.keyspace, ...tables.get(table) };
      const equalities = step.equalities.map(
        ({ inner, outer }) => `${formatExpression(inner)} = ${formatExpression(outer)}`,
      );
      const detail = [
        ...equalities,
        ...(step.on === undefined ? [] : [`(${formatExpression(step.on)})`]),
      ].join(' AND ');
      plan =
        table === 0 ? rows : { step: step.isOptional ? 'left join' : 'join', detail, from: [plan, rows] };
    }
    if (result.where !== undefined)
      plan = { step: 'filter', detail: formatExpression(result.where), from: [plan] };
    return isInKeyOrder(result) ? plan : { step: result.kind === 'groups' ? 'group' : 'sort', from: [plan] };
  }
}
