/**
 * The version of a command selects the meaning of its programs and patches, so that they need no new instructions, and work before
 * and after an upgrade is finalized (docs/formats/programs.md). Everything outside of a log has the latest meaning.
 */
import type { Precision } from '../value/precision.ts';
import { type Expression, literal } from './expression.ts';

/** From this version of the commands on, decimals are exact, and values of the wrong type fail a change. */
export const TYPED_VERSION = 7;
/** Its meaning is also that of the conditions of feeds, which are stored, and which no row may stop. */
export const UNTYPED_VERSION = 6;

/** The precision of an operation on numbers. */
export function findPrecision(operands: readonly Expression[], version = TYPED_VERSION): Precision {
  if (version < TYPED_VERSION) return 'double';
  return operands.some(isDecimal) ? 'decimal' : 'operands';
}

/**
 * The form of an operand in a program. One of the type `decimal` becomes `COALESCE(x, CAST(NULL AS NUMERIC))`, which has that type
 * by itself, and the same value in every version.
 */
export function withDecimalMark(operand: Expression): Expression {
  if ((operand.type !== 'decimal' && operand.type !== 'decimal[]') || isMarked(operand)) return operand;
  return { kind: 'call', at: operand.at, name: 'COALESCE', operands: [operand, NULL_DECIMAL] };
}

const NULL_DECIMAL: Expression = {
  kind: 'call',
  at: 0,
  name: 'CAST',
  operands: [literal(0, null), literal(0, 'NUMERIC')],
};

function isDecimal(expression: Expression): boolean {
  return expression.type === 'decimal' || expression.type === 'decimal[]' || isMarked(expression);
}

function isMarked(expression: Expression): boolean {
  if (expression.kind !== 'call') return false;
  return (
    isNumericCast(expression) || (expression.name === 'COALESCE' && expression.operands.some(isNumericCast))
  );
}

function isNumericCast(expression: Expression): boolean {
  if (expression.kind !== 'call' || expression.name !== 'CAST') return false;
  const [, target] = expression.operands;
  return target.kind === 'literal' && target.value === 'NUMERIC';
}
