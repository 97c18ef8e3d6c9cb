import { listConjuncts, type OrderItem } from '@holdfast/expression';
import {
  ALL_KEYS,
  elementSpace,
  entriesWithPrefix,
  formatIndexExpression,
  formatIndexField,
  furtherElements,
  type IndexFields,
  isOneValue,
  joinSpans,
  keysIn,
  NOT_NULL,
  rowsIn,
  spanOfType,
  VALUE_SPACE,
} from '@holdfast/index';
import { compareBytes, concatBytes, equalBytes, type KeyInterval } from '@holdfast/io';
import {
  type Constraints,
  deriveConstraints,
  findSpans,
  implies,
  inKeys,
  intersectSpanLists,
  isEmpty,
  listCases,
} from './constraints.ts';
import { formatCollatedName, formatElementsName } from './indexed-expression.ts';
import type { IndexPath, KeyPath, PlanningContext, ReadOrder, UsableIndex, Wanted } from './path-types.ts';
import { estimateKeys, type KeyStatistics, rankIn } from './statistics.ts';

/**
 * Each row of an index entry needs a separate lookup, which was measured to cost about four times as much as the next
 * row of a scan.
 */
export const ROW_LOOKUP_COST = 4;
export const ENTRY_COST = 0.5;
export const SORT_COST = 0.3;
/** Above the cost of any scan, like `disable_cost` of PostgreSQL. Costs are finite, so that no sum or product of them is NaN. */
const PROHIBITIVE_COST = 2 ** 60;
/** Most intervals in which one query searches an index: the values of IN on several fields multiply, also with the intervals of keys. */
export const SPANS_MAX = 1000;
/**
 * Most intervals that the planner computes for one statement, over all indexes, searches for elements and branches of an OR. It then
 * considers no further index, and may choose a scan.
 */
export const PLANNED_SPANS_MAX = 50_000;
/** Each search of an index counts as this many intervals, besides those that it has. */
const SEARCH_SPANS = 4;
/** A long interval counts once more for each this many bytes. */
const SPAN_BYTES = 256;

/** Fewest keys of a sample from which the share of whole values in an index is estimated. */
const CALIBRATION_KEYS_MIN = 4;
/** Most stretches of an index that are merged into one order. Each has an open cursor. */
const MERGED_MAX = 64;
/** Most conditions on the elements of one array for which an index is considered. */
const ELEMENT_SEARCHES_MAX = 8;

/** Maximum number of rows in a page of a partition that returns them in order. */
export const PAGE_ROWS_MAX = 1000;
/** Maximum number of index entries that one page sorts by the keys of their rows. With more, the rows are scanned. */
export const SORTED_ENTRIES_MAX = 100_000;

type Unpriced<Path> = Path extends unknown ? Omit<Path, 'cost'> : never;

/**
 * What is left of {@link PLANNED_SPANS_MAX}. The work does not depend on statistics, so all pages of a statement have the same
 * paths. A path is complete or absent: its spans never depend on the budget.
 */
export class PlanningBudget {
  #spansLeft = PLANNED_SPANS_MAX;

  get isSpent(): boolean {
    return this.#spansLeft <= 0;
  }

  chargeSearch(): void {
    this.#spansLeft -= SEARCH_SPANS;
  }

  charge(spans: readonly KeyInterval[]): void {
    for (const { start } of spans) this.#spansLeft -= 1 + Math.floor(start.length / SPAN_BYTES);
  }
}

