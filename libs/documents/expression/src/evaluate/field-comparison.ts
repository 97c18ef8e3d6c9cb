import { OrderedWriter, Tag } from '@holdfast/index';
import { utf8 } from '@holdfast/io';
import { Char } from '@holdfast/json';
import type { ComparisonOperator } from '../program/expression.ts';
import { stepsOfJson } from '../value/steps.ts';
import { toOrderedBytes, type Value } from '../value/value.ts';
import { compareOrdered, holds, type Truth } from './compare.ts';
import type { RowView } from './row-view.ts';

/** Any number with at most this many digits is a safe integer. */
const SHORT_DIGITS_MAX = 15;
const COMPOUND = Uint8Array.of(Tag.array);

/**
 * Compares a field with a constant, the most frequent condition of scans. Short numbers and plain strings are compared
 * in the document itself, other values in their ordered form, with the same result.
 */
export function fieldAgainstConstant(
  field: number,
  operator: ComparisonOperator,
  constant: Value,
): (view: RowView) => Truth {
  const general = compareInGeneral(field, operator, constant);
  if (typeof constant === 'number') return compareNumbers(field, operator, constant, general);
  if (typeof constant === 'string' && constant.isWellFormed())
    return compareStrings(field, operator, utf8(constant), general);
  return general;
}

export function fieldIsNull(field: number, missing: boolean): (view: RowView) => Truth {
  return (view) => {
    const start = view.start(field);
    return start === -1 || (!missing && view.json[start] === Char.lowerN);
  };
}

function compareInGeneral(
  field: number,
  operator: ComparisonOperator,
  constant: Value,
): (view: RowView) => Truth {
  // Created on demand, because most fields are compared without it.
  let ordered: Uint8Array | undefined;
  let writer: OrderedWriter | undefined;
  return (view) => {
    const start = view.start(field);
    if (start === -1) return null;
    ordered ??= toOrderedBytes(constant, 'binary');
    const first = view.json[start];
    // An array or an object differs from a scalar by its type alone.
    if (ordered[0] < Tag.array && (first === Char.openArray || first === Char.openObject)) {
      return compareOrdered(operator, COMPOUND, ordered);
    }
    view.budget.charge(stepsOfJson(view.json, start, view.end(field)));
    writer ??= new OrderedWriter(Number.POSITIVE_INFINITY);
    writer.clear();
    writer.value(view.json, start, false, view.end(field));
    return compareOrdered(operator, writer.view(), ordered);
  };
}

/** @param constant an integer */
function compareNumbers(
  field: number,
  operator: ComparisonOperator,
  constant: number,
  general: (view: RowView) => Truth,
): (view: RowView) => Truth {
  return (view) => {
    const json = view.json;
    const start = view.start(field);
    if (start === -1) return null;
    const end = view.end(field);
    const isNegative = json[start] === Char.minus;
    let at = isNegative ? start + 1 : start;
    if (end - at > SHORT_DIGITS_MAX) return general(view);
    let [value, scale] = [0, 0];
    for (; at < end; at++) {
      const digit = json[at] - Char.zero;
      if (digit >= 0 && digit <= 9) {
        value = value * 10 + digit;
        scale *= 10;
      } else if (json[at] === Char.dot) scale = 1;
      else return general(view);
    }
    // With so few digits, rounding never moves a fraction onto an integer.
    if (scale > 1) value /= scale;
    return holds(operator, (isNegative ? -value : value) - constant);
  };
}

function compareStrings(
  field: number,
  operator: ComparisonOperator,
  constant: Uint8Array,
  general: (view: RowView) => Truth,
): (view: RowView) => Truth {
  return (view) => {
    const json = view.json;
    const start = view.start(field);
    if (start === -1) return null;
    if (json[start] !== Char.quote) return general(view);
    const end = view.end(field) - 1;
    let at = start + 1;
    for (let i = 0; ; i++, at++) {
      if (at === end) return holds(operator, i - constant.length);
      if (json[at] === Char.backslash) return general(view);
      if (i === constant.length) return holds(operator, 1);
      const order = json[at] - constant[i];
      if (order !== 0) return holds(operator, order);
    }
  };
}
