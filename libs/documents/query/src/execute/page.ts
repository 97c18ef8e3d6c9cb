import {
  compareOrders,
  type Expression,
  findCollation,
  MismatchError,
  type OrderItem,
  type RowView,
  UnnestVariable,
  type Value,
  withoutTimeCast,
} from '@holdfast/expression';
import { ORDERED_BYTES_MAX } from '@holdfast/index';
import { compareBytes, type Kernels, type KeyInterval, keyText, pureKernels } from '@holdfast/io';
import {
  chooseAccess,
  formatAccessName,
  keyAccess,
  listAccessPaths,
  listAlternatives,
} from '../plan/access-path.ts';
import type { AccessPath, PlanningContext, Wanted } from '../plan/path-types.ts';
import type { GroupsPlan, RowsPlan, SelectPlan } from '../plan/select-plan.ts';
import { PAGE_ROWS_MAX } from '../plan/single-paths.ts';
import { compileSelect, type PreparedCall } from './prepared-select.ts';
import type { CompiledSelect } from './compiled-select.ts';
import { Groups, type PartialGroup } from './groups.ts';
import type { OrderKeys } from './order-keys.ts';
import { RawFilter } from './raw-filter.ts';
import type { SpanRecorder } from './read-spans.ts';
import { RESULT_CHARS_ENOUGH } from './result-size.ts';
import type { RowGrouper } from './row-grouper.ts';
import { type Position, ReadBudget, RowReader, type Visit } from './row-reader.ts';
import type { Source } from './source.ts';
import { type ResultRow, TopRows } from './top-rows.ts';
import { runTrial } from './trial.ts';

/** The request for one page of a partition. */
export interface PageRequest {
  /** Only rows after this order key: see `ResultRow.order`. */
  readonly after: Uint8Array | undefined;
  /** Continues after an earlier page of this partition, or of a partition that contained it. */
  readonly resume: ResumePoint | undefined;
  /** The number of rows that are sufficient, counted per page. Infinity = all. */
  readonly rowsMax: number;
  /** A partition that has to sort all its rows ends a full page, instead of dropping rows from it: see {@link Page.isLossless}. */
  readonly wantsAll?: boolean | undefined;
  /** With `wantsAll`: rows after this order key are not needed. */
  readonly cutoff?: Uint8Array | undefined;
  /** Limits for reading: rows and entries, and their bytes. */
  readonly readsMax: number;
  readonly readBytesMax: number;
  /** The rows with these keys, as `keyText`, do not exist, because the transaction of the statement has written them. */
  readonly hidden?: readonly string[] | undefined;
  readonly recorder?: SpanRecorder | undefined;
}

export interface ResumePoint {
  /** Name of the access path that the position refers to. Undefined for rows in key order, which any path can continue. */
  readonly access: string | undefined;
  readonly position: Position;
}

/** A lossless page ends at this many rows, because they are sorted and encoded without a pause. */
export const LOSSLESS_ROWS = 4096;

/** A page ends at this size of its groups, in bytes. The caller merges the groups of all pages. */
const GROUPS_BYTES_ENOUGH = 1024 * 1024;

export interface Page {
  /** In the order of the statement. */
  readonly rows: readonly ResultRow[];
  readonly groups: readonly PartialGroup[];
  /** Undefined after the last page. */
  readonly resume: ResumePoint | undefined;
  /** True when the rows of all later pages of this partition come after these. Otherwise the page is only sorted by itself. */
  readonly isSorted: boolean;
  /** The page is input of a sort, and has all requested rows that were read for it. */
  readonly isLossless?: boolean | undefined;
  /** The first probable mistake in the statement that the rows of this page have shown. */
  readonly warning?: string | undefined;
  readonly work: PageWork;
}

/** The cost of the page, for EXPLAIN ANALYZE and limits. */
export interface PageWork {
  readonly access: AccessPath;
  readonly entries: number;
  readonly rows: number;
  readonly bytes: number;
  /** The work on the rows, in the steps of a `WorkBudget`. Unlike a duration, it does not depend on rows that are hidden. */
  readonly steps: number;
}

/** The results of a page, and where its reading has ended. */
interface Found extends Pick<Page, 'rows' | 'groups' | 'isSorted' | 'isLossless'> {
  readonly position: Position | undefined;
}

/** The access path of a {@link ResumePoint} is no longer available. The caller reads its page again. */
export class AccessGoneError extends Error {
  override readonly name = 'AccessGoneError';
}

