import { equalBytes, keyText, unreachable, utf8 } from '@holdfast/io';
import { OrderedWriter } from '@holdfast/index';
import { Char, findEnd, isDigit, JSON_DEPTH_MAX, skipPlain, skipValue, visitItems } from '@holdfast/json';
import {
  add as addNumbers,
  DIGITS_MAX,
  isInteger,
  numericText,
  parseNumeric,
  toResult,
} from '../value/decimal.ts';
import {
  DECIMAL_DIGITS_MAX,
  fitsDecimal,
  isExactFor,
  isRounded,
  type Precision,
  toDecimalResult,
} from '../value/precision.ts';
import { stepsOfArithmetic, stepsOfJson } from '../value/steps.ts';
import { WorkBudget } from '../value/work-budget.ts';
import { keepUnknownMembers } from './assign.ts';
import { type AssignOperation, beginsWith, isNumber, type PatchOperation } from './json-patch-parser.ts';
import {
  append,
  COMMA,
  follow,
  type Found,
  join,
  removeItems,
  removeMember,
  splice,
  type Token,
} from './json-text.ts';
import { PatchError } from './patch-error.ts';

const [OPEN_OBJECT, CLOSE_OBJECT, OPEN_ARRAY, CLOSE_ARRAY, ZERO] = ['{', '}', '[', ']', '0'].map((text) =>
  utf8(text),
);
/** Steps of a pass over a document, beyond one for each byte, and of each token of a path. */
const PASS_STEPS = 100;
const TOKEN_STEPS = 50;

/** The precision of an increment of the value at a path. It is asked only if the sum is not a double. @throws CostError */
export type FindPrecision = (path: readonly Token[], budget: WorkBudget) => Precision;

/**
 * Applies one operation of a JSON Patch (RFC 6902, section 4) to a valid document. All other bytes stay as they are.
 *
 * @throws PatchError, CostError
 */
export function applyOperation(
  json: Uint8Array,
  operation: Exclude<PatchOperation, AssignOperation>,
  budget: WorkBudget,
  findPrecision: FindPrecision,
): Uint8Array {
  const { op, path, from, value } = operation;
  budget.charge(value.length);
  switch (op) {
    case 'add':
      return add(json, path, value, budget);
    case 'remove':
      return remove(json, path, find(json, path, 'path', budget), budget);
    case 'replace':
      return replace(json, find(json, path, 'path', budget), value);
    case 'copy':
    case 'move': {
      const source = find(json, from, 'from', budget);
      const moved = json.subarray(source.start, source.end);
      if (op === 'move' && beginsWith(path, from)) return json;
      budget.charge(moved.length);
      return add(op === 'move' ? remove(json, from, source, budget) : json, path, moved, budget);
    }
    case 'test': {
      const { start, end, depth } = search(json, path, budget);
      if (depth < path.length) throw new PatchError('test-failed', 'the path does not exist');
      if (compare(value, budget, (equals) => equals(json, start, end))) return json;
      throw new PatchError('test-failed', 'the path has another value');
    }
    case 'increment': {
      const found = search(json, path, budget);
      const increase = (old: Uint8Array): Uint8Array =>
        sum(old, value, budget, () => findPrecision(path, budget));
      if (found.depth < path.length) return create(json, path, found, increase(ZERO));
      if (!isNumber(json, found.start))
        throw inapplicable(`the value is ${describe(json, found)}, not a number`);
      return replace(json, found, increase(json.subarray(found.start, found.end)));
    }
    case 'add_to_set':
    case 'remove_from_set':
      return changeSet(json, operation, budget);
    default:
      return unreachable(op, 'operation of a patch');
  }
}

/**
 * Like {@link applyOperation}, but it yields where its caller can pause. A value that does not exist is added.
 *
 * @param isStored false for the empty object that stands for a missing document
 */
export function* applyAssignment(
  json: Uint8Array,
  isStored: boolean,
  operation: AssignOperation,
  budget: WorkBudget,
): Generator<undefined, Uint8Array, undefined> {
  const { path, value } = operation;
  budget.charge(value.length);
  const found = search(json, path, budget);
  if (found.depth < path.length || !isStored) return add(json, path, value, budget);
  const old = json.subarray(found.start, found.end);
  return replace(json, found, yield* keepUnknownMembers(old, operation, budget));
}

function search(json: Uint8Array, path: readonly Token[], budget: WorkBudget): Found {
  // An eighth is for the copy that most operations make.
  budget.charge(PASS_STEPS + TOKEN_STEPS * path.length + json.length + (json.length >>> 3));
  return follow(json, path);
}

