import { EMPTY_BYTES, keyText } from '@holdfast/io';
import {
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

const NO_ENTRIES: readonly IndexEntry[] = [];

/** Creates the entries of rows in one index. */
export class RowEntries {
  readonly index: RangeIndex;
  /** The steps of the last call of {@link of} for expressions and elements of arrays, which the size of the row does not show. */
  elementSteps = 0;
  readonly #maker: EntryMaker;
  readonly #paths: IndexedPaths;

  /** @param paths those of all indexes that share documents with this one */
  constructor(index: RangeIndex, paths: IndexedPaths = new IndexedPaths([index])) {
    this.index = index;
    this.#paths = paths;
    this.#maker = new EntryMaker(index, paths);
  }

  /**
   * @param stored the stored value; undefined: there is no row
   * @param document its document, opened by `paths`
   */
  of(userKey: Uint8Array, stored: Uint8Array | undefined, document?: IndexedDocument): readonly IndexEntry[] {
    this.elementSteps = 0;
    if (stored === undefined) return NO_ENTRIES;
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
