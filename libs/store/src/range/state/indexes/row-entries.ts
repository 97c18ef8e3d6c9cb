import { EMPTY_BYTES, keyText } from '@holdfast/io';
import {
  BulkEntryMaker,
  computingSteps,
  EntryMaker,
  type IndexedDocument,
  IndexedPaths,
  type IndexEntry,
} from '@holdfast/index';
import { isJsonType } from '@holdfast/wire';
import {
  findValueStart,
  hasJsonType,
  isMarkedPlainJson,
  readExpiry,
  readStoredValue,
} from '../../../base/stored-value.ts';
import { ELEMENT_STEPS } from './paced-work.ts';
import type { RangeIndex } from './range-index.ts';

/** Up to this size, each index scans a row by itself, which costs less than sharing the result. Bytes. */
const SMALL_ROW_BYTES = 1024;
const NO_ENTRIES: readonly IndexEntry[] = [];

/** Creates the entries of rows in one index. */
export class RowEntries {
  readonly index: RangeIndex;
  /** The steps of the last call of {@link of} for expressions and elements of arrays, which the size of the row does not show. */
  elementSteps = 0;
  readonly #maker: EntryMaker;
  readonly #bulk: BulkEntryMaker | undefined;
  readonly #prefixBytes: number;
  readonly #paths: IndexedPaths;

  /** @param paths those of all indexes that share documents with this one @param prefix of the result of {@link findOnly} */
  constructor(
    index: RangeIndex,
    paths: IndexedPaths = new IndexedPaths([index]),
    prefix: Uint8Array = EMPTY_BYTES,
  ) {
    this.index = index;
    this.#paths = paths;
    this.#maker = new EntryMaker(index, paths);
    this.#bulk = BulkEntryMaker.of(index, prefix);
    this.#prefixBytes = prefix.length;
  }

  /** The entry of a small, plain row that has only one. Its key has the prefix, and is valid until the next call. */
  findOnly(userKey: Uint8Array, stored: Uint8Array): IndexEntry | undefined {
    this.elementSteps = 0;
    if (stored.length > SMALL_ROW_BYTES || !isMarkedPlainJson(stored)) return undefined;
    return this.#bulk?.buildEntry(
      userKey,
      stored,
      findValueStart(stored, 0),
      stored.length,
      readExpiry(stored) !== 0,
    );
  }

  /**
   * @param stored the stored value; undefined: there is no row
   * @param document its document, opened by `paths`
   */
  of(userKey: Uint8Array, stored: Uint8Array | undefined, document?: IndexedDocument): readonly IndexEntry[] {
    this.elementSteps = 0;
    if (stored === undefined) return NO_ENTRIES;
    const only = this.findOnly(userKey, stored);
    if (only !== undefined) return [{ key: only.key.slice(this.#prefixBytes), value: only.value }];
    const entries = this.#maker.buildEntries(
      userKey,
      document ?? openStored(this.#paths, stored),
      readExpiry(stored) !== 0,
    );
    this.elementSteps =
      ELEMENT_STEPS * this.#maker.elementsEncoded + computingSteps(this.index, stored.length);
    return entries;
  }
}

/** The document of a stored value, for the indexes of `paths`. */
export function openStored(paths: IndexedPaths, stored: Uint8Array): IndexedDocument {
  return paths.open(readDocument(stored), isMarkedPlainJson(stored));
}

/** The value of a row if it was written as JSON, else empty. */
export function readDocument(stored: Uint8Array): Uint8Array {
  const isJson = hasJsonType(stored, 0) || isJsonType(keyText(readStoredValue(stored).contentType));
  return isJson ? stored.subarray(findValueStart(stored, 0)) : EMPTY_BYTES;
}
