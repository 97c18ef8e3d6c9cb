import { type IndexFields, OrderedReader } from '@holdfast/index';

/** Reads the user keys of rows from the entries of an index. */
export class EntryRowKeys {
  readonly #fields: IndexFields;
  readonly #reader = new OrderedReader();

  constructor(fields: IndexFields) {
    this.#fields = fields;
  }

  /** @param entry without the prefix of its tree key. @returns possibly a view of it, valid until the next call */
  of(entry: Uint8Array): Uint8Array {
    const reader = this.#reader;
    reader.begin(entry, 1);
    for (const { descending } of this.#fields) reader.skip(descending);
    return reader.rowKey(this.#fields[this.#fields.length - 1].descending);
  }
}
