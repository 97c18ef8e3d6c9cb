import type { Expression } from '@holdfast/expression';
import {
  type IndexDefinition,
  isCutInGlobalIndex,
  isOneValue,
  joinSpans,
  toGlobalSpans,
  toUniqueKey,
} from '@holdfast/index';
import { type KeyInterval, keySuccessor } from '@holdfast/io';
import { type Constraints, deriveConstraints, findSpans, implies, isEmpty } from './constraints.ts';
import { formatElementsName } from './indexed-expression.ts';
import { PlanningBudget, singlePaths } from './single-paths.ts';
import { UNKNOWN } from './statistics.ts';

/** Most rows that a statement finds by a global or unique index. With more, it asks every range, since most of them have some. */
export const GLOBAL_ROWS_MAX = 256;

/** A complete index that has rows in a keyspace of its own, whose values are the keys of the indexed rows (ADR 0119). */
export interface GlobalIndex extends IndexDefinition {
  readonly id: number;
  readonly name: string;
  /** The id of its own keyspace. */
  readonly claims: number;
  /** Its keys are the digests of values, and not entries. */
  readonly isUnique: boolean;
  /** It is complete at this revision and later ones. */
  readonly completeAt: number;
}

/** Intervals in the keyspace of an index that lead to all rows of a condition, and possibly to others. */
export interface GlobalPath {
  readonly index: GlobalIndex;
  readonly spans: readonly KeyInterval[];
}

/**
 * Chooses the index that probably finds the fewest rows; undefined if none finds all.
 *
 * @param keys only rows with these keys exist for the caller; undefined = all
 */
export function chooseGlobalPath(
  where: Expression | undefined,
  keys: readonly KeyInterval[] | undefined,
  indexes: readonly GlobalIndex[],
): GlobalPath | undefined {
  if (indexes.length === 0) return undefined;
  const constraints = deriveConstraints(where);
  if (isEmpty(constraints)) return undefined;
  for (const index of indexes) {
    const spans = index.isUnique ? findUniqueSpans(index, constraints) : undefined;
    if (spans !== undefined) return { index, spans };
  }
  const wanted = { where, orderBy: [], isInKeyOrder: false, rowsMax: undefined, fields: undefined, keys };
  const budget = new PlanningBudget();
  const paths = indexes.flatMap((index) => {
    const context = { rows: UNKNOWN, indexes: index.isUnique ? [] : [{ ...index, statistics: UNKNOWN }] };
    return singlePaths(wanted, constraints, context, budget).flatMap((path) => {
      // The number of the entries of other callers must not decide the plan.
      if (path.kind !== 'index' || path.among !== undefined) return [];
      const spans = toGlobalSpans(index.fields, path.spans);
      if (spans === undefined || spans.length === 0 || spans.length > GLOBAL_ROWS_MAX) return [];
      if (keys !== undefined && path.spans.some(isCutInGlobalIndex)) return [];
      return [{ index, spans: joinSpans(spans), rows: path.rows }];
    });
  });
  return paths.toSorted((a, b) => a.rows - b.rows || b.spans[0].start.length - a.spans[0].start.length).at(0);
}

/** One span for each combination of the values that the condition gives to the fields. */
function findUniqueSpans(index: GlobalIndex, constraints: Constraints): readonly KeyInterval[] | undefined {
  if (!implies(constraints, index.where)) return undefined;
  let combinations: readonly (readonly Uint8Array[])[] = [[]];
  for (const field of index.fields) {
    const values = findSpans(constraints, field) ?? constraints.elements.get(formatElementsName(field));
    if (values === undefined || values.length === 0 || combinations.length * values.length > GLOBAL_ROWS_MAX)
      return undefined;
    if (!values.every(isOneValue)) return undefined;
    combinations = combinations.flatMap((head) => values.map(({ start }) => [...head, start]));
  }
  const keys = combinations.map(toUniqueKey);
  if (!keys.every((key) => key !== undefined)) return undefined;
  return keys.map((key) => ({ start: key, end: keySuccessor(key) }));
}
