import { toInstant, CostError, JsonText } from '@holdfast/expression';
import { assert, type Revision } from '@holdfast/io';
import { revisionRefusal } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { planStatement } from '../change/plan-statement.ts';
import type { QueryBlock, Subquery } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import type { PlanStep } from '../plan/explain.ts';
import { isInsertQuery, markSubquery } from '../plan/insert-query.ts';
import { planJoin } from '../plan/join-plan.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import type { Pause } from './group-checkpoint.ts';
import { nameKeyspaceOfRow } from './keyspace-errors.ts';
import { JoinRun } from './join-run.ts';
import {
  createPause,
  KeyspaceReader,
  readResultPage,
  type RequestScope,
  toPageResources,
} from './keyspace-reader.ts';
import { bindPaced, type PreparedStatement, toBindings } from './prepared-statement.ts';
import type { SelectPage } from './result-page.ts';
import { encodeStatementCursor, type ResultPosition, type StatementCursor } from './statement-cursor.ts';
import { type StatementPage, STREAMED_ROWS_MAX } from './statement.ts';
import type { ReadAhead } from '../execute/run-sorter.ts';

/**
 * Most distinct values of a subquery.
 *
 * They are searched like the list of `IN (…)`.
 */
const SUBQUERY_VALUES_MAX = 4096;
/**
 * Most characters of the values of all subqueries of one SELECT.
 *
 * Each request to a range contains them.
 */
const SUBQUERY_CHARS_MAX = 192 * 1024;
/** Steps to take the value out of a row of a subquery, besides one for each character. */
const VALUE_STEPS = 30;

/** A statement that cannot be planned before its subqueries have run, or that the ranges of one keyspace cannot execute. */
type CompoundStatement = Omit<PreparedStatement, 'bound'>;

/** A SELECT whose subqueries have run. */
interface Prepared {
  readonly plan: SelectPlan;
  page(
    cursor: ResultPosition | undefined,
    rowsMax: number,
    pause?: Pause,
    ahead?: ReadAhead,
  ): Promise<SelectPage>;
  explain(): Promise<PlanStep>;
  /** With EXPLAIN: the plans of the subqueries. */
  readonly subqueries: readonly PlanStep[];
}

/**
 * One page of a SELECT with subqueries, with joins, or without FROM. All its keyspaces are read at one revision. The subqueries
 * run again for each page, and so have the same results.
 */
export class CompoundRun {
  readonly #scope: RequestScope;
  readonly #statement: CompoundStatement;
  readonly #cursor: StatementCursor | undefined;
  readonly #readers = new Map<string, KeyspaceReader>();
  /** 0 for a statement that reads no keyspace. */
  #revision = 0;

  constructor(scope: RequestScope, statement: CompoundStatement, cursor: StatementCursor | undefined) {
    this.#scope = scope;
    this.#statement = statement;
    this.#cursor = cursor;
    for (const [i, [keyspace, rows]] of [...statement.granted].entries()) {
      const reader = new KeyspaceReader(scope, rows);
      reader.id = cursor?.keyspaceIds?.at(i) ?? reader.id;
      this.#readers.set(keyspace, reader);
    }
  }

