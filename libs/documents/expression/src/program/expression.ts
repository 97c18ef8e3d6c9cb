import type { Collation, JsonPath } from '@holdfast/index';
import type { ArithmeticOperator } from '../value/arithmetic.ts';
import type { TypeName, Value } from '../value/value.ts';

/** The columns of a row besides its document. A member of the document with the same name is `_value._key`. */
export const COLUMNS = ['_key', '_revision', '_content_type', '_expires_at'] as const;

export type ColumnName = (typeof COLUMNS)[number];

/** The key with one character per byte, for UPDATE and DELETE: a key can be invalid UTF-8. Not available in statements. */
export const KEY_BYTES = 'key bytes';

/** A column that no statement can name: the id of the lease of a row, or NULL. */
export const LEASE_ID = 'lease id';

export type ComparisonOperator = '=' | '<>' | '<' | '<=' | '>' | '>=';

export type AggregateName = 'COUNT' | 'SUM' | 'AVG' | 'MIN' | 'MAX';

/** The step `[*]`. */
export const ALL_ELEMENTS = null;

/** A step of a path in a statement: a name, a position (from the end if it is negative), or all elements. */
export type Step = string | number | typeof ALL_ELEMENTS;

/** The variables of `UNNEST`. Those of quantifiers follow, by their depth. */
export const UnnestVariable = { element: 0, position: 1 } as const;

export const UNNEST_VARIABLES = 2;

/**
 * The types of values (ADR 0141). In JSON, a `time` is a string, a `decimal` is a number, a `duration` is the string of ISO 8601 that
 * documents and parameters have, and an `interval` is the number of milliseconds with which statements calculate.
 */
export const VALUE_TYPES = [
  'text',
  'number',
  'decimal',
  'boolean',
  'time',
  'duration',
  'interval',
  'array',
  'object',
] as const;

export type ValueType = (typeof VALUE_TYPES)[number];

/** The type of an expression, or that of its elements. Any expression can also be NULL. */
export type ExpressionType = ValueType | `${ValueType}[]`;

/** A bound expression: its names and types are resolved, and its parameters are literals. */
export type Expression = Operation & {
  /** The position in the statement, for errors. It is 0 in a decoded program. */
  readonly at: number;
  /** Undefined if it is unknown, or if it follows from the kind of the expression. A program has only the types that affect its results. */
  readonly type?: ExpressionType | undefined;
};

/** What all calls of a prepared statement have in common for one literal: see `placeholderLiteral`. */
export interface Placeholder {
  /** Among the values of a call. Undefined while the statement is being prepared. */
  readonly position?: number;
  readonly typeName: TypeName;
  /** The limit for the `valueSteps` of its values. */
  readonly stepsMax: number;
}

type Operation =
  | { readonly kind: 'literal'; readonly value: Value; readonly placeholder?: Placeholder }
  /** The time of the log entry that is being applied, in milliseconds since 1970. */
  | { readonly kind: 'now' }
  /** In a join, `table` is the position in FROM of the keyspace that a column or a field names. */
  | {
      readonly kind: 'column';
      readonly name: ColumnName | typeof KEY_BYTES | typeof LEASE_ID;
      readonly table?: number;
    }
  /** A field of the document; an empty path is the document itself. */
  | {
      readonly kind: 'path';
      readonly path: JsonPath;
      readonly table?: number;
    }
  /** The end of a path that a {@link JsonPath} cannot express, or a path in the value of a variable. */
  | {
      readonly kind: 'member';
      readonly operand: Expression;
      readonly steps: readonly Step[];
    }
  /** An element of an array, which a quantifier or `UNNEST` has named.  */
  | {
      readonly kind: 'variable';
      readonly variable: number;
      readonly name: string;
    }
  /** Whether a condition holds for any or for every element of an array. */
  | {
      readonly kind: 'quantifier';
      readonly isEvery: boolean;
      readonly variable: number;
      readonly name: string;
      readonly array: Expression;
      readonly condition: Expression;
    }
  /** Pairs of a condition and its result, and after them the result of `ELSE`, if there is one. */
  | { readonly kind: 'case'; readonly operands: readonly Expression[] }
  | { readonly kind: 'negate'; readonly operand: Expression }
  | {
      readonly kind: 'arithmetic';
      readonly operator: ArithmeticOperator;
      readonly left: Expression;
      readonly right: Expression;
    }
  | {
      readonly kind: 'comparison';
      readonly operator: ComparisonOperator;

      readonly left: Expression;
      readonly right: Expression;
    }
  | { readonly kind: 'and' | 'or'; readonly operands: readonly Expression[] }
  | { readonly kind: 'not'; readonly operand: Expression }
  /** With `missing`: true only for missing values, not for null. */
  | { readonly kind: 'isNull'; readonly operand: Expression; readonly missing: boolean }
  | {
      readonly kind: 'in';
      readonly operand: Expression;
      readonly items: readonly Expression[];
    }
  /** Whether an array contains the value. */
  | {
      readonly kind: 'element';
      readonly operand: Expression;
      readonly array: Expression;
    }
  | {
      readonly kind: 'like';
      readonly operand: Expression;
      readonly pattern: Expression;
      readonly escape: string;
    }
  | {
      readonly kind: 'call';
      readonly name: string;
      readonly operands: readonly Expression[];
    }
  | {
      readonly kind: 'aggregate';
      readonly name: AggregateName;
      readonly distinct: boolean;
      /** Undefined: `COUNT(*)`. */
      readonly operand: Expression | undefined;
    }
  /** A precomputed value of a group. Created by the planner only. */
  | { readonly kind: 'slot'; readonly slot: number };

export interface OrderItem<E = Expression> {
  readonly expression: E;
  readonly descending: boolean;
  /** Default: nulls first, or last when descending. */
  readonly nullsFirst: boolean;
}

export interface Assignment<E = Expression> {
  readonly path: JsonPath;
  readonly value: E;
}

export function literal(
  at: number,
  value: Value,
  type?: ExpressionType,
): Expression & { readonly kind: 'literal' } {
  return type === undefined ? { kind: 'literal', at, value } : { kind: 'literal', at, value, type };
}

/** The collation in which an expression is sorted or grouped, or compared with another one. */
export function findCollation(expression: Expression, other?: Expression): Collation {
  return expression.type === 'time' || other?.type === 'time' ? 'time' : 'binary';
}

/** The collation in which a value is searched among the elements of an array. */
export function findElementCollation({
  operand,
  array,
}: Expression & { readonly kind: 'element' }): Collation {
  return array.type === 'time[]' ? 'time' : findCollation(operand);
}

/**
 * Whether a value that is used as a time can be something else. A declared field can, in a row that is older than its schema.
 * The binder has checked constants, and a cast or a function gives a time or NULL.
 */
export function isUnchecked(part: Expression): boolean {
  const { kind, type } = part;
  if (kind === 'literal') return false;
  if (type === undefined || kind === 'path' || kind === 'member' || kind === 'variable') return true;
  // Beside a time, an undeclared alternative is taken for one.
  return type === 'time' && (kind === 'case' || (kind === 'call' && part.name === 'COALESCE'));
}

/** `x` for `x::timestamptz`. In the collation `time`, both have the same order. */
export function withoutTimeCast(expression: Expression): Expression {
  return expression.kind === 'call' && expression.name === 'TIMESTAMPTZ'
    ? expression.operands[0]
    : expression;
}
