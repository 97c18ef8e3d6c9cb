import { compareBytes, isOneKey, isWithin, type KeyInterval, type RangeId, countWhile } from '@holdfast/io';
import type { Lookup } from '@holdfast/lsm';
import { RowFilter } from '@holdfast/expression';
import type { ReadSpan, SeenMatches } from '@holdfast/wire';
import { intersectSpans, joinSpans } from '@holdfast/index';
import type { CommandVersion } from '../../../base/format-version.ts';
import { dataKey, decodeKeyspaceId } from '../../../base/tree-keys.ts';
import type { RangeIndex } from '../indexes/range-index.ts';
import {
  type PacedReads,
  READ_STEPS,
  readVisibleEntries,
  type VisibleEntry,
} from '../indexes/visible-entries.ts';
import { toRow } from './document-work.ts';

/** As shifts: each 2 KiB of a row, and each 4,096 steps of its condition, count as one more read. */
const READ_BYTES_SHIFT = 11;
const READ_STEPS_SHIFT = 12;

/** The rows of a range and the entries of its indexes in one state. */
export interface CountedRows extends PacedReads {
  /** Rows that have expired by then are absent: milliseconds since 1970. */
  readonly nowMs: number;
  /** Selects the meaning of the filters. */
  readonly version: CommandVersion;
  readonly indexes: readonly RangeIndex[];
}

/** Where counting ends without a result. */
export interface CountLimits {
  /** A matching row above this revision. */
  readonly revisionMax: number;
  readonly readsMax: number;
}

/** The check of a statement, as its range evaluates it. */
export interface CountedCheck extends Pick<SeenMatches, 'spans' | 'filter'> {
  /** The tree keys of its rows, in one keyspace. The caller may read all of them. */
  readonly bounds: KeyInterval;
  /** The range whose space has the entries of those rows; undefined if none has all of them. */
  readonly space: RangeId | undefined;
}

/**
 * Counts the rows that the spans of checks lead to and their filters accept. Neither expired rows nor the entries of rows outside of
 * the bounds count as reads: replicas need not have the same ones, and the caller must not learn of them.
 */
export class MatchCounter {
  readonly #rows: CountedRows;
  readonly #checks: readonly CountedCheck[];
  /** By space and index. Each index is read once for all checks, so that no hidden entry is stepped over twice. */
  readonly #entries = new Map<string, readonly VisibleEntry[]>();

  constructor(rows: CountedRows, checks: readonly CountedCheck[]) {
    this.#rows = rows;
    this.#checks = checks;
  }

  /**
   * @param check one of those of the constructor
   * @returns undefined at one of the limits, and if an index is not complete in this state
   */
  async count(
    check: CountedCheck,
    { revisionMax, readsMax }: CountLimits,
  ): Promise<Pick<SeenMatches, 'count' | 'reads' | 'newestRevision'> | undefined> {
    const { nowMs, pacing, version } = this.#rows;
    const filter = new RowFilter(check.filter, version);
    pacing.charge(filter.steps);
    let [count, reads, newestRevision] = [0, 0, 0];
    const visit: Visit = (key, found, entries) => {
      pacing.charge(READ_STEPS);
      const row = found && toRow(key, found);
      if (row === undefined || (row.expiresAtMs !== 0 && row.expiresAtMs <= nowMs)) return true;
      const before = filter.steps;
      const isMatch = filter.accepts(row);
      pacing.charge(filter.steps - before);
      reads += 1 + entries + (row.end >>> READ_BYTES_SHIFT) + ((filter.steps - before) >>> READ_STEPS_SHIFT);
      if (isMatch) {
        count++;
        newestRevision = Math.max(newestRevision, row.revision);
      }
      return reads <= readsMax && !(isMatch && row.revision > revisionMax);
    };
    for (const span of check.spans) {
      const isComplete =
        span.index === undefined
          ? this.#visitRows(check, span, visit)
          : this.#visitEntries(check, span, visit);
      if (!(isComplete instanceof Promise ? await isComplete : isComplete)) return undefined;
      pacing.charge(READ_STEPS);
      if (pacing.isOver) await pacing.wait();
    }
    return { count, reads, newestRevision };
  }

  #visitRows(check: CountedCheck, span: ReadSpan, visit: Visit): Promise<boolean> | boolean {
    if (!isOneKey(span.start, span.end)) return this.#scanRows(check, span, visit);
    return this.#visitRow(check, dataKey(decodeKeyspaceId(check.bounds.start), span.start), 0, visit);
  }

  #visitRow(
    { bounds }: CountedCheck,
    key: Uint8Array,
    entries: number,
    visit: Visit,
  ): Promise<boolean> | boolean {
    const { tree, revision } = this.#rows;
    const found = isWithin(bounds, key) ? tree.get(key, revision) : undefined;
    // What the tree returns can be a view that is not valid after a turn.
    return found instanceof Promise
      ? found.then((late) => visit(key, late, entries))
      : visit(key, found, entries);
  }

  async #scanRows({ bounds }: CountedCheck, { start, end }: ReadSpan, visit: Visit): Promise<boolean> {
    const { tree, revision, pacing } = this.#rows;
    const keyspace = decodeKeyspaceId(bounds.start);
    const interval = intersectSpans(bounds, { start: dataKey(keyspace, start), end: dataKey(keyspace, end) });
    if (interval === undefined) return true;
    const cursor = tree.iterator({ ...interval, ...(revision !== undefined && { revision }) });
    try {
      while (cursor.next() || (await cursor.load())) {
        if (!visit(cursor.key, cursor, 0)) return false;
        if (pacing.isOver) await pacing.wait();
      }
      return true;
    } finally {
      cursor.close();
    }
  }

  async #visitEntries(check: CountedCheck, span: ReadSpan, visit: Visit): Promise<boolean> {
    const { pacing } = this.#rows;
    const entries = await this.#readEntries(check, span);
    if (entries === undefined) return false;
    const rank = (key: Uint8Array): number =>
      countWhile(entries, ({ entry }) => compareBytes(entry, key) < 0);
    for (const { row: key } of entries.slice(rank(span.start), rank(span.end))) {
      const goesOn = this.#visitRow(check, key, 1, visit);
      if (!(goesOn instanceof Promise ? await goesOn : goesOn)) return false;
      if (pacing.isOver) await pacing.wait();
    }
    return true;
  }

  /** Undefined if the index is not complete. */
  async #readEntries(
    { bounds, space }: CountedCheck,
    { index: id }: ReadSpan,
  ): Promise<readonly VisibleEntry[] | undefined> {
    const { indexes, revision = Number.POSITIVE_INFINITY } = this.#rows;
    const keyspace = decodeKeyspaceId(bounds.start);
    const index = indexes.find((one) => one.id === id && one.keyspace === keyspace);
    if (space === undefined || index?.state !== 'ready' || index.completeAt > revision) return undefined;
    const name = `${space}/${id}`;
    let entries = this.#entries.get(name);
    if (entries !== undefined) return entries;
    const isOfIndex = (span: ReadSpan): boolean => span.index === id;
    const users = this.#checks.filter((check) => check.space === space && check.spans.some(isOfIndex));
    entries = await readVisibleEntries(this.#rows, {
      space,
      index,
      spans: joinSpans(users.flatMap(({ spans }) => spans.filter(isOfIndex))),
      bounds: joinSpans(users.map((check) => check.bounds)),
    });
    this.#entries.set(name, entries);
    return entries;
  }
}

/** Takes a row, to which this many entries have led, and returns whether to go on. */
type Visit = (key: Uint8Array, found: Lookup | undefined, entries: number) => boolean;
