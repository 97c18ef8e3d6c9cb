import { assert } from '@holdfast/io';
import { wallMsOfRevision } from '@holdfast/wire';
import { describeRepeatedKey, mayRepeatKeys } from '../change/insertion.ts';
import { toInsertedRows, toSourceQuery } from '../change/inserted-rows.ts';
import { type PlannedStatement, planStatement } from '../change/plan-statement.ts';
import type { InsertedRow, InsertSource, InsertStatement } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { CompoundRun } from './compound-run.ts';
import type { RequestScope } from './keyspace-reader.ts';
import type { PreparedStatement } from './prepared-statement.ts';
import { decodeStatementCursor } from './statement-cursor.ts';
import type { GrantedRows, StatementPage, StatementRequest } from './statement.ts';

/** The rows of an INSERT … SELECT are looked up in parts. Each request to a range has the keys of its part. */
const PART_MAX = { rows: 500, keyChars: 128 * 1024 };

/** Rows of an INSERT, in the place of `VALUES`. */
export interface InsertedPart {
  readonly planned: PlannedStatement;
  /** That of the query. */
  readonly revision: number;
  /** The size of its results. */
  readonly chars: number;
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

  /**
   * At least one part.
   *
   * @param revision 0 = the latest one, of the keyspaces of the query and of the INSERT
   * @throws HoldfastError, QueryError, CostError
   */
  async *load(prepared: PreparedStatement, revision: number): AsyncGenerator<InsertedPart, void, undefined> {
    const { request, pacing } = this.#scope;
    const { insert, run } = this.#prepare(prepared);
    const keys = new Set<string>();
    for (let page = await run(revision, undefined); ; page = await run(page.revision, page.cursor)) {
      let chars = page.rows.reduce((sum, { length }) => sum + length, 0);
      for (const rows of divide(toInsertedRows(page.rows, insert.source, wallMsOfRevision(page.revision)))) {
        if (pacing.isOver) await pacing.wait();
        const planned = planStatement(request.text, { ...insert, rows });
        pacing.charge(planned.plan.steps + chars);
        for (const key of planned.insertion?.keys ?? [])
          if (!mayRepeatKeys(insert) && keys.size === keys.add(key).size)
            throw new QueryError(request.text, insert.source.at, describeRepeatedKey(key));
        yield { planned, revision: page.revision, chars };
        chars = 0;
      }
      if (page.cursor === undefined) return;
    }
  }

  #prepare(prepared: PreparedStatement) {
    const scope = this.#scope;
    assert('statement' in prepared.bound, 'the plan of an INSERT with a query is not cached');
    const insert = prepared.bound.statement as InsertStatement & { readonly source: InsertSource };
    const query = toSourceQuery(insert.source);
    const request: StatementRequest = { ...scope.request, text: query.text, rowsMax: undefined };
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

function divide(rows: readonly InsertedRow[]): readonly (readonly InsertedRow[])[] {
  const parts: InsertedRow[][] = [[]];
  let keyChars = 0;
  for (const row of rows) {
    const { key } = row;
    const chars =
      key.kind === 'literal' && typeof key.value === 'string' ? JSON.stringify(key.value).length : 0;
    keyChars += chars;
    if (parts[parts.length - 1].length < PART_MAX.rows && keyChars <= PART_MAX.keyChars)
      parts[parts.length - 1].push(row);
    else [parts[parts.length], keyChars] = [[row], chars];
  }
  return parts;
}
