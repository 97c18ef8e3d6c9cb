/**
 * The value of `putRows`: stored rows of one keyspace, one for each key, without revisions and without expiry. The operation stands for a
 * transaction with a put for each row, in the order of the keys, that asks for no results. With the condition `absent`, that transaction
 * also checks that no key has a value (ADR 0177).
 */
import { equalBytes } from '@holdfast/io';
import { ProtocolError } from './holdfast-error.ts';
import {
  ROW_BLOCK_ROWS_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEY_BYTES_MAX,
  VALUE_BYTES_MAX,
} from './limits.ts';
import { StoredRowsBuilder, StoredRowsReader } from './stored-rows.ts';

/** The first version of commands with blocks. */
export const ROW_BLOCK_VERSION = 7;

/** The bytes of a stored value before its content type. */
const VALUE_HEAD_BYTES = 2;

/** Its bytes are views of its block. */
export type BlockRow = Readonly<Record<'key' | 'contentType' | 'value', Uint8Array>>;

/** Iterates over a block that was built or verified in this process. `value` is the stored value. */
export class RowBlockReader extends StoredRowsReader {
  readonly #block: Uint8Array;

  constructor(block: Uint8Array) {
    super(block, true);
    this.#block = block;
  }

  /** Where the user's bytes begin in the block. They end at `valueEnd`. */
  get contentStart(): number {
    return this.valueStart + VALUE_HEAD_BYTES + this.#block[this.valueStart + 1];
  }

  get row(): BlockRow {
    const { contentStart } = this;
    const contentType = this.#block.subarray(this.valueStart + VALUE_HEAD_BYTES, contentStart);
    return { key: this.key, contentType, value: this.#block.subarray(contentStart, this.valueEnd) };
  }
}

export function listRows(block: Uint8Array): readonly BlockRow[] {
  const all: BlockRow[] = [];
  for (const rows = new RowBlockReader(block); rows.next();) all.push(rows.row);
  return all;
}

export function countRows(block: Uint8Array): number {
  let count = 0;
  for (const rows = new RowBlockReader(block); rows.next();) count++;
  return count;
}

/** Within these limits, the transaction of a block is within its own, also with its checks. */
function isWithinLimits(rows: number, keyBytes: number, bytes: number): boolean {
  return (
    rows <= ROW_BLOCK_ROWS_MAX &&
    2 * keyBytes <= TRANSACTION_KEY_BYTES_MAX &&
    2 * bytes <= TRANSACTION_BYTES_MAX
  );
}

/** @throws ProtocolError unless the bytes are a block within the limits that ends with this key */
export function verifyRowBlock(block: Uint8Array, lastKey: Uint8Array): void {
  const rows = new StoredRowsReader(block);
  let [count, keyBytes] = [0, 0];
  for (; rows.next(); count++) {
    const { valueStart, valueEnd } = rows;
    if (!rows.isValue || rows.isSameKey || block[valueStart] !== 0)
      throw new ProtocolError('malformed', 'row of a block');
    if (valueEnd - valueStart - VALUE_HEAD_BYTES - block[valueStart + 1] > VALUE_BYTES_MAX)
      throw new ProtocolError('limit', 'value of a block');
    keyBytes += rows.keyBytes;
  }
  if (count === 0 || !equalBytes(rows.key, lastKey)) throw new ProtocolError('malformed', 'end of a block');
  if (!isWithinLimits(count, keyBytes, block.length)) throw new ProtocolError('limit', 'size of a block');
}

/** Collects rows in any order. Their keys, content types and values must be within the limits of a put. */
export class RowBlockBuilder {
  readonly #rows: StoredRowsBuilder;
  #keyBytes = 0;

  /** @param capacity expected bytes */
  constructor(capacity: number) {
    this.#rows = new StoredRowsBuilder(capacity);
  }

  get count(): number {
    return this.#rows.count;
  }

  /** False: a node would refuse the block, so its rows have to be sent as steps. */
  get isWithinLimits(): boolean {
    return isWithinLimits(this.count, this.#keyBytes, this.#rows.byteLength);
  }

  add(key: Uint8Array, contentType: Uint8Array, value: Uint8Array): void {
    this.#rows.addValue(key, contentType, value);
    this.#keyBytes += key.length;
  }

  /** Sorts at least one row. With a `repeatedKey`, the result is not a valid block. */
  finish(): { readonly block: Uint8Array; readonly lastKey: Uint8Array; readonly repeatedKey?: Uint8Array } {
    const { bytes, count } = this.#rows;
    // Row i is at [ends[i], ends[i + 1]).
    const ends = new Uint32Array(count + 1);
    const [keyStarts, keyEnds] = [new Uint32Array(count), new Uint32Array(count)];
    for (const rows = new RowBlockReader(bytes); rows.next();) {
      keyStarts[rows.index] = rows.keyStart;
      keyEnds[rows.index] = rows.valueStart;
      ends[rows.index + 1] = rows.valueEnd;
    }
    const compare = (a: number, b: number): number => {
      let [x, y] = [keyStarts[a], keyStarts[b]];
      for (; x < keyEnds[a] && y < keyEnds[b]; x++, y++)
        if (bytes[x] !== bytes[y]) return bytes[x] - bytes[y];
      return keyEnds[a] - x - (keyEnds[b] - y);
    };
    const getKey = (i: number): Uint8Array => bytes.subarray(keyStarts[i], keyEnds[i]);
    const order = Array.from({ length: count }, (_, i) => i);
    const isAscending = (row: number, i: number): boolean => i === 0 || compare(order[i - 1], row) < 0;
    if (order.every(isAscending)) return { block: bytes, lastKey: getKey(count - 1) };
    order.sort(compare);
    const block = new Uint8Array(bytes.length);
    let at = 0;
    for (const i of order) {
      block.set(bytes.subarray(ends[i], ends[i + 1]), at);
      at += ends[i + 1] - ends[i];
    }
    const repeated = order.find((row, i) => !isAscending(row, i));
    const lastKey = getKey(order[count - 1]);
    return repeated === undefined ? { block, lastKey } : { block, lastKey, repeatedKey: getKey(repeated) };
  }
}