/** The value at a path that must exist. @param member names the path in the error */
function find(json: Uint8Array, path: readonly Token[], member: string, budget: WorkBudget): Found {
  const found = search(json, path, budget);
  if (found.depth < path.length) throw notFound(json, found, member);
  return found;
}

function add(json: Uint8Array, path: readonly Token[], value: Uint8Array, budget: WorkBudget): Uint8Array {
  checkDepth(value, path.length);
  const found = search(json, path, budget);
  const token = path.at(-1);
  if (token === undefined) return value;
  if (found.depth === path.length) {
    const isElement =
      token.index !== undefined && json[search(json, path.slice(0, -1), budget).start] === Char.openArray;
    return isElement ? splice(json, found.start, found.start, value, COMMA) : replace(json, found, value);
  }
  if (found.depth === path.length - 1) {
    if (json[found.start] === Char.openObject) return append(json, found, quoteName(token), value);
    const isEnd =
      json[found.start] === Char.openArray &&
      (keyText(token.name) === '-' || token.index === countElements(json, found, budget));
    if (isEnd) return append(json, found, value);
  }
  throw notFound(json, found, 'path');
}

function replace(json: Uint8Array, { start, end, depth }: Found, value: Uint8Array): Uint8Array {
  checkDepth(value, depth);
  return splice(json, start, end, value);
}

function remove(json: Uint8Array, path: readonly Token[], removed: Found, budget: WorkBudget): Uint8Array {
  const { start, end } = search(json, path.slice(0, -1), budget);
  budget.charge(end - start);
  return json[start] === Char.openObject
    ? removeMember(json, start, path[path.length - 1].name)
    : removeItems(json, start, (element) => element === removed.start);
}

/** Adds a value together with the objects on its path that are missing. @param found the deepest value that exists */
function create(json: Uint8Array, path: readonly Token[], found: Found, value: Uint8Array): Uint8Array {
  if (json[found.start] !== Char.openObject) throw notFound(json, found, 'path');
  checkDepth(value, path.length);
  const [first, ...deeper] = path.slice(found.depth);
  const opening = deeper.flatMap((token) => [OPEN_OBJECT, quoteName(token)]);
  return append(json, found, quoteName(first), ...opening, value, ...deeper.map(() => CLOSE_OBJECT));
}

function changeSet(json: Uint8Array, { op, path, value }: PatchOperation, budget: WorkBudget): Uint8Array {
  const found = search(json, path, budget);
  if (found.depth < path.length) {
    if (op === 'add_to_set') return create(json, path, found, join([OPEN_ARRAY, value, CLOSE_ARRAY]));
    if (json[found.start] === Char.openObject) return json;
    throw notFound(json, found, 'path');
  }
  if (json[found.start] !== Char.openArray)
    throw inapplicable(`the value is ${describe(json, found)}, not an array`);
  budget.charge(found.end - found.start);
  const without = compare(value, budget, (equals) =>
    removeItems(json, found.start, (start, end) => equals(json, start, end)),
  );
  if (op === 'remove_from_set') return without;
  if (without.length < json.length) return json;
  checkDepth(value, path.length + 1);
  return append(json, found, value);
}

/** Steps to compare one value, beyond those for its bytes. */
const COMPARISON_STEPS = 10;

/**
 * Compares values with one that the patch has: `1` equals `1.0`, and the order of members does not matter. It cannot pause, so
 * it has a budget of its own.
 */
function compare<T>(
  value: Uint8Array,
  budget: WorkBudget,
  run: (equals: (json: Uint8Array, start: number, end: number) => boolean) => T,
): T {
  const own = new WorkBudget('comparing values');
  const writer = new OrderedWriter(Number.POSITIVE_INFINITY);
  const order = (json: Uint8Array, start: number, end: number): Uint8Array => {
    writer.clear();
    writer.value(json, start, false, end);
    return writer.view();
  };
  const isValueCanonical = isCanonical(value, 0, value.length);
  let ordered: Uint8Array | undefined;
  const result = run((json, start, end) => {
    if (json[start] !== value[0] && !(isNumber(json, start) && isNumber(value, 0))) return false;
    if (hasText(json, start, end, value)) return true;
    if (ordered === undefined) {
      own.charge(COMPARISON_STEPS + stepsOfJson(value, 0, value.length));
      ordered = order(value, 0, value.length).slice();
    }
    // The steps are part of the format of commands, so they are also charged where the texts decide.
    own.charge(COMPARISON_STEPS + stepsOfJson(json, start, end));
    if (isValueCanonical && isCanonical(json, start, end)) return false;
    return equalBytes(order(json, start, end), ordered);
  });
  budget.charge(own.take());
  return result;
}

