import { type KeyInterval, keyText, type Revision } from '@holdfast/io';
import { Consistency, HoldfastError } from '@holdfast/wire';
import { ATOMIC_ROWS_MAX, ExcessError, SELECTED_CHARS_MAX } from '../language/atomic-limits.ts';
import type { UniqueIndex } from '../change/conflict-target.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import type { FoundRow } from '../change/row-change.ts';
import { readFoundRows } from '../change/row-writes.ts';
import type { RowsPlan } from '../plan/select-plan.ts';
import { planHolderQueries } from './holder-search.ts';
import type { InsertedPart } from './insert-source.ts';
import { KeyspaceReader, remainingMs, type RequestScope } from './keyspace-reader.ts';
import { countChars, isSmall } from './next-batches.ts';
import { isLateError, type SelectPage } from './result-page.ts';
import type { ResultPosition } from './statement-cursor.ts';
import { STATEMENT_ROWS_MAX } from './statement.ts';

/** A row that is being updated is in memory as text, as a document, and as the new document. */
const UPDATE_COPIES = 3;
/** An update with at most this many bytes is never refused for its memory. */
const SMALL_UPDATE_BYTES = 64 * 1024;

/** The share of its remaining time in which an atomic change must find all its rows. The rest is for the write, or for the error. */
const ATOMIC_SEARCH_SHARE = 0.9;
/** The share after which a batch stops searching, so that the rows that it has found can still be changed. */
const BATCH_SEARCH_SHARE = 0.5;
/** Rows and index entries after which a batch stops searching, once the ranges have answered. */
const BATCH_READS_MAX = 100_000;

/** A change that has more rows waits for its turn before it reads the others. */
const UNADMITTED_ROWS_MAX = 100;

/** Queries for the holders of unique values that run at the same time. */
const CONCURRENT_QUERIES_MAX = 8;

/** The results of the query of a change at one revision. */
export interface Selection {
  readonly revision: Revision;
  /** Only an `INSERT … SELECT` has several. */
  readonly parts: readonly { readonly planned: PlannedStatement; readonly rows: readonly FoundRow[] }[];
  /** The rows that an INSERT may conflict with in a unique index. */
  readonly holders?: readonly FoundRow[];
  /** The order key of each row. */
  readonly orders: readonly Uint8Array[];
  /** The last key that a batch covers. Undefined when the statement has no rows after these. */
  readonly through?: Uint8Array | undefined;
}

/** Finds the rows of one change. Its methods throw `HoldfastError`, which can be an {@link ExcessError}. */
export class ChangeSearch {
  readonly #scope: RequestScope;
  readonly #reader: KeyspaceReader;
  readonly #advice: string;
  /** With `readsAhead`, the first batch that is found begins to read its successor. Undefined after a failure. */
  nextBatch: Promise<{ readonly after: Uint8Array; readonly page: SelectPage } | undefined> | undefined;

  /** @param advice what works if the statement is too much for one transaction */
  constructor(scope: RequestScope, reader: KeyspaceReader, advice: string) {
    this.#scope = scope;
    this.#reader = reader;
    this.#advice = advice;
  }

  /** Returns the memory of its rows. */
  release(): void {
    this.#scope.memory.release(this);
  }

