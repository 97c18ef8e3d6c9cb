import type {
  AggregateName,
  ArithmeticOperator,
  Assignment,
  CastType,
  ColumnName,
  ComparisonOperator,
  Expression,
  OrderItem,
  Step,
  Update,
  Value,
} from '@holdfast/expression';
import type { JsonPath } from '@holdfast/index';
import type { Token } from './token.ts';

// The parser produces statements of `Syntax`, which depend on the text alone. The binder turns them into statements of `Expression`.

/** A type after `::` or in `CAST`. */
export type WrittenType = CastType | 'DOUBLE' | 'TIMESTAMPTZ' | 'DATE' | 'INTERVAL';

/** An expression as it is written, with its names resolved. The kinds that an `Expression` has too are described there. */
export type Syntax = { readonly at: number } & (
  | { readonly kind: 'literal'; readonly value: Value }
  | { readonly kind: 'parameter'; readonly number: number }
  | ({ readonly kind: 'column'; readonly name: ColumnName } & Reference)
  | ({ readonly kind: 'path'; readonly path: JsonPath } & Reference)
  | ({ readonly kind: 'variable'; readonly variable: number; readonly name: string } & Pick<
      Reference,
      'isExplicit'
    >)
  | { readonly kind: 'member'; readonly operand: Syntax; readonly steps: readonly Step[] }
  | ({ readonly kind: 'quantifier'; readonly name: string; readonly condition: Syntax } & Quantified)
  /** `x > ALL(array)`. */
  | ({
      readonly kind: 'quantifiedComparison';
      readonly operator: ComparisonOperator;
      readonly left: Syntax;
    } & Quantified)
  /** A row is `(a, b)`. */
  | { readonly kind: 'and' | 'or' | 'case' | 'row'; readonly operands: readonly Syntax[] }
  | { readonly kind: 'negate' | 'not'; readonly operand: Syntax }
  | {
      readonly kind: 'arithmetic';
      readonly operator: ArithmeticOperator;
      readonly left: Syntax;
      readonly right: Syntax;
    }
  | {
      readonly kind: 'comparison';
      readonly operator: ComparisonOperator;
      readonly left: Syntax;
      readonly right: Syntax;
    }
  | { readonly kind: 'between'; readonly operand: Syntax; readonly low: Syntax; readonly high: Syntax }
  | { readonly kind: 'isNull'; readonly operand: Syntax; readonly missing: boolean }
  | { readonly kind: 'in'; readonly operand: Syntax; readonly items: readonly Syntax[] }
  | { readonly kind: 'element'; readonly operand: Syntax; readonly array: Syntax }
  | {
      readonly kind: 'like';
      readonly operand: Syntax;
      readonly pattern: Syntax;
      readonly escape: Syntax;
      readonly ignoresCase: boolean;
    }
  | { readonly kind: 'cast'; readonly operand: Syntax; readonly target: WrittenType }
  | { readonly kind: 'call'; readonly name: string; readonly operands: readonly Syntax[] }
  | {
      readonly kind: 'aggregate';
      readonly name: AggregateName;
      readonly distinct: boolean;
      readonly operand: Syntax | undefined;
      readonly filter: Syntax | undefined;
    }
  /** A value that is written into a document, and may be a number whose spelling is kept, such as `1.10`. */
  | { readonly kind: 'spelled'; readonly operand: Syntax; readonly tokens: readonly Token[] }
  | Subquery
);

interface Reference {
  /** Undefined for the columns of `*`, and without FROM. */
  readonly keyspace?: string | undefined;
  readonly table?: number | undefined;
  /** The name of its keyspace, if it begins with that. It is then a column of the row even if the schema declares such a field. */
  readonly qualifier?: string | undefined;
  /** It is written from `_value`, so the schema need not declare it. */
  readonly isExplicit?: boolean;
}

interface Quantified {
  /** `ANY`, `SOME`, `ALL` or `EVERY`. */
  readonly word: string;
  readonly variable: number;
  readonly array: Syntax;
}

/** A number of rows, which a parameter can give. */
type Count<E> = [E] extends [Expression] ? number : E;

/** `SELECT *`. */
export const EVERYTHING = [
  { name: '_key', expression: { kind: 'column', at: 0, name: '_key' } },
  { name: '_value', expression: { kind: 'path', at: 0, path: [] } },
] as const;

export interface SelectItem<E = Expression> {
  readonly expression: E;
  /** Name of the member in the result. */
  readonly name: string;
  /** The item is the new value of an assignment, and has the form of `compileAssignment`. Created by the planner only. */
  readonly isAssigned?: true | undefined;
}

export interface SelectStatement<E = Expression> {
  readonly kind: 'select';
  readonly keyspace: string;
  /** Each row is joined with each element of this array. */
  readonly unnest?: { readonly array: E; readonly name: string } | undefined;
  readonly distinct: boolean;
  /** Of the rows that are equal in these, only the first one is returned. */
  readonly distinctOn?: readonly E[] | undefined;
  /** Undefined: `*`, which is the key and the document. */
  readonly items: readonly SelectItem<E>[] | undefined;
  readonly where: E | undefined;
  readonly groupBy: readonly E[];
  readonly having: E | undefined;
  readonly orderBy: readonly OrderItem<E>[];
  readonly limit: Count<E> | undefined;
  readonly offset: Count<E>;
}

