import type { PlanStep } from '@holdfast/client';
import {
  locateError,
  locateListError,
  readTransaction,
  splitScript,
  type TransactionBlock,
} from '@holdfast/query/script';

/** Steps that read every row, and are the most frequent reason for slow queries. */
const EXPENSIVE: ReadonlySet<string> = new Set(['full scan', 'sort']);

export function isExpensive({ step }: PlanStep): boolean {
  return EXPENSIVE.has(step);
}

/** The duration of the slowest step, for the scale of the bars. */
export function longestMs({ actual, from = [] }: PlanStep): number {
  return Math.max(actual?.ms ?? 0, ...from.map(longestMs));
}

/** The first word of a statement after its comments, in upper case. */
export function readVerb(statement: string): string {
  return /^[a-z]*/i.exec(splitScript(statement).at(0)?.text ?? '')?.[0].toUpperCase() ?? '';
}

/** Undefined unless the text begins a transaction. */
export function splitTransaction(text: string): TransactionBlock | undefined {
  return readTransaction(splitScript(text));
}

export function changesRows(statement: string): boolean {
  return ['INSERT', 'UPDATE', 'DELETE'].includes(readVerb(statement));
}

/** Whether the statement changes rows or indexes. */
export function changesData(statement: string): boolean {
  if (splitTransaction(statement)?.statements.some(({ text }) => changesRows(text)) === true) return true;
  return changesRows(statement) || ['CREATE', 'DROP'].includes(readVerb(statement));
}

/** The statement with `EXPLAIN ANALYZE`, or with `EXPLAIN` if it changes data. */
export function explained(statement: string): string {
  if (readVerb(statement) === 'EXPLAIN') return statement;
  return `${changesData(statement) ? 'EXPLAIN' : 'EXPLAIN ANALYZE'} ${statement}`;
}

/**
 * Translates the position in an error message to the text in the editor.
 *
 * @param sent the text that the server has seen, which ends with `written`
 * @returns `at` in UTF-16 code units; absent if the message has no position
 */
export function locateInEditor(
  message: string,
  sent: string,
  written: string,
): { readonly message: string; readonly at?: number } {
  const block = splitTransaction(written);
  if (block?.problem !== undefined) return { message, at: block.problem.at };
  const added = sent.length - written.length;
  const located =
    block === undefined
      ? locateError(message, { text: sent, at: -added, line: 1, column: 1 - added })
      : locateListError(message, block.statements);
  return located === undefined ? { message } : { message: located.message, at: Math.max(0, located.at) };
}
