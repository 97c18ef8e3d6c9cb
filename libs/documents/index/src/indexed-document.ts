import type { Collation } from './collation.ts';
import { type Compute, compileExpression } from './computed-value.ts';
import {
  formatIndexExpression,
  type IndexDefinition,
  type IndexExpression,
  isComputed,
} from './definition.ts';
import { FieldReader } from './field-reader.ts';
import type { JsonPath } from './json-path.ts';

/** A field with fewer bytes of JSON is encoded again for each index, which costs less than remembering the result. */
const LARGE_FIELD_BYTES_MIN = 1024;

interface ComputedField {
  /** The number of its path. */
  readonly source: number;
  readonly compute: Compute;
}

/**
 * The distinct paths and expressions of the indexes of one keyspace. The indexes share the work that depends on the size of a
 * document, so that this size is not multiplied by their number.
 */
export class IndexedPaths {
  /** Paths come first, and computed fields after them. */
  readonly #numbers = new Map<string, number>();
  readonly #reader: FieldReader;
  readonly #pathCount: number;
  readonly #computed: ComputedField[] = [];

  constructor(indexes: readonly IndexDefinition[]) {
    const expressions = indexes.flatMap(({ fields, where = [] }): IndexExpression[] => [...fields, ...where]);
    const paths: JsonPath[] = [];
    for (const { path } of expressions) {
      const text = formatIndexExpression({ path });
      if (!this.#numbers.has(text)) this.#numbers.set(text, paths.push(path) - 1);
    }
    this.#reader = new FieldReader(paths);
    this.#pathCount = paths.length;
    for (const expression of expressions.filter(isComputed)) {
      const [text, compute] = [formatIndexExpression(expression), compileExpression(expression)];
      if (compute === undefined || this.#numbers.has(text)) continue;
      this.#numbers.set(text, this.#numbers.size);
      this.#computed.push({ source: this.numberFields([{ path: expression.path }])[0], compute });
    }
  }

  /** The numbers by which a document knows the fields of one of the indexes. */
  numberFields(fields: readonly IndexExpression[]): readonly number[] {
    return fields.map((field) => this.#numbers.get(formatIndexExpression(field))!);
  }

  /** @param document JSON or empty, which must not change while the result is in use; or an earlier result @param isPlain `isPlainJson` has accepted it */
  open(document: Uint8Array | IndexedDocument, isPlain = false): IndexedDocument {
    if (document instanceof IndexedDocument) return document;
    return new IndexedDocument(document, isPlain, this.#reader, this.#pathCount, this.#computed);
  }
}

/** One version of a row. It is scanned once, when the first index asks for a field, and each expression is computed once. */
export class IndexedDocument {
  readonly bytes: Uint8Array;
  readonly #isPlain: boolean;
  readonly #reader: FieldReader;
  readonly #count: number;
  readonly #computed: readonly ComputedField[];
  /** The start and the end of each path. */
  #positions: number[] | undefined;
  #results: (Uint8Array | undefined)[] | undefined;
  #encoded: Map<string, unknown> | undefined;

  /** @param count of the paths of the reader */
  constructor(
    bytes: Uint8Array,
    isPlain: boolean,
    reader: FieldReader,
    count: number,
    computed: readonly ComputedField[],
  ) {
    this.bytes = bytes;
    this.#isPlain = isPlain;
    this.#reader = reader;
    this.#count = count;
    this.#computed = computed;
  }

  /** The text that contains the field's value: the document, or the result of an expression. */
  json(field: number): Uint8Array {
    if (field < this.#count) return this.bytes;
    const number = field - this.#count;
    const { source, compute } = this.#computed[number];
    return ((this.#results ??= [])[number] ??= compute(this.bytes, this.start(source), this.end(source)));
  }

  /** Position of the field's value in {@link json}; -1 when it is missing. */
  start(field: number): number {
    if (field >= this.#count) return this.json(field).length === 0 ? -1 : 0;
    return (this.#positions ?? this.#scan())[2 * field];
  }

  /** Position after the field's value. */
  end(field: number): number {
    if (field >= this.#count) return this.json(field).length;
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
  encodeOnce<T>(field: number, form: 'value' | `${'elements' | 'unique'} ${Collation}`, encode: () => T): T {
    if (!this.isLarge(field)) return encode();
    const encoded = (this.#encoded ??= new Map());
    const name = form + field;
    if (!encoded.has(name)) encoded.set(name, encode());
    return encoded.get(name) as T;
  }

  #scan(): readonly number[] {
    const reader = this.#reader;
    if (this.#isPlain) reader.readPlain(this.bytes, 0, this.bytes.length);
    else reader.read(this.bytes);
    const positions: number[] = [];
    for (let field = 0; field < this.#count; field++) positions.push(reader.start(field), reader.end(field));
    return (this.#positions = positions);
  }
}