/** Whether `[start, end)` has these bytes. A view of a short element would cost more than the comparison. */
function hasText(json: Uint8Array, start: number, end: number, text: Uint8Array): boolean {
  if (end - start !== text.length) return false;
  for (let i = 0; i < text.length; i++) if (json[start + i] !== text[i]) return false;
  return true;
}

/** Whether a value is a string without escapes, or a plain integer other than `-0`. Two of these are equal only if their texts are. */
function isCanonical(json: Uint8Array, start: number, end: number): boolean {
  if (json[start] === Char.quote) return skipPlain(json, start + 1, end) === end - 1;
  let at = json[start] === Char.minus && json[start + 1] !== Char.zero ? start + 1 : start;
  while (at < end && isDigit(json[at])) at++;
  return at === end;
}

/** The sum of two numbers, as in SQL: exact for integers and decimals, and otherwise the nearest double. */
function sum(
  first: Uint8Array,
  second: Uint8Array,
  budget: WorkBudget,
  findPrecision: () => Precision,
): Uint8Array {
  const tooLong = (): PatchError =>
    inapplicable(`an increment takes and makes numbers of at most ${DIGITS_MAX} digits`);
  const [a, b] = [first, second].map((text) => {
    if (text.length - Number(text[0] === Char.minus) > DIGITS_MAX) throw tooLong();
    return parseNumeric(keyText(text));
  });
  budget.charge(stepsOfArithmetic(a, b));
  const exact = addNumbers(a, b);
  if (exact === undefined) throw tooLong();
  const areIntegers = isInteger(a) && isInteger(b);
  let result = toResult(exact, areIntegers);
  if (result === undefined)
    throw areIntegers ? tooLong() : inapplicable('the sum is beyond the range of doubles');
  if (isRounded(exact, result) && isExactFor(findPrecision(), a, b)) {
    if (!fitsDecimal(exact))
      throw inapplicable(`the sum has more than ${DECIMAL_DIGITS_MAX} significant digits`);
    result = toDecimalResult(exact);
  }
  return utf8(numericText(result));
}

function countElements(json: Uint8Array, { start, end }: Found, budget: WorkBudget): number {
  budget.charge(end - start);
  let count = 0;
  visitItems(json, start, (value) => {
    count++;
    return findEnd(json, value);
  });
  return count;
}

/** @param depth the number of objects and arrays around the value */
function checkDepth(value: Uint8Array, depth: number): void {
  if (skipValue(value, 0, value.length, depth) < 0)
    throw inapplicable(`the document would be nested deeper than ${JSON_DEPTH_MAX} levels`);
}

/** A name as JSON, and a colon. A lone surrogate has three bytes in the name, which are not UTF-8. */
function quoteName({ name }: Token): Uint8Array {
  const quoted = JSON.stringify(keyText(name)).replaceAll(/\xed[\xa0-\xbf][\x80-\xbf]/g, (bytes) => {
    const unit = 0xd000 | ((bytes.charCodeAt(1) & 0x3f) << 6) | (bytes.charCodeAt(2) & 0x3f);
    return `\\u${unit.toString(16)}`;
  });
  const bytes = new Uint8Array(quoted.length + 1).fill(Char.colon);
  for (let i = 0; i < quoted.length; i++) bytes[i] = quoted.charCodeAt(i);
  return bytes;
}

function notFound(json: Uint8Array, found: Found, member: string): PatchError {
  const reason =
    json[found.start] === Char.openObject
      ? 'names a member that does not exist'
      : json[found.start] === Char.openArray
        ? 'is not a position in its array'
        : `is below ${describe(json, found)}`;
  return inapplicable(`token ${found.depth + 1} of ${member} ${reason}`);
}

const TYPES: Readonly<Partial<Record<number, string>>> = {
  [Char.quote]: 'a string',
  [Char.openArray]: 'an array',
  [Char.openObject]: 'an object',
  [Char.lowerT]: 'a boolean',
  [Char.lowerF]: 'a boolean',
  [Char.lowerN]: 'null',
};

function describe(json: Uint8Array, { start }: Found): string {
  return TYPES[json[start]] ?? 'a number';
}

function inapplicable(reason: string): PatchError {
  return new PatchError('inapplicable', reason);
}
