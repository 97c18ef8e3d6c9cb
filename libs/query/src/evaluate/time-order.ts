import { compareInstants, type Instant } from '@holdfast/index';
import type { ComparisonOperator } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { TIME_STEPS, toInstant } from '../value/time-functions.ts';
import type { Value } from '../value/value.ts';
import type { WorkBudget } from '../value/work-budget.ts';
import { compareValues, holds, type Truth } from './compare.ts';

/** The position of the character between the date and the time of day. */
const SEPARATOR_AT = 10;

/** A cheap test that every time with a time of day passes. */
function mayBeTime(value: Value): value is string {
  return typeof value === 'string' && value[4] === '-' && value[13] === ':';
}

export function readInstant(value: Value, budget: WorkBudget): Instant | undefined {
  budget.charge(TIME_STEPS);
  return toInstant(value);
}

/** `<`, `<=`, `>` or `>=` for two values of a row: by their instants if both are times. */
export function compareFields(operator: ComparisonOperator, a: Value, b: Value, budget: WorkBudget): Truth {
  const first = mayBeTime(a) && mayBeTime(b) ? readInstant(a, budget) : undefined;
  const second = first && readInstant(b, budget);
  return first && second ? holds(operator, compareInstants(first, second)) : compareValues(operator, a, b);
}

/**
 * Compares the instants of a field and of a position in the order of its text.
 *
 * @param name the field, for the message
 * @throws QueryError if their texts are in another order, because the row would be on no page, or on two
 */
export function comparePosition(
  name: string,
  operator: ComparisonOperator,
  [a, b]: readonly [Value, Value],
  budget: WorkBudget,
): Truth {
  if (typeof a !== 'string' || typeof b !== 'string') return null;
  const [first, second] = [readInstant(a, budget), readInstant(b, budget)];
  if (first === undefined || second === undefined) return null;
  const order = Math.sign(compareInstants(first, second));
  if (order === Number(a > b) - Number(a < b)) return holds(operator, order);
  throw new QueryError(
    '',
    undefined,
    `${name} and the position have times with different offsets or formats, so pages would skip or repeat rows: compare and sort by TIME_MS(${name}), or by ${name} COLLATE BINARY`,
  );
}

/**
 * Fails if two times are in the wrong order as text, because they are written with different offsets or separators. A different
 * number of decimals is tolerated: it moves a time by less than a second, and many libraries omit a fraction of zero.
 *
 * @param name the field that has them, for the message
 * @throws QueryError
 */
function checkTextOrder(name: string, a: Value, b: Value, budget: WorkBudget): void {
  if (!mayBeTime(a) || !mayBeTime(b)) return;
  const hasSameSeparator = a[SEPARATOR_AT] === b[SEPARATOR_AT];
  if (hasSameSeparator && a.endsWith('Z') && b.endsWith('Z')) return;
  const [first, second] = [readInstant(a, budget), readInstant(b, budget)];
  if (first === undefined || second === undefined) return;
  if (hasSameSeparator && (first.offsetMs ?? 0) === (second.offsetMs ?? 0)) return;
  if (compareInstants(first, second) * (a < b ? -1 : 1) >= 0) return;
  throw new QueryError(
    '',
    undefined,
    `${name} has times with different offsets or formats, which are in the wrong order as text: write TIME_MS(${name}) in ORDER BY, MIN and MAX`,
  );
}

/** Checks the values of one field that a statement sorts as text, each against the previous, the least and the greatest one. */
export class TextOrderCheck {
  readonly #name: string;
  #seen: readonly [previous: string, least: string, greatest: string] | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  /** @throws QueryError */
  add(value: Value, budget: WorkBudget): void {
    if (!mayBeTime(value)) return;
    const [previous, least, greatest] = this.#seen ?? [value, value, value];
    for (const other of [previous, least, greatest])
      if (other !== value) checkTextOrder(this.#name, value, other, budget);
    this.#seen = [value, value < least ? value : least, value > greatest ? value : greatest];
  }
}
