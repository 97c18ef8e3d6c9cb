import { EntryMaker, type IndexEntry, OrderedReader } from '@holdfast/index';
import { compareBytes, countWhile, EMPTY_BYTES, isWithin, type KeyInterval } from '@holdfast/io';
import { isJsonType } from '@holdfast/wire';
import type { UsableIndex } from '../plan/path-types.ts';
import type { EntryCursor, Source } from './source.ts';

/** Skipping this many entries costs about as much as computing the entries of one row. */
const SKIPS_PER_ROW = 8;
/** The rows that the first attempt to compute the entries reads at most. Each further one reads four times as many. */
const FIRST_ROWS_MAX = 16;
/** Most bytes of computed entries, including their overhead in memory. */
const COMPUTED_BYTES_MAX = 8 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 128;
/** Steps of a `WorkBudget` for the entries of a row, beyond its bytes. */
const ROW_STEPS = 500;

/**
 * The entries of an index for the rows with some keys, as if there were no other rows: their entries are not counted, and no page
 * ends at one.
 *
 * The entries of others are skipped. When that has cost more than reading the own rows would, the own entries are computed from
 * those rows instead. Both ways give the same sequence, so a small tenant beside a large one pays for its own rows only, and the
 * choice discloses nothing.
 */
export class OwnEntries {
  readonly #source: Source;
  readonly #index: UsableIndex;
  readonly #keys: readonly KeyInterval[];
  readonly #reader = new OrderedReader();
  #skipped = 0;
  #rowsMax = FIRST_ROWS_MAX;
  /** In order. */
  #computed: readonly IndexEntry[] | undefined;

  /** @param keys in order, without overlaps */
  constructor(source: Source, index: UsableIndex, keys: readonly KeyInterval[]) {
    this.#source = source;
    this.#index = index;
    this.#keys = keys;
  }

  /** Like {@link Source.entries}. */
  open(start: Uint8Array, end: Uint8Array, reverse: boolean): EntryCursor {
    const stored = this.#source.entries(this.#index.id, start, end, reverse);
    let computed = this.#computed && listEntries(this.#computed, start, end, reverse);
    let current: { readonly key: Uint8Array; readonly value: Uint8Array } = stored;
    /** After `next` has returned false, a cursor must be loaded. */
    let isBlocked = false;
    const next = (): boolean => {
      if (computed === undefined) {
        while (!this.#isComputingDue) {
          isBlocked = !stored.next();
          if (isBlocked) break;
          if (this.#takes(stored.key)) return true;
        }
        return false;
      }
      const entry = computed.pop();
      if (entry !== undefined) current = entry;
      return entry !== undefined;
    };
    const load = async (): Promise<boolean> => {
      while (computed === undefined) {
        if (!((!isBlocked && stored.next()) || (await stored.load()))) return false;
        isBlocked = false;
        if (this.#takes(stored.key)) return true;
        if (!this.#isComputingDue) continue;
        // No own entry is equal to it.
        const reached = stored.key.slice();
        this.#computed ??= await this.#compute();
        computed =
          this.#computed &&
          listEntries(this.#computed, reverse ? start : reached, reverse ? reached : end, reverse);
      }
      return next();
    };
    return {
      next,
      load,
      close: () => stored.close(),
      get key() {
        return current.key;
      },
      get value() {
        return current.value;
      },
    };
  }

  get #isComputingDue(): boolean {
    return this.#skipped >= SKIPS_PER_ROW * this.#rowsMax;
  }

  #takes(entry: Uint8Array): boolean {
    const { fields } = this.#index;
    this.#reader.begin(entry, 1);
    for (const { descending } of fields) this.#reader.skip(descending);
    const key = this.#reader.rowKey(fields[fields.length - 1].descending);
    if (this.#keys.some((span) => isWithin(span, key))) return true;
    this.#skipped++;
    return false;
  }

  /** Undefined when the rows are too many for this attempt. */
  async #compute(): Promise<readonly IndexEntry[] | undefined> {
    let rowsLeft = this.#rowsMax;
    this.#rowsMax *= 4;
    const maker = new EntryMaker(this.#index);
    const entries: IndexEntry[] = [];
    let bytes = 0;
    for (const { start, end } of this.#keys) {
      const cursor = this.#source.rows(start, end, false);
      try {
        while (cursor.next() || (await cursor.load())) {
          if (rowsLeft-- === 0) return undefined;
          const { row } = cursor;
          this.#source.charge?.(ROW_STEPS + row.end - row.start);
          const document = isJsonType(row.contentType) ? row.bytes.subarray(row.start, row.end) : EMPTY_BYTES;
          for (const entry of maker.buildEntries(row.key, document, row.expiresAtMs !== 0)) {
            entries.push(entry);
            bytes += ENTRY_OVERHEAD_BYTES + entry.key.length;
          }
          if (bytes <= COMPUTED_BYTES_MAX) continue;
          this.#rowsMax = Number.POSITIVE_INFINITY;
          return undefined;
        }
      } finally {
        cursor.close();
      }
    }
    return entries.sort((a, b) => compareBytes(a.key, b.key));
  }
}

/** The entries of an interval, the last one in reading order first. */
function listEntries(
  entries: readonly IndexEntry[],
  start: Uint8Array,
  end: Uint8Array,
  reverse: boolean,
): IndexEntry[] {
  const inside = entries.slice(countBefore(entries, start), countBefore(entries, end));
  return reverse ? inside : inside.reverse();
}

function countBefore(entries: readonly IndexEntry[], key: Uint8Array): number {
  return countWhile(entries, (entry) => compareBytes(entry.key, key) < 0);
}
