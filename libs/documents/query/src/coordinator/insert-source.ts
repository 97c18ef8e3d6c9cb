import { ATOMIC_ROWS_MAX, CostError, MismatchError } from '@holdfast/expression';
import { assert } from '@holdfast/io';
import { hasCode, wallMsOfRevision } from '@holdfast/wire';
import { toInsertedRows, withSourceExpiry } from '../change/inserted-rows.ts';
import { type PlannedStatement, planStatement } from '../change/plan-statement.ts';
import { RESULT_CHARS_ENOUGH } from '../execute/result-size.ts';
import type { InsertedRow, InsertSource, InsertStatement } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { CompoundRun } from './compound-run.ts';
import type { RequestScope } from './keyspace-reader.ts';
import type { PreparedStatement } from './prepared-statement.ts';
import { decodeStatementCursor } from './statement-cursor.ts';
import type { GrantedRows, StatementPage, StatementRequest } from './statement.ts';

/** Most characters of the keys of one INSERT … SELECT. Each request to a range contains them. */
const KEYS_CHARS_MAX = 192 * 1024;

/** An INSERT whose query has run. */
export interface LoadedInsert {
  readonly planned: PlannedStatement;

  /** That of the query; 0 if it has failed before it had one. */
  readonly revision: number;
}

/** Runs the query of an `INSERT … SELECT`, whose results then take the place of `VALUES`. */
export class InsertSourceRun {
  readonly #scope: RequestScope;
  readonly #restrict: ((rows: GrantedRows) => GrantedRows) | undefined;

  /** Call this before any keyspace of the statement is read. */
  constructor(scope: RequestScope) {
    this.#scope = scope;
    this.#restrict = scope.transaction?.takeInterval();
  }

  /** The plan of the query. */
  explain(prepared: PreparedStatement): Promise<StatementPage> {
    const { run } = this.#prepare(prepared);
    return run(this.#scope.request.revision ?? 0, undefined);
  }

  /** @param revision 0 = the latest one, of the keyspaces of the query and of the INSERT */
  async load(prepared: PreparedStatement, revision: number): Promise<LoadedInsert> {
    const { text } = this.#scope.request;
    const { insert, run } = this.#prepare(prepared);
    const plan = (rows: readonly InsertedRow[]): PlannedStatement => planStatement(text, { ...insert, rows });
    const rows: InsertedRow[] = [];
    let [at, chars] = [revision, 0];
    try {
      let cursor: string | undefined;
      do {
        const page = await run(at, cursor);
        [at, cursor] = [page.revision, page.cursor];
        for (const row of page.rows) chars += row.length;
        if (rows.length + page.rows.length > ATOMIC_ROWS_MAX || chars > RESULT_CHARS_ENOUGH)
          throw this.#tooLarge();
        rows.push(...toInsertedRows(page.rows, insert.source, wallMsOfRevision(at)));
      } while (cursor !== undefined);
      const planned = plan(rows);
      this.#scope.pacing.charge(planned.plan.steps + chars);
      const keys = JSON.stringify(planned.insertion?.keys);
      if (keys.length > KEYS_CHARS_MAX) throw this.#tooLarge();
      return { planned, revision: at };
    } catch (error) {
      const isOfRows =
        error instanceof QueryError ||
        error instanceof CostError ||
        error instanceof MismatchError ||
        hasCode(error, 'HF_QUERY_INVALID') ||
        hasCode(error, 'HF_QUERY_TOO_LARGE');
      if (!isOfRows) throw error;
      return {
        planned: { ...plan([]), sourceError: error as Error },
        revision: at,
      };
    }
  }

  #tooLarge(): CostError {
    // Migrations and jobs run their statements inside transactions.
    const advice =
      this.#scope.transaction === undefined
        ? ': select fewer rows, or run it in a migration or as a job'
        : '';
    return new CostError(
      `an INSERT is one transaction, of at most ${ATOMIC_ROWS_MAX} rows with ${RESULT_CHARS_ENOUGH} characters, of which the keys have ${KEYS_CHARS_MAX}${advice}`,
    );
  }

  #prepare(prepared: PreparedStatement) {
    const scope = this.#scope;
    assert('statement' in prepared.bound, 'the plan of an INSERT with a query is not cached');
    const insert = prepared.bound.statement as InsertStatement & { readonly source: InsertSource };
    const query = withSourceExpiry(insert.source);
    const request: StatementRequest = { ...scope.request, text: query.text, rowsMax: ATOMIC_ROWS_MAX + 1 };
    // The conflicts are found at the revision of the query, which therefore has to include the writes to the target.
    const granted = new Map(
      Array.from(prepared.granted, ([keyspace, given]) => {
        const rows = { ...given, ...(keyspace === insert.keyspace && request.permit?.(keyspace, 'select')) };
        return [keyspace, keyspace === query.keyspaces.at(0) ? (this.#restrict?.(rows) ?? rows) : rows];
      }),
    );
    const select = { ...prepared, granted, parsed: { ...query, explain: prepared.parsed.explain } };
    const run = async (revision: number, cursor: string | undefined): Promise<StatementPage> => {
      const page = { ...request, revision: revision === 0 ? undefined : revision, cursor };
      return new CompoundRun({ ...scope, request: page }, select, decodeStatementCursor(page)).page();
    };
    return { insert, run };
  }
}
