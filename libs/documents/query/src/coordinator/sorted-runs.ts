import { type Clock, EMPTY_BYTES, equalBytes } from '@holdfast/io';
import { sizeOfRow } from '../execute/top-rows.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import type { SelectPage } from './result-page.ts';
import type { ResultPosition } from './statement-cursor.ts';
import { STREAMED_ROWS_MAX } from './statement.ts';
import { isInKeyOrder } from '../execute/page.ts';

/** Memory for the runs of all statements of a client, in bytes. Beyond it, the least recently used ones are dropped. */
const RUNS_BYTES = 64 * 1024 * 1024;
/** The memory of a row or a run besides its text, in bytes. */
const OVERHEAD_BYTES = 200;
/** A run that no page has used for this long is dropped, in milliseconds. */
const IDLE_MS = 60_000;
/** Each run has this many times the rows of the one before, so that a reader of a few short pages causes little extra work. */
const GROWTH = 64;
/** A page is worth reading ahead if it has cost this many reads for each of its rows, and this many in total. */
const READS_PER_ROW_MIN = 4;
const READS_MIN = 2000;
/** A longer run takes more time, so it is only tried if the page before has needed at most this share of the deadline. */
const DEADLINE_SHARE = 1 / 4;

/** A statement whose result can have several pages. */
export interface PagedResult {
  readonly plan: Pick<SelectPlan, 'kind' | 'orderBy'>;
  /** The time that is left for this page, in milliseconds. */
  readonly remainingMs: number;
  /** Everything that determines the rows at a revision: the statement, its time, the ids of its keyspaces, and the rights of the caller. */
  identify(): unknown;
  read(cursor: ResultPosition | undefined, rowsMax: number): Promise<SelectPage>;
  /** Rejects like {@link read} if a keyspace has been deleted, or the revision has expired. */
  confirm(revision: number): Promise<unknown>;
}

/** Consecutive rows of a result. */
interface Run {
  /** The position before its first row. */
  readonly from: Pick<ResultPosition, 'given' | 'after'> | undefined;
  readonly page: SelectPage;
  /** The size of the next run, in rows; 0 if the statement should not read ahead. */
  readonly nextRows: number;
  readonly tookMs: number;
  readonly bytes: number;
  usedMs: number;
}

/**
 * Keeps the rows of sorted or grouped results for their next pages. Without an index, each page of such a result reads all its
 * input, so a later page computes a long run of rows instead, and the following pages are taken from that.
 *
 * A result at a revision never changes, and a cursor does not refer to a run. So a lost run only has to be computed again.
 */
export class SortedRuns {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The least recently used one first. */
  readonly #runs = new Map<string, Run>();
  #bytes = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** The same rows as `result.read` would return. @throws what that throws */
  async page(result: PagedResult, cursor: ResultPosition | undefined, rowsMax: number): Promise<SelectPage> {
    if (isInKeyOrder(result.plan)) return result.read(cursor, rowsMax);
    const { kind } = result.plan;
    this.#evict();
    // Not before it is needed: the first page learns the ids of the keyspaces.
    let identity: string | undefined;
    const name = (revision: number): string =>
      `${revision} ${(identity ??= JSON.stringify(result.identify()))}`;
    const known = cursor && cursor.progress === undefined ? this.#runs.get(name(cursor.revision)) : undefined;
    const first = cursor && known && findRow(known, cursor, kind);
    if (known !== undefined && first !== undefined) {
      await result.confirm(known.page.revision);
      return { ...this.#take(name(known.page.revision), known, first, rowsMax, kind), reads: 0 };
    }
    const hasTime = known !== undefined && known.tookMs <= DEADLINE_SHARE * result.remainingMs;
    const aheadRows = hasTime ? Math.max(rowsMax, known.nextRows) : rowsMax;
    const sinceMs = this.#clock.monotonicMs();
    let mayGrow = known?.nextRows !== 0;
    const page = await result.read(cursor, aheadRows).catch((error: unknown) => {
      if (known === undefined || aheadRows === rowsMax) throw error;
      // The cause can be a row after this page, or the size of the run.
      mayGrow = false;
      this.#store(name(known.page.revision), { ...known, nextRows: 0 });
      return result.read(cursor, rowsMax);
    });
    const { rows, orders, reads, position } = page;
    const hasSurplus = rows.length > rowsMax;
    const isCostly = reads >= Math.max(READS_MIN, READS_PER_ROW_MIN * rows.length);
    if (!hasSurplus && (position === undefined || position.progress !== undefined || !isCostly)) return page;
    // Without a surplus, only the cost is remembered.
    const kept = hasSurplus ? page : { ...page, rows: [], orders: [] };
    const key = name(page.revision);
    const run = {
      from: cursor && { given: cursor.given, after: cursor.after },
      page: kept,
      nextRows: mayGrow ? Math.min(GROWTH * aheadRows, STREAMED_ROWS_MAX) : 0,
      tookMs: this.#clock.monotonicMs() - sinceMs,
      bytes: kept.rows.reduce(
        (sum, text, i) => sum + OVERHEAD_BYTES + 2 * sizeOfRow({ text, order: orders[i] }),
        OVERHEAD_BYTES + 2 * key.length,
      ),
      usedMs: 0,
    };
    if (hasSurplus) return this.#take(key, run, 0, rowsMax, kind);
    this.#store(key, run);
    return page;
  }

  /** A page of the run, which stays in memory unless the result ends there. */
  #take(key: string, run: Run, first: number, rowsMax: number, kind: SelectPlan['kind']): SelectPage {
    const { from, page } = run;
    const end = first + rowsMax;
    const taken = { ...page, rows: page.rows.slice(first, end), orders: page.orders.slice(first, end) };
    if (end >= page.rows.length && page.position === undefined) this.#delete(key);
    else this.#store(key, run);
    if (end >= page.rows.length) return taken;
    const after = kind === 'rows' ? page.orders[end - 1] : undefined;
    return {
      ...taken,
      isLate: false,
      position: { revision: page.revision, given: (from?.given ?? 0) + end, after },
    };
  }

  #store(key: string, run: Run): void {
    this.#delete(key);
    run.usedMs = this.#clock.monotonicMs();
    this.#runs.set(key, run);
    this.#bytes += run.bytes;
    this.#evict();
  }

  #evict(): void {
    for (const [key, { usedMs }] of this.#runs) {
      if (this.#bytes <= RUNS_BYTES && this.#clock.monotonicMs() - usedMs < IDLE_MS) return;
      this.#delete(key);
    }
  }

  #delete(key: string): void {
    this.#bytes -= this.#runs.get(key)?.bytes ?? 0;
    this.#runs.delete(key);
  }
}

/** The number of the row in a run that follows a cursor; undefined if the run does not have it. */
function findRow({ from, page }: Run, cursor: ResultPosition, kind: SelectPlan['kind']): number | undefined {
  const row = cursor.given - (from?.given ?? 0);
  if (row < 0 || row >= page.rows.length) return undefined;
  const before = row === 0 ? from?.after : page.orders[row - 1];
  return kind === 'groups' || equalBytes(before ?? EMPTY_BYTES, cursor.after ?? EMPTY_BYTES)
    ? row
    : undefined;
}
