import { toInstant } from '../value/time-functions.ts';
import type { Expression } from './ast.ts';
import { listOperands, mapOperands } from './operands.ts';

// JSON has no type for times, so the statement decides which comparisons are about instants (ADR 0131).

/** Functions whose result is a time. */
export const TIME_RESULTS: ReadonlySet<string> = new Set(['TIME', 'DATE_TRUNC']);

/** Whether an expression is a time whatever the rows contain. */
export function isTime(expression: Expression): boolean {
  if (expression.kind === 'literal') return expression.isTime === true;
  if (expression.kind === 'call' && TIME_RESULTS.has(expression.name)) return true;
  return isExpiry(expression);
}

export function isExpiry(expression: Expression): boolean {
  if (expression.kind === 'column') return expression.name === 'expires_at';
  const keepsType =
    (expression.kind === 'call' || expression.kind === 'aggregate') &&
    ['MIN', 'MAX', 'COALESCE'].includes(expression.name);
  return keepsType && listOperands(expression).some(isExpiry);
}

/** Whether the statement has declared that an expression is no time. */
export function isBinary(expression: Expression): boolean {
  return expression.kind === 'path' && expression.isBinary === true;
}

/** Whether an expression is a constant string with a date and a time of day. */
export function isWrittenTime(expression: Expression): boolean {
  return expression.kind === 'literal' && toInstant(expression.value)?.hasClock === true;
}

/** The same condition, in which the comparisons by instants compare text instead. */
export function compareAsText(condition: Expression): Expression {
  if (condition.kind === 'and' || condition.kind === 'or' || condition.kind === 'not')
    return mapOperands(condition, compareAsText);
  if (condition.kind !== 'comparison' || condition.byInstants !== true) return condition;
  const { kind, at, operator, left, right } = condition;
  return { kind, at, operator, left, right };
}
