/** Expressions with their placeholders resolved. The legacy parameters, such as `Expected`, become the same structures. */
import { invalid } from '../errors.ts';
import { EVALUATION_STEPS_MAX } from '../limits.ts';
import type { Item, Value } from '../values/attribute-value.ts';

/** The name of an attribute, followed by names in maps and positions in lists. */
export type Path = readonly (string | number)[];

/** An attribute, its size, a constant, or a function of further operands. Only updates have such functions. */
export type Operand =
  | { readonly kind: 'path' | 'size'; readonly path: Path }
  | { readonly kind: 'value'; readonly value: Value }
  | { readonly kind: 'if_not_exists' | 'list_append' | '+' | '-'; readonly operands: readonly Operand[] };

/** The binary comparisons. Only strings, numbers and binary values have an order. */
export type Comparator = '=' | '<>' | '<' | '<=' | '>' | '>=';
/** The functions that are conditions by themselves. */
export type Predicate =
  | 'attribute_exists'
  | 'attribute_not_exists'
  | 'attribute_type'
  | 'begins_with'
  | 'contains';

/** A leaf of a condition. The binder has checked the number of its operands. */
export interface Test {
  readonly kind: 'test';
  readonly name: Comparator | Predicate | 'BETWEEN' | 'IN';
  readonly operands: readonly Operand[];
}

/** A condition expression, a filter or a key condition, as a tree of tests. */
export type Condition =
  | Test
  | { readonly kind: 'and' | 'or'; readonly operands: readonly Condition[] }
  | { readonly kind: 'not'; readonly operand: Condition };

/** One change of an update expression. No path of an update is a prefix of another one. */
export type Action =
  | { readonly name: 'SET'; readonly path: Path; readonly operand: Operand }
  | { readonly name: 'ADD' | 'DELETE'; readonly path: Path; readonly value: Value }
  | { readonly name: 'REMOVE'; readonly path: Path };

/** The value at a path; undefined if a step is missing, or leads into a value of another type. */
export function resolvePath(item: Item | undefined, path: Path): Value | undefined {
  let value: Value | undefined = item && { M: item };
  for (const step of path) value = typeof step === 'number' ? value?.L?.[step] : value?.M?.[step];
  return value;
}

/** The top-level attributes that a condition reads. */
export function listAttributes(condition: Condition): readonly string[] {
  if (condition.kind === 'not') return listAttributes(condition.operand);
  if (condition.kind !== 'test') return condition.operands.flatMap(listAttributes);
  return condition.operands.flatMap((operand) => ('path' in operand ? String(operand.path[0]) : []));
}

/** Bounds the work of expressions, which can compare a large attribute hundreds of times. */
export class EvaluationBudget {
  steps = 0;

  /** Counts one pass over the value. @throws DynamoDbError */
  read(value: Value): void {
    this.steps += countSteps(value);
    if (this.steps > EVALUATION_STEPS_MAX)
      throw invalid('The expression compares or copies too much data for one request');
  }
}

/** The steps of a map, and of each of its members. Enumerating names takes several times as long as reading a list. */
const MAP_STEPS = 4;
const knownSteps = new WeakMap<Value, number>();

function countSteps(value: Value): number {
  const text = value.S ?? value.N ?? value.B;
  if (text !== undefined) return 1 + (text.length >> 6);
  let steps = knownSteps.get(value);
  if (steps !== undefined) return steps;
  steps = value.M === undefined ? 1 : MAP_STEPS;
  for (const element of value.SS ?? value.NS ?? value.BS ?? []) steps += 1 + (element.length >> 6);
  for (const element of value.L ?? []) steps += countSteps(element);
  for (const name in value.M) steps += MAP_STEPS - 1 + countSteps(value.M[name]);
  if (steps > 64) knownSteps.set(value, steps);
  return steps;
}