  /**
   * @param keys those that are searched; undefined = all
   * @param arbiters see `findArbiters`
   * @param admit is awaited once, when the change turns out to be large
   */
  async findAll(
    parts: Iterable<InsertedPart> | AsyncIterable<InsertedPart>,
    keys: readonly KeyInterval[] | undefined,
    arbiters: readonly UniqueIndex[],
    admit?: () => Promise<void>,
  ): Promise<Selection> {
    const endsAtMs = this.#getEndMs(ATOMIC_SEARCH_SHARE);
    const rowsMax = Math.min(ATOMIC_ROWS_MAX, this.#scope.request.transaction?.changedRowsMax ?? Infinity);
    const found: Selection['parts'][number][] = [];
    const orders: Uint8Array[] = [];
    const holders = new Map<string, FoundRow>();
    let [inserted, chars, revision] = [0, 0, 0];
    let readsUpTo = admit === undefined ? rowsMax : Math.min(rowsMax, UNADMITTED_ROWS_MAX);
    for await (const { planned, ...part } of parts) {
      const rows: FoundRow[] = [];
      let position: ResultPosition | undefined;
      inserted += planned.insertion?.keys.length ?? 0;
      chars += part.chars;
      revision = part.revision;
      const queries =
        inserted > rowsMax ? [] : [...(await planHolderQueries(this.#scope, planned, arbiters))];
      // These come first, because a snapshot must include the writes of all ranges that can have a holder.
      while (queries.length > 0) {
        const some = queries.splice(0, revision === 0 ? 1 : CONCURRENT_QUERIES_MAX);
        const onPage = async (page: SelectPage): Promise<void> => {
          ({ revision } = page);
          for (const [i, row] of (await this.#read(planned, page.rows, chars)).entries())
            if (holders.size < holders.set(keyText(row.key), row).size) chars += page.rows[i].length;
        };
        const ends = await Promise.allSettled(
          some.map((plan) => this.#findHolders(plan, revision, endsAtMs, onPage)),
        );
        // No query may take memory after the statement has released it.
        for (const end of ends) if (end.status === 'rejected') throw end.reason;
      }
      do {
        if (orders.length > readsUpTo) {
          await admit?.();
          readsUpTo = rowsMax;
        }
        // A change must not take a weak default from its keyspace.
        const page: SelectPage = await this.#reader
          .select({ plan: planned.plan, keys }, { consistency: Consistency.strong, endsAtMs })
          .page(position, readsUpTo + 1 - orders.length, revision);
        ({ position, revision } = page);
        orders.push(...page.orders);
        if (Math.max(inserted, orders.length) > rowsMax)
          throw new ExcessError(`this one has more than ${rowsMax} rows`, this.#advice);
        if (page.isLate === true) throw this.#lateError();
        rows.push(...(await this.#read(planned, page.rows, chars)));
        chars += countChars(page.rows);
      } while (position !== undefined);
      found.push({ planned, rows });
    }
    return { revision: revision as Revision, parts: found, holders: [...holders.values()], orders };
  }

  async #findHolders(
    plan: RowsPlan,
    revision: number,
    endsAtMs: number,
    onPage: (page: SelectPage) => Promise<void>,
  ): Promise<void> {
    // The caller has not written this query, so it has no use for its warnings.
    const scope = { ...this.#scope, warn: () => undefined };
    const reader = new KeyspaceReader(scope, { ...this.#reader.rows, keyspaceId: this.#reader.id });
    let position: ResultPosition | undefined;
    do {
      const page: SelectPage = await reader
        .select({ plan, keys: reader.rows.keys }, { consistency: Consistency.strong, endsAtMs })
        .page(position, STATEMENT_ROWS_MAX, revision);
      if (page.isLate === true) throw this.#lateError();
      await onPage(page);
      ({ position } = page);
    } while (position !== undefined);
  }

  /**
   * The next rows after a key. Batches proceed in key order, also through an index, and no statement changes a key. So each batch can
   * read the latest state without meeting a row that an earlier one has changed.
   *
   * @param early these rows, if they have been read ahead
   */
  async findBatch(
    planned: PlannedStatement,
    after: Uint8Array | undefined,
    rowsMax: number,
    early: SelectPage | undefined,
  ): Promise<Selection> {
    const page = early ?? (await this.#searchBatch(planned, after, rowsMax));
    const { revision, rows, orders, position } = page;
    const hasMore = rows.length > rowsMax;
    const through = hasMore ? orders[rowsMax - 1] : position?.after;
    if (this.#scope.request.readsAhead === true && hasMore && through !== undefined && isSmall(page)) {
      // After a failure, the next request reads for itself, and reports the error.
      this.nextBatch ??= this.#searchBatch(planned, through, rowsMax).then(
        (next) => ({ after: through, page: next }),
        () => undefined,
      );
    }
    const parts = [{ planned, rows: await this.#read(planned, rows.slice(0, rowsMax), 0) }];
    return { revision, parts, orders, through };
  }

  #searchBatch(
    planned: PlannedStatement,
    after: Uint8Array | undefined,
    rowsMax: number,
  ): Promise<SelectPage> {
    const statement = { plan: planned.plan, keys: this.#reader.rows.keys };
    const options = { consistency: Consistency.strong, readsMax: BATCH_READS_MAX };
    // Only a further row tells whether a full batch has all of them.
    const search = (share: number): Promise<SelectPage> =>
      this.#reader
        .select(statement, { ...options, endsAtMs: this.#getEndMs(share) })
        .page(after && { revision: 0, given: 0, after }, rowsMax + 1, 0);
    return search(BATCH_SEARCH_SHARE).catch((error: unknown) => {
      if (!isLateError(error)) throw error;
      return search(1);
    });
  }

  /** @param earlierChars those of the rows that are in memory already */
  #read(
    planned: PlannedStatement,
    results: readonly string[],
    earlierChars: number,
  ): Promise<readonly FoundRow[]> {
    const chars = earlierChars + countChars(results);
    if (chars > SELECTED_CHARS_MAX)
      throw new ExcessError(
        `its rows, together with their new values, have more than ${SELECTED_CHARS_MAX} characters`,
        this.#advice,
      );
    this.#scope.memory.resize(this, UPDATE_COPIES * chars, SMALL_UPDATE_BYTES);
    return readFoundRows(planned, results, this.#scope.pacing);
  }

  #getEndMs(share: number): number {
    const { endsAtMs, clock } = this.#scope;
    return endsAtMs - (1 - share) * (endsAtMs - clock.monotonicMs());
  }

  #lateError(): HoldfastError {
    const detail = `the statement has not found all its rows in time, and has changed none: use an index or a longer deadline, or ${this.#advice}`;
    // A retry in the rest of this deadline could only replace this error by one without advice.
    const retryAfterMs = Math.ceil(remainingMs(this.#scope));
    return new HoldfastError('HF_DEADLINE_EXCEEDED', { detail, outcome: 'not_applied', retryAfterMs });
  }
}
