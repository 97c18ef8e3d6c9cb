import type { Expression, OrderItem } from '@holdfast/expression';
import type { IndexDefinition } from '@holdfast/index';
import type { KeyInterval } from '@holdfast/io';
import type { KeyStatistics } from './statistics.ts';

/** An index that is complete at the revision of the query. */
export interface UsableIndex extends IndexDefinition {
  readonly id: number;
  readonly name: string;
  readonly statistics: KeyStatistics;
}

/** The information about a keyspace that one partition uses for planning. */
export interface PlanningContext {
  readonly rows: KeyStatistics;
  readonly indexes: readonly UsableIndex[];
}

export interface Estimated {
  /** Estimated number of rows that are read. */
  readonly rows: number;
  /** The unit is the cost of one row in a scan in key order. */
  readonly cost: number;
  /** Set if it can end before it has read all its rows: the cost when it does not. */
  readonly wholeCost?: number;
  /** Set for the chosen path, if the choice depends on how soon a path finds enough rows. */
  readonly trial?: Trial;
}

/** No statistics tell where in an order the matching rows are, so the first page tries it out (ADR 0040). */
export interface Trial {
  /** Paths that end as soon as they have enough rows, the most promising one first. */
  readonly paths: readonly AccessPath[];
  /** The path that is cheapest if none of them ends early. */
  readonly fallback: AccessPath;
  /** Entries and rows that each path can read in the first round, and that all of them together can read. */
  readonly readsFirst: number;
  readonly readsMax: number;
}

export interface ReadOrder {
  readonly reverse: boolean;
  /** The number of leading ORDER BY items by which the rows are sorted. */
  readonly sortedItems: number;
  /** Whether the rows need no further sorting, not even those with equal values. */
  readonly isWhole: boolean;
}

export interface KeyPath extends Estimated {
  readonly kind: 'keys';
  readonly spans: readonly KeyInterval[];
  readonly order: ReadOrder;
}

export interface IndexPath extends Estimated {
  readonly kind: 'index';
  readonly index: UsableIndex;
  /** Intervals of entry keys. */
  readonly spans: readonly KeyInterval[];
  readonly order: ReadOrder;
  /** With NULLS FIRST or NULLS LAST against the order of the index: the spans in two parts, which are read one after the other. */
  readonly passes: readonly (readonly KeyInterval[])[] | undefined;
  /** The spans also have entries of rows that do not exist for the caller: only those of rows with these keys count. */
  readonly among: readonly KeyInterval[] | undefined;
  /** Whether the entries contain all fields of the statement. */
  readonly covering: boolean;
  /** Whether a row can have several entries in the spans. */
  readonly repeats: boolean;
  /** Names the fields, and the searches for elements, by which it narrows the rows. */
  readonly searched: readonly string[];
  /** Tells apart the paths that search one index for different elements. */
  readonly search: string;
  /**
   * The beginnings of the entries: the space, and a value for each leading field that is compared with single values. The entries
   * after each of them are in the same order, and are merged if that order is needed. Empty when they cannot be merged.
   */
  readonly prefixes: readonly Uint8Array[];
  /** Whether the prefixes cover all fields, so that the merged entries are sorted by the keys of their rows. */
  readonly isSortedByKey: boolean;
}

/** Rows with entries in both indexes. */
export interface IntersectionPath extends Estimated {
  readonly kind: 'intersection';
  readonly parts: readonly [IndexPath, IndexPath];
}

/** One path for each operand of an OR. A row that several operands match belongs to the first one. */
export interface UnionPath extends Estimated {
  readonly kind: 'union';
  /** Which of the conjuncts with an OR it is, from 0. */
  readonly number: number;
  readonly branches: readonly { readonly path: KeyPath | IndexPath; readonly condition: Expression }[];
}

export type AccessPath = KeyPath | IndexPath | IntersectionPath | UnionPath;

/** The input of the choice. */
export interface Wanted {
  readonly where: Expression | undefined;
  readonly orderBy: readonly OrderItem[];
  /** The rows are needed in the order of their keys: the statement has neither ORDER BY nor groups. */
  readonly isInKeyOrder: boolean;
  /** The number of rows that is sufficient if they are in order; undefined = all. */
  readonly rowsMax: number | undefined;
  /** The fields of the statement as text; undefined when it needs more of a row than its key and fields. */
  readonly fields: ReadonlySet<string> | undefined;
  /** Only rows with these keys exist for the caller, and no others are read; undefined = all. */
  readonly keys: readonly KeyInterval[] | undefined;
  /** The name of an index for which the condition was made. A range that has it searches it, whatever its statistics say. */
  readonly index?: string | undefined;
}
