import { ORDERED_BYTES_MAX, OrderedReader, OrderedWriter, Tag } from '@holdfast/index';
import { compareBytes, concatBytes, equalBytes, prefixEnd, pureKernels } from '@holdfast/io';
import type { Compiler, Order } from '../evaluate/compiler.ts';
import type { RowView } from '../evaluate/row-view.ts';
import type { OrderItem } from '../language/ast.ts';
import type { IndexPath, KeyPath } from '../plan/path-types.ts';
import { CostError } from '../value/cost-error.ts';

/** Rows are ordered by this many bytes of their values. An order key travels in cursors and requests, so it needs a limit. */
export const ORDER_BYTES_MAX = 100 * 1024;
/** The longest order key without a digest: the key of a row adds at most twice its 4,096 bytes, and its end. */
const PLAIN_BYTES_MAX = ORDER_BYTES_MAX + 2 * 4096 + 2;
const DIGEST_BYTES = 32;
/** Steps to hash one byte. */
const DIGEST_STEPS = 1.5;

/**
 * Compares the order keys of two rows.
 *
 * @throws CostError when their values differ only after the part that the keys contain. A sort compares every pair of
 * neighbours, so it never returns a wrong order instead.
 */
export function compareOrders(a: Uint8Array, b: Uint8Array): number {
  if (a.length > PLAIN_BYTES_MAX && b.length > PLAIN_BYTES_MAX) {
    const areEqual = (start: number, end: number): boolean =>
      equalBytes(a.subarray(start, end), b.subarray(start, end));
    if (!areEqual(PLAIN_BYTES_MAX, PLAIN_BYTES_MAX + DIGEST_BYTES) && areEqual(0, PLAIN_BYTES_MAX)) {
      throw new CostError(
        `two rows have different values in ORDER BY whose first ${ORDER_BYTES_MAX} bytes are equal: sort by a part of them, such as SUBSTRING(text, 1, 1000)`,
      );
    }
  }
  return compareBytes(a, b);
}

interface Part {
  readonly write: Order;
  readonly descending: boolean;
  /** NULLS FIRST or NULLS LAST moves null and missing values to the other end of the order. */
  readonly nullsAside: boolean;
}

/**
 * The position of rows in ORDER BY as bytes: the items, then the key of the row in the direction of the last item. If
 * the items are longer than {@link ORDER_BYTES_MAX}, their end is replaced by its digest: see {@link compareOrders}.
 *
 * The item `_key` stands for all bytes of the key, not for the column, which is NULL unless they are UTF-8. Keys are unique,
 * so it is the last item that has an effect.
 */
export class OrderKeys {
  readonly #parts: readonly Part[];
  readonly #writer = new OrderedWriter(Number.POSITIVE_INFINITY);
  readonly #keyDescending: boolean;

  constructor(compiler: Compiler, orderBy: readonly OrderItem[]) {
    const keyAt = orderBy.findIndex(
      ({ expression }) => expression.kind === 'column' && expression.name === '_key',
    );
    const values = keyAt === -1 ? orderBy : orderBy.slice(0, keyAt);
    this.#parts = values.map(({ expression, descending, nullsFirst }) => ({
      write: compiler.ordered(expression),
      descending,
      nullsAside: nullsFirst === descending,
    }));
    this.#keyDescending = orderBy.at(keyAt)?.descending ?? false;
  }

  /** The items alone, whatever their length. A view that is valid until the next call. */
  encodeItems(view: RowView): Uint8Array {
    this.#writeItems(view);
    return this.#writer.view();
  }

  /** The items and the key of the row, whatever their length. A view that is valid until the next call. */
  encodeWhole(view: RowView): Uint8Array {
    this.#writeItems(view);
    this.#writer.rowKey(view.row.key, this.#keyDescending);
    return this.#writer.view();
  }

  /** The order key of a row. A view that is valid until the next call. */
  of(view: RowView): Uint8Array {
    const writer = this.#writer;
    this.#writeItems(view);
    if (writer.length > ORDER_BYTES_MAX) {
      view.budget.charge(DIGEST_STEPS * writer.length);
      // Padding keeps the order, because no value is a prefix of another.
      const head = new Uint8Array(PLAIN_BYTES_MAX);
      head.set(writer.view().subarray(0, PLAIN_BYTES_MAX));
      const digest = pureKernels.sha256(writer.view().subarray(PLAIN_BYTES_MAX));
      writer.clear();
      writer.bytes(head);
      writer.bytes(digest);
    }
    writer.rowKey(view.row.key, this.#keyDescending);
    return writer.view();
  }

  #writeItems(view: RowView): void {
    this.#writer.clear();
    for (const part of this.#parts) writePart(part, view, this.#writer);
  }

  /**
   * Translates an order key into the key of a row or an entry: the rows after `order` all come after it in the reading order
   * of the path. Undefined when the order of the path is unrelated.
   */
  keyIn(path: KeyPath | IndexPath, order: Uint8Array): Uint8Array | undefined {
    const { sortedItems, isWhole, reverse } = path.order;
    if (sortedItems === 0) return undefined;
    const { length, isTruncated } = this.indexedPart(order, sortedItems);
    // An order key comes from a cursor, so it can be malformed.
    if (order.length < length + (this.#keyDescending ? 2 : 0)) return undefined;
    const reader = new OrderedReader();
    reader.begin(order, length);
    if (path.kind === 'keys') return reader.rowKey(this.#keyDescending);
    const values = order
      .subarray(this.#parts.at(0)?.nullsAside === true ? 1 : 0, length)
      .map((byte) => (reverse ? 0xff - byte : byte));
    const start = concatBytes([path.prefixes[0], values]);
    if (isWhole && !isTruncated) return toEntryKey(path, start, reader.rowKey(this.#keyDescending));
    return reverse ? prefixEnd(start) : start;
  }

  /**
   * The beginning of an order key by which an index on its first `items` sorts, in bytes. It ends inside the first value that the
   * index truncates: the entries with that beginning are in no useful order.
   */
  indexedPart(order: Uint8Array, items: number): { readonly length: number; readonly isTruncated: boolean } {
    const reader = new OrderedReader();
    reader.begin(order, 0);
    for (const { descending, nullsAside } of this.#parts.slice(0, items)) {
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

function writePart({ write, descending, nullsAside }: Part, view: RowView, writer: OrderedWriter): void {
  const start = writer.length;
  if (nullsAside) writer.byte(0);
  const valueAt = writer.length;
  write(view, writer);
  const isNull = writer.view()[valueAt] <= Tag.null;
  if (descending) writer.invert(valueAt);
  // Ascending: nulls after the values. Descending: before them.
  if (nullsAside) writer.setByte(start, isNull === descending ? 0 : 1);
}
