import { assert, type Clock, EMPTY_BYTES, equalBytes } from '@holdfast/io';
import { sizeOfRow } from '../execute/top-rows.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import type { SelectPage } from './result-page.ts';
import type { ResultPosition } from './statement-cursor.ts';
import { STATEMENT_ROWS_MAX, type StatementRequest, STREAMED_ROWS_MAX } from './statement.ts';
import { isInKeyOrder } from '../execute/page.ts';
import { RESULT_CHARS_ENOUGH } from '../execute/result-size.ts';
import { measureRow, type ReadAhead } from '../execute/run-sorter.ts';

/** Memory for the sorted runs of a gateway or client, in bytes. Those that one tenant is computing can take half of it. */
const RUNS_BYTES_MAX = 96 * 1024 * 1024;
/** The memory of a run besides its rows and its name, in bytes. */
const OVERHEAD_BYTES = 200;
/** A run that no page has used for this long is dropped, in milliseconds. */
const IDLE_MS = 60_000;
/** Where the ranges limit the rows of a run, it has this many times the rows of the one before. */
const GROWTH = 64;
/** A page is worth reading ahead if it has cost this many reads for each of its rows, and this many in total. */
const READS_PER_ROW_MIN = 4;
const READS_MIN = 2000;
/** A longer run takes more time, so it is only tried if the page before has needed at most this share of the deadline. */
const DEADLINE_SHARE = 1 / 4;

type Tenant = StatementRequest['tenant'];

/** A statement whose result can have several pages. */
export interface PagedResult {
  readonly plan: Pick<SelectPlan, 'kind' | 'orderBy'>;
  readonly tenant?: Tenant;
  /** The time that is left for this page, in milliseconds. */
  readonly remainingMs: number;
  /** Everything that determines the rows at a revision: the statement, its time, the ids of its keyspaces, and the rights of the caller. */
  identify(): unknown;
  /** @param ahead allows more rows than one page has */
  read(cursor: ResultPosition | undefined, rowsMax: number, ahead?: ReadAhead): Promise<SelectPage>;
  /** Rejects like {@link read} if a keyspace has been deleted, or the revision has expired. */
  confirm(revision: number): Promise<unknown>;
}

