import type { IndexFields } from '@holdfast/index';
import type { KeyInterval } from '@holdfast/io';
import type { Expression, OrderItem } from '../language/ast.ts';
import { constraintsOf } from './constraints.ts';
import { ENTRY_COST, keySortCost, ROW_LOOKUP_COST, singlePaths } from './single-paths.ts';
import { type KeyStatistics, UNKNOWN } from './statistics.ts';

/** An index that is complete at the revision of the query. */
export interface UsableIndex {
  readonly id: number;
  readonly name: string;
  readonly fields: IndexFields;
  readonly statistics: KeyStatistics;
}

/** The information about a keyspace that one place uses for planning. */
export interface Surroundings {
  readonly rows: KeyStatistics;
  readonly indexes: readonly UsableIndex[];
}

interface Estimated {
  /** Estimated number of rows that are read. */
  readonly rows: number;
  /** The unit is the cost of one row in a scan in key order. */
  readonly cost: number;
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
  /** Whether the entries contain all fields of the statement. */
  readonly covering: boolean;
  /** Whether a row can have several entries in the spans. */
  readonly repeats: boolean;
  /**
   * The bytes that all entries of the spans begin with: the space and the fields that are compared with one value. Undefined
   * when there are several such beginnings.
   */
  readonly prefix: Uint8Array | undefined;
  /** Whether all fields have one value, so that the entries are sorted by the keys of their rows. */
  readonly isSortedByKey: boolean;
}

/** Rows with entries in both indexes. */
interface IntersectionPath extends Estimated {
  readonly kind: 'intersection';
  readonly parts: readonly [IndexPath, IndexPath];
}

/** One path for each operand of an OR. A row that several operands match belongs to the first one. */
interface UnionPath extends Estimated {
  readonly kind: 'union';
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
}

/** Maximum number of keys in memory for an intersection of two indexes. */
export const INTERSECTION_KEYS_MAX = 20_000;

/** Maximum number of operands of an OR that get a path each: every one is planned with every index. */
const UNION_BRANCHES_MAX = 128;

/**
 * Chooses the path with the lowest cost.
 *
 * @param name the path of an earlier page, which is used again whatever the current statistics are
 * @returns undefined when that path is no longer available
 */
export function chooseAccess(
  wanted: Wanted,
  surroundings: Surroundings,
  name?: string,
): AccessPath | undefined {
  const known = wanted.keys === undefined ? surroundings : withoutStatistics(surroundings);
  const single = singlePaths(wanted, constraintsOf(wanted.where), known);
  const candidates: readonly AccessPath[] = [
    ...single,
    ...intersections(wanted, single, known),
    ...unions(wanted, known),
  ];
  if (name !== undefined) return candidates.find((path) => nameOfAccess(path) === name);
  return candidates.reduce((best, path) => (path.cost < best.cost ? path : best));
}

/** The path that needs no index. */
export function keyAccess(wanted: Wanted): KeyPath {
  return singlePaths(wanted, constraintsOf(wanted.where), { rows: UNKNOWN, indexes: [] })[0] as KeyPath;
}

/** For a caller with access to some keys only, the choice must not depend on other rows. */
function withoutStatistics({ indexes }: Surroundings): Surroundings {
  return { rows: UNKNOWN, indexes: indexes.map((index) => ({ ...index, statistics: UNKNOWN })) };
}

/** A unique name for each path of one statement. */
export function nameOfAccess(path: AccessPath): string {
  switch (path.kind) {
    case 'keys':
      return 'keys';
    case 'index':
      return `${path.index.id}${path.repeats ? `.${path.spans[0]?.start[0]}` : ''}`;
    case 'intersection':
      return path.parts.map(nameOfAccess).join('&');
    case 'union':
      return path.branches.map((branch) => nameOfAccess(branch.path)).join('|');
  }
}

/** The two most selective indexes, if both return many rows and the keys of the first fit into memory. */
function intersections(
  wanted: Wanted,
  paths: readonly (KeyPath | IndexPath)[],
  { rows }: Surroundings,
): readonly IntersectionPath[] {
  const indexes = paths.filter((path) => path.kind === 'index').toSorted((a, b) => a.rows - b.rows);
  const [first, ...others] = indexes.filter((path) => path.rows < rows.count);
  const second = others.find(({ index }) => index.id !== first.index.id);
  if (second === undefined || first.rows > INTERSECTION_KEYS_MAX) return [];
  const found = (first.rows * second.rows) / Math.max(1, rows.count);
  const entries = first.rows + second.rows;
  const cost = entries * ENTRY_COST + found * ROW_LOOKUP_COST + keySortCost(wanted, entries, found);
  return [{ kind: 'intersection', parts: [first, second], rows: found, cost }];
}

function unions(wanted: Wanted, surroundings: Surroundings): readonly UnionPath[] {
  const { where } = wanted;
  if (where?.kind !== 'or' || where.operands.length > UNION_BRANCHES_MAX || wanted.orderBy.length > 0)
    return [];
  const branches = where.operands.map((condition) => {
    // Every page reads all entries of every branch, whatever the limit is.
    const whole = wanted.isInKeyOrder ? { isInKeyOrder: false, rowsMax: undefined } : {};
    const paths = singlePaths(
      { ...wanted, ...whole, where: condition },
      constraintsOf(condition),
      surroundings,
    );
    return { condition, path: paths.reduce((best, path) => (path.cost < best.cost ? path : best)) };
  });
  const total = (of: (path: Estimated) => number): number =>
    branches.reduce((sum, { path }) => sum + of(path), 0);
  const rows = total((path) => path.rows);
  return [
    { kind: 'union', branches, rows, cost: total(({ cost }) => cost) + keySortCost(wanted, rows, rows) },
  ];
}
