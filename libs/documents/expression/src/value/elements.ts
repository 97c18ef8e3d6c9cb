import { utf8 } from '@holdfast/io';
import { Char, skipComma, skipSpace, skipValue } from '@holdfast/json';
import { Decimal } from './decimal.ts';
import { stepsOfScan, valueSteps } from './steps.ts';
import { JsonText, readValue, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

/** Steps to find and decode one element, besides those for its characters. */
const ELEMENT_STEPS = 40;

export function isArray(value: Value): value is JsonText {
  return value instanceof JsonText && value.text.startsWith('[');
}

/** Reads the valid JSON value in `[start, end)`, and charges for it. @throws CostError */
export function decodeValue(json: Uint8Array, start: number, end: number, budget: WorkBudget): Value {
  budget.charge((end - start) >>> 1);
  const value = readValue(json, start, end);
  if (value instanceof Decimal) budget.charge(valueSteps(value));
  // Escapes and characters of several bytes take longer to decode.
  else if (typeof value === 'string') budget.charge(end - start - value.length);
  return value;
}

/** Calls `visit` with the bounds of each element of the valid array at `start`, until it returns false. */
export function visitBounds(
  json: Uint8Array,
  start: number,
  visit: (start: number, end: number) => boolean,
): void {
  for (let at = skipSpace(json, start + 1, json.length); json[at] !== Char.closeArray;) {
    const end = skipValue(json, at, json.length, 0);
    if (!visit(at, end)) return;
    at = skipComma(json, end);
  }
}

/**
 * Calls `visit` for each element of an array, until it returns false.
 *
 * @param visit also gets the JSON of the element, as it is written
 * @throws CostError
 */
export function visitElements(
  array: JsonText,
  budget: WorkBudget,
  visit: (element: Value, written: Uint8Array) => boolean,
): void {
  budget.charge(stepsOfScan(array));
  const json = utf8(array.text);
  visitBounds(json, 0, (start, end) => {
    budget.charge(ELEMENT_STEPS);
    return visit(decodeValue(json, start, end, budget), json.subarray(start, end));
  });
}

/** All elements of an array. @throws CostError */
export function listElements(array: JsonText, budget: WorkBudget): readonly Value[] {
  const elements: Value[] = [];
  visitElements(array, budget, (element) => elements.push(element) > 0);
  return elements;
}
