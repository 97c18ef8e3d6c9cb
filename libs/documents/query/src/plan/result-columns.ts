import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { parseBindings, QueryRequestError } from '../message/query-request.ts';
import { listEverything } from './select-plan.ts';
import type { ColumnName } from '../language/ast.ts';
import { CostError } from '../value/cost-error.ts';

/**
 * The names of the columns of a SELECT or of RETURNING, in their order. Rows do not show them all, because they omit missing
 * values. Empty for any other text.
 *
 * @param parameters JSON texts
 */
export function listResultColumns(
  text: string,
  parameters: readonly string[],
  nowMs: number,
): readonly string[] {
  try {
    const { statement } = parseQuery(text, parseBindings({ parameters, nowMs }));
    if (statement.kind === 'select')
      return (statement.items ?? listEverything(statement)).map(({ name }) => name);
    return (statement.kind === 'join' ? statement.items : statement.returning)?.map(({ name }) => name) ?? [];
  } catch (error) {
    if (error instanceof QueryError) return [];
    throw error;
  }
}

/** Whether a statement names this column of its rows. False for an invalid one, whose execution reports why. */
export function usesColumn(text: string, parameters: readonly string[], column: ColumnName): boolean {
  try {
    return parseQuery(text, parseBindings({ parameters, nowMs: 0 })).rowColumns.has(column);
  } catch (error) {
    if (error instanceof QueryError || error instanceof QueryRequestError || error instanceof CostError)
      return false;
    throw error;
  }
}
