import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { listColumnNames } from './column-names.ts';

/**
 * The names of the columns of a SELECT or of RETURNING, in their order. Rows do not show them all, because they omit missing
 * values. Empty for any other text.
 */
export function listResultColumns(text: string): readonly string[] {
  try {
    return listColumnNames(parseQuery(text).statement);
  } catch (error) {
    if (error instanceof QueryError) return [];
    throw error;
  }
}
