import { compareOrders, Pacer, type Pacing } from '@holdfast/expression';
import type { KeyInterval } from '@holdfast/io';
import type { GroupsPlan, RowsPlan, SelectPlan } from '../plan/select-plan.ts';
import { GroupMemory } from './group-memory.ts';
import { GroupResults } from './group-results.ts';
import { LOSSLESS_ROWS, type Page, type PageRequest, type ResumePoint } from './page.ts';
import { type ResultRow, TopRows } from './top-rows.ts';
import type { ReadAhead, RunSorter } from './run-sorter.ts';

/** A part of the keyspace with its own results, such as a range. A page continues at the `resume` of the previous one. */
export interface Place {
  /** Its keys at present, if it is an interval of a keyspace. */
  readonly span?: KeyInterval;
  page(request: PlaceRequest): Promise<PlacePage>;
  /** Requests the first page in advance. The next call of {@link page} returns it. */
  prepare?(request: PlaceRequest): void;
}

export type PlaceRequest = Pick<PageRequest, 'after' | 'resume' | 'rowsMax' | 'wantsAll' | 'cutoff'>;

export interface PlacePage extends Omit<Page, 'work'> {
  /**
   * Set when the place has been divided: this page and the following ones cover its first keys only. The other keys are in this
   * place, which has yet to be asked with the same request.
   */
  readonly remainder?: Place | undefined;
  /** What the place has read for it. */
  readonly cost?: { readonly entries: number; readonly rows: number } | undefined;
}

/** Most places that are asked at the same time, and most rows of each. */
const PREPARED_MAX = 128;
const PREPARED_ROWS_MAX = 100;
/** A place that reads no more entries and rows than this costs less than waiting for it. */
const CHEAP_READS_MAX = 1000;
/** The places that are asked for further rows of a run at the same time. */
const RUN_PLACES = 8;

/**
 * Yields the rows of a statement from all places in the order of the statement: merged if every place returns sorted
 * rows, otherwise sorted here. Without ORDER BY, the rows are in key order, so the places follow one another.
 *
 * @param places in key order, without gaps or overlaps
 * @param after only rows after this order key
 * @param pacing lets other work run while groups are computed. Default: it does not
 * @param memory shared with concurrent statements
 * @param own has the pending rows of a transaction, whose keys can be anywhere
 * @throws CostError, HoldfastError `HF_OVERLOADED`, and errors of the places
 */
export async function* gather(
  plan: SelectPlan,
  places: readonly Place[],
  after?: Uint8Array,
  pacing: Pacing = new Pacer(() => Promise.resolve()),
  memory: GroupMemory = new GroupMemory(),
  own?: Place,
): AsyncGenerator<ResultRow, void, undefined> {
  const { limit = Number.POSITIVE_INFINITY, offset } = plan;
  if (limit === 0) return;
  let all: AsyncGenerator<ResultRow, void, undefined>;
  if (plan.kind === 'groups') {
    all = gatherGroups(plan, own === undefined ? places : [...places, own], pacing, memory);
  } else {
    all = gatherRows(plan, places, after, limit + offset);
    if (own !== undefined) all = interleave(all, gatherRows(plan, [own], after, limit + offset));
  }
  // After a cursor, the offset was already skipped. Groups skip it themselves, without computing their columns.
  let toSkip = after === undefined && plan.kind === 'rows' ? offset : 0;
  let left = limit;
  for await (const row of all) {
    if (toSkip > 0) {
      toSkip--;
      continue;
    }
    yield row;
    if (--left === 0) return;
  }
}

async function* gatherRows(
  plan: RowsPlan,
  places: readonly Place[],
  after: Uint8Array | undefined,
  rowsMax: number,
): AsyncGenerator<ResultRow, void, undefined> {
  const wanted = { rows: rowsMax };
  const feeds = places.map((place) => new Feed(place, after, wanted));
  if (plan.orderBy.length === 0) {
    // With a selective filter, every row that a later page returns in vain has cost many reads.
    for await (const row of follow(feeds)) {
      wanted.rows--;
      yield row;
    }
    return;
  }
  yield* merge(await openAll(feeds), rowsMax, plan.offset > 0 && after === undefined);
}

/**
 * Reads all rows of the places into a sorter. It gives that up when an index provides the order in some place, or when time runs
 * short. What has been read by then is not read again.
 *
 * @returns undefined if the sorter has got all rows; otherwise rows in order, which are complete to the end of one page only
 */
