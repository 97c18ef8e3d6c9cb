import { concatBytes, type KeyInterval } from '@holdfast/io';
import {
  ALL_KEYS,
  elementSpace,
  entriesWithPrefix,
  formatIndexExpression,
  furtherElements,
  type IndexFields,
  intersectSpans,
  isOneValue,
  keysIn,
  NOT_NULL,
  rowsIn,
  spanOfType,
  VALUE_SPACE,
} from '@holdfast/index';
import type { OrderItem } from '../language/ast.ts';
import type { IndexPath, KeyPath, ReadOrder, PlanningContext, UsableIndex, Wanted } from './path-types.ts';
import { type Constraints, implies, inKeys, isEmpty } from './constraints.ts';
import { formatElementsName, formatFieldName } from './indexed-expression.ts';
import { estimateKeys, type KeyStatistics } from './statistics.ts';

/**
 * Each row of an index entry needs a separate lookup, which was measured to cost about four times as much as the next
 * row of a scan.
 */
export const ROW_LOOKUP_COST = 4;
export const ENTRY_COST = 0.5;
export const SORT_COST = 0.3;
/** Most intervals in which one query searches an index: the values of IN on several fields multiply, also with the intervals of keys. */
export const SPANS_MAX = 1000;

/** Maximum number of rows in a page of a place that returns them in order. */
export const PAGE_ROWS_MAX = 1000;
/** Maximum number of index entries that one page sorts by the keys of their rows. With more, the rows are scanned. */
export const SORTED_ENTRIES_MAX = 100_000;

type Unpriced<Path> = Path extends unknown ? Omit<Path, 'cost'> : never;

/** The path over the rows themselves, then one or more per index. */
export function singlePaths(
  wanted: Wanted,
  found: Constraints,
  { rows, indexes }: PlanningContext,
): readonly (KeyPath | IndexPath)[] {
  const constraints = wanted.keys === undefined ? found : inKeys(found, wanted.keys);
  const keys = keyPath(wanted, constraints, rows);
  const paths = [
    keys,
    ...indexes.flatMap((index) => indexPaths(wanted, constraints, index, keys, rows.count)),
  ];
  // Every path finds all rows of the result, so the smallest estimate is an upper bound for their number.
  const resultRows = paths.reduce((least, path) => Math.min(least, path.rows), keys.rows);
  return paths.map((path) => ({ ...path, cost: estimateCost(wanted, path, resultRows) }));
}

function keyPath(wanted: Wanted, constraints: Constraints, statistics: KeyStatistics): Unpriced<KeyPath> {
  const spans = isEmpty(constraints) ? [] : (constraints.keys ?? [ALL_KEYS]);
  const rows = estimateKeys(statistics, spans);
  const [first] = wanted.orderBy;
  const byKey = first?.expression.kind === 'column' && first.expression.name === 'key';
  // Keys are unique, so further items of ORDER BY have no effect.
  const order: ReadOrder = {
    reverse: byKey && first.descending,
    sortedItems: byKey ? wanted.orderBy.length : 0,
    isWhole: byKey || wanted.orderBy.length === 0,
  };
  return { kind: 'keys', spans, order, rows };
}

/**
 * The cost of reading until there are enough rows, and of sorting them if needed.
 *
 * @param resultRows number of matching rows without the limit, assumed to be evenly distributed
 */
function estimateCost(wanted: Wanted, path: Unpriced<KeyPath | IndexPath>, resultRows: number): number {
  const { rowsMax = Number.POSITIVE_INFINITY, orderBy, isInKeyOrder } = wanted;
  const { rows, order } = path;
  // Values often grow with the keys, such as times. The matching rows are then the last ones of a scan.
  if (isInKeyOrder && path.kind === 'keys') return rows - resultRows + Math.min(rowsMax, resultRows);
  const each = path.kind === 'keys' ? 1 : ENTRY_COST + (path.covering ? 0 : ROW_LOOKUP_COST);
  // Rows that are equal to the last wanted one in the sorted items have to be read too.
  const isPartly = path.kind === 'index' && order.sortedItems > 0 && order.sortedItems < orderBy.length;
  const ties = isPartly ? (path.index.statistics.perValue[order.sortedItems - 1] ?? rows) : 0;
  const endsEarly = order.isWhole || order.sortedItems > 0 || orderBy.length === 0;
  const read = endsEarly ? Math.min(rows, ties + (rowsMax * rows) / Math.max(1, resultRows)) : rows;
  if (isInKeyOrder && path.kind === 'index' && !path.isSortedByKey)
    return read * each + (rows - read) * ENTRY_COST + keySortCost(wanted, rows, resultRows);
  return read * each + (order.isWhole ? 0 : read * SORT_COST);
}

/** The additional cost of returning the rows of index entries in key order: each further page reads all entries again. */
export function keySortCost(
  { isInKeyOrder, rowsMax = Number.POSITIVE_INFINITY }: Wanted,
  entries: number,
  resultRows: number,
): number {
  if (!isInKeyOrder) return 0;
  if (entries > SORTED_ENTRIES_MAX) return Number.POSITIVE_INFINITY;
  return Math.floor(Math.min(rowsMax, resultRows) / PAGE_ROWS_MAX) * entries * ENTRY_COST;
}

function indexPaths(
  wanted: Wanted,
  constraints: Constraints,
  index: UsableIndex,
  keys: Unpriced<KeyPath>,
  rowCount: number,
): readonly Unpriced<IndexPath>[] {
  if (keys.spans.length === 0 || !implies(constraints, index.where)) return [];
  const paths = [indexPath(wanted, constraints, index, undefined, rowCount)];
  for (const [field, expression] of index.fields.entries()) {
    if (constraints.elements.has(formatElementsName(expression)))
      paths.push(indexPath(wanted, constraints, index, field, rowCount));
  }
  return paths;
}

