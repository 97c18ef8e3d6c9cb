import { IndexedPaths, UniqueValues } from '@holdfast/index';
import { keyText } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { UniqueIndex } from './conflict-target.ts';
import type { FoundRow } from './row-change.ts';

/** A row that has a value in one of the indexes. */
export interface Holder {
  readonly key: Uint8Array;
  /** The name of that index. */
  readonly index: string;
  /** Undefined once the statement has written the row. */
  readonly stored: FoundRow | undefined;
}

/** Which rows have the values of some unique indexes, while an INSERT writes its rows one after the other. */
export class HeldValues {
  readonly #keyspace: string;
  readonly #paths: IndexedPaths;
  readonly #indexes: readonly {
    readonly name: string;
    readonly values: UniqueValues;
    /** By `keyText`. */
    readonly holders: Map<string, Holder>;
  }[];

  /** @param keyspace its name */
  constructor(keyspace: string, indexes: readonly UniqueIndex[]) {
    this.#keyspace = keyspace;
    this.#paths = new IndexedPaths(indexes);
    this.#indexes = indexes.map((index) => ({
      name: index.name,
      values: new UniqueValues(index, this.#paths),
      holders: new Map(),
    }));
  }

  /** The rows that have a value of this document, each once. */
  find(document: Uint8Array): readonly Holder[] {
    const found = this.#listValues(document).flatMap(({ holders, value }) => holders.get(value) ?? []);
    return [...new Map(found.map((holder) => [keyText(holder.key), holder])).values()];
  }

  /** @param stored undefined for a row that the statement writes */
  add(key: Uint8Array, document: Uint8Array, stored?: FoundRow): void {
    for (const { name, holders, value } of this.#listValues(document))
      holders.set(value, { key, index: name, stored });
  }

  /** @throws HoldfastError `HF_NOT_UNIQUE` if another row that is known here has one of the new values */
  update(row: FoundRow, document: Uint8Array): void {
    const other = this.find(document).find(({ key }) => keyText(key) !== keyText(row.key));
    if (other !== undefined) throw this.refuse(other);
    for (const { holders, value } of this.#listValues(row.document)) holders.delete(value);
    this.add(row.key, document);
  }

  refuse({ index, key }: Holder, reason = ''): HoldfastError {
    const conflict = { index, keyspace: this.#keyspace, key };
    return new HoldfastError('HF_NOT_UNIQUE', { detail: `index ${index}${reason}`, conflict });
  }

  /** A document with too many values has none here, because the commit refuses it. */
  #listValues(document: Uint8Array) {
    const opened = this.#paths.open(document);
    return this.#indexes.flatMap(({ name, values, holders }) =>
      (values.of(opened) ?? []).map((value) => ({ name, holders, value: keyText(value) })),
    );
  }
}
