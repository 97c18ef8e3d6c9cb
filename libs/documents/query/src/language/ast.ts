import type { JsonPath } from '@holdfast/index';
import type { Value } from '../value/value.ts';

/** The columns of a row besides its document. A member of the document with the same name is `_value._key`. */
export const COLUMNS = ['_key', '_revision', '_content_type', '_expires_at'] as const;
export type ColumnName = (typeof COLUMNS)[number];
/** The key with one character per byte, for UPDATE and DELETE: a key can be invalid UTF-8. Not available in statements. */
export const KEY_BYTES = 'key bytes';
/** A column that no statement can name: the id of the lease of a row, or NULL. */
export const LEASE_ID = 'lease id';

export type ComparisonOperator = '=' | '<>' | '<' | '<=' | '>' | '>=';
export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%' | '||';
export type AggregateName = 'COUNT' | 'SUM' | 'AVG' | 'MIN' | 'MAX';

/** The step `[*]`. */
export const ALL_ELEMENTS = null;
/** A step of a path in a statement: a name, a position (from the end if it is negative), or all elements. */
export type Step = string | number | typeof ALL_ELEMENTS;

/** The variables of `UNNEST`. Those of quantifiers follow, by their depth. */
export const UnnestVariable = { element: 0, position: 1 } as const;
export const UNNEST_VARIABLES = 2;

/** `at` is the position in the statement. Parameters are already replaced by literals. */
export type Expression =
  /** `isTime`: it is the result of a function such as `NOW()`, and not merely a string that looks like a time. */
  | {
      readonly kind: 'literal';
      readonly at: number;
      readonly value: Value;
      readonly isTime?: true;
      /** It comes from a subquery whose column has the binary collation. */
      readonly isBinary?: true;
    }
  /** In a join, `table` is the position in FROM of the keyspace that a column or a field names. */
  | {
      readonly kind: 'column';
      readonly at: number;
      readonly name: ColumnName | typeof KEY_BYTES | typeof LEASE_ID;
      readonly table?: number;
    }
  /** A field of the document; an empty path is the document itself. */
  | {
      readonly kind: 'path';
      readonly at: number;
      readonly path: JsonPath;
      readonly table?: number;
      /** `COLLATE BINARY`: its strings are text, even if they look like times. */
      readonly isBinary?: true;
    }
  /** The end of a path that a {@link JsonPath} cannot express, or a path in the value of a variable. */
  | {
      readonly kind: 'member';
      readonly at: number;
      readonly operand: Expression;
      readonly steps: readonly Step[];
    }
  /** An element of an array, which a quantifier or `UNNEST` has named. It inherits the collation of the array. */
  | {
      readonly kind: 'variable';
      readonly at: number;
      readonly variable: number;
      readonly name: string;
      readonly isBinary?: true;
    }
  /** Whether a condition holds for any or for every element of an array. */
  | {
      readonly kind: 'quantifier';
      readonly at: number;
      readonly isEvery: boolean;
      readonly variable: number;
      readonly name: string;
      readonly array: Expression;
      readonly condition: Expression;
    }
  /** Pairs of a condition and its result, and after them the result of `ELSE`, if there is one. */
  | { readonly kind: 'case'; readonly at: number; readonly operands: readonly Expression[] }
  | { readonly kind: 'negate'; readonly at: number; readonly operand: Expression }
  | {
      readonly kind: 'arithmetic';
      readonly at: number;
      readonly operator: ArithmeticOperator;
      readonly left: Expression;
      readonly right: Expression;
    }
  | {
      readonly kind: 'comparison';
      readonly at: number;
      readonly operator: ComparisonOperator;
      /** Both sides are read as times, and any other value is NULL. */
      readonly byInstants?: true;
      readonly left: Expression;
      readonly right: Expression;
    }
  | { readonly kind: 'and' | 'or'; readonly at: number; readonly operands: readonly Expression[] }
  | { readonly kind: 'not'; readonly at: number; readonly operand: Expression }
  /** With `missing`: true only for missing values, not for null. */
  | { readonly kind: 'isNull'; readonly at: number; readonly operand: Expression; readonly missing: boolean }
  | {
      readonly kind: 'in';
      readonly at: number;
      readonly operand: Expression;
      readonly items: readonly Expression[];
    }
  /** Whether an array contains the value. */
  | {
      readonly kind: 'element';
      readonly at: number;
      readonly operand: Expression;
      readonly array: Expression;
    }
  | {
      readonly kind: 'like';
      readonly at: number;
      readonly operand: Expression;
      readonly pattern: Expression;
      readonly escape: string;
    }
  | {
      readonly kind: 'call';
      readonly at: number;
      readonly name: string;
      readonly operands: readonly Expression[];
    }
  | {
      readonly kind: 'aggregate';
      readonly at: number;
      readonly name: AggregateName;
      readonly distinct: boolean;
      /** Undefined: `COUNT(*)`. */
      readonly operand: Expression | undefined;
    }
  /** A precomputed value of a group. Created by the planner only. */
  | { readonly kind: 'slot'; readonly at: number; readonly slot: number; readonly isBinary?: true };

export interface SelectItem {
  readonly expression: Expression;
  /** Name of the member in the result. */
  readonly name: string;
  /** The item is the new value of an assignment, and has the form of `compileAssignment`. Created by the planner only. */
  readonly isAssigned?: true;
}

