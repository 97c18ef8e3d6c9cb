import type { Collation } from '@holdfast/index';
import { toInstant } from '../value/time-functions.ts';
import { type Expression, KEY_BYTES } from './ast.ts';
import { listOperands, mapOperands } from './operands.ts';

// JSON has no type for times. The default collation orders the strings that are times by their instants (ADR 0137).

/** Functions whose result is a time. */
export const TIME_RESULTS: ReadonlySet<string> = new Set(['TIME', 'DATE_TRUNC']);

/** Functions that read their operand as a time. */
const TIME_FUNCTIONS: ReadonlySet<string> = new Set([...TIME_RESULTS, 'DATE', 'TIME_MS']);

/** Whether an expression is a time whatever the rows contain. */
export function isTime(expression: Expression): boolean {
  if (expression.kind === 'literal') return expression.isTime === true;
  if (expression.kind === 'call' && TIME_RESULTS.has(expression.name)) return true;
  return isExpiry(expression);
}

export function isExpiry(expression: Expression): boolean {
  if (expression.kind === 'column') return expression.name === '_expires_at';
  const keepsType =
    (expression.kind === 'call' || expression.kind === 'aggregate') &&
    ['MIN', 'MAX', 'COALESCE'].includes(expression.name);
  return keepsType && listOperands(expression).some(isExpiry);
}

/** The collation in which these expressions are compared, sorted or grouped. Keys are always bytes, and a result has the collation of its operands. */
export function findCollation(...expressions: readonly Expression[]): Collation {
  return expressions.some(isBinary) ? 'binary' : 'default';
}

/**
 * Gives a constant, a variable or a path the collation of what it stands for. Every step that replaces one expression by another
 * must do so, or different strings become equal. The default collation never overrides the binary one.
 */
export function withCollation(expression: Expression, collation: Collation): Expression {
  if (collation === 'default') return expression;
  switch (expression.kind) {
    case 'literal':
    case 'variable':
    case 'path':
    case 'slot':
      return { ...expression, isBinary: true };
    case 'member':
      return { ...expression, operand: withCollation(expression.operand, collation) };
    default:
      return expression;
  }
}

function isBinary(expression: Expression): boolean {
  switch (expression.kind) {
    case 'literal':
    case 'variable':
    case 'path':
    case 'slot':
      return expression.isBinary === true;
    case 'column':
      return expression.name === '_key' || expression.name === KEY_BYTES;
    case 'aggregate':
      return expression.operand !== undefined && isBinary(expression.operand);
    case 'call':
      return !TIME_FUNCTIONS.has(expression.name) && expression.operands.some(isBinary);
    case 'arithmetic':
    case 'case':
    case 'member':
      return listOperands(expression).some(isBinary);
    default:
      return false;
  }
}

/** Whether an expression is a constant string with a date and a time of day. */
export function isWrittenTime(expression: Expression): boolean {
  return expression.kind === 'literal' && toInstant(expression.value)?.hasClock === true;
}

/** The same condition, in which comparisons with a time also have a result for other strings, and fields have this collation. */
export function compareAsStrings(expression: Expression, collation: Collation): Expression {
  if (expression.kind === 'path') return withCollation(expression, collation);
  const mapped = mapOperands(expression, (operand) => compareAsStrings(operand, collation));
  if (mapped.kind !== 'comparison') return mapped;
  const { byInstants: _, ...plain } = mapped;
  return plain;
}
