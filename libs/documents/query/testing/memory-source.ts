import type { Row } from '@holdfast/expression';
import { EntryMaker, type IndexDefinition, type IndexFields } from '@holdfast/index';
import { compareBytes } from '@holdfast/io';
import type { EntryCursor, RowCursor, Source } from '../src/execute/source.ts';
import type { PlanningContext, UsableIndex } from '../src/plan/path-types.ts';
import type { KeyStatistics } from '../src/plan/statistics.ts';

interface Item {
  readonly key: Uint8Array;
}

/** Rows and indexes in sorted arrays. */
export class MemorySource implements Source {
  readonly environment: PlanningContext;
  readonly #rows: readonly Row[];
  readonly #entries = new Map<number, readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]>();

  constructor(rows: readonly Row[], indexes: readonly (IndexFields | IndexDefinition)[] = []) {
    this.#rows = sorted(rows);
    const usable = indexes.map((given, id): UsableIndex => {
      const definition = 'fields' in given ? given : { fields: given };
      const maker = new EntryMaker(definition);
      const entries = sorted(
        rows.flatMap((row) => maker.buildEntries(row.key, row.bytes, row.expiresAtMs !== 0)),
      );
      this.#entries.set(id, entries);
      return { id, name: `index-${id}`, ...definition, statistics: computeStatistics(entries) };
    });
    this.environment = { rows: computeStatistics(this.#rows), indexes: usable };
  }

  rows(start: Uint8Array, end: Uint8Array, reverse: boolean): RowCursor {
    const cursor = new ArrayCursor(this.#rows, start, end, reverse);
    return Object.defineProperty(cursor, 'row', { get: () => cursor.item }) as unknown as RowCursor;
  }

  entries(index: number, start: Uint8Array, end: Uint8Array, reverse: boolean): EntryCursor {
    const cursor = new ArrayCursor(this.#entries.get(index) ?? [], start, end, reverse);
    return Object.defineProperty(cursor, 'value', {
      get: () => cursor.item.value,
    }) as unknown as EntryCursor;
  }

  row(key: Uint8Array): Row | undefined {
    const row = this.#rows.at(rankOf(this.#rows, key));
    return row !== undefined && compareBytes(row.key, key) === 0 ? row : undefined;
  }
}

class ArrayCursor<T extends Item> {
  readonly #items: readonly T[];
  #at = -1;

  constructor(items: readonly T[], start: Uint8Array, end: Uint8Array, reverse: boolean) {
    const inside = items.slice(rankOf(items, start), rankOf(items, end));
    this.#items = reverse ? inside.toReversed() : inside;
  }

  get item(): T {
    return this.#items[this.#at];
  }

  get key(): Uint8Array {
    return this.item.key;
  }

  /** Every third step is asynchronous, as if it read a block. */
  next(): boolean {
    return (this.#at + 1) % 3 !== 0 && ++this.#at < this.#items.length;
  }

  async load(): Promise<boolean> {
    return Promise.resolve(++this.#at < this.#items.length);
  }

  close(): void {
    this.#at = this.#items.length;
  }
}

/** The number of sorted items before a key. */
function rankOf(items: readonly Item[], key: Uint8Array): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(items[middle].key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function sorted<T extends Item>(items: readonly T[]): readonly T[] {
  return items.toSorted((a, b) => compareBytes(a.key, b.key));
}

function computeStatistics(items: readonly Item[]): KeyStatistics {
  const sample = items.filter((_, i) => i % 4 === 3).map(({ key }) => key);
  return { count: items.length, sample, perValue: [2, 1] };
}
