import { FieldReader } from '@holdfast/index';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { Char } from '@holdfast/json';
import { ALL_ELEMENTS, type Step } from '../program/expression.ts';
import { decodeValue, visitBounds } from '../value/elements.ts';
import { JsonText, type Value } from '../value/value.ts';
import type { WorkBudget } from '../value/work-budget.ts';

/** Steps of work to follow a step of a path from one value, besides two for each byte of the value. */
const VALUE_STEPS = 40;
/** Further steps for each element before a position that counts from the end. */
const ELEMENT_STEPS = 4;

/** The start and the end of a value in its JSON. */
type Bounds = readonly [start: number, end: number];
/** Adds what one step leads to from a value. */
type Follow = (json: Uint8Array, from: Bounds, found: Bounds[], budget: WorkBudget) => void;

function compileStep(step: Step): Follow {
  if (step !== ALL_ELEMENTS && (typeof step === 'string' || step >= 0)) {
    const reader = new FieldReader([[step]]);
    return (json, [start, end], found) => {
      reader.read(json, start, end);
      if (reader.start(0) !== -1) found.push([reader.start(0), reader.end(0)]);
    };
  }
  return (json, [start], found, budget) => {
    if (json[start] !== Char.openArray) return;
    const elements: Bounds[] = step === ALL_ELEMENTS ? found : [];
    visitBounds(json, start, (...bounds) => {
      budget.charge(step === ALL_ELEMENTS ? VALUE_STEPS : ELEMENT_STEPS);
      return elements.push(bounds) > 0;
    });
    const element = step === ALL_ELEMENTS ? undefined : elements.at(step);
    if (element !== undefined) found.push(element);
  };
}

/**
 * Follows a path in a computed value. With `[*]`, the result is one flat array of all values that the path leads to, as in
 * SQL/JSON. It is missing if the first `[*]` does not meet an array.
 */
export function compileMember(steps: readonly Step[]): (value: Value, budget: WorkBudget) => Value {
  const follows = steps.map(compileStep);
  const firstAll = steps.indexOf(ALL_ELEMENTS);
  return (value, budget) => {
    if (!(value instanceof JsonText)) return undefined;
    const json = utf8(value.text);
    let current: readonly Bounds[] = [[0, json.length]];
    for (const [i, follow] of follows.entries()) {
      if (i === firstAll && (current.length === 0 || json[current[0][0]] !== Char.openArray))
        return undefined;
      const found: Bounds[] = [];
      budget.charge(ELEMENT_STEPS);
      for (const bounds of current) {
        budget.charge(VALUE_STEPS + 2 * (bounds[1] - bounds[0]));
        follow(json, bounds, found, budget);
      }
      current = found;
    }
    if (firstAll === -1) return current.length === 0 ? undefined : decodeValue(json, ...current[0], budget);
    return new JsonText(`[${current.map((bounds) => decodeUtf8(json.subarray(...bounds))).join()}]`);
  };
}
