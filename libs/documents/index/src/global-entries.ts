import { concatBytes, type KeyInterval, prefixEnd, pureKernels } from '@holdfast/io';
import type { IndexDefinition, IndexFields } from './definition.ts';
import { EntryMaker } from './entries.ts';
import type { IndexedDocument, IndexedPaths } from './indexed-document.ts';
import { Tag } from './ordered-writer.ts';
import { intersectSpans, keysIn, spanOfType } from './span.ts';

/** Most entries for array elements that one row has in a global index. They are divided evenly among its fields. */
export const GLOBAL_ELEMENTS_MAX = 64;

/** A longer entry keeps these bytes, followed by its SHA-256 digest. So it fits into a key, and still belongs to one row. */
const ORDERED_BYTES = 480;

/**
 * The entries of rows in a global index. They are sorted like those of {@link EntryMaker}, as far as their first
 * {@link ORDERED_BYTES} go. The index is sparse, like a global secondary index of DynamoDB: it has no entry whose first field is
 * null or missing, so rows without that field are written without a transaction.
 */
export class GlobalEntries {
  readonly #maker: EntryMaker;
  readonly #isDescending: boolean;

  /** @param paths those of all indexes that share documents with this one */
  constructor(index: IndexDefinition, paths?: IndexedPaths) {
    this.#maker = new EntryMaker(index, paths, Math.floor(GLOBAL_ELEMENTS_MAX / index.fields.length));
    this.#isDescending = index.fields[0].descending;
  }

  /** Each entry once. @param document JSON, else empty; or the same, opened by `paths` */
  of(document: Uint8Array | IndexedDocument, userKey: Uint8Array): readonly Uint8Array[] {
    return this.#maker.buildEntries(userKey, document, false).flatMap(({ key }) => {
      const tag = this.#isDescending ? 0xff - key[1] : key[1];
      if (tag === Tag.missing || tag === Tag.null) return [];
      if (key.length <= ORDERED_BYTES) return [key];
      return [concatBytes([key.subarray(0, ORDERED_BYTES), pureKernels.sha256(key)])];
    });
  }
}

/**
 * Where a global index has the entries that a local one has in these spans; there can be others too. Undefined if it can lack some
 * of them.
 */
export function toGlobalSpans(
  fields: IndexFields,
  spans: readonly KeyInterval[],
): readonly KeyInterval[] | undefined {
  const hasNulls = (span: KeyInterval): boolean =>
    intersectSpans(span, keysIn(span.start.subarray(0, 1), spanOfType('null'), fields[0].descending)) !==
    undefined;
  if (spans.some(hasNulls)) return undefined;
  return spans.map(({ start, end }) => ({
    start: start.subarray(0, ORDERED_BYTES),
    // The first byte is the number of a space, so there is an end.
    end: end.length <= ORDERED_BYTES ? end : (prefixEnd(end.subarray(0, ORDERED_BYTES)) as Uint8Array),
  }));
}

/** Whether {@link toGlobalSpans} has to widen the span. */
export function isCutInGlobalIndex({ start, end }: KeyInterval): boolean {
  return Math.max(start.length, end.length) > ORDERED_BYTES;
}
