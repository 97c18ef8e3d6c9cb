import type { SortedPuts } from '@holdfast/lsm';
import { KEY_BYTES_MAX, StoredRowsReader } from '@holdfast/wire';

/** `kind` of a value in a table. */
const PUT = 1;

/** Stored rows of one keyspace as puts of the tree, without an object for each. */
export class StoredPuts implements SortedPuts {
  readonly key: Uint8Array;
  readonly keyStart = 0;
  keyEnd = 0;
  revision = 0;
  readonly kind = PUT;
  readonly value: Uint8Array;
  valueStart = 0;
  valueEnd = 0;
  readonly #prefixBytes: number;
  readonly #rows: StoredRowsReader;

  /**
   * @param first the first tree key of the keyspace
   * @param stored checked rows
   */
  constructor(first: Uint8Array, stored: Uint8Array) {
    this.key = new Uint8Array(first.length + KEY_BYTES_MAX);
    this.key.set(first);
    this.#prefixBytes = first.length;
    this.value = stored;
    this.#rows = new StoredRowsReader(stored, true);
  }

  next(): boolean {
    const rows = this.#rows;
    if (!rows.next()) return false;
    const { key, value } = this;
    const { keyStart, valueStart } = rows;
    let end = this.#prefixBytes;
    // Short keys: a loop is faster than `set`.
    for (let at = keyStart; at < valueStart; at++) key[end++] = value[at];
    this.keyEnd = end;
    this.revision = rows.revision;
    this.valueStart = valueStart;
    this.valueEnd = rows.valueEnd;
    return true;
  }
}