/** The path over the rows themselves, then one or more per index, while the budget lasts. */
export function singlePaths(
  wanted: Wanted,
  found: Constraints,
  { rows, indexes }: PlanningContext,
  budget = new PlanningBudget(),
): readonly (KeyPath | IndexPath)[] {
  const constraints = wanted.keys === undefined ? found : inKeys(found, wanted.keys);
  const keys = keyPath(wanted, constraints, rows);
  const usable =
    keys.spans.length === 0 || budget.isSpent
      ? []
      : indexes.filter(({ where }) => implies(constraints, where));
  const search = usable.length === 0 ? undefined : prepareSearch(wanted, constraints, budget);
  const paths = [keys, ...usable.flatMap((index) => indexPaths(wanted, search as Search, index, rows.count))];
  // Every path finds all rows of the result, so the smallest estimate is an upper bound for their number.
  const resultRows = paths.reduce((least, path) => Math.min(least, path.rows), keys.rows);
  return paths.map((path) => {
    const cost = estimateCost(wanted, path, resultRows);
    if (wanted.rowsMax === undefined || !isInOrder(wanted, path)) return { ...path, cost };
    return { ...path, cost, wholeCost: estimateCost({ ...wanted, rowsMax: undefined }, path, resultRows) };
  });
}

/** Whether a path finds its rows in the order of the statement, or at least in that of its first items. */
function isInOrder({ isInKeyOrder }: Wanted, path: Unpriced<KeyPath | IndexPath>): boolean {
  return isInKeyOrder ? path.kind === 'keys' || path.isSortedByKey : path.order.sortedItems > 0;
}

function keyPath(wanted: Wanted, constraints: Constraints, statistics: KeyStatistics): Unpriced<KeyPath> {
  const spans = isEmpty(constraints) ? [] : (constraints.keys ?? [ALL_KEYS]);
  const rows = estimateKeys(statistics, spans);
  const [first] = wanted.orderBy;
  const byKey = first?.expression.kind === 'column' && first.expression.name === '_key';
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
  // Without a limit, all rows are read.
  const read =
    endsEarly && wanted.rowsMax !== undefined
      ? Math.min(rows, ties + (rowsMax * rows) / Math.max(1, resultRows))
      : rows;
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
  if (entries > SORTED_ENTRIES_MAX) return PROHIBITIVE_COST;
  return Math.floor(Math.min(rowsMax, resultRows) / PAGE_ROWS_MAX) * entries * ENTRY_COST;
}

/** What the indexes are searched for. */
interface Search {
  readonly constraints: Constraints;
  readonly cases: readonly Constraints[];
  /** Those of each conjunct. Different elements of an array can satisfy them, so a path can search for one of them only. */
  readonly elements: readonly Constraints['elements'][];
  readonly budget: PlanningBudget;
}

/** The field of an index whose elements are searched, and their values. */
interface ElementSearch {
  readonly field: number;
  readonly spans: readonly KeyInterval[];
  readonly number: number;
}

function prepareSearch({ where }: Wanted, constraints: Constraints, budget: PlanningBudget): Search {
  const conjuncts = constraints.elements.size === 0 ? [] : listConjuncts(where);
  return {
    constraints,
    cases: listCases(where, constraints),
    elements: conjuncts.map((conjunct) => deriveConstraints(conjunct).elements),
    budget,
  };
}

function indexPaths(
  wanted: Wanted,
  search: Search,
  index: UsableIndex,
  rowCount: number,
): readonly Unpriced<IndexPath>[] {
  const elements = index.fields.flatMap((expression, field) => {
    const name = formatElementsName(expression);
    return search.elements
      .map((some) => some.get(name))
      .filter((spans) => spans !== undefined)
      .slice(0, ELEMENT_SEARCHES_MAX)
      .map((spans, number): ElementSearch => ({
        field,
        spans,
        number,
      }));
  });
  return [undefined, ...elements].flatMap((element) =>
    search.budget.isSpent ? [] : indexPath(wanted, search, index, element, rowCount),
  );
}

/** The entries of an index that rows with some constraints can have. */
interface Entries {
  readonly spans: readonly KeyInterval[];
  /** The number of leading fields that the spans restrict. */
  readonly searchedFields: number;
  /** For 0, 1, 2 … leading fields, as far as they are compared with single values: the combinations of those values. */
  readonly levels: readonly (readonly Uint8Array[])[];
  /** Whether the constraints on keys are part of the spans. */
  readonly hasKeys: boolean;
}