export interface JoinedKeyspace<E = Expression> {
  readonly kind: 'keyspace';
  readonly at: number;
  /** The alias, or else the name of the keyspace. */
  readonly name: string;
  readonly keyspace: string;
  /** `LEFT JOIN`. */
  readonly isOptional: boolean;
  readonly on: E | undefined;
}

export interface JoinedUnnest<E = Expression> {
  readonly kind: 'unnest';
  readonly at: number;
  /** The name of the element. */
  readonly name: string;
  readonly array: E;
}

/** An item of FROM. */
export type JoinedTable<E = Expression> = JoinedKeyspace<E> | JoinedUnnest<E>;

/** A SELECT over several keyspaces, or over none. No range has its rows, so the coordinator computes them. */
export interface JoinStatement<E = Expression> extends Omit<
  SelectStatement<E>,
  'kind' | 'keyspace' | 'unnest' | 'items'
> {
  readonly kind: 'join';
  readonly tables: readonly JoinedTable<E>[];
  readonly items: readonly SelectItem<E>[];
}

/** What selects the rows of an UPDATE or DELETE, and what it returns. */
export interface ChangeClauses<E = Expression> {
  readonly where: E;
  /** Empty without a limit. */
  readonly orderBy: readonly OrderItem<E>[];
  readonly limit: Count<E> | undefined;
  readonly returning: readonly SelectItem<E>[] | undefined;
}

export interface UpdateStatement<E = Expression> extends ChangeClauses<E> {
  readonly kind: 'update';
  readonly keyspace: string;
  readonly assignments: readonly Assignment<E>[];
  /** The members that `REMOVE` names. */
  readonly removals: readonly JsonPath[];
}

export interface DeleteStatement<E = Expression> extends ChangeClauses<E> {
  readonly kind: 'delete';
  readonly keyspace: string;
}

/** A row of `VALUES`. Its document is an empty object after these assignments. */
export interface InsertedRow<E = Expression> {
  readonly key: E;
  readonly assignments: readonly Assignment<E>[];
  /** In milliseconds. Undefined: the default of the keyspace. */
  readonly ttlMs?: number | 'never' | undefined;
}

/** `ON CONFLICT (fields) WHERE …`, which names unique indexes. */
export interface UniqueTarget<E = Expression> {
  readonly at: number;
  readonly fields: readonly E[];
  readonly where: E | undefined;
}

export interface InsertStatement<E = Expression> {
  readonly kind: 'insert';
  readonly keyspace: string;
  /** With a `source`: none before it has run. */
  readonly rows: readonly InsertedRow<E>[];
  readonly source?: InsertSource | undefined;
  /** What happens to a row with a conflict of the `target`. Any other conflict fails. */
  readonly onConflict: 'fail' | 'skip' | Update<E>;
  /** `any`: the key and all unique indexes. */
  readonly target: 'key' | 'any' | UniqueTarget<E>;
  readonly returning: readonly SelectItem<E>[] | undefined;
}

export type ChangeStatement<E = Expression> = InsertStatement<E> | UpdateStatement<E> | DeleteStatement<E>;

export type Statement<E = Expression> = SelectStatement<E> | JoinStatement<E> | ChangeStatement<E>;

/** A statement, and the subqueries that have to run before it can be planned. Those inside of them are their own. */
export interface QueryBlock {
  readonly statement: Statement<Syntax>;
  readonly subqueries: readonly Subquery[];
}

/** A SELECT in parentheses. It cannot use the rows of the statement around it. */
export interface Subquery extends QueryBlock {
  readonly kind: 'subquery';
  readonly at: number;
  readonly statement: SelectStatement<Syntax> | JoinStatement<Syntax>;
  /** What is needed of its rows: the only one, the distinct values of all, or whether there is one. */
  readonly use: 'value' | 'values' | 'exists';
}

/** The query of `INSERT … SELECT`. The coordinator runs it as a statement of its own. */
export interface InsertSource {
  readonly at: number;
  readonly query: ParsedQuery;
  /** What each of its columns becomes. */
  readonly columns: readonly (JsonPath | '_key' | '_expires_at')[];
}

/** The sets and lists include what its subqueries name. */
export interface ParsedQuery extends QueryBlock {
  readonly text: string;
  /** `plan` for `EXPLAIN`; `analyze` also runs the statement. */
  readonly explain: 'no' | 'plan' | 'analyze';
  /** The numbers of the parameters that it uses. */
  readonly parameters: ReadonlySet<number>;
  readonly rowColumns: ReadonlySet<ColumnName>;
  /** Outside of its subqueries. */
  readonly hasAggregates: boolean;
  /** The fields that it sets, inserts or removes. */
  readonly targets: readonly Syntax[];
  /** Each once. The target of a change is the first. */
  readonly keyspaces: readonly string[];
}
