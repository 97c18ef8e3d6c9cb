import { briefBytes, compareBytes, concatBytes, equalBytes, keyText } from '@holdfast/io';
import { Char, nextItem, skipSpace } from '@holdfast/json';
import type { Collation } from './collation.ts';
import type { IndexDefinition, IndexFields } from './definition.ts';
import { type IndexedDocument, IndexedPaths } from './indexed-document.ts';
import { isCanonical } from './ordered-reader.ts';
import { OrderedWriter, Tag } from './ordered-writer.ts';
import { compileRowFilter } from './row-filter.ts';

/**
 * The entries of a row in an index. The key of an entry:
 *
 * ```
 * u8 space | a value for each field | user key of the row, complemented after a descending field
 * ```
 *
 * Space 0 has exactly one entry for every row, so it is the whole keyspace in the order of the index. A value that is not
 * JSON has no fields, and is sorted like a row in which they are missing. Space 1 + i has an entry for each element of an
 * array in field i, with the element in place of the array. So the numbers of entries for arrays in two fields are added
 * and not multiplied. A row that does not satisfy the condition of a partial index has no entries.
 */
export const VALUE_SPACE = 0;

export function elementSpace(field: number): number {
  return 1 + field;
}

/** Most elements of one array that get entries. Repeated elements count, because they have to be encoded too. */
export const ELEMENTS_MAX = 256;
/**
 * The entries for the elements of one row in one index have at most this many times the bytes of the row, and at most
 * {@link ELEMENT_BYTES_MAX}.
 *
 * Each of them repeats the key and the other fields, so their number alone is no bound.
 */
export const ELEMENT_GROWTH_MAX = 16;
const ELEMENT_BYTES_MAX = 64 * 1024;
/** Replaces all elements of an array beyond these limits. It matches every search, so the document is read. */
const FURTHER_ELEMENTS = 0x01;

/** The most bytes that the entries for elements have in one index, for a row whose key and value have these bytes. */
function elementBytesMax(rowBytes: number): number {
  return Math.min(ELEMENT_BYTES_MAX, ELEMENT_GROWTH_MAX * rowBytes);
}

/**
 * The first byte of the value of an entry. `seeRow`: the row must be read even for a statement that needs the indexed fields only, because
 * the entry lacks their original spelling, or the row can have expired. After `complete`, each time that the key has in
 * another spelling follows as `u8 field | u8 length | JSON`.
 */
export const EntryValue = { complete: 0, seeRow: 1 } as const;
export const COMPLETE: Uint8Array = Uint8Array.of(EntryValue.complete);
export const SEE_ROW: Uint8Array = Uint8Array.of(EntryValue.seeRow);

/** The JSON of a field, if the value of a complete entry has it. Otherwise the key does. */
export function findSpelling(value: Uint8Array, field: number): string | undefined {
  for (let at = 1; at < value.length; at += 2 + value[at + 1])
    if (value[at] === field) return keyText(value.subarray(at + 2, at + 2 + value[at + 1]));
  return undefined;
}

export interface IndexEntry {
  /** Later calls do not change it. */
  readonly key: Uint8Array;
  /** Begins with an {@link EntryValue}. Entries share it, so it must not be changed. */
  readonly value: Uint8Array;
}

/**
 * Creates the entries of documents for one index. They depend on nothing but the row and the definition, because the entries to
 * remove are computed again from the old version of a row.
 */
export class EntryMaker {
  /** The elements that the last call has encoded. It measures work, so it includes those that got no entry. */
  elementsEncoded = 0;
  readonly #fields: IndexFields;
  readonly #paths: IndexedPaths;
  readonly #numbers: readonly number[];
  readonly #includes: (document: IndexedDocument) => boolean;
  readonly #writer = new OrderedWriter();
  /** Where each field begins in the entry for whole values, and then where the key of the row begins. */
  readonly #offsets: number[] = [];

  readonly #elementsMax: number;

