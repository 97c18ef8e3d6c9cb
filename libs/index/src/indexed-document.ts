import type { IndexFields } from './definition.ts';
import { FieldReader } from './field-reader.ts';
import type { JsonPath } from './json-path.ts';

/** A field with fewer bytes of JSON is encoded again for each index, which costs less than remembering the result. */
const LARGE_FIELD_BYTES_MIN = 1024;

/**
 * The distinct paths of the indexes of one keyspace. The indexes share the work that depends on the size of a document, so
 * that this size is not multiplied by their number.
 */
export class IndexedPaths {
  readonly #numbers = new Map<string, number>();
  readonly #reader: FieldReader;

  constructor(indexes: readonly IndexFields[]) {
    const paths: JsonPath[] = [];
    for (const { path } of indexes.flat()) {
      const text = JSON.stringify(path);
      if (!this.#numbers.has(text)) this.#numbers.set(text, paths.push(path) - 1);
    }
    this.#reader = new FieldReader(paths);
  }

  /** The numbers by which a document knows the fields of one of the indexes. */
  numberFields(fields: IndexFields): readonly number[] {
    return fields.map(({ path }) => this.#numbers.get(JSON.stringify(path))!);
  }

  /** @param document JSON or empty, which must not change while the result is in use; or an earlier result */
  open(document: Uint8Array | IndexedDocument): IndexedDocument {
    if (document instanceof IndexedDocument) return document;
    return new IndexedDocument(document, this.#reader, this.#numbers.size);
  }
}

/** One version of a row. It is scanned once, when the first index asks for a field. */
export class IndexedDocument {
  readonly bytes: Uint8Array;
  readonly #reader: FieldReader;
  readonly #count: number;
  /** The start and the end of each field. */
  #positions: number[] | undefined;
  #encoded: Map<string, unknown> | undefined;

  constructor(bytes: Uint8Array, reader: FieldReader, count: number) {
    this.bytes = bytes;
    this.#reader = reader;
    this.#count = count;
  }

  /** Position of the field's value; -1 when it is missing. */
  start(field: number): number {
    return (this.#positions ?? this.#scan())[2 * field];
  }

  /** Position after the field's value. */
  end(field: number): number {
    return (this.#positions ?? this.#scan())[2 * field + 1];
  }

  isLarge(field: number): boolean {
    return this.start(field) !== -1 && this.end(field) - this.start(field) >= LARGE_FIELD_BYTES_MIN;
  }

  /**
   * Returns the result of `encode`, which is called only once for a large field.
   *
   * @param form names the encoding, which must depend on nothing but the field's value
   */
  encodeOnce<T>(field: number, form: 'value' | 'elements' | 'unique', encode: () => T): T {
    if (!this.isLarge(field)) return encode();
    const encoded = (this.#encoded ??= new Map());
    const name = form + field;
    if (!encoded.has(name)) encoded.set(name, encode());
    return encoded.get(name) as T;
  }

  #scan(): readonly number[] {
    const reader = this.#reader;
    reader.read(this.bytes);
    const positions: number[] = [];
    for (let field = 0; field < this.#count; field++) positions.push(reader.start(field), reader.end(field));
    return (this.#positions = positions);
  }
}
