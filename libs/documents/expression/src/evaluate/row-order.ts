import { OrderedWriter, Tag } from '@holdfast/index';
import { compareBytes, equalBytes, pureKernels } from '@holdfast/io';
import type { Compiler, Order } from '../evaluate/compiler.ts';
import type { RowView } from '../evaluate/row-view.ts';
import type { OrderItem } from '../program/expression.ts';
import { CostError } from '../value/cost-error.ts';

/**
 * Rows are ordered by this many bytes of their values.
 *
 * An order key travels in cursors and requests, so it needs a limit.
 */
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
export class RowOrder {
  protected readonly parts: readonly Part[];
  readonly #writer = new OrderedWriter(Number.POSITIVE_INFINITY);
  protected readonly keyDescending: boolean;

  constructor(compiler: Compiler, orderBy: readonly OrderItem[]) {
    const keyAt = orderBy.findIndex(
      ({ expression }) => expression.kind === 'column' && expression.name === '_key',
    );
    const values = keyAt === -1 ? orderBy : orderBy.slice(0, keyAt);
    this.parts = values.map(({ expression, descending, nullsFirst }) => ({
      write: compiler.sorted(expression),
      descending,
      nullsAside: nullsFirst === descending,
    }));
    this.keyDescending = orderBy.at(keyAt)?.descending ?? false;
  }

  /** The items alone, whatever their length. A view that is valid until the next call. */
  encodeItems(view: RowView): Uint8Array {
    this.#writeItems(view);
    return this.#writer.view();
  }

  /** The items and the key of the row, whatever their length. A view that is valid until the next call. */
  encodeWhole(view: RowView): Uint8Array {
    this.#writeItems(view);
    this.#writer.rowKey(view.row.key, this.keyDescending);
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
    writer.rowKey(view.row.key, this.keyDescending);
    return writer.view();
  }

  #writeItems(view: RowView): void {
    this.#writer.clear();
    for (const part of this.parts) writePart(part, view, this.#writer);
  }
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