/** A statement with the values of one call, which runs in one partition over many pages. */
export class SelectRunner {
  readonly #plan: SelectPlan;
  readonly #keys: readonly KeyInterval[] | undefined;
  readonly #kernels: Pick<Kernels, 'indexOf'>;
  readonly #compiled: CompiledSelect;
  readonly #parameters: readonly Value[];
  readonly #wanted: Wanted;
  readonly #view: RowView;
  readonly #orderKeys: OrderKeys;

  /** @param keys only rows with these keys exist for the statement; undefined = all @param call from which `plan` was filled */
  constructor(
    plan: SelectPlan,
    keys?: readonly KeyInterval[],
    kernels: Pick<Kernels, 'indexOf'> = pureKernels,
    call?: PreparedCall,
  ) {
    this.#plan = plan;
    this.#keys = keys;
    this.#kernels = kernels;
    this.#compiled = compileSelect(plan, keys !== undefined, call);
    this.#parameters = call?.values ?? [];
    this.#wanted = toWanted(plan, keys, this.#compiled.usedFields);
    this.#view = this.#compiled.view;
    this.#orderKeys = this.#compiled.orderKeys;
  }

  /** The access path that the statement would use. @throws AccessGoneError if that of the earlier page is not available */
  access(environment: PlanningContext, resume?: ResumePoint): AccessPath {
    const path = chooseAccess(this.#wanted, environment, resume?.access);
    if (path === undefined) throw new AccessGoneError();
    return path;
  }

  /** All paths that the statement could use. */
  listAccessPaths(environment: PlanningContext): readonly AccessPath[] {
    return listAccessPaths(this.#wanted, environment);
  }

  /** @throws CostError, AccessGoneError, and errors of the source */
  run(source: Source, environment: PlanningContext, request: PageRequest): Promise<Page> {
    return this.runBy(this.access(environment, request.resume), source, request);
  }

  /** As {@link run}, by a given path. @throws CostError, and errors of the source */
  runBy(access: AccessPath, source: Source, request: PageRequest): Promise<Page> {
    if (request.resume !== undefined) return this.#read(access, source, request);
    return runTrial(access, request, (path, readsMax) => this.#read(path, source, { ...request, readsMax }));
  }

  async #read(access: AccessPath, source: Source, request: PageRequest): Promise<Page> {
    const budget = new ReadBudget(request.readsMax, request.readBytesMax);
    try {
      return await this.#readWithin(budget, access, source, request);
    } catch (error) {
      if (error instanceof MismatchError) error.work = budget;
      throw error;
    } finally {
      this.#compiled.release(budget.steps);
    }
  }

  async #readWithin(
    budget: ReadBudget,
    access: AccessPath,
    source: Source,
    request: PageRequest,
  ): Promise<Page> {
    const { resume, after } = request;
    const { fields, where, keyTests, sides, rowSteps } = this.#compiled;
    const rawFilter = RawFilter.of(this.#plan.where, this.#kernels);
    const onlyCounts = countsAllRows(this.#plan) && this.#keys === undefined && request.hidden === undefined;
    const reader = new RowReader(
      source,
      fields,
      this.#view,
      budget,
      (side) => sides[listAlternatives(this.#plan.where).flat().indexOf(side)],
      { rawFilter, recorder: request.recorder, onlyCounts, keyTests, parameters: this.#parameters },
    );
    const isByKey = isInKeyOrder(this.#plan);
    const hidden = new Set(request.hidden);
    let warning: string | undefined;
    const read = (visit: Visit): Promise<Position | undefined> => {
      const visitMatch: Visit = () => {
        if (!this.#isVisible() || (hidden.size > 0 && hidden.has(keyText(this.#view.row.key)))) return 'next';
        warning ??= this.#view.findWarning();
        budget.steps += rowSteps;
        return where(this.#view) === true ? visit() : 'next';
      };
      if (!isByKey) return reader.read(access, resume?.position ?? this.#seek(access, after), visitMatch);
      const scan = (): ReturnType<typeof keyAccess> => keyAccess(this.#wanted);
      return reader.readInKeyOrder(access, resume?.position.key ?? after, visitMatch, scan);
    };
    const found =
      this.#plan.kind === 'groups'
        ? await this.#gather(this.#plan, access, budget, read)
        : await this.#collect(this.#plan, access, request, read);
    const { position, ...results } = found;
    const name = isByKey ? undefined : formatAccessName(access);
    return {
      ...results,
      ...(warning !== undefined && { warning }),
      resume: position === undefined ? undefined : { access: name, position },
      work: { access, entries: budget.entries, rows: budget.rows, bytes: budget.bytes, steps: budget.steps },
    };
  }

  /** Where a path that is sorted like the statement continues after an order key. */
  #seek(access: AccessPath, after: Uint8Array | undefined): Position | undefined {
    const key = after !== undefined && 'order' in access ? this.#orderKeys.keyIn(access, after) : undefined;
    return key && { branch: 'passes' in access && access.passes !== undefined ? (after?.[0] ?? 0) : 0, key };
  }

  async #gather(
    plan: GroupsPlan,
    access: AccessPath,
    budget: ReadBudget,
    read: (visit: Visit) => Promise<Position | undefined>,
  ): Promise<Found> {
    const view = this.#view;
    const grouper = this.#compiled.grouper as RowGrouper;
    const groups = new Groups(plan.aggregates, view.budget);
    // Only the wanted order of MIN or MAX makes a path of groups sorted.
    const extreme = access.kind === 'index' && access.order.sortedItems > 0 ? findExtreme(plan) : undefined;
    const position = await read(() => {
      grouper.add(view, groups);
      if (extreme && grouper.isOrderedByIndex(view, findCollation(extreme.expression))) return 'end';
      return groups.bytes < GROUPS_BYTES_ENOUGH ? 'next' : 'pause';
    });
    if (budget.tallied > 0) groups.addCounted(budget.tallied);
    return { rows: [], groups: groups.parts(), isSorted: false, position };
  }

  async #collect(
    plan: RowsPlan,
    access: AccessPath,
    request: PageRequest,
    read: (visit: Visit) => Promise<Position | undefined>,
  ): Promise<Found> {
    const { after, rowsMax, wantsAll = false } = request;
    const order = 'order' in access ? access.order : undefined;
    const sortedItems = order?.sortedItems ?? 0;
    const newTop = (): TopRows =>
      new TopRows(rowsMax, plan.offset > 0 && after === undefined, () => adviceFor(plan));
    const arrivesInOrder = plan.orderBy.length === 0 || order?.isWhole === true;
    if (wantsAll && !arrivesInOrder && sortedItems === 0) return this.#collectAll(request, read);
    // Rows are appended as long as they arrive in order, and sorted from then on.
    const rows: ResultRow[] = [];
    let size = 0;
    let top = arrivesInOrder ? undefined : newTop();
    const position = await read(() => {
      const key = this.#orderKeys.of(this.#view);
      if (after !== undefined && compareOrders(key, after) <= 0) return 'next';
      if (top === undefined && this.#isTruncated(key, sortedItems)) {
        top = newTop();
        for (const row of rows) top.add(row);
      }
      if (top !== undefined) return this.#offer(top, key, sortedItems);
      const text = this.#text();
      rows.push({ order: key.slice(), text });
      size += key.length + text.length;
      return rows.length < Math.min(rowsMax, PAGE_ROWS_MAX) && size < RESULT_CHARS_ENOUGH ? 'next' : 'pause';
    });
    if (top === undefined) return { rows, groups: [], isSorted: true, position };
    return { rows: top.sorted(), groups: [], isSorted: position === undefined, position };
  }

  async #collectAll(
    { after, cutoff, rowsMax }: PageRequest,
    read: (visit: Visit) => Promise<Position | undefined>,
  ): Promise<Found> {
    const rows: ResultRow[] = [];
    let size = 0;
    const position = await read(() => {
      const key = this.#orderKeys.of(this.#view);
      if (after !== undefined && compareOrders(key, after) <= 0) return 'next';
      if (cutoff !== undefined && compareOrders(key, cutoff) > 0) return 'next';
      const text = this.#text();
      rows.push({ order: key.slice(), text });
      size += key.length + text.length;
      return rows.length < Math.min(rowsMax, LOSSLESS_ROWS) && size < RESULT_CHARS_ENOUGH ? 'next' : 'pause';
    });
    rows.sort((a, b) => compareOrders(a.order, b.order));
    return { rows, groups: [], isSorted: position === undefined, isLossless: true, position };
  }

  /** Whether an index has only the beginning of a value of this order key. */
  #isTruncated(key: Uint8Array, sortedItems: number): boolean {
    return key.length >= ORDERED_BYTES_MAX && this.#orderKeys.indexedPart(key, sortedItems).isTruncated;
  }

  /** Keeps the current row if it is among the first. */
  #offer(top: TopRows, key: Uint8Array, sortedItems: number): ReturnType<Visit> {
    if (top.wants(key)) {
      top.add({ order: key.slice(), text: this.#text() });
      return 'next';
    }
    // Rows arrive sorted by the indexed part. Once that is after the last kept row, no later row can be kept.
    if (sortedItems === 0 || top.last === undefined) return 'next';
    const { length } = this.#orderKeys.indexedPart(key, sortedItems);
    return compareBytes(key.subarray(0, length), top.last.order.subarray(0, length)) > 0 ? 'end' : 'next';
  }

  #isVisible(): boolean {
    if (this.#keys === undefined) return true;
    const { key } = this.#view.row;
    return this.#keys.some(({ start, end }) => compareBytes(key, start) >= 0 && compareBytes(key, end) < 0);
  }

  #text(): string {
    return this.#compiled.formatRow();
  }
}

/** Whether the result depends on nothing but the number of rows. */
function countsAllRows(plan: SelectPlan): boolean {
  if (plan.kind !== 'groups' || (plan.where ?? plan.unnest ?? plan.first) !== undefined) return false;
  return (
    plan.groupBy.length === 0 &&
    plan.aggregates.every(({ operand, distinct }) => operand === undefined && !distinct)
  );
}

/** Whether the rows of a statement are returned in the order of their keys, because it names no other. */
export function isInKeyOrder({ kind, orderBy }: Pick<SelectPlan, 'kind' | 'orderBy'>): boolean {
  return kind === 'rows' && orderBy.length === 0;
}

function toWanted(
  plan: SelectPlan,
  keys: readonly KeyInterval[] | undefined,
  fields: Wanted['fields'],
): Wanted {
  const { where } = plan;
  const condition = where === undefined ? [] : [where];
  if (plan.kind === 'groups') {
    const extreme = findExtreme(plan);
    if (extreme === undefined)
      return {
        where: withElementCondition(plan),
        orderBy: [],
        isInKeyOrder: false,
        rowsMax: undefined,
        fields,
        keys,
      };
    const operand = extreme.expression;
    const hasValue: Expression = {
      kind: 'not',
      at: 0,
      operand: { kind: 'isNull', at: 0, operand, missing: false },
    };
    const withValue: Expression = { kind: 'and', at: 0, operands: [...condition, hasValue] };
    return { where: withValue, orderBy: [extreme], isInKeyOrder: false, rowsMax: 1, fields, keys };
  }
  const { orderBy, limit, offset } = plan;
  return {
    where,
    orderBy,
    isInKeyOrder: isInKeyOrder(plan),
    rowsMax: limit === undefined ? undefined : limit + offset,
    fields,
    keys,
    index: plan.index,
  };
}

/** Only rows with an element that satisfies the condition of `UNNEST` count, and an index on the elements can find them. */
function withElementCondition({ where, unnest }: GroupsPlan): Expression | undefined {
  if (unnest?.where === undefined) return where;
  const element = { at: 0, variable: UnnestVariable.element, name: 'element' };
  const some: Expression = {
    kind: 'quantifier',
    ...element,
    isEvery: false,
    array: unnest.array,
    condition: unnest.where,
  };
  return where === undefined ? some : { kind: 'and', at: 0, operands: [where, some] };
}

/** The order in which the first value is the result, if a statement asks only for the MIN or the MAX of a field. */
function findExtreme({ groupBy, aggregates, unnest }: GroupsPlan): OrderItem | undefined {
  if (groupBy.length > 0 || unnest !== undefined || aggregates.length !== 1) return undefined;
  const [{ name, operand }] = aggregates;
  if ((name !== 'MIN' && name !== 'MAX') || operand === undefined || withoutTimeCast(operand).kind !== 'path')
    return undefined;
  return { expression: operand, descending: name === 'MAX', nullsFirst: name === 'MIN' };
}

/** Suggests an index that would return the rows in order. */
function adviceFor({ orderBy }: RowsPlan): string {
  const fields = orderBy.map(({ expression, descending }) =>
    expression.kind === 'path' ? `${expression.path.join('.')}${descending ? ' descending' : ''}` : undefined,
  );
  return fields.includes(undefined)
    ? 'sort by fields that have an index'
    : `make an index on ${fields.join(', ')}`;
}