/** @param element the field whose array elements are searched; undefined = whole values */
function indexPath(
  wanted: Wanted,
  constraints: Constraints,
  index: UsableIndex,
  element: number | undefined,
  rowCount: number,
): Unpriced<IndexPath> {
  const space = element === undefined ? VALUE_SPACE : elementSpace(element);
  let prefixes: readonly Uint8Array[] = [Uint8Array.of(space)];
  let spans: readonly KeyInterval[] | undefined;
  let equalFields = 0;
  // Whether the entries of one interval differ only in the keys of their rows.
  let isExact = false;
  for (const [field, expression] of index.fields.entries()) {
    const { descending } = expression;
    const constraint =
      field === element
        ? constraints.elements.get(formatElementsName(expression))
        : constraints.fields.get(formatIndexExpression(expression));
    if (constraint === undefined || prefixes.length * constraint.length > SPANS_MAX) break;
    const ranges = prefixes.flatMap((prefix) => constraint.map((span) => keysIn(prefix, span, descending)));
    if (field === element) {
      // Arrays with too many elements match any search, and their rows are tested.
      ranges.push(
        ...prefixes.map((prefix) => entriesWithPrefix(concatBytes([prefix, furtherElements(descending)]))),
      );
    }
    if (field === element || !constraint.every(isOneValue)) {
      spans = ranges;
      isExact = field === index.fields.length - 1 && constraint.every(isOneValue);
      break;
    }
    prefixes = ranges.map(({ start }) => start);
    equalFields = field + 1;
    isExact = equalFields === index.fields.length;
  }
  const ranges = spans ?? prefixes.map(entriesWithPrefix);
  const inside = isExact ? rangesInKeys(ranges, constraints.keys, index.fields) : undefined;
  const found = (inside ?? ranges).toSorted((a, b) => compareStarts(a, b));
  const entries = estimateKeys(index.statistics, found, isExact ? index.fields.length : equalFields);
  const isOneStretch = prefixes.length === 1 && element === undefined;
  // Each row has exactly one entry for whole values, even if the two statistics differ.
  const isAll = isOneStretch && spans === undefined && equalFields === 0 && index.where === undefined;
  const order = deriveOrder(
    isOneStretch ? wanted.orderBy : [],
    index.fields,
    equalFields,
    wanted.orderBy.length,
  );
  const covering = element === undefined && isCovering(wanted.fields, index.fields);
  return {
    kind: 'index',
    index,
    spans: found,
    order,
    passes:
      order.sortedItems > 0
        ? splitAtNulls(found, wanted.orderBy[0], prefixes[0], index.fields[equalFields].descending)
        : undefined,
    among: inside === undefined && wanted.keys !== undefined ? constraints.keys : undefined,
    covering,
    repeats: element !== undefined,
    prefix: isOneStretch ? prefixes[0] : undefined,
    isSortedByKey: isOneStretch && equalFields === index.fields.length,
    rows: isAll ? Math.max(entries, rowCount) : entries,
  };
}

/** @param prefix the bytes of the entries before the field of the item @param descending of that field */
function splitAtNulls(
  spans: readonly KeyInterval[],
  item: OrderItem,
  prefix: Uint8Array,
  descending: boolean,
): IndexPath['passes'] {
  if (item.nullsFirst !== item.descending) return undefined;
  const passes = [NOT_NULL, spanOfType('null')].map((values) => {
    const entries = keysIn(prefix, values, descending);
    return spans.flatMap((span) => intersectSpans(span, entries) ?? []);
  });
  return item.nullsFirst ? passes.toReversed() : passes;
}

/** Restricts the ranges to rows with these keys. */
function rangesInKeys(
  ranges: readonly KeyInterval[],
  keys: readonly KeyInterval[] | undefined,
  fields: IndexFields,
): readonly KeyInterval[] | undefined {
  if (keys === undefined || ranges.length * keys.length > SPANS_MAX) return undefined;
  const { descending } = fields[fields.length - 1];
  return ranges.flatMap(({ start }) => keys.map((span) => rowsIn(start, span, descending)));
}

function compareStarts(a: KeyInterval, b: KeyInterval): number {
  for (let i = 0; i < a.start.length && i < b.start.length; i++) {
    if (a.start[i] !== b.start[i]) return a.start[i] - b.start[i];
  }
  return a.start.length - b.start.length;
}

/** The number of ORDER BY items that the order of the entries satisfies, forwards or backwards. */
function deriveOrder(
  orderBy: readonly OrderItem[],
  fields: IndexFields,
  equalFields: number,
  wantedItems: number,
): ReadOrder {
  const rest = fields.slice(equalFields);
  let reverse: boolean | undefined;
  let sortedItems = 0;
  for (const [i, { expression, descending, nullsFirst }] of orderBy.entries()) {
    if (i === rest.length || (i > 0 && nullsFirst === descending)) break;
    if (formatFieldName(expression) !== formatIndexExpression(rest[i])) break;
    reverse ??= descending !== rest[i].descending;
    if (reverse !== (descending !== rest[i].descending)) break;
    sortedItems++;
  }
  // If the index has further fields, rows with equal values are sorted by those and not by key.
  const isWhole = wantedItems === 0 || (sortedItems === wantedItems && sortedItems === rest.length);
  return { reverse: reverse ?? false, sortedItems, isWhole };
}

function isCovering(used: ReadonlySet<string> | undefined, fields: IndexFields): boolean {
  if (used === undefined) return false;
  const known = new Set(fields.map(formatIndexExpression));
  return [...used].every((path) => known.has(path));
}