function findEntries(
  fields: IndexFields,
  constraints: Constraints,
  element: ElementSearch | undefined,
  spansMax: number,
  budget: PlanningBudget,
): Entries {
  let prefixes = [
    Uint8Array.of(element === undefined ? VALUE_SPACE : elementSpace(element.field)),
  ] as Uint8Array[];
  const levels = [prefixes];
  budget.chargeSearch();
  for (const [field, expression] of fields.entries()) {
    const { descending } = expression;
    const isElement = field === element?.field;
    const constraint = isElement ? element.spans : findSpans(constraints, expression);
    if (constraint === undefined || prefixes.length * constraint.length > spansMax) break;
    const spans = prefixes.flatMap((prefix) => constraint.map((span) => keysIn(prefix, span, descending)));
    // Arrays with too many elements match any search, and their rows are tested.
    if (isElement)
      spans.push(
        ...prefixes.map((prefix) => entriesWithPrefix(concatBytes([prefix, furtherElements(descending)]))),
      );
    budget.charge(spans);
    if (!constraint.every(isOneValue)) return { spans, searchedFields: field + 1, levels, hasKeys: false };
    prefixes = spans.map(({ start }) => start);
    levels.push(prefixes);
  }
  const equalFields = levels.length - 1;
  const spans = prefixes.map(entriesWithPrefix);
  const inside =
    equalFields === fields.length ? rangesInKeys(spans, constraints.keys, fields, spansMax) : undefined;
  budget.charge(inside ?? []);
  return { spans: inside ?? spans, searchedFields: equalFields, levels, hasKeys: inside !== undefined };
}

/** @param element undefined = whole values are searched */
function indexPath(
  wanted: Wanted,
  { constraints, cases, budget }: Search,
  index: UsableIndex,
  element: ElementSearch | undefined,
  rowCount: number,
): Unpriced<IndexPath> {
  const { fields } = index;
  const { levels, searchedFields, hasKeys, ...all } = findEntries(
    fields,
    constraints,
    element,
    SPANS_MAX,
    budget,
  );
  const equalFields = levels.length - 1;
  let spans: readonly KeyInterval[] = all.spans.toSorted((a, b) => compareBytes(a.start, b.start));
  const statistics = calibrate(index, rowCount);
  let entries = estimateKeys(statistics, spans, equalFields);
  // Each row has exactly one entry for whole values, even if the two statistics differ.
  if (element === undefined && index.where === undefined && searchedFields === 0)
    entries = Math.max(entries, rowCount);
  if (cases.length !== 1 || cases[0] !== constraints) {
    const ofCases = cases.flatMap(
      (one) => findEntries(fields, one, element, SPANS_MAX / cases.length, budget).spans,
    );
    const inCases = joinSpans(ofCases);
    const narrowed = intersectSpanLists(spans, inCases);
    if (!isSameEntries(narrowed, joinSpans(spans))) {
      spans = narrowed;
      entries = Math.min(entries, estimateKeys(statistics, spans, equalFields));
    }
  }
  const { depth, prefixes, order } = chooseOrder(wanted.orderBy, fields, levels, element);
  return {
    kind: 'index',
    index,
    search: element === undefined ? '' : `.${elementSpace(element.field)}${'+'.repeat(element.number)}`,
    searched: [
      ...fields
        .slice(0, searchedFields)
        .map((field, i) =>
          i === element?.field
            ? `${formatElementsName(field)}${element.number}`
            : formatIndexExpression(field),
        ),
      ...(index.where ?? []).map(({ path }) => formatIndexExpression({ path })),
    ],
    spans,
    order,
    passes:
      order.sortedItems > 0 && depth < fields.length
        ? splitAtNulls(spans, wanted.orderBy[0], prefixes, fields[depth].descending)
        : undefined,
    among: !hasKeys && wanted.keys !== undefined ? constraints.keys : undefined,
    covering: element === undefined && isCovering(wanted.fields, fields),
    repeats: element !== undefined,
    prefixes,
    isSortedByKey: depth === fields.length,
    rows: entries,
  };
}

