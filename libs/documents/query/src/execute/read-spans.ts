import { compareBytes, type KeyInterval, keySuccessor } from '@holdfast/io';
import type { ReadSpan } from '@holdfast/wire';
import type { EntryCursor, RowCursor, Source } from './source.ts';

/**
 * Records the intervals that are read from a source. A page is a function of the matching rows in them: a row is fetched by its
 * key only after one of its entries was read.
 */
export class RecordingSource implements Source {
  /** Of the cursors that are closed. */
  readonly spans: ReadSpan[] = [];
  readonly #source: Source;

  constructor(source: Source) {
    this.#source = source;
  }

  rows(start: Uint8Array, end: Uint8Array, reverse: boolean): RowCursor {
    const cursor = this.#source.rows(start, end, reverse);
    return {
      ...this.#follow(cursor, () => cursor.row.key, { index: undefined, start, end }, reverse),
      get row() {
        return cursor.row;
      },
    };
  }

  entries(index: number, start: Uint8Array, end: Uint8Array, reverse: boolean): EntryCursor {
    const cursor = this.#source.entries(index, start, end, reverse);
    return {
      ...this.#follow(cursor, () => cursor.key, { index, start, end }, reverse),
      get key() {
        return cursor.key;
      },
      get value() {
        return cursor.value;
      },
    };
  }

  row(key: Uint8Array): ReturnType<Source['row']> {
    return this.#source.row(key);
  }

  charge(steps: number): void {
    this.#source.charge?.(steps);
  }

  yieldTurn(): Promise<void> | undefined {
    return this.#source.yieldTurn?.();
  }

  get isTired(): boolean {
    return this.#source.isTired === true;
  }

  /** The span ends at the last item that was read. It stays whole if the reader has stopped anywhere else, as `OwnEntries` can. */
  #follow(
    cursor: RowCursor | EntryCursor,
    readKey: () => Uint8Array,
    whole: ReadSpan,
    reverse: boolean,
  ): Pick<RowCursor, 'next' | 'load' | 'close'> {
    let last: Uint8Array | undefined;
    const arrive = (isFound: boolean): boolean => {
      last = isFound ? readKey().slice() : undefined;
      return isFound;
    };
    return {
      next: () => arrive(cursor.next()),
      load: () => cursor.load().then(arrive),
      close: () => {
        const span = { ...whole, ...(last && toReadPart(last, reverse)) };
        if (compareBytes(span.start, span.end) < 0) this.spans.push(span);
        cursor.close();
      },
    };
  }
}

function toReadPart(last: Uint8Array, reverse: boolean): Partial<KeyInterval> {
  return reverse ? { start: last } : { end: keySuccessor(last) };
}
