import { companionName } from '@holdfast/catalog';
import type { KeyspaceInfo } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';

type Named = Pick<KeyspaceInfo, 'id' | 'name' | 'origin'>;

/** Maps the keyspace ids in records of writes to names. Ids are never reused, so the map stays valid. */
export class KeyspaceNames {
  readonly #list: () => Promise<readonly Named[]>;
  #keyspaces: readonly Named[] = [];

  /** @param list returns all current keyspaces */
  constructor(list: () => Promise<readonly Named[]>) {
    this.#list = list;
  }

  /** Undefined when the keyspace was deleted with its data. */
  async resolveName(id: KeyspaceId): Promise<string | undefined> {
    return (await this.#find((keyspace) => keyspace.id === id))?.name;
  }

  /** The name of the keyspace with this companion; undefined when it was deleted. */
  async resolveOwner(companion: string): Promise<string | undefined> {
    return (await this.#find((keyspace) => companionName(keyspace) === companion))?.name;
  }

  async #find(matches: (keyspace: Named) => boolean): Promise<Named | undefined> {
    if (!this.#keyspaces.some(matches)) this.#keyspaces = await this.#list();
    return this.#keyspaces.find(matches);
  }
}
