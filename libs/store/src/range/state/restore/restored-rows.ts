import { concatBytes, EMPTY_BYTES, isDiskFull, type RangeId } from '@holdfast/io';
import type { StagedTable, TableEntry, Tree, WriteBatch } from '@holdfast/lsm';
import { RESTORED_ROWS_HEADER_BYTES, RestoreFlag, StoredRowsReader } from '@holdfast/wire';
import { readExpiry } from '../../../base/stored-value.ts';
import type { EntryWriter } from '../indexes/entry-writer.ts';
import type { ExpiryBound } from '../expiry-bound.ts';
import { encodeExpiryKey, encodeRecordKey, decodeKeyspaceId } from '../../../base/tree-keys.ts';

/** The table of a later command, on its way to the disk. */
interface Expected {
  readonly table: Uint8Array;
  readonly staged: Promise<StagedTable>;
}

/**
 * Writes the rows of a backup with their revisions, into a range that has no others. A block can arrive twice, and can
 * be applied again after a crash: nothing here depends on what the tree has.
 */
export class RestoredRows {
  readonly #tree: Tree;
  readonly #range: RangeId;
  readonly #entries: EntryWriter;
  readonly #expiry: ExpiryBound;
  /** In the order of the log. */
  readonly #expected: Expected[] = [];

  constructor(tree: Tree, range: RangeId, entries: EntryWriter, expiry: ExpiryBound) {
    this.#tree = tree;
    this.#range = range;
    this.#entries = entries;
    this.#expiry = expiry;
  }

  /**
   * Adds the rows to the batch, or loads them past it as the table that the leader has made of them. Entries of indexes
   * and of expiry are never in that table.
   *
   * @param first the first tree key of the keyspace
   * @param value of the command: the header, then rows or a table
   * @returns the number of rows
   */
  async write(batch: WriteBatch, first: Uint8Array, value: Uint8Array): Promise<number> {
    const flags = value[0];
    const content = value.subarray(RESTORED_ROWS_HEADER_BYTES);
    const areRecords = (flags & RestoreFlag.records) !== 0;
    const isIndexed = !areRecords && this.#entries.isIndexed(decodeKeyspaceId(first));
    if ((flags & RestoreFlag.table) !== 0) {
      return this.#load(batch, content, isIndexed, (flags & RestoreFlag.expiring) !== 0);
    }
    const prefix = areRecords ? encodeRecordKey(this.#range, EMPTY_BYTES) : first;
    let count = 0;
    for (const rows = new StoredRowsReader(content, true); rows.next(); count++) {
      batch.putRow(prefix, rows.content, rows.keyBytes, rows.revision);
      if (!isIndexed && !rows.expires) continue;
      this.#addEntries(batch, concatBytes([prefix, rows.key]), rows.value, rows.revision, isIndexed);
    }
    return count;
  }

  /**
   * Writes the table of a command that will be applied soon, so that its sync does not wait for the tables before it.
   *
   * @param value of the command
   */
  expect(value: Uint8Array): void {
    const table = value.subarray(RESTORED_ROWS_HEADER_BYTES);
    if ((value[0] & RestoreFlag.table) === 0 || this.#expected.some((one) => isSame(one.table, table)))
      return;
    const staged = this.#tree.loader.stage(table);
    // Errors are handled when the command is applied.
    staged.catch(() => undefined);
    this.#expected.push({ table, staged });
  }

  #getStaged(table: Uint8Array): Promise<StagedTable> | Uint8Array {
    const at = this.#expected.findIndex((one) => isSame(one.table, table));
    return at < 0 ? table : this.#expected.splice(0, at + 1)[at].staged;
  }

  async #load(batch: WriteBatch, table: Uint8Array, isIndexed: boolean, expires: boolean): Promise<number> {
    const tree = this.#tree;
    if (isIndexed || expires) {
      await tree.loader.visit(table, (entry) => {
        this.#addEntries(batch, readKey(entry), readValue(entry), entry.revision, isIndexed);
      });
    }
    try {
      return await tree.loader.load(await this.#getStaged(table));
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
    // Memtables wait for space, and the writers with them.
    let count = 0;
    await tree.loader.visit(table, (entry) => {
      batch.put(readKey(entry), entry.revision, readValue(entry));
      count++;
    });
    return count;
  }

  #addEntries(
    batch: WriteBatch,
    key: Uint8Array,
    value: Uint8Array,
    revision: number,
    isIndexed: boolean,
  ): void {
    if (isIndexed) this.#entries.restored(key, value, revision);
    const dueMs = readExpiry(value);
    if (dueMs === 0) return;
    batch.put(encodeExpiryKey(this.#range, dueMs, key), revision, EMPTY_BYTES);
    this.#expiry.lower(dueMs);
  }
}

/** Whether both are views of the same bytes of a log entry. */
function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.buffer === b.buffer && a.byteOffset === b.byteOffset;
}

function readKey({ key, keyStart, keyEnd }: TableEntry): Uint8Array {
  return key.subarray(keyStart, keyEnd);
}

function readValue({ value, valueStart, valueEnd }: TableEntry): Uint8Array {
  return value.subarray(valueStart, valueEnd);
}
