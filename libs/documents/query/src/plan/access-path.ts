import { type Expression, listConjuncts } from '@holdfast/expression';
import { assert } from '@holdfast/io';
import { deriveConstraints } from './constraints.ts';
import type {
  AccessPath,
  Estimated,
  IndexPath,
  IntersectionPath,
  KeyPath,
  PlanningContext,
  Trial,
  UnionPath,
  Wanted,
} from './path-types.ts';
import {
  ENTRY_COST,
  keySortCost,
  PlanningBudget,
  ROW_LOOKUP_COST,
  singlePaths,
  SORT_COST,
} from './single-paths.ts';
import { SELECTIVE_ENTRIES, UNKNOWN, UNKNOWN_ENTRIES } from './statistics.ts';

/** Maximum number of keys in memory for an intersection of two indexes. */
export const INTERSECTION_KEYS_MAX = 20_000;

/** Maximum number of operands of an OR that get a path each: every one is planned with every index. */
const UNION_BRANCHES_MAX = 128;

/** Most paths of a trial, and the rows that each can read in its first round besides twice the limit. */
const TRIED_PATHS_MAX = 3;
const TRIAL_ROWS_MIN = 16;

/**
 * Chooses the path with the lowest cost.
 *
 * @param name the path of an earlier page, which is used again whatever the current statistics are
 * @returns undefined when that path is no longer available
 */
export function chooseAccess(
  wanted: Wanted,
  environment: PlanningContext,
  name?: string,
): AccessPath | undefined {
  const candidates = listAccessPaths(wanted, environment);
  if (name !== undefined) return candidates.find((path) => formatAccessName(path) === name);
  const byCost = candidates.toSorted((a, b) => a.cost - b.cost);
  const trial = planTrial(wanted, byCost);
  return trial === undefined ? byCost[0] : { ...byCost[0], trial };
}

/** All paths that find the rows of a statement. */
export function listAccessPaths(wanted: Wanted, environment: PlanningContext): readonly AccessPath[] {
  const known =
    withOnlyIndex(environment, wanted.index) ??
    (wanted.keys === undefined ? environment : withoutStatistics(environment));
  const budget = new PlanningBudget();
  const single = singlePaths(wanted, deriveConstraints(wanted.where), known, budget);
  const paths = [...single, ...intersections(wanted, single, known), ...unions(wanted, known, budget)];
  assert(
    paths.every(({ cost, wholeCost = 0, rows }) => Number.isFinite(cost + wholeCost + rows)),
    'estimates are finite',
  );
  return paths;
}

/** @param byCost all paths, the cheapest one first */
function planTrial({ rowsMax, keys }: Wanted, byCost: readonly AccessPath[]): Trial | undefined {
  // Without statistics, nothing says how long a trial is worthwhile.
  if (rowsMax === undefined || keys !== undefined) return undefined;
  const worst = (path: AccessPath): number => path.wholeCost ?? path.cost;
  const fallback = byCost.reduce((best, path) => (worst(path) < worst(best) ? path : best));
  const paths = byCost.filter((path) => path.wholeCost !== undefined).slice(0, TRIED_PATHS_MAX);
  if (paths.every((path) => path === fallback)) return undefined;
  // A row that an index finds is two reads.
  const readsFirst = 2 * (2 * rowsMax + TRIAL_ROWS_MIN);
  const readsMax = (fallback.kind === 'keys' ? 1 : 2) * fallback.rows;
  if (fallback !== byCost[0])
    return { paths, fallback, readsFirst, readsMax: Math.max(readsFirst, readsMax) };
  // The estimates speak against the other paths, so they get less.
  return readsMax < 4 * readsFirst ? undefined : { paths, fallback, readsFirst, readsMax: readsMax / 2 };
}

/** The path that needs no index. */
export function keyAccess(wanted: Wanted): KeyPath {
  return singlePaths(wanted, deriveConstraints(wanted.where), { rows: UNKNOWN, indexes: [] })[0] as KeyPath;
}

/** For a caller with access to some keys only, the choice must not depend on other rows. */
function withoutStatistics({ indexes }: PlanningContext): PlanningContext {
  return { rows: UNKNOWN, indexes: indexes.map((index) => ({ ...index, statistics: UNKNOWN_ENTRIES })) };
}

function withOnlyIndex({ indexes }: PlanningContext, name: string | undefined): PlanningContext | undefined {
  const index = name === undefined ? undefined : indexes.find((one) => one.name === name);
  return index && { rows: UNKNOWN, indexes: [{ ...index, statistics: SELECTIVE_ENTRIES }] };
}

/** A unique name for each path of one statement. */
export function formatAccessName(path: AccessPath): string {
  switch (path.kind) {
    case 'keys':
      return 'keys';
    case 'index':
      return `${path.index.id}${path.search}`;
    case 'intersection':
      return path.parts.map(formatAccessName).join('&');
    case 'union':
      return path.branches.map((branch) => formatAccessName(branch.path)).join('|') + '+'.repeat(path.number);
  }
}

/** The two most selective indexes, if both return many rows and the keys of the first fit into memory. */
function intersections(
  wanted: Wanted,
  paths: readonly (KeyPath | IndexPath)[],
  { rows }: PlanningContext,
): readonly IntersectionPath[] {
  const indexes = paths.filter((path) => path.kind === 'index').toSorted((a, b) => a.rows - b.rows);
  const [first, ...others] = indexes.filter((path) => path.rows < rows.count);
  const second = others.find(({ searched }) => searched.some((name) => !first.searched.includes(name)));
  if (second === undefined || first.rows > INTERSECTION_KEYS_MAX) return [];
  const found = (first.rows * second.rows) / Math.max(1, rows.count);
  const entries = first.rows + second.rows;
  const cost = entries * ENTRY_COST + found * ROW_LOOKUP_COST + keySortCost(wanted, entries, found);
  return [{ kind: 'intersection', parts: [first, second], rows: found, cost }];
}

/** The operands of each OR that a condition requires, as far as they get a path each. */
export function listAlternatives(where: Expression | undefined): readonly (readonly Expression[])[] {
  let branches = 0;
  return listConjuncts(where).flatMap((conjunct) => {
    if (conjunct.kind !== 'or' || branches + conjunct.operands.length > UNION_BRANCHES_MAX) return [];
    branches += conjunct.operands.length;
    return [conjunct.operands];
  });
}

function unions(wanted: Wanted, environment: PlanningContext, budget: PlanningBudget): readonly UnionPath[] {
  return listAlternatives(wanted.where).map((conditions, number) => {
    const branches = conditions.map((condition) => {
      // Every page reads all entries of every branch, whatever the limit is.
      const whole = { ...wanted, where: condition, orderBy: [], isInKeyOrder: false, rowsMax: undefined };
      const paths = singlePaths(whole, deriveConstraints(condition), environment, budget);
      return { condition, path: paths.reduce((best, path) => (path.cost < best.cost ? path : best)) };
    });
    const total = (of: (path: Estimated) => number): number =>
      branches.reduce((sum, { path }) => sum + of(path), 0);
    const rows = total((path) => path.rows);
    const sortCost = wanted.orderBy.length > 0 ? rows * SORT_COST : keySortCost(wanted, rows, rows);
    return { kind: 'union', number, branches, rows, cost: total(({ cost }) => cost) + sortCost };
  });
}
