import type { Expression } from '@holdfast/expression';
import { bindStatement } from '../bind/bind-statement.ts';
import { findUnusedParameter, parseParameters } from '../bind/bindings.ts';
import type { ParsedQuery, Statement } from '../language/ast.ts';
import { listEverything } from '../bind/result-columns.ts';
import { listColumnNames } from '../language/column-names.ts';
import { ExpressionParser } from '../language/expression-parser.ts';
import { findFrom, FromParser } from '../language/from-parser.ts';
import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { TokenStream } from '../language/token-stream.ts';
import { tokenize } from '../language/token.ts';
import { planJoin } from '../plan/join-plan.ts';
import { planSelect } from '../plan/select-plan.ts';
import { withSourceExpiry } from './inserted-rows.ts';
import { mayRepeatKeys } from './insertion.ts';
import { planStatement } from './plan-statement.ts';
import { compileProposedValues } from './proposed-values.ts';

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
  /** Why there is none, as a clause such as `it has OFFSET`. */
  readonly obstacle?: string | undefined;
  /**
   * Set if two intervals could insert the same key, which the whole statement refuses. It is divisible only if no value of this
   * column of this query is repeated. The query takes the parameters of the statement.
   */
  readonly insertedKeys?: { readonly text: string; readonly column: string } | undefined;
  /** Likewise if two intervals could update the same row by a unique value. `list` returns the values of a result of the query. */
  readonly proposedValues?:
    | { readonly text: string; readonly list: (result: string) => Promise<readonly string[]> }
    | undefined;
  /** Set if the statement refuses a selected row that expires. The column `n` of this query counts such rows. */
  readonly expiringRows?: string | undefined;
}

/**
 * Checks an INSERT, UPDATE or DELETE without running it.
 *
 * @param parameters JSON texts
 * @throws QueryError, also for any other statement; QueryRequestError, CostError
 */
export function outlineChange(text: string, parameters: readonly string[]): ChangeOutline {
  const bindings = { parameters: parseParameters({ parameters }), nowMs: 0, types: undefined };
  const parsed = parseQuery(text);
  const { statement } = bindStatement(parsed, bindings);
  const unusedParameter = findUnusedParameter(parsed, parameters.length);
  if (statement.kind === 'select' || statement.kind === 'join' || parsed.explain !== 'no')
    throw new QueryError(text, text.length - text.trimStart().length, 'expected INSERT, UPDATE or DELETE');
  if (unusedParameter !== undefined)
    throw new QueryError(text, undefined, `the statement does not use the parameter $${unusedParameter}`);
  const { keyspace: target } = statement;
  const { mustBeAtomic } = planStatement(text, statement);
  const indivisible = (obstacle: string, sources: readonly string[] = []): ChangeOutline => ({
    target,
    sources,
    divisibleBy: undefined,
    obstacle,
  });
  if (statement.kind !== 'insert' || statement.source === undefined) {
    if (mustBeAtomic !== true) return { target, sources: [], divisibleBy: target };
    return indivisible(statement.kind === 'insert' ? 'it has VALUES' : 'it has LIMIT or RETURNING');
  }
  const source = statement.source.query;
  const select = bindStatement(source, bindings).statement;
  const sources = source.keyspaces;
  if (statement.returning !== undefined) return indivisible('it has RETURNING', sources);
  // A later interval could have the rows that an earlier one has inserted.
  if (sources.includes(target)) return indivisible('it reads the keyspace that it writes', sources);
  const obstacle = findObstacle(source, select);
  if (obstacle !== undefined) return indivisible(obstacle, sources);
  // Batches follow the keys of the source, so they would keep another of two rows that conflict.
  if (statement.onConflict === 'skip' && withoutOrder(source.text) !== source.text)
    return indivisible('its ORDER BY decides which rows DO NOTHING skips', sources);
  const position = statement.source.columns.indexOf('_key');
  const expiringRows = withSourceExpiry(statement.source) === source ? undefined : countExpiring(source);
  const outline = { target, sources, divisibleBy: sources[0], expiringRows };
  if (typeof statement.target === 'object' && typeof statement.onConflict === 'object') {
    const list = compileProposedValues(text, statement.source, statement.target);
    return { ...outline, proposedValues: { text: withoutOrder(source.text), list } };
  }
  if (mayRepeatKeys(statement) || hasDistinctValues(select, position)) return outline;
  const insertedKeys = {
    text: withoutOrder(source.text),
    column: listColumnNames(source.statement)[position],
  };
  return { ...outline, insertedKeys };
}

/** Undefined if each result depends on one row of the first keyspace, and on no other row of it. */
function findObstacle(
  { text, subqueries, keyspaces }: ParsedQuery,
  statement: Statement,
): string | undefined {
  if ((statement.kind !== 'select' && statement.kind !== 'join') || keyspaces.length === 0)
    return 'it reads no keyspace';
  if (subqueries.length > 0) return 'it has a subquery';
  if (statement.limit !== undefined) return 'it has LIMIT';
  if (statement.offset > 0) return 'it has OFFSET';
  if (statement.distinct || statement.distinctOn) return 'it has DISTINCT';
  const names =
    statement.kind === 'join'
      ? statement.tables.flatMap((table) => (table.kind === 'keyspace' ? table.keyspace : []))
      : [];
  if (names.includes(names[0], 1)) return 'it reads its first keyspace twice';
  const plan = statement.kind === 'join' ? planJoin(text, statement).result : planSelect(text, statement);
  // UNNEST is computed like groups, with one for each element.
  return plan.kind === 'rows' || plan.first !== undefined ? undefined : 'it has groups or aggregates';
}

/** Whether a column differs between all rows, whatever the data is. */
function hasDistinctValues(statement: Statement, position: number): boolean {
  if (statement.kind !== 'select' || statement.unnest !== undefined) return false;
  return isKeyWithAffixes((statement.items ?? listEverything(statement))[position].expression);
}

function isKeyWithAffixes(expression: Expression): boolean {
  if (expression.kind === 'column') return expression.name === '_key';
  if (expression.kind !== 'arithmetic' || expression.operator !== '||') return false;
  const { left, right } = expression;
  return left.kind === 'literal'
    ? isKeyWithAffixes(right)
    : right.kind === 'literal' && isKeyWithAffixes(left);
}

/** A query that counts the results of this one that have a row which expires. */
function countExpiring({ text, statement }: ParsedQuery): string {
  const tokens = new TokenStream(withoutOrder(text));
  tokens.expectWord('SELECT');
  tokens.position += findFrom(tokens) ?? 0;
  const { at } = tokens.take();
  const tables =
    statement.kind === 'join'
      ? statement.tables.filter(({ kind }) => kind === 'keyspace')
      : [new FromParser(tokens, new ExpressionParser(tokens)).keyspace()];
  const columns = tables.map(({ name }) => `"${name.replaceAll('"', '""')}"._expires_at`);
  return `SELECT COUNT(COALESCE(${columns.join(', ')}, NULL)) AS n ${tokens.text.slice(at)}`;
}

/** Sorting all results would cost much more than reading them. @param text a query without subqueries and LIMIT */
function withoutOrder(text: string): string {
  const tokens = [...tokenize(text)];
  const isWord = (i: number, word: string): boolean =>
    tokens.at(i)?.kind === 'word' && tokens[i].text.toUpperCase() === word;
  return text.slice(0, tokens.find((_, i) => isWord(i, 'ORDER') && isWord(i + 1, 'BY'))?.at);
}
