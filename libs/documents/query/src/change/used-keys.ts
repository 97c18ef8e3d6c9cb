import { ALL_KEYS } from '@holdfast/index';
import type { KeyInterval } from '@holdfast/io';
import { bindStatement } from '../bind/bind-statement.ts';
import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { deriveRowKeys } from '../plan/row-keys.ts';
import type { ChangeOutline } from './change-outline.ts';
import { planStatement } from './plan-statement.ts';

/**
 * The keys that a change can read or write in each of its keyspaces, whenever it runs.
 *
 * @param text an INSERT, UPDATE or DELETE without parameters, which `outlineChange` accepts
 */
export function listUsedKeys(text: string): readonly KeyInterval[] {
  const { statement } = bindStatement(parseQuery(text), {
    parameters: [],
    nowMs: undefined,
    types: undefined,
  });
  // An INSERT computes its keys.
  if (statement.kind === 'insert') return [ALL_KEYS];
  return deriveRowKeys(planStatement(text, statement).plan, undefined);
}

/** The keyspaces of a change, by its syntax alone. Undefined for a syntax error, and for any other statement. */
export function findChangedKeyspaces(text: string): Pick<ChangeOutline, 'target' | 'sources'> | undefined {
  try {
    const { statement, explain } = parseQuery(text);
    if (statement.kind === 'select' || statement.kind === 'join' || explain !== 'no') return undefined;
    const sources = statement.kind === 'insert' ? statement.source?.query.keyspaces : undefined;
    return { target: statement.keyspace, sources: sources ?? [] };
  } catch (error) {
    if (error instanceof QueryError) return undefined;
    throw error;
  }
}
