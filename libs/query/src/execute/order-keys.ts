import { OrderedReader, OrderedWriter, Tag } from '@holdfast/index';
import { concatBytes, prefixEnd } from '@holdfast/io';
import type { Compiler, Order } from '../evaluate/compiler.ts';
import type { RowView } from '../evaluate/row-view.ts';
import type { OrderItem } from '../language/ast.ts';
import type { IndexPath, KeyPath } from '../plan/access-path.ts';

interface Part {
  readonly write: Order;
  readonly descending: boolean;
  /** NULLS FIRST or NULLS LAST moves null and missing values to the other end of the order. */
  readonly nullsAside: boolean;
}

/**
 * The position of rows in ORDER BY as bytes: the items, then the key of the row in the direction of the last item. Long
 * values are truncated as in an index, so that both have the same order.
 *
 * The item `key` stands for all bytes of the key, not for the column, which is NULL unless they are UTF-8. Keys are unique,
 * so it is the last item that has an effect.
 */
export class OrderKeys {
  readonly #parts: readonly Part[];
  readonly #writer: OrderedWriter;
  readonly #keyDescending: boolean;

  /** @param valueBytesMax the length at which values are truncated; by default that of an index */
  constructor(compiler: Compiler, orderBy: readonly OrderItem[], valueBytesMax?: number) {
    this.#writer = new OrderedWriter(valueBytesMax);
    const keyAt = orderBy.findIndex(
      ({ expression }) => expression.kind === 'column' && expression.name === 'key',
    );
    const values = keyAt === -1 ? orderBy : orderBy.slice(0, keyAt);
    this.#parts = values.map(({ expression, descending, nullsFirst }) => ({
      write: compiler.ordered(expression),
      descending,
      nullsAside: nullsFirst === descending,
    }));
    this.#keyDescending = orderBy.at(keyAt)?.descending ?? false;
  }

  /** A view that is valid until the next call. */
  of(view: RowView): Uint8Array {
    const writer = this.#writer;
    writer.clear();
    for (const part of this.#parts) writePart(part, view, writer);
    writer.rowKey(view.row.key, this.#keyDescending);
    return writer.view();
  }

  /**
   * Translates an order key into the key of a row or an entry: the rows after `order` all come after it in the reading order
   * of the path. Undefined when the order of the path is unrelated.
   */
  keyIn(path: KeyPath | IndexPath, order: Uint8Array): Uint8Array | undefined {
    const { sortedItems, isWhole, reverse } = path.order;
    if (sortedItems === 0) return undefined;
    const length = this.lengthOf(order, sortedItems);
    // An order key comes from a cursor, so it can be malformed.
    if (order.length < length + (this.#keyDescending ? 2 : 0)) return undefined;
    const reader = new OrderedReader();
    reader.begin(order, length);
    if (path.kind === 'keys') return reader.rowKey(this.#keyDescending);
    if (path.prefix === undefined) return undefined;
    const values = order.subarray(0, length).map((byte) => (reverse ? 0xff - byte : byte));
    const start = concatBytes([path.prefix, values]);
    if (isWhole) return entryOf(path, start, reader.rowKey(this.#keyDescending));
    return reverse ? prefixEnd(start) : start;
  }

  /** The length of the first `items` of an order key, in bytes. */
  lengthOf(order: Uint8Array, items: number): number {
    const reader = new OrderedReader();
    reader.begin(order, 0);
    for (const { descending, nullsAside } of this.#parts.slice(0, items)) {
      if (nullsAside) reader.begin(order, reader.position + 1);
      reader.skip(descending);
    }
    return reader.position;
  }
}

/** The entry of a row in the index of a path. @param values its bytes before the key of the row */
export function entryOf({ index }: IndexPath, values: Uint8Array, rowKey: Uint8Array): Uint8Array {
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