export async function gatherRun(
  places: readonly Place[],
  after: Uint8Array | undefined,
  pageRows: number,
  sorter: RunSorter,
  ahead: ReadAhead,
): Promise<AsyncIterable<ResultRow> | undefined> {
  const wanted: Wanted = { rows: pageRows, wantsAll: true };
  const feeds = [...(await openAll(places.map((place) => new Feed(place, after, wanted))))];
  const mayContinue = (): boolean => feeds.every(({ isLossless }) => isLossless) && !ahead.isLate();
  wanted.wantsAll = mayContinue();
  if (!wanted.wantsAll) return merge(feeds, pageRows, false);
  // A place can answer with a page that drops rows at any time, so it is never asked for fewer than the result needs.
  wanted.rows = Math.max(pageRows, LOSSLESS_ROWS);
  while (mayContinue()) {
    const some = feeds.splice(0, RUN_PLACES);
    for (const feed of some) await sorter.add(feed.takePage());
    wanted.cutoff = sorter.cutoff;
    // These places are read to their ends first, so that only a few large pages are in memory.
    feeds.unshift(...(await openAll(some.filter(({ hasNextPage }) => hasNextPage))));
    if (feeds.length === 0) return undefined;
  }
  wanted.rows = pageRows;
  wanted.wantsAll = false;
  return sort(feeds, pageRows, false, (await sorter.sorted()).slice(0, pageRows));
}

/** Merges two sorted sequences, and reads neither further than necessary. */
async function* interleave(
  first: AsyncGenerator<ResultRow, void, undefined>,
  second: AsyncGenerator<ResultRow, void, undefined>,
): AsyncGenerator<ResultRow, void, undefined> {
  let next = await second.next();
  for await (const row of first) {
    for (; next.done !== true && compareOrders(next.value.order, row.order) < 0; next = await second.next())
      yield next.value;
    yield row;
  }
  if (next.done === true) return;
  yield next.value;
  yield* second;
}

/** Reads the first page of each feed. The result includes the feeds of their remainders. */
async function openAll(feeds: readonly Feed[]): Promise<readonly Feed[]> {
  await Promise.all(feeds.map((feed) => feed.open()));
  const remainders = feeds.flatMap((feed) => feed.remainders.splice(0));
  return remainders.length === 0 ? feeds : [...feeds, ...(await openAll(remainders))];
}

/**
 * The rows of one place after the other. Places that find their rows by an index are asked together, so that their number
 * hardly matters. If they have much to read, twice as many are asked each time, because the first ones may be sufficient.
 */
async function* follow(feeds: readonly Feed[]): AsyncGenerator<ResultRow, void, undefined> {
  let prepared = 1;
  let together = 1;
  for (const [i, feed] of feeds.entries()) {
    yield* feed.rest();
    if (i + 1 < prepared) continue;
    const areCheap = feeds.slice(0, prepared).every(({ reads }) => reads <= CHEAP_READS_MAX);
    together = areCheap ? PREPARED_MAX : Math.min(2 * together, PREPARED_MAX);
    for (const next of feeds.slice(prepared, prepared + together)) next.prepare();
    prepared += together;
  }
}

/** Reads the places one after the other, and keeps only the first rows of the order. */
async function* sort(
  opened: readonly Feed[],
  wanted: number,
  hasOffset: boolean,
  taken: readonly ResultRow[] = [],
): AsyncGenerator<ResultRow, void, undefined> {
  const top = new TopRows(wanted, hasOffset, () => 'make an index on the fields of ORDER BY');
  for (const row of taken) top.add(row);
  const feeds = [...opened];
  for (const feed of feeds) {
    while (await feed.hasRow()) {
      const row = feed.take();
      if (feed.isSorted && !top.wants(row.order)) break;
      top.add(row);
    }
    feeds.push(...feed.remainders.splice(0));
  }
  yield* top.sorted();
}

/**
 * Merges the places as long as their pages are sorted, and sorts all remaining rows from the first page that is not. That can be
 * a later page, because an index does not order the values that it truncates.
 */
async function* merge(
  opened: readonly Feed[],
  wanted: number,
  hasOffset: boolean,
): AsyncGenerator<ResultRow, void, undefined> {
  const feeds = [...opened];
  for (let left = wanted; ; left--) {
    let first: Feed | undefined;
    for (const feed of feeds) {
      const hasRow = await feed.hasRow();
      // This loop reaches the remainders too.
      if (feed.remainders.length > 0) feeds.push(...feed.remainders.splice(0));
      if (!hasRow) continue;
      if (!feed.isSorted) return yield* sort(feeds, left, hasOffset);
      if (first === undefined || compareOrders(feed.row.order, first.row.order) < 0) first = feed;
    }
    if (first === undefined) return;
    yield first.take();
  }
}

