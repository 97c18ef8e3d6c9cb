import { PRODUCERS_KEYSPACE } from '@holdfast/catalog';
import { type KeyspaceId, LruMap } from '@holdfast/io';
import type { CallOptions } from '@holdfast/transport';
import { hasCode, HoldfastError, OpKind } from '@holdfast/wire';
import { type Call } from './call.ts';

/** The part of `KeyspaceAdmin` that knows the internal keyspaces. */
export interface InternalKeyspaces {
  openLeases(options: CallOptions): Promise<string>;
  openInternal(name: string, options: CallOptions): Promise<string>;
  isActive(name: string, options: CallOptions): Promise<boolean>;
  hasCompanion(name: string, options: CallOptions): Promise<boolean>;
  openCompanion(name: string, grantedId: number | undefined, options: CallOptions): Promise<string>;
  findById(id: KeyspaceId, options: CallOptions): Promise<{ readonly name: string } | undefined>;
}

/** The number of cached names of keyspaces. */
const ENTRIES_MAX = 4096;
const ANY_KEY = Uint8Array.of(0);

/**
 * Caches the names of internal keyspaces. An entry cannot mislead: a companion is closed before the name of its keyspace becomes
 * free, so an operation that uses an outdated one fails, and {@link retrying} looks it up again.
 */
export class Directory {
  readonly #keyspaces: InternalKeyspaces;
  readonly #names = new LruMap<string, string>(ENTRIES_MAX);

  constructor(keyspaces: InternalKeyspaces) {
    this.#keyspaces = keyspaces;
  }

  /** Creates the keyspace of the leases, unless it is known to exist. */
  async openLeases(call: Call): Promise<void> {
    await this.#cached('leases', () => this.#keyspaces.openLeases(call.remaining));
  }

  /** Creates the keyspace of the registry of producers, unless it is known to exist. */
  async openProducers(call: Call): Promise<void> {
    await this.#cached('producers', () => this.#keyspaces.openInternal(PRODUCERS_KEYSPACE, call.remaining));
  }

  /** @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, also for a retry whose keyspace has been replaced: see `Operation.repeatedSince` */
  async companion(keyspace: string | KeyspaceId, call: Call): Promise<string> {
    const id = typeof keyspace === 'number' ? keyspace : undefined;
    const companion = await this.#cached(`companion ${typeof keyspace} ${keyspace}`, async () =>
      this.#keyspaces.openCompanion(await this.name(keyspace, call), id, call.remaining),
    );
    // A companion has a name of its own, so only a read of its owner notices a replacement. A later one closes this companion.
    const { repeatedSince } = call.options;
    if (repeatedSince !== undefined)
      await call.execute({ kind: OpKind.get, keyspace, key: ANY_KEY, repeatedSince });
    return companion;
  }

  /** Unlike the id of a keyspace, its name survives a restore. */
  async name(keyspace: string | KeyspaceId, call: Call): Promise<string> {
    if (typeof keyspace === 'string') return keyspace;
    return this.#cached(`name ${keyspace}`, async () => {
      const found = await this.#keyspaces.findById(keyspace, call.remaining);
      if (found === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
      return found.name;
    });
  }

  /**
   * Runs `request` once more if a keyspace was missing, and nothing has been applied. The cache cannot tell whether the request has used
   * an outdated entry, because a concurrent one may have removed it.
   */
  async retrying<R>(keyspaces: readonly (string | KeyspaceId)[], request: () => Promise<R>): Promise<R> {
    try {
      return await request();
    } catch (error) {
      if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
      const entries = [
        'leases',
        'producers',
        ...keyspaces.map((keyspace) => `companion ${typeof keyspace} ${keyspace}`),
      ];
      for (const entry of entries) this.#names.delete(entry);
      if (error.outcome !== 'not_applied') throw error;
      return request();
    }
  }

  async #cached(entry: string, find: () => Promise<string>): Promise<string> {
    const known = this.#names.get(entry);
    if (known !== undefined) return known;
    const name = await find();
    this.#names.set(entry, name);
    return name;
  }
}
