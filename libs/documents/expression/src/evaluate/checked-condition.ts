/**
 * A condition fails for a row if its result depends on a value of the wrong type (ADR 0141). It is first evaluated as usual. Only if a
 * mismatch can have mattered, it is evaluated again with each mismatched predicate as true, and as false. So a guard such as
 * `TYPE(a) = 'number'` protects the predicates before it as well as those after it.
 */
import {
  type Expression,
  findCollation,
  findElementCollation,
  isUnchecked,
  literal,
} from '../program/expression.ts';
import { findExpression, listOperands } from '../program/operands.ts';
import { literalType } from '../program/placeholder.ts';
import { isArray, listElements } from '../value/elements.ts';
import { TIME_STEPS } from '../value/steps.ts';
import { toInstant } from '../value/time-functions.ts';
import { elementTypes, isNull, JsonText, typeName, type TypeName, type Value } from '../value/value.ts';
import type { Truth } from './compare.ts';
import {
  CALL_MISMATCHES,
  type Found,
  MismatchError,
  notKeyError,
  notTimeError,
  OPERAND_MISMATCHES,
  unequalError,
  unequalPartError,
} from './mismatch-error.ts';
import type { FieldList, RowView } from './row-view.ts';

const PARSED_CHAR_STEPS = 10;

export type Test = (view: RowView) => Truth;

/** Replaces the test of a predicate other than AND, OR and NOT. @param isNegated it is under an odd number of NOTs */
export type WrapPredicate = (predicate: Expression, test: Test, isNegated: boolean) => Test;

/** What the checks need of the compiler, which depends on them. */
interface Compiler {
  value(expression: Expression): (view: RowView) => Value;
  test(expression: Expression): Test;
  repeated<T>(compile: () => T): readonly [compiled: T, steps: number];
}

/** What a condition, or one of its checks, is compiled with. */
interface CheckOptions {
  /** The row is changed if the condition is true. */
  readonly isChange: boolean;
  readonly fields: FieldList;
  /** A compiler for the same fields that leaves the checks of conditions to `wrap`. */
  readonly createCompiler: (isChange: boolean, wrap: WrapPredicate) => Compiler;
}

/** Adds the checks to the test of a condition. The result throws `MismatchError`. */
export function withChecks(condition: Expression, test: Test, options: CheckOptions): Test {
  const { isChange, fields } = options;
  const hasPart = (isWanted: (part: Expression) => boolean): boolean =>
    findExpression(condition, isWanted) !== undefined;
  const isAlwaysChecked = hasPart((part) => comparesKey(part, fields) || searchesTimes(part));
  if (!isChange && !isAlwaysChecked && !hasPart(mayNote)) return test;
  const checksMatches = isChange && acceptsUnequal(condition, false);
  let ofChanged: Check | undefined;
  let ofOthers: Check | undefined;
  return (view) => {
    view.hasMismatch = false;
    const truth = test(view);
    const isSuspect = isAlwaysChecked || (view.hasMismatch as boolean);
    // The further rules of a change apply only to the rows that it would change, because every plan reads those.
    if (isChange && truth === true) {
      if (isSuspect || checksMatches || view.meetsArray)
        (ofChanged ??= new Check(condition, options)).run(view, true);
    } else if (isSuspect)
      (ofOthers ??= new Check(condition, { ...options, isChange: false })).run(view, truth === true);
    return truth;
  };
}

/** Evaluates a condition with assumed results for its mismatched predicates. */
class Check {
  readonly #options: CheckOptions;
  readonly #test: Test;
  readonly #steps: number;
  /** Whether a mismatched predicate gets the result that favours a true condition, or the opposite one. */
  #favours = false;
  #first: MismatchError | undefined;