/** What the next requests to all places ask for: see `PageRequest`. */
interface Wanted {
  /** The number of rows that the result can still take from any place. */
  rows: number;
  wantsAll?: boolean;
  cutoff?: Uint8Array | undefined;
}

/** The rows of one place, page by page. */
class Feed {
  readonly #place: Place;
  readonly #after: Uint8Array | undefined;
  readonly #wanted: Wanted;
  readonly #resume: ResumePoint | undefined;
  /** The keys that the place has given up, in key order. */
  readonly remainders: Feed[] = [];
  #page: PlacePage | undefined;
  #next = 0;
  /** Entries and rows that the place has read. */
  reads = 0;

  constructor(place: Place, after: Uint8Array | undefined, wanted: Wanted, resume?: ResumePoint) {
    this.#place = place;
    this.#resume = resume;
    this.#after = after;
    this.#wanted = wanted;
  }

  get isSorted(): boolean {
    return this.#page?.isSorted === true;
  }

  /** A place without any results has dropped none. */
  get isLossless(): boolean {
    return this.#page?.isLossless === true || (this.#page?.rows.length === 0 && !this.hasNextPage);
  }

  get hasNextPage(): boolean {
    return this.#page?.resume !== undefined;
  }

  /** The next row. Valid after {@link hasRow} returned true. */
  get row(): ResultRow {
    return this.#page?.rows[this.#next] as ResultRow;
  }

  async open(): Promise<void> {
    const resume = this.#page?.resume ?? this.#resume;
    const { rows: rowsMax, wantsAll, cutoff } = this.#wanted;
    this.#page = await this.#place.page({
      after: this.#after,
      resume,
      rowsMax,
      ...(wantsAll === true && { wantsAll, cutoff }),
    });
    const { remainder } = this.#page;
    if (remainder !== undefined)
      this.remainders.unshift(new Feed(remainder, this.#after, this.#wanted, resume));
    this.#next = 0;
    const { entries = 0, rows = 0 } = this.#page.cost ?? {};
    this.reads += entries + rows;
  }

  prepare(): void {
    const rowsMax = Math.min(this.#wanted.rows, PREPARED_ROWS_MAX);
    this.#place.prepare?.({ after: this.#after, resume: undefined, rowsMax });
  }

  async hasRow(): Promise<boolean> {
    if (this.#page === undefined) await this.open();
    while (this.#page !== undefined && this.#next === this.#page.rows.length) {
      if (this.#page.resume === undefined) return false;
      await this.open();
    }
    return true;
  }

  take(): ResultRow {
    const { row } = this;
    this.#next++;
    return row;
  }

  /** Takes the rest of the current page, and lets go of its memory. */
  takePage(): readonly ResultRow[] {
    const rows = this.#page?.rows.slice(this.#next) ?? [];
    this.#page &&= { ...this.#page, rows: [] };
    this.#next = 0;
    return rows;
  }

  async *rest(): AsyncGenerator<ResultRow, void, undefined> {
    while (await this.hasRow()) yield this.take();
    for (const remainder of this.remainders) yield* remainder.rest();
  }
}

/** Groups are complete only when all pages of all places are merged. */
async function* gatherGroups(
  plan: GroupsPlan,
  places: readonly Place[],
  pacing: Pacing,
  memory: GroupMemory,
): AsyncGenerator<ResultRow, void, undefined> {
  const results = new GroupResults(plan, pacing);
  /** After the failure of one place, the others must not continue. */
  let hasEnded = false;
  const read = async (place: Place, resume: ResumePoint | undefined): Promise<void> => {
    // Only these two are kept of a page, while the following ones are read.
    const { remainder, resume: next } = await place
      .page({ after: undefined, resume, rowsMax: Number.POSITIVE_INFINITY })
      .then(async (page) => {
        if (!hasEnded) await results.merge(page.groups);
        if (hasEnded) return { remainder: undefined, resume: undefined };
        memory.resize(results, results.bytes);
        return { remainder: page.remainder, resume: page.resume };
      });
    await Promise.all([remainder && read(remainder, resume), next && read(place, next)]);
  };
  try {
    await Promise.all(places.map((place) => read(place, undefined)));
    yield* results.rows();
  } finally {
    hasEnded = true;
    memory.release(results);
  }
}
