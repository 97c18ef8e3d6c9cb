import { EMPTY_BYTES, equalBytes, utf8 } from '@holdfast/io';
import {
  computingSteps,
  EntryMaker,
  type IndexedDocument,
  type IndexedPaths,
  type IndexEntry,
} from '@holdfast/index';
import { isJsonType } from '@holdfast/query';
import { readExpiry, readStoredValue } from '../../../base/stored-value.ts';
import { ELEMENT_STEPS } from './paced-work.ts';
import type { RangeIndex } from './range-index.ts';

const JSON_TYPE = utf8('application/json');
const NO_ENTRIES: readonly IndexEntry[] = [];

/** Creates the entries of rows in one index. */
export class RowEntries {
  readonly index: RangeIndex;
  /** The steps of the last call of {@link of} for expressions and elements of arrays, which the size of the row does not show. */
  elementSteps = 0;
  readonly #maker: EntryMaker;

  /** @param paths those of all indexes that share documents with this one */
  constructor(index: RangeIndex, paths?: IndexedPaths) {
    this.index = index;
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
      document ?? readDocument(stored),
      readExpiry(stored) !== 0,
    );
    this.elementSteps =
      ELEMENT_STEPS * this.#maker.elementsEncoded + computingSteps(this.index, stored.length);
    return entries;
  }
}

/** The value of a row if it was written as JSON, else empty. */
export function readDocument(stored: Uint8Array): Uint8Array {
  const { contentType, value } = readStoredValue(stored);
  const isJson = equalBytes(contentType, JSON_TYPE) || isJsonType(String.fromCharCode(...contentType));
  return isJson ? value : EMPTY_BYTES;
}