/** Consecutive rows of a result. */
interface Run {
  readonly tenant: Tenant;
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
 * input, so one page computes a long run of rows instead, and the following pages are taken from that.
 *
 * A result at a revision never changes, and a cursor does not refer to a run. So a lost run only has to be computed again.
 */
export class SortedRuns {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The least recently used one first. */
  readonly #runs = new Map<string, Run>();
  /** The bytes of the runs that are being computed. */
  readonly #reserved = new TenantBytes();
  readonly #stored = new TenantBytes();
  readonly #bytesMax: number;

  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesMax: number = RUNS_BYTES_MAX) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** The same rows as `result.read` would return. @throws what that throws */
  async page(result: PagedResult, cursor: ResultPosition | undefined, rowsMax: number): Promise<SelectPage> {
    if (isInKeyOrder(result.plan)) return result.read(cursor, rowsMax);
    const { kind } = result.plan;
    this.#evict();
    // Not before it is needed: the first page learns the ids of the keyspaces.
    let identity: string | undefined;
    const name = (revision: number): string =>
      `${revision} ${(identity ??= JSON.stringify([result.tenant, result.identify()]))}`;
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
    // A caller that takes full pages usually wants all of them. One with short pages shows that by continuing.
    const wantsAll =
      known === undefined
        ? rowsMax >= STATEMENT_ROWS_MAX
        : mayGrow && aheadRows >= STATEMENT_ROWS_MAX && hasTime;
    const aheadMs = (hasTime ? 2 : 1) * DEADLINE_SHARE * result.remainingMs;
    let reserved: number | undefined;
    const ahead: ReadAhead = {
      reserve: (bytes) => (reserved = this.#reserve(result.tenant, reserved ?? 0, bytes)),
      isLate: () => this.#clock.monotonicMs() - sinceMs > aheadMs,
    };
    const page = await result
      .read(cursor, aheadRows, wantsAll ? ahead : undefined)
      .finally(() => this.#reserved.add(result.tenant, -(reserved ?? 0)))
      .catch((error: unknown) => {
        if (reserved === undefined && aheadRows === rowsMax) throw error;
        // The cause can be a row after this page, or the size of the run.
        mayGrow = false;
        if (known !== undefined) this.#store(name(known.page.revision), { ...known, nextRows: 0 });
        return result.read(cursor, rowsMax);
      });
    const { rows, orders, reads, position } = page;
    const hasSurplus = rows.length > findPageEnd(page, 0, rowsMax);
    const isCostly = reads >= Math.max(READS_MIN, READS_PER_ROW_MIN * rows.length);
    if (!hasSurplus && (position === undefined || position.progress !== undefined || !isCostly)) return page;
    // Without a surplus, only the cost is remembered.
    const kept = hasSurplus ? page : { ...page, rows: [], orders: [] };
    const key = name(page.revision);
    const run = {
      tenant: result.tenant,
      from: cursor && { given: cursor.given, after: cursor.after },
      page: kept,
      nextRows: mayGrow ? Math.min(GROWTH * aheadRows, STREAMED_ROWS_MAX) : 0,
      tookMs: this.#clock.monotonicMs() - sinceMs,
      bytes: kept.rows.reduce(
        (sum, text, i) => sum + measureRow({ text, order: orders[i] }),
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
    assert(first < page.rows.length, 'a page begins within its run');
    const end = findPageEnd(page, first, rowsMax);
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
    this.#stored.add(run.tenant, run.bytes);
    this.#evict();
  }

  /** See {@link ReadAhead.reserve}. */
  #reserve(tenant: Tenant, held: number, wanted: number): number {
    const reserved = this.#reserved;
    const added = Math.min(
      wanted - held,
      this.#bytesMax / 2 - reserved.of(tenant),
      this.#bytesMax - reserved.total,
    );
    reserved.add(tenant, added);
    this.#evict();
    return held + added;
  }

  /** Drops idle runs, and then the least recently used ones of the tenant that has the most memory. */
  #evict(): void {
    for (const [key, { usedMs }] of this.#runs) {
      if (this.#clock.monotonicMs() - usedMs < IDLE_MS) break;
      this.#delete(key);
    }
    const held = (tenant: Tenant): number => this.#stored.of(tenant) + this.#reserved.of(tenant);
    while (this.#stored.total + this.#reserved.total > this.#bytesMax) {
      assert(this.#runs.size > 0, 'the reservations alone fit into the memory');
      const largest = this.#stored.tenants.reduce((a, b) => (held(b) > held(a) ? b : a));
      for (const [key, { tenant }] of this.#runs) {
        if (tenant !== largest) continue;
        this.#delete(key);
        break;
      }
    }
  }

  #delete(key: string): void {
    const run = this.#runs.get(key);
    if (run !== undefined) this.#stored.add(run.tenant, -run.bytes);
    this.#runs.delete(key);
  }
}

/** Memory by tenant. */
class TenantBytes {
  total = 0;
  readonly #bytes = new Map<Tenant, number>();

  /** Those that have any. */
  get tenants(): readonly Tenant[] {
    return [...this.#bytes.keys()];
  }

  of(tenant: Tenant): number {
    return this.#bytes.get(tenant) ?? 0;
  }

  add(tenant: Tenant, bytes: number): void {
    this.total += bytes;
    const own = this.of(tenant) + bytes;
    assert(own >= 0, 'a tenant releases no more memory than it holds');
    if (own === 0) this.#bytes.delete(tenant);
    else this.#bytes.set(tenant, own);
  }
}

/** The number of the row in a run that follows the page which begins at `first`. */
function findPageEnd({ rows, orders }: SelectPage, first: number, rowsMax: number): number {
  const last = Math.min(rows.length, first + rowsMax);
  let end = first;
  for (let chars = 0; end < last && chars < RESULT_CHARS_ENOUGH; end++)
    chars += sizeOfRow({ text: rows[end], order: orders[end] });
  return end;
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
