import { ALL_KEYS } from '@holdfast/index';
import type { KeyInterval } from '@holdfast/io';
import { bindStatement } from '../bind/bind-statement.ts';
import { parseQuery } from '../language/parse-query.ts';
import { deriveRowKeys } from '../plan/row-keys.ts';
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