  constructor(condition: Expression, options: CheckOptions) {
    this.#options = options;
    const compiler = options.createCompiler(options.isChange, (...predicate) => this.#assume(...predicate));
    [this.#test, this.#steps] = compiler.repeated(() => compiler.test(condition));
  }

  /** @throws MismatchError unless the condition has this result whatever the mismatched predicates are; CostError */
  run(view: RowView, isTrue: boolean): void {
    // Inside CASE or IS NULL, either result of a predicate can favour the condition.
    for (const favours of [!isTrue, isTrue]) {
      this.#favours = favours;
      view.budget.charge(this.#steps);
      let isSame: boolean;
      let first: MismatchError | undefined;
      try {
        isSame = (this.#test(view) === true) === isTrue;
      } finally {
        [first, this.#first] = [this.#first, undefined];
      }
      if (first === undefined) return;
      if (!isSame) throw first;
    }
  }

  #assume(predicate: Expression, test: Test, isNegated: boolean): Test {
    let diagnosis: readonly [Diagnose, steps: number] | undefined;
    return (view) => {
      if (diagnosis === undefined) {
        const compiler = this.#options.createCompiler(this.#options.isChange, (_, nested) => nested);
        diagnosis = compiler.repeated(() => compileDiagnosis(predicate, compiler, this.#options));
      }
      view.budget.charge(diagnosis[1]);
      const truth = test(view);
      const mismatch = diagnosis[0](view, truth);
      if (mismatch === undefined) return truth;
      this.#first ??= mismatch;
      return this.#favours !== isNegated;
    };
  }
}

/** Finds the mismatch of a predicate with this result. */
type Diagnose = (view: RowView, truth: Truth) => MismatchError | undefined;

function compileDiagnosis(
  predicate: Expression,
  compiler: Compiler,
  { isChange, fields }: CheckOptions,
): Diagnose {
  const operands = listInputs(predicate);
  const values = operands.map((operand) => compiler.value(operand));
  const isTime = comparesTimes(predicate);
  const isInferred = operands.length > 1 && operands[0].kind === 'call' && operands[0].name === 'AS_INTERVAL';
  const diagnose: Diagnose = (view, truth) => {
    const { key } = view.row;
    // The first operand is read as a duration because the second one is taken for one, so a mismatch there is the cause.
    if (isInferred) values[1](view);
    const [first, ...rest] = operands.map((operand, i): Found => ({ key, operand, value: values[i](view) }));
    if (isOverlap(predicate))
      return isChange && truth === false ? diagnoseOverlap([first, rest[0]], view) : undefined;
    // A value that has been found is equal to something, whatever else the list has.
    if (
      !isComparison(predicate) ||
      isNull(first.value) ||
      (truth === true && predicate.kind !== 'comparison')
    )
      return undefined;
    const others = (predicate.kind === 'element' ? toElements(rest[0], isTime, view) : rest).filter(
      ({ value }) => !isNull(value),
    );
    if (isTime) {
      view.budget.charge(TIME_STEPS * (1 + others.length));
      const found = [first, ...others].find(
        ({ operand, value }) => isUnchecked(operand) && toInstant(value) === undefined,
      );
      return found && others.length > 0 ? notTimeError(found) : undefined;
    }
    const other = others.find(({ value }) => typeName(value) !== typeName(first.value));
    if (other === undefined)
      return isChange && isEquality(predicate) ? diagnoseParts(first, others, view) : undefined;
    if (isKey(first.operand, fields)) return notKeyError(other);
    if (isKey(other.operand, fields)) return notKeyError(first);
    if (!isChange || !isEquality(predicate)) return undefined;
    return first.operand.kind === 'literal'
      ? unequalError(other, first.value)
      : unequalError(first, other.value);
  };
  return (view, truth) => {
    try {
      return diagnose(view, truth);
    } catch (error) {
      // An operand has a call with a mismatch, or a path through an array.
      if (error instanceof MismatchError) return error;
      throw error;
    }
  };
}

function diagnoseOverlap(arrays: readonly Found[], view: RowView): MismatchError | undefined {
  const [stored, given] = (arrays[0].operand.kind === 'literal' ? arrays.toReversed() : arrays).map((array) =>
    toElements(array, false, view).filter(({ value }) => !isNull(value)),
  );
  for (const element of stored) {
    const other = given.find(({ value }) => typeName(value) !== typeName(element.value));
    if (other !== undefined) return unequalError(element, other.value);
  }
  return undefined;
}

/** @param others of the type of the first */
function diagnoseParts(
  first: Found,
  others: readonly Found[],
  { budget }: RowView,
): MismatchError | undefined {
  const parse = ({ value }: Found): unknown => {
    if (!(value instanceof JsonText)) return null;
    budget.charge(PARSED_CHAR_STEPS * value.text.length);
    return JSON.parse(value.text);
  };
  const parsed = parse(first);
  const other = parsed === null ? undefined : others.find((one) => differsInType(parsed, parse(one)));
  return other && unequalPartError(first.operand.kind === 'literal' ? other : first);
}

/** Whether some path leads to values of different types, other than null. */
function differsInType(a: unknown, b: unknown): boolean {
  if (a === null || b === null) return false;
  if (typeof a !== typeof b || Array.isArray(a) !== Array.isArray(b)) return true;
  const members = b as Readonly<Record<string, unknown>>;
  return (
    typeof a === 'object' &&
    Object.entries(a).some(
      ([name, part]) => Object.hasOwn(members, name) && differsInType(part, members[name]),
    )
  );
}

/** The values that a predicate tests. */
function listInputs(predicate: Expression): readonly Expression[] {
  if (predicate.kind === 'quantifier') return [predicate.array];
  if (predicate.kind === 'in') {
    // The test reads no operand then, and a check is compiled too late to add fields to the view.
    if (predicate.items.length === 0) return [literal(predicate.at, null)];
    // One constant of each scalar type is enough.
    const items = new Map(
      predicate.items.map((item) => {
        const type = literalType(item);
        return [type === undefined || type === 'array' || type === 'object' ? item : type, item];
      }),
    );
    return [predicate.operand, ...items.values()];
  }
  const isOperator = isComparison(predicate) || predicate.kind === 'isNull' || predicate.kind === 'like';
  return isOperator || isOverlap(predicate) ? listOperands(predicate) : [predicate];
}

const SAMPLES: Readonly<Record<TypeName, Value>> = {
  missing: undefined,
  null: null,
  boolean: false,
  number: 0,
  string: '',
  array: new JsonText('[]'),
  object: new JsonText('{}'),
};

/** The elements of an array, or a sample of each of their types where nothing else matters. */
function toElements(array: Found, isTime: boolean, { budget }: RowView): readonly Found[] {
  if (!isArray(array.value)) return [];
  budget.charge(array.value.text.length);
  const values =
    isTime && isUnchecked(array.operand)
      ? listElements(array.value, budget)
      : Array.from(elementTypes(array.value), (type) => SAMPLES[type]);
  return values.map((value) => ({ ...array, value, isElement: true }));
}

function isComparison({ kind }: Expression): boolean {
  return kind === 'comparison' || kind === 'in' || kind === 'element';
}

export function isOverlap(
  part: Expression,
): part is Expression & { readonly kind: 'call'; readonly name: 'ARRAY_OVERLAP' } {
  return part.kind === 'call' && part.name === 'ARRAY_OVERLAP';
}

function isEquality(part: Expression): boolean {
  if (part.kind === 'comparison') return part.operator === '=' || part.operator === '<>';
  return isComparison(part) || isOverlap(part);
}

function comparesTimes(part: Expression): boolean {
  if (part.kind === 'element') return findElementCollation(part) === 'time';
  return isComparison(part) && listOperands(part).some((side) => findCollation(side) === 'time');
}

/** Whether the evaluation of a part can set `RowView.hasMismatch`. */
function mayNote(part: Expression): boolean {
  if (part.kind === 'call') return CALL_MISMATCHES.has(part.name) || OPERAND_MISMATCHES.has(part.name);
  if (part.kind === 'arithmetic' || part.kind === 'negate') return true;
  return comparesTimes(part) && listOperands(part).some(isUnchecked);
}

function searchesTimes(part: Expression): boolean {
  return part.kind === 'element' && isUnchecked(part.array) && comparesTimes(part);
}

/** The binder has checked the constants that a key is compared with. */
function comparesKey(part: Expression, fields: FieldList): boolean {
  const sides = isComparison(part) ? listOperands(part) : [];
  const others = sides.filter((side) => !isKey(side, fields));
  return others.length < sides.length && others.some(({ kind }) => kind !== 'literal');
}

function isKey(operand: Expression, { isJoined }: FieldList): boolean {
  if (operand.kind === 'path') return isJoined && operand.path[1] === '_key';
  return operand.kind === 'column' && operand.name === '_key';
}

/** Whether a condition can be true because two values are not equal. */
function acceptsUnequal(condition: Expression, isNegated: boolean): boolean {
  const operands = listOperands(condition);
  if (condition.kind === 'and' || condition.kind === 'or' || condition.kind === 'not')
    return operands.some((operand) => acceptsUnequal(operand, isNegated !== (condition.kind === 'not')));
  const isUnequal = condition.kind === 'comparison' && condition.operator === '<>';
  if (isEquality(condition) && isUnequal !== isNegated) return true;
  return operands.some((operand) => findExpression(operand, isEquality) !== undefined);
}
