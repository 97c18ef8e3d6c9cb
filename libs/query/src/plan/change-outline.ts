import type { InsertSource, ParsedQuery } from '../language/ast.ts';
import type { Bindings } from '../language/expression-parser.ts';
import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { cutOut } from '../language/subqueries.ts';
import { parseBindings } from '../message/query-request.ts';
import { planJoin } from './join-plan.ts';
import { planParsed } from './plan-statement.ts';
import { listEverything, planSelect } from './select-plan.ts';

/** What a change reads and writes. */
export interface ChangeOutline {
  /** The keyspace that it changes. */
  readonly target: string;
  /** The keyspaces of the query of an INSERT. */
  readonly sources: readonly string[];
  /**
   * The keyspace whose rows it treats one by one, so that it has the same effect when it runs for one interval of those keys after the
   * other. Undefined if there is none.
   */
  readonly divisibleBy: string | undefined;
}

/** The query of an INSERT. */
export interface ParsedSource {
  readonly text: string;
  readonly parsed: ParsedQuery;
  /** The names of its columns. */
  readonly names: readonly string[];
}

/**
 * Checks an INSERT, UPDATE or DELETE without running it.
 *
 * @param parameters JSON texts
 * @throws QueryError, also for any other statement; QueryRequestError, CostError
 */
export function outlineChange(text: string, parameters: readonly string[]): ChangeOutline {
  const bindings = parseBindings({ parameters, nowMs: 0 });
  const parsed = parseQuery(text, bindings);
  const { statement, unusedParameter } = parsed;
  if (statement.kind === 'select' || statement.kind === 'join' || parsed.explain !== 'no')
    throw new QueryError(text, text.length - text.trimStart().length, 'expected INSERT, UPDATE or DELETE');
  if (unusedParameter !== undefined)
    throw new QueryError(text, undefined, `the statement does not use the parameter $${unusedParameter}`);
  const { keyspace: target } = statement;
  const { mustBeAtomic } = planParsed(text, parsed);
  if (statement.kind !== 'insert' || statement.source === undefined)
    return { target, sources: [], divisibleBy: mustBeAtomic === true ? undefined : target };
  const source = parseSource(text, statement.source, bindings);
  const sources = source.parsed.keyspaces;
  // A later interval could have the rows that an earlier one has inserted.
  const isDivisible = statement.returning === undefined && !sources.includes(target) && isRowByRow(source);
  return { target, sources, divisibleBy: isDivisible ? sources[0] : undefined };
}

/** @throws QueryError, CostError */
export function parseSource(insert: string, source: InsertSource, bindings: Bindings): ParsedSource {
  const text = cutOut(insert, source);
  const parsed = parseQuery(text, bindings);
  const { statement } = parsed;
  const items =
    statement.kind === 'select'
      ? (statement.items ?? listEverything(statement))
      : statement.kind === 'join'
        ? statement.items
        : [];
  if (items.length !== source.columns.length)
    throw new QueryError(
      insert,
      source.at,
      `SELECT has ${items.length} values for ${source.columns.length} columns`,
    );
  return { text, parsed, names: items.map(({ name }) => name) };
}

/** Whether each result depends on one row of the first keyspace, and on no other row of it. */
function isRowByRow({ text, parsed: { statement, subqueries } }: ParsedSource): boolean {
  if ((statement.kind !== 'select' && statement.kind !== 'join') || subqueries.length > 0) return false;
  if (statement.limit !== undefined || statement.offset > 0 || statement.distinct || statement.distinctOn)
    return false;
  const names =
    statement.kind === 'join'
      ? statement.tables.flatMap((table) => (table.kind === 'keyspace' ? table.keyspace : []))
      : [];
  if (names.includes(names[0], 1)) return false;
  const plan = statement.kind === 'join' ? planJoin(text, statement).result : planSelect(text, statement);
  // UNNEST is computed like groups, with one for each element.
  return plan.kind === 'rows' || plan.first !== undefined;
}
