import { compareBytes, type KeyInterval, keySuccessor } from '@holdfast/io';
import type { ReadSpan } from '@holdfast/wire';
import type { EntryCursor, RowCursor } from './source.ts';

/**
 * Records the intervals that a page reads. The page is a function of the matching rows in them: a row is fetched by its key only
 * after one of its entries was read. The cursors must not return hidden entries, because a span ends at the last item.
 */
export class SpanRecorder {
  /** Of the cursors that are closed. */
  readonly spans: ReadSpan[] = [];

  rows(cursor: RowCursor, { start, end }: KeyInterval, reverse: boolean): RowCursor {
    return {
      ...this.#follow(cursor, () => cursor.row.key, { index: undefined, start, end }, reverse),
      get row() {
        return cursor.row;
      },
    };
  }

  entries(cursor: EntryCursor, span: ReadSpan, reverse: boolean): EntryCursor {
    return {
      ...this.#follow(cursor, () => cursor.key, span, reverse),
      get key() {
        return cursor.key;
      },
      get value() {
        return cursor.value;
      },
    };
  }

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
