import { RowOrder } from '@holdfast/expression';
import { ORDERED_BYTES_MAX, OrderedReader, OrderedWriter } from '@holdfast/index';
import { concatBytes, prefixEnd } from '@holdfast/io';
import type { IndexPath, KeyPath } from '../plan/path-types.ts';

/** Order keys, and their relation to the keys of an access path. */
export class OrderKeys extends RowOrder {
  /**
   * Translates an order key into the key of a row or an entry: the rows after `order` all come after it in the reading order
   * of the path. Undefined when the order of the path is unrelated.
   */
  keyIn(path: KeyPath | IndexPath, order: Uint8Array): Uint8Array | undefined {
    const { sortedItems, isWhole, reverse } = path.order;
    if (sortedItems === 0) return undefined;
    const { length, isTruncated } = this.indexedPart(order, sortedItems);
    // An order key comes from a cursor, so it can be malformed.
    if (order.length < length + (this.keyDescending ? 2 : 0)) return undefined;
    const reader = new OrderedReader();
    reader.begin(order, length);
    if (path.kind === 'keys') return reader.rowKey(this.keyDescending);
    const values = order
      .subarray(this.parts.at(0)?.nullsAside === true ? 1 : 0, length)
      .map((byte) => (reverse ? 0xff - byte : byte));
    const start = concatBytes([path.prefixes[0], values]);
    if (isWhole && !isTruncated) return toEntryKey(path, start, reader.rowKey(this.keyDescending));
    return reverse ? prefixEnd(start) : start;
  }

  /**
   * The beginning of an order key by which an index on its first `items` sorts, in bytes. It ends inside the first value that the
   * index truncates: the entries with that beginning are in no useful order.
   */
  indexedPart(order: Uint8Array, items: number): { readonly length: number; readonly isTruncated: boolean } {
    const reader = new OrderedReader();
    reader.begin(order, 0);
    for (const { descending, nullsAside } of this.parts.slice(0, items)) {
      if (nullsAside) reader.begin(order, reader.position + 1);
      const start = reader.position;
      reader.skip(descending);
      if (reader.position - start >= ORDERED_BYTES_MAX) return { length: reader.position, isTruncated: true };
    }
    return { length: reader.position, isTruncated: false };
  }
}

/** The entry of a row in the index of a path. @param values its bytes before the key of the row */
export function toEntryKey({ index }: IndexPath, values: Uint8Array, rowKey: Uint8Array): Uint8Array {
  const writer = new OrderedWriter(Number.POSITIVE_INFINITY);
  writer.rowKey(rowKey, index.fields[index.fields.length - 1].descending);
  return concatBytes([values, writer.view()]);
}