  /**
   * @param paths those of all indexes that share documents with this one
   * @param elementsMax most distinct elements of one array that get entries
   */
  constructor(
    index: IndexDefinition,
    paths: IndexedPaths = new IndexedPaths([index]),
    elementsMax: number = ELEMENTS_MAX,
  ) {
    this.#elementsMax = elementsMax;
    const { fields, where } = index;
    this.#includes = compileRowFilter(where, paths);
    this.#fields = fields;
    this.#paths = paths;
    this.#numbers = paths.numberFields(fields);
  }

  /**
   * Returns the entries of a row, without duplicates, in any order. Each field is encoded once.
   *
   * @param document the value of the row if it was written as JSON, else empty; or the same, opened by `paths`
   * @param expires whether the row has a time to live
   */
  buildEntries(
    userKey: Uint8Array,
    document: Uint8Array | IndexedDocument,
    expires: boolean,
  ): readonly IndexEntry[] {
    const opened = this.#paths.open(document);
    this.elementsEncoded = 0;
    if (!this.#includes(opened)) return [];
    return this.#writer.inOneDocument(() => this.#buildEntries(userKey, opened, expires));
  }

  /** Whether one of the fields is an array. Otherwise the row has at most one entry. */
  hasArray(document: IndexedDocument): boolean {
    return this.#numbers.some((field) => document.json(field)[document.start(field)] === Char.openArray);
  }

  #buildEntries(userKey: Uint8Array, document: IndexedDocument, expires: boolean): readonly IndexEntry[] {
    const whole = this.#wholeEntry(userKey, document, expires);
    const entries = [whole];
    if (!this.hasArray(document)) return entries;
    let bytesLeft = elementBytesMax(userKey.length + document.bytes.length);
    for (const [field, { descending, collation = 'binary' }] of this.#fields.entries()) {
      const json = document.json(this.#numbers[field]);
      const start = document.start(this.#numbers[field]);
      if (start === -1 || json[start] !== Char.openArray) continue;
      const before = whole.key.subarray(0, this.#offsets[field]);
      const after = whole.key.subarray(this.#offsets[field + 1]);
      const elements = document.encodeOnce(this.#numbers[field], `elements ${collation}`, () =>
        this.#listElements(json, start, collation),
      );
      const bytes = elements?.reduce((sum, { length }) => sum + before.length + length + after.length, 0);
      const fits =
        elements !== undefined &&
        elements.length <= this.#elementsMax &&
        bytes !== undefined &&
        bytes <= bytesLeft;
      if (fits) bytesLeft -= bytes;
      for (const element of fits ? elements : [furtherElements(false)]) {
        const key = briefBytes(before.length + element.length + after.length);
        key.set(before);
        if (descending) for (let i = 0; i < element.length; i++) key[before.length + i] = 0xff - element[i];
        else key.set(element, before.length);
        key.set(after, before.length + element.length);
        key[0] = elementSpace(field);
        // Only entries for whole values are used without their row.
        entries.push({ key, value: SEE_ROW });
      }
    }
    return entries;
  }

  #wholeEntry(userKey: Uint8Array, document: IndexedDocument, expires: boolean): IndexEntry {
    const writer = this.#writer;
    const large = this.#numbers.map((field, i) =>
      document.isLarge(field) && this.#fields[i].collation !== 'time'
        ? document.encodeOnce(field, 'value', () => this.#encodeAlone(document, field))
        : undefined,
    );
    writer.clear();
    writer.byte(VALUE_SPACE);
    let seeRow = expires;
    let value: Uint8Array = COMPLETE;
    for (let i = 0; i < this.#fields.length; i++) {
      const { descending, collation = 'binary' } = this.#fields[i];
      this.#offsets[i] = writer.length;
      const encoded = large[i];
      const field = this.#numbers[i];
      if (encoded === undefined) seeRow = !this.#writeField(document, field, collation) || seeRow;
      else writer.bytes(encoded.bytes);
      seeRow ||= encoded?.isExact === false;
      if (!seeRow && encoded === undefined && writer.isRespelled) {
        const json = document.json(field).subarray(document.start(field), document.end(field));
        value = concatBytes([value, Uint8Array.of(i, json.length), json]);
      }
      if (descending) writer.invert(this.#offsets[i]);
    }
    this.#offsets[this.#fields.length] = writer.length;
    writer.rowKey(userKey, this.#fields[this.#fields.length - 1].descending);
    return { key: writer.copy(), value: seeRow ? SEE_ROW : value };
  }

  #encodeAlone(document: IndexedDocument, field: number): { bytes: Uint8Array; isExact: boolean } {
    this.#writer.clear();

    const isExact = this.#writeField(document, field, 'binary');
    return { bytes: this.#writer.copy(), isExact };
  }

  /** Appends a field in ascending order. @returns false when the entry does not show the original text of its fields */
  #writeField(document: IndexedDocument, field: number, collation: Collation): boolean {
    const start = document.start(field);
    if (start === -1) {
      this.#writer.missing();
      return true;
    }
    const json = document.json(field);
    const at = this.#writer.length;
    this.#writer.value(json, start, false, json.length, collation);
    // Only a time, or null, is short enough for the value of an entry.
    if (collation === 'time' && this.#writer.view()[at] === Tag.null) return false;
    return !this.#writer.isCut && isCanonical(json, start, document.end(field));
  }

  /** The distinct elements of an array in their ascending form; undefined when it has too many. */
  #listElements(json: Uint8Array, at: number, collation: Collation): readonly Uint8Array[] | undefined {
    const elements = new Map<string, Uint8Array>();
    const writer = this.#writer;
    let next = skipSpace(json, at + 1, json.length);
    for (let count = 0; json[next] !== Char.closeArray; count++) {
      if (count === ELEMENTS_MAX) return undefined;
      this.elementsEncoded++;
      writer.clear();
      writer.value(json, next, false, json.length, collation);
      const element = writer.copy();
      elements.set(keyText(element), element);
      next = nextItem(json, next);
    }
    return [...elements.values()];
  }
}

export function furtherElements(descending: boolean): Uint8Array {
  return Uint8Array.of(descending ? 0xff - FURTHER_ELEMENTS : FURTHER_ELEMENTS);
}

/** The entries to add and to remove when a row changes. */
export interface EntryChanges {
  readonly removed: readonly Uint8Array[];
  readonly added: readonly IndexEntry[];
}

/** Unchanged entries are not written again, because an entry identifies its row at any revision. */
export function diffEntries(before: readonly IndexEntry[], after: readonly IndexEntry[]): EntryChanges {
  if (before.length <= 1 && after.length <= 1) return changeOfOne(before.at(0), after.at(0));
  const old = before.toSorted((a, b) => compareBytes(a.key, b.key));
  const now = after.toSorted((a, b) => compareBytes(a.key, b.key));
  const removed: Uint8Array[] = [];
  const added: IndexEntry[] = [];
  let i = 0;
  for (const entry of now) {
    while (i < old.length && compareBytes(old[i].key, entry.key) < 0) removed.push(old[i++].key);
    const isSame = i < old.length && equalBytes(old[i].key, entry.key);
    if (!isSame || !equalBytes(old[i].value, entry.value)) added.push(entry);
    if (isSame) i++;
  }
  removed.push(...old.slice(i).map(({ key }) => key));
  return { removed, added };
}

function changeOfOne(before: IndexEntry | undefined, after: IndexEntry | undefined): EntryChanges {
  const isSameKey = before !== undefined && after !== undefined && equalBytes(before.key, after.key);
  return {
    removed: before === undefined || isSameKey ? [] : [before.key],
    added: after === undefined || (isSameKey && equalBytes(before.value, after.value)) ? [] : [after],
  };
}