  async page(): Promise<StatementPage> {
    const { request } = this.#scope;
    const { parsed, pinned } = this.#statement;
    const refusal = revisionRefusal(request);
    if (refusal !== undefined) throw refusal;
    const readers = [...this.#readers.values()];
    this.#revision = this.#cursor?.revision ?? request.revision ?? 0;
    // The clocks of the leaders differ. Only the latest of their revisions includes all acknowledged writes.
    this.#revision ||= Math.max(0, ...(await Promise.all(readers.map((reader) => reader.latestRevision()))));
    const revision = this.#revision as Revision;
    const select = await this.#prepare(parsed);
    if (parsed.explain === 'plan')
      return { rows: [], revision, plan: withSubqueries(await select.explain(), select) };
    const pause =
      parsed.explain === 'no'
        ? createPause(
            this.#scope,
            readers.map(({ rows }) => rows),
          )
        : undefined;
    const result = {
      plan: select.plan,
      pinned,
      isAnalyzed: parsed.explain === 'analyze',
      read: (from: ResultPosition | undefined, rowsMax: number, ahead?: ReadAhead) =>
        select.page(from, rowsMax, pause, ahead),
    };
    const { rows, position, plan } = await readResultPage(this.#scope, result, readers, this.#cursor);
    const keyspaceIds = readers.map(({ id }) => id);
    const cursor =
      position &&
      encodeStatementCursor(request, {
        ...position,
        ...pinned,
        keyspaceId: keyspaceIds.at(0) ?? 0,
        keyspaceIds,
      });
    return {
      rows,
      revision,
      plan: plan && withSubqueries(plan, select),
      ...(cursor !== undefined && { cursor }),
    };
  }

  /** @param adjust changes the plan of its results */
  async #prepare(block: QueryBlock, adjust = (plan: SelectPlan): SelectPlan => plan): Promise<Prepared> {
    const results = new Map<Subquery, JsonText>();
    const subqueries: PlanStep[] = [];
    let charsLeft = SUBQUERY_CHARS_MAX;
    for (const subquery of block.subqueries) {
      const { values, plan } = await this.#run(subquery, charsLeft);
      charsLeft -= values.length;
      results.set(subquery, new JsonText(values));
      if (plan !== undefined) subqueries.push({ step: `subquery ${results.size}`, from: [plan] });
    }
    const { pacing } = this.#scope;
    const { parsed } = this.#statement;
    const { text } = parsed;
    await this.#yieldTurn();
    const { statement: bound } = await bindPaced(
      parsed,
      { ...toBindings(this.#statement), results },
      pacing,
      block,
    );
    const revision = this.#revision;
    const isAnalyzed = this.#statement.parsed.explain === 'analyze';

    if (bound.kind === 'join') {
      const joined = planJoin(text, bound);
      const plan = { ...joined, result: adjust(joined.result) };
      pacing.charge(plan.result.steps);
      const run = new JoinRun(
        { ...this.#scope, revision, isAnalyzed, reader: (name) => this.#reader(name) },
        plan,
      );
      // Like any other cursor, that of a join outlives the indexes.
      if (this.#cursor === undefined) await run.checkIndexes();
      return {
        plan: plan.result,
        subqueries,
        page: (...wanted) => run.page(...wanted),
        explain: () => run.explain(),
      };
    }
    const plan = adjust(planStatement(text, bound).plan);
    pacing.charge(plan.steps);
    const reader = this.#reader(plan.keyspace);
    const statement = { plan, keys: reader.rows.keys };
    return {
      plan,
      subqueries,
      page: (cursor, rowsMax, pause, ahead) =>
        reader
          .select(statement, { isAnalyzed, pause, ahead })
          .page(cursor, rowsMax, revision)
          .catch((error: unknown) => {
            throw nameKeyspaceOfRow(error, plan.keyspace);
          }),
      explain: async () => (await reader.explain(statement, revision)).plan,
    };
  }

  /** Runs a subquery. @returns its values as a JSON array, and with EXPLAIN its plan */
  async #run(
    subquery: Subquery,
    charsMax: number,
  ): Promise<{ readonly values: string; readonly plan: PlanStep | undefined }> {
    const { use, at } = subquery;
    const { statement } = this.#statement.parsed;
    const isInserted = use === 'value' && 'items' in statement && isInsertQuery(statement.items);
    const select = await this.#prepare(subquery, isInserted ? markSubquery : undefined);
    const [{ name, expression }] = select.plan.items;
    const prefix = `{${JSON.stringify(name)}:`;
    const rowsEnough = { exists: 1, value: 2, values: Number.POSITIVE_INFINITY }[use];
    const values = new Set<string>();
    let measured: PlanStep | undefined;
    let position: ResultPosition | undefined;
    let [rows, chars] = [0, 0];
    do {
      await this.#yieldTurn();
      const page: SelectPage = await select.page(position, Math.min(rowsEnough - rows, STREAMED_ROWS_MAX));
      ({ position } = page);
      measured ??= page.plan;
      rows += page.rows.length;
      if (use === 'value' && rows > 1)
        throw new QueryError(
          this.#statement.parsed.text,
          at,
          'this subquery stands for one value, and has several rows: add LIMIT 1, or use IN',
        );
      for (const row of use === 'exists' ? [] : page.rows) {
        // A missing value is omitted from its row.
        const value = row.slice(prefix.length, -1) || 'null';
        this.#scope.pacing.charge(VALUE_STEPS + value.length);
        if (
          expression.type === 'time' &&
          value !== 'null' &&
          toInstant(value.startsWith('"') ? (JSON.parse(value) as string) : null) === undefined
        ) {
          const reason = `this subquery has a value that is no time: select it with ::timestamptz to skip those`;
          throw new QueryError(this.#statement.parsed.text, at, reason);
        }
        if (!values.has(value)) chars += value.length;
        checkSize(values.add(value).size, chars > charsMax);
      }
    } while (position !== undefined && rows < rowsEnough);
    const plan = this.#statement.parsed.explain === 'plan' ? await select.explain() : measured;
    return {
      values: `[${use === 'exists' ? rows > 0 : [...values].join()}]`,
      plan: plan && withSubqueries(plan, select),
    };
  }

  async #yieldTurn(): Promise<void> {
    const resources = toPageResources(this.#scope, undefined);
    if (!resources.pacing.isOver) return;
    await resources.pacing.wait();
    if (resources.isLate()) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
  }

  #reader(keyspace: string): KeyspaceReader {
    const reader = this.#readers.get(keyspace);
    assert(reader !== undefined, 'the rights of every keyspace have been checked');
    return reader;
  }
}

function checkSize(values: number, isTooLong: boolean): void {
  if (values > SUBQUERY_VALUES_MAX)
    throw new CostError(
      `a subquery has more than ${SUBQUERY_VALUES_MAX} distinct values: narrow it, or use a JOIN`,
    );
  if (isTooLong)
    throw new CostError(
      `the values of the subqueries have more than ${SUBQUERY_CHARS_MAX} characters: narrow them, or use a JOIN`,
    );
}

function withSubqueries(plan: PlanStep, { subqueries }: Prepared): PlanStep {
  return subqueries.length === 0 ? plan : { step: 'result', from: [...subqueries, plan] };
}
