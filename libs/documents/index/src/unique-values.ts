import { concatBytes, decodeUtf8, keyText, pureKernels } from '@holdfast/io';
import { Char, nextItem, skipSpace, skipValue } from '@holdfast/json';
import type { Collation } from './collation.ts';
import type { IndexDefinition } from './definition.ts';
import { type IndexedDocument, IndexedPaths } from './indexed-document.ts';
import { ORDERED_BYTES_MAX, OrderedWriter, Tag } from './ordered-writer.ts';
import { compileRowFilter } from './row-filter.ts';

/** Most values of one row in a unique index. */
export const UNIQUE_VALUES_MAX = 100;

/**
 * Most bytes of JSON in the arrays and objects among the fields of one row in a unique index.
 *
 * Their members are sorted and their repeated elements are found without a pause.
 */
export const UNIQUE_COMPOUND_BYTES_MAX = 64 * 1024;

/** A longer value of a field is replaced by its SHA-256 digest, so that combinations do not multiply its bytes. */
const PLAIN_BYTES_MAX = 64;
/** Precedes a digest. No ordered value begins with this byte. */
const DIGEST = Uint8Array.of(0xff);

const NONE: readonly Uint8Array[] = [];

/**
 * The values that a row must not share with any other row. Two values are equal when the index sorts them to the same
 * place, but here they are never truncated.
 *
 * As in SQL, a row has none if one of the fields is null or missing. An array has one value for each element, as in
 * MongoDB: `["a", "b"]` and `"b"` can't be in two rows. With several arrays, a row has every combination of their
 * elements. A row that is not in a partial index has none.
 */
export class UniqueValues {
  readonly #paths: IndexedPaths;
  readonly #fields: readonly number[];
  readonly #collations: readonly Collation[];
  readonly #includes: (document: IndexedDocument) => boolean;
  readonly #writer = new OrderedWriter(Number.POSITIVE_INFINITY);

  /** @param paths those of all indexes that share documents with this one */
  constructor(index: IndexDefinition, paths: IndexedPaths = new IndexedPaths([index])) {
    this.#paths = paths;
    this.#fields = paths.numberFields(index.fields);
    this.#collations = index.fields.map(({ collation = 'binary' }) => collation);
    this.#includes = compileRowFilter(index.where, paths);
  }

  /**
   * Returns the values of a document, each once; undefined beyond {@link UNIQUE_VALUES_MAX} or
   * {@link UNIQUE_COMPOUND_BYTES_MAX}. A value has at most 64 bytes per field.
   * @param source JSON, else empty; or the same, opened by `paths`
   */
  of(source: Uint8Array | IndexedDocument): readonly Uint8Array[] | undefined {
    const document = this.#paths.open(source);
    if (!this.#includes(document)) return NONE;
    let compoundBytes = 0;
    for (const field of this.#fields) {
      const json = document.json(field);
      const start = document.start(field);
      if (start === -1 || json[start] === Char.lowerN) return NONE;
      if (json[start] === Char.openArray || json[start] === Char.openObject)
        compoundBytes += document.end(field) - start;
    }
    if (compoundBytes > UNIQUE_COMPOUND_BYTES_MAX) return undefined;
    let values: readonly Uint8Array[] | undefined;
    for (const [i, field] of this.#fields.entries()) {
      const collation = this.#collations[i];
      const own = document.encodeOnce(field, `unique ${collation}`, () =>
        this.#valuesOfField(document.json(field), document.start(field), document.end(field), collation),
      );
      if (own.length === 0) return NONE;
      values = values === undefined ? own : combinations(values, own);
    }
    return values !== undefined && values.length > UNIQUE_VALUES_MAX ? undefined : (values ?? NONE);
  }

  /** For each field, the JSON text of its value or those of its elements. Undefined unless {@link of} returns values. */
  listOperands(source: Uint8Array | IndexedDocument): readonly (readonly string[])[] | undefined {
    const document = this.#paths.open(source);
    if ((this.of(document) ?? NONE).length === 0) return undefined;
    return this.#fields.map((field) => {
      const [json, start, end] = [document.json(field), document.start(field), document.end(field)];
      const read = (from: number, to: number): string => decodeUtf8(json.subarray(from, to)) ?? 'null';
      if (json[start] !== Char.openArray) return [read(start, end)];
      const texts = new Set<string>();
      for (let at = skipSpace(json, start + 1, end); json[at] !== Char.closeArray; at = nextItem(json, at))
        if (json[at] !== Char.lowerN) texts.add(read(at, skipValue(json, at, end, 0)));
      return [...texts];
    });
  }

  /** The distinct values of one field; at most one more than the limit. */
  #valuesOfField(
    document: Uint8Array,
    start: number,
    end: number,
    collation: Collation,
  ): readonly Uint8Array[] {
    if (document[start] !== Char.openArray) return [this.#value(document, start, end, collation)];
    const values = new Map<string, Uint8Array>();
    let element = skipSpace(document, start + 1, end);
    while (document[element] !== Char.closeArray && values.size <= UNIQUE_VALUES_MAX) {
      if (document[element] !== Char.lowerN) {
        const value = this.#value(document, element, skipValue(document, element, end, 0), collation);
        values.set(keyText(value), value);
      }
      element = nextItem(document, element);
    }
    return [...values.values()];
  }

  #value(document: Uint8Array, start: number, end: number, collation: Collation): Uint8Array {
    const writer = this.#writer;
    writer.clear();
    writer.value(document, start, false, end, collation);
    // Values that are no times are not equal to each other.
    return collation === 'time' && writer.view()[0] === Tag.null
      ? this.#value(document, start, end, 'binary')
      : shorten(writer.view());
  }
}

function shorten(ordered: Uint8Array): Uint8Array {
  return ordered.length <= PLAIN_BYTES_MAX
    ? ordered.slice()
    : concatBytes([DIGEST, pureKernels.sha256(ordered)]);
}

/**
 * The key of the claim of a row whose fields have these values, or these elements. Undefined if such a row need not have one.
 *
 * @param values in ordered form, as in the bounds of a span
 */
export function toUniqueKey(values: readonly Uint8Array[]): Uint8Array | undefined {
  const isClaimed = (value: Uint8Array): boolean =>
    value.length < ORDERED_BYTES_MAX && value[0] > Tag.null && value[0] < Tag.array;
  return values.every(isClaimed) ? pureKernels.sha256(concatBytes(values.map(shorten))) : undefined;
}

/** Each of `heads` followed by each of `tails`. Stops after one more than the limit. */
function combinations(heads: readonly Uint8Array[], tails: readonly Uint8Array[]): readonly Uint8Array[] {
  const values: Uint8Array[] = [];
  for (const head of heads) {
    for (const tail of tails) {
      if (values.push(concatBytes([head, tail])) > UNIQUE_VALUES_MAX) return values;
    }
  }
  return values;
}
