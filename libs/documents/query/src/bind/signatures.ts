import { type Expression, type ExpressionType, isNullLiteral } from '@holdfast/expression';
import type { WrittenType } from '../language/ast.ts';
import { affectsResults, type Family, toArrayType, toFamily, typeOf } from './types.ts';

/** The types of a function or an aggregate. */
interface Signature {
  /** For each operand, the families that it can have. Any other operand can have all. */
  readonly operands: readonly (readonly Family[])[];
  /** `first` is the type of the first operand. */
  readonly result: ExpressionType | 'first';
}

function signature(
  result: Signature['result'],
  ...operands: readonly (Family | readonly Family[])[]
): Signature {
  return { result, operands: operands.map((families) => [families].flat()) };
}

const SUMMED: readonly Family[] = ['number', 'interval'];

/** By name. `COALESCE`, `CAST` and `JSON_ARRAY` have rules of their own. */
export const SIGNATURES: Readonly<Partial<Record<string, Signature>>> = {
  COUNT: signature('number'),
  SUM: signature('first', SUMMED),
  AVG: signature('first', SUMMED),
  MIN: signature('first'),
  MAX: signature('first'),
  ABS: signature('first', SUMMED),
  CEIL: signature('first', 'number'),
  FLOOR: signature('first', 'number'),
  ROUND: signature('first', 'number', 'number'),
  LOWER: signature('text', 'text'),
  UPPER: signature('text', 'text'),
  CASEFOLD: signature('text', 'text'),
  TRIM: signature('text', 'text'),
  REPLACE: signature('text', 'text', 'text', 'text'),
  SPLIT_PART: signature('text', 'text', 'text', 'number'),
  SUBSTRING: signature('text', 'text', 'number', 'number'),
  LENGTH: signature('number', ['text', 'array']),
  CRC32: signature('number', 'text'),
  TYPE: signature('text'),
  JSON_OBJECT: signature('object'),
  ARRAY_APPEND: signature('first', 'array'),
  ARRAY_REMOVE: signature('first', 'array'),
  ARRAY_SUM: signature('number', 'array'),
  ARRAY_OVERLAP: signature('boolean', 'array', 'array'),
  TIME: signature('time', 'number'),
  TIME_MS: signature('number', ['time', 'text']),
  TIMESTAMPTZ: signature('time', ['time', 'text']),
  DATE: signature('time', ['time', 'text']),
  DATE_TRUNC: signature('time', 'text', 'time'),
  DATE_PART: signature('number', 'text', ['time', 'interval']),
  TIME_ADD: signature('time', 'time', 'interval'),
  TIME_ADD_MONTHS: signature('time', 'time', 'number'),
  TIME_DIFFERENCE: signature('interval', 'time', 'time'),
  LOCAL_TIME: signature('time', 'time'),
  FROM_LOCAL_TIME: signature('time', ['time', 'text']),
  DURATION: signature('duration', 'interval'),
};

const TO_SCALAR: readonly Family[] = ['number', 'text', 'boolean'];

/** The families from which a cast converts, or undefined for all, and the type of its result. */
export const CASTS: Readonly<
  Record<WrittenType, readonly [from: readonly Family[] | undefined, to: ExpressionType]>
> = {
  INTEGER: [TO_SCALAR, 'number'],
  NUMERIC: [['number', 'text'], 'decimal'],
  DOUBLE: [['number', 'text'], 'number'],
  BOOLEAN: [TO_SCALAR, 'boolean'],
  TEXT: [undefined, 'text'],
  TIMESTAMPTZ: [['time', 'text'], 'time'],
  DATE: [['time', 'text'], 'time'],
  INTERVAL: [['interval', 'text'], 'interval'],
};

/** Whether the elements of `[…]` are durations, of which some are computed. The type of the array then says what its numbers mean. */
export function isIntervalList(elements: readonly Expression[]): boolean {
  return (
    elements.some(({ type }) => type === 'interval') &&
    elements.every((one) => isNullLiteral(one) || toFamily(one.type) === 'interval')
  );
}

/** The type of the result of a function or an aggregate, whose operands have been checked. */
export function findResultType(name: string, operands: readonly Expression[]): ExpressionType | undefined {
  const types = operands.map(typeOf);
  const [first] = types;
  if (name === 'JSON_ARRAY' && isIntervalList(operands)) return 'interval[]';
  if (name === 'JSON_ARRAY')
    return toArrayType(
      types.includes('time')
        ? 'time'
        : types.every((one) => toFamily(one) === toFamily(first))
          ? (types.find(affectsResults) ?? toFamily(first))
          : undefined,
    );
  if (name === 'ARRAY_SUM' && first === 'decimal[]') return 'decimal';
  // A quotient is a double.
  if (name === 'AVG' && first === 'decimal') return 'number';
  const result = SIGNATURES[name]?.result;
  return result === 'first' ? first : result;
}
