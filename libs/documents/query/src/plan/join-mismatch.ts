/** A join finds its rows by lookups and evaluates no comparison, so it has checks of its own for values of the wrong type (ADR 0141). */
import {
  type Expression,
  findCollation,
  isNull,
  isUnchecked,
  type MismatchError,
  notKeyError,
  notTimeError,
  toInstant,
  type Value,
  withoutTimeCast,
} from '@holdfast/expression';
import { EMPTY_BYTES } from '@holdfast/io';
import { isNotText } from '../bind/key-guard.ts';

/** A side of an equality that can have any value, although the other side is a key or a time. */
export interface CheckedSide {
  readonly operand: Expression;
  readonly expected: 'key' | 'time';
  /** For an inner side: the key that it is compared with, as the statement writes it. */
  readonly searchedKey?: string | undefined;
}

/** Undefined if the side needs no check. */
export function toCheckedSide(operand: Expression, other: Expression): CheckedSide | undefined {
  if (!isUnchecked(operand) || operand.kind === 'column') return undefined;
  if (findCollation(operand, other) === 'time') return { operand, expected: 'time' };
  return other.kind === 'column' && other.name === '_key' ? { operand, expected: 'key' } : undefined;
}

/** @param value that of the side in a joined row */
export function findMismatch(
  { operand, expected, searchedKey }: CheckedSide,
  value: Value,
): MismatchError | undefined {
  if (isNull(value) || (expected === 'key' ? typeof value === 'string' : toInstant(value) !== undefined))
    return undefined;
  const found = { key: EMPTY_BYTES, operand, value };
  return expected === 'key' ? notKeyError(found, searchedKey) : notTimeError(found);
}

/** The condition of the rows with a mismatch, in a form that an index on the side can search for. */
export function toMismatchCondition({ operand, expected }: CheckedSide): Expression {
  const { at } = operand;
  const isNullTest = (tested: Expression): Expression => ({
    kind: 'isNull',
    at,
    operand: tested,
    missing: false,
  });
  if (expected === 'time') {
    const time: Expression = {
      kind: 'call',
      at,
      name: 'TIMESTAMPTZ',
      operands: [withoutTimeCast(operand)],
      type: 'time',
    };
    return {
      kind: 'and',
      at,
      operands: [isNullTest(time), { kind: 'not', at, operand: isNullTest(operand) }],
    };
  }
  return isNotText(operand);
}
