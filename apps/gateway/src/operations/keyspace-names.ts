import type { KeyspaceInfo } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';

/** Maps the keyspace ids in records of writes to names. Ids are never reused, so the map stays valid. */
export class KeyspaceNames {
  readonly #list: () => Promise<readonly Pick<KeyspaceInfo, 'id' | 'name'>[]>;
  #names: ReadonlyMap<number, string> = new Map();

  /** @param list returns all current keyspaces */
  constructor(list: () => Promise<readonly Pick<KeyspaceInfo, 'id' | 'name'>[]>) {
    this.#list = list;
  }

  /** Undefined when the keyspace was deleted with its data. */
  async resolveName(id: KeyspaceId): Promise<string | undefined> {
    if (!this.#names.has(id)) this.#names = new Map((await this.#list()).map((info) => [info.id, info.name]));
    return this.#names.get(id);
  }
}
