import type { PlanStep } from '@holdfast/client';

/** Steps that read every row, and are the most frequent reason for slow queries. */
const EXPENSIVE: ReadonlySet<string> = new Set(['full scan', 'sort']);

export function isExpensive({ step }: PlanStep): boolean {
  return EXPENSIVE.has(step);
}

/** The duration of the slowest step, for the scale of the bars. */
export function longestMs({ actual, from = [] }: PlanStep): number {
  return Math.max(actual?.ms ?? 0, ...from.map(longestMs));
}

/** Whether the statement is an INSERT, UPDATE or DELETE, also after comments. */
export function changesRows(statement: string): boolean {
  return /^(?:\s|--[^\n]*(?:\n|$)|\/\*[\s\S]*?\*\/)*(?:insert|update|delete)\b/i.test(statement);
}

/** The statement with `EXPLAIN ANALYZE`, or with `EXPLAIN` if it changes rows. */
export function explained(statement: string): string {
  if (/^\s*explain\b/i.test(statement)) return statement;
  return `${changesRows(statement) ? 'EXPLAIN' : 'EXPLAIN ANALYZE'} ${statement}`;
}