/** The counts of rows and of entries are separate estimates, but each row has exactly one entry for whole values. */
function calibrate({ statistics, where }: UsableIndex, rowCount: number): KeyStatistics {
  const { sample } = statistics;
  const whole = rankIn(sample, Uint8Array.of(VALUE_SPACE + 1));
  if (where !== undefined || whole < CALIBRATION_KEYS_MIN) return statistics;
  return { ...statistics, count: (rowCount * (sample.length + 1)) / whole };
}

/**
 * Chooses how many leading fields the order ignores. On `(a, b)` with `a IN (1, 2)`, the entries are in the order of `a, b` as they
 * are, and in the order of `b` if those of the two values are merged.
 */
function chooseOrder(
  orderBy: readonly OrderItem[],
  fields: IndexFields,
  levels: Entries['levels'],
  element: ElementSearch | undefined,
): Pick<IndexPath, 'prefixes' | 'order'> & { readonly depth: number } {
  const order = deriveOrder([], fields, 0, orderBy.length);
  let best: ReturnType<typeof chooseOrder> = { depth: 0, prefixes: [], order };
  for (const [depth, prefixes] of levels.entries()) {
    // Elements are not the value of their field, and a row has entries at several of them.
    if (prefixes.length > MERGED_MAX || depth <= (element?.field ?? -1)) continue;
    const found = deriveOrder(orderBy, fields, depth, orderBy.length);
    if (found.sortedItems >= best.order.sortedItems)
      best = { depth, prefixes: prefixes.toSorted(compareBytes), order: found };
  }
  return best;
}

export function isSameEntries(a: readonly KeyInterval[], b: readonly KeyInterval[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ start, end }, i) => equalBytes(start, b[i].start) && equalBytes(end, b[i].end))
  );
}

/** @param prefixes the bytes of the entries before the field of the item @param descending of that field */
function splitAtNulls(
  spans: readonly KeyInterval[],
  item: OrderItem,
  prefixes: readonly Uint8Array[],
  descending: boolean,
): IndexPath['passes'] {
  if (item.nullsFirst !== item.descending) return undefined;
  const passes = [NOT_NULL, spanOfType('null')].map((values) =>
    intersectSpanLists(
      spans,
      prefixes.map((prefix) => keysIn(prefix, values, descending)),
    ),
  );
  return item.nullsFirst ? passes.toReversed() : passes;
}

/** Restricts the ranges to rows with these keys. */
function rangesInKeys(
  ranges: readonly KeyInterval[],
  keys: readonly KeyInterval[] | undefined,
  fields: IndexFields,
  spansMax: number,
): readonly KeyInterval[] | undefined {
  if (keys === undefined || ranges.length * keys.length > spansMax) return undefined;
  const { descending } = fields[fields.length - 1];
  return ranges.flatMap(({ start }) => keys.map((span) => rowsIn(start, span, descending)));
}

/** The number of ORDER BY items that the order of the entries satisfies, forwards or backwards. */
function deriveOrder(
  orderBy: readonly OrderItem[],
  fields: IndexFields,
  equalFields: number,
  wantedItems: number,
): ReadOrder {
  const rest = fields.slice(equalFields);
  const first = orderBy.at(0);
  if (rest.length === 0 && first?.expression.kind === 'column' && first.expression.name === '_key') {
    const reverse = first.descending !== fields[fields.length - 1].descending;
    return { reverse, sortedItems: wantedItems, isWhole: true };
  }
  let reverse: boolean | undefined;
  let sortedItems = 0;
  for (const [i, { expression, descending, nullsFirst }] of orderBy.entries()) {
    if (i === rest.length || (i > 0 && nullsFirst === descending)) break;
    if (formatCollatedName(expression) !== formatIndexField(rest[i])) break;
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
