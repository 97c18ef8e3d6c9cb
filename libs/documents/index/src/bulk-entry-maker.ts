import { Char } from '@holdfast/json';
import { formatIndexExpression, type IndexDefinition, type IndexFields, isComputed } from './definition.ts';
import { COMPLETE, type IndexEntry, SEE_ROW, VALUE_SPACE } from './entries.ts';
import { FieldReader } from './field-reader.ts';
import { isCanonical } from './ordered-reader.ts';
import { OrderedWriter } from './ordered-writer.ts';

/**
 * Creates the same entry as an `EntryMaker`, for a row whose indexed fields are scalars. It reads the row where the storage engine has
 * it, and reuses its own memory, because views and copies cost a build more than the encoding does.
 */
export class BulkEntryMaker {
  readonly #fields: IndexFields;
  readonly #prefix: Uint8Array;
  readonly #reader: FieldReader;
  readonly #writer = new OrderedWriter();

  private constructor(fields: IndexFields, prefix: Uint8Array) {
    this.#fields = fields;
    this.#prefix = Uint8Array.of(...prefix, VALUE_SPACE);
    this.#reader = new FieldReader(fields.map(({ path }) => path));
  }

  /** Undefined for an index with a condition, an expression, a collation or a repeated path. @param prefix of all keys */
  static of({ fields, where }: IndexDefinition, prefix: Uint8Array): BulkEntryMaker | undefined {
    const paths = fields
      .filter((field) => !isComputed(field) && (field.collation ?? 'binary') === 'binary')
      .map(({ path }) => formatIndexExpression({ path }));
    return where === undefined && new Set(paths).size === fields.length
      ? new BulkEntryMaker(fields, prefix)
      : undefined;
  }

  /**
   * @param json has a document in `[start, end)` that `isPlainJson` has accepted
   * @returns the only entry, whose key is valid until the next call; undefined if a field is an array or an object
   */
  buildEntry(
    userKey: Uint8Array,
    json: Uint8Array,
    start: number,
    end: number,
    expires: boolean,
  ): IndexEntry | undefined {
    const fields = this.#fields;
    const reader = this.#reader;
    const writer = this.#writer;
    reader.readPlain(json, start, end);
    writer.clear();
    writer.bytes(this.#prefix);
    let seeRow = expires;
    for (let i = 0; i < fields.length; i++) {
      const at = reader.start(i);
      if (at === -1) {
        writer.missing(fields[i].descending);
        continue;
      }
      if (json[at] === Char.openArray || json[at] === Char.openObject) return undefined;
      writer.value(json, at, fields[i].descending, end);
      seeRow ||= writer.isCut || !isCanonical(json, at, reader.end(i));
    }
    writer.rowKey(userKey, fields[fields.length - 1].descending);
    return { key: writer.view(), value: seeRow ? SEE_ROW : COMPLETE };
  }
}