/** `SELECT *`. */
export const EVERYTHING: readonly SelectItem[] = [
  { name: '_key', expression: { kind: 'column', at: 0, name: '_key' } },
  { name: '_value', expression: { kind: 'path', at: 0, path: [] } },
];

export interface OrderItem {
  readonly expression: Expression;
  readonly descending: boolean;
  /** Default: nulls first, or last when descending. */
  readonly nullsFirst: boolean;
}

export interface SelectStatement {
  readonly kind: 'select';
  readonly keyspace: string;
  /** Each row is joined with each element of this array. */
  readonly unnest?: { readonly array: Expression; readonly name: string } | undefined;
  readonly distinct: boolean;
  /** Of the rows that are equal in these, only the first one is returned. */
  readonly distinctOn?: readonly Expression[] | undefined;
  /** Undefined: `*`, which is the key and the document. */
  readonly items: readonly SelectItem[] | undefined;
  readonly where: Expression | undefined;
  readonly groupBy: readonly Expression[];
  readonly having: Expression | undefined;
  readonly orderBy: readonly OrderItem[];
  readonly limit: number | undefined;
  readonly offset: number;
}

export interface JoinedKeyspace {
  readonly kind: 'keyspace';
  readonly at: number;
  /** The alias, or else the name of the keyspace. */
  readonly name: string;
  readonly keyspace: string;
  /** `LEFT JOIN`. */
  readonly isOptional: boolean;
  readonly on: Expression | undefined;
}

export interface JoinedUnnest {
  readonly kind: 'unnest';
  readonly at: number;
  /** The name of the element. */
  readonly name: string;
  readonly array: Expression;
}

/** An item of FROM. */
export type JoinedTable = JoinedKeyspace | JoinedUnnest;

/** A SELECT over several keyspaces, or over none. No range has its rows, so the coordinator computes them. */
export interface JoinStatement extends Omit<SelectStatement, 'kind' | 'keyspace' | 'unnest' | 'items'> {
  readonly kind: 'join';
  readonly tables: readonly JoinedTable[];
  readonly items: readonly SelectItem[];
}

/** A SELECT in parentheses. It cannot use the rows of the statement around it. */
export interface Subquery {
  /** What is needed of its rows: the only one, the distinct values of all, or whether there is one. */
  readonly use: 'value' | 'values' | 'exists';
  /** Its text is `[at, end)` of the statement. */
  readonly at: number;
  readonly end: number;
}

export interface Assignment {
  readonly path: JsonPath;
  readonly value: Expression;
}

/** What selects the rows of an UPDATE or DELETE, and what it returns. */
export interface ChangeClauses {
  readonly where: Expression;
  /** Empty without a limit. */
  readonly orderBy: readonly OrderItem[];
  readonly limit: number | undefined;
  readonly returning: readonly SelectItem[] | undefined;
}

export interface UpdateStatement extends ChangeClauses {
  readonly kind: 'update';
  readonly keyspace: string;
  readonly assignments: readonly Assignment[];
  /** The members that `REMOVE` names. */
  readonly removals: readonly JsonPath[];
}

export interface DeleteStatement extends ChangeClauses {
  readonly kind: 'delete';
  readonly keyspace: string;
}

/** A row of `VALUES`. Its document is an empty object after these assignments. */
export interface InsertedRow {
  readonly key: Expression;
  readonly assignments: readonly Assignment[];
}

/** `ON CONFLICT DO UPDATE`. The variable of `UNNEST` stands for the proposed row. */
export interface ConflictUpdate extends Pick<UpdateStatement, 'assignments' | 'removals'> {
  readonly where: Expression | undefined;
}

/** The query of `INSERT … SELECT`. The coordinator runs it as a statement of its own. */
export interface InsertSource extends Pick<Subquery, 'at' | 'end'> {
  /** What each of its columns becomes. */
  readonly columns: readonly (JsonPath | '_key')[];
}

export interface InsertStatement {
  readonly kind: 'insert';
  readonly keyspace: string;
  /** With a `source`: only their keys, and none before it has run. */
  readonly rows: readonly InsertedRow[];
  readonly source?: InsertSource | undefined;
  /** What happens to a row whose key has a value. */
  readonly onConflict: 'fail' | 'skip' | ConflictUpdate;
  readonly returning: readonly SelectItem[] | undefined;
}

export type ChangeStatement = InsertStatement | UpdateStatement | DeleteStatement;

export type Statement = SelectStatement | ChangeStatement;

/** A field that a statement expects in stored rows. */
export interface NamedField {
  readonly keyspace: string;
  readonly steps: readonly Step[];
  readonly at: number;
}

export interface ParsedQuery {
  /** The number of the first given parameter that the statement does not use. */
  readonly unusedParameter?: number | undefined;
  /** `plan` for `EXPLAIN`; `analyze` also runs the statement. */
  readonly explain: 'no' | 'plan' | 'analyze';
  readonly statement: Statement | JoinStatement;
  /** Those that have to run before the statement can be planned. */
  readonly subqueries: readonly Subquery[];
  /** The columns of rows that it names, also in its subqueries. */
  readonly rowColumns: ReadonlySet<ColumnName>;
  /** The fields that it reads or removes, also in its subqueries. */
  readonly fields: readonly NamedField[];
  /** The keyspaces in FROM of a SELECT and of those subqueries, each once. */
  readonly keyspaces: readonly string[];
}
