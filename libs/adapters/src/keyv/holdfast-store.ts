import { EventEmitter } from 'node:events';
import { type Client, type Keyspace, type StoredItem, text } from '@holdfast/client';
import { type ConnectOptions, open } from '@holdfast/client/node';
import {
  type KeyvStorageAdapter,
  type KeyvStorageCapability,
  keyvStorageCapability,
  type KeyvStorageEntry,
} from 'keyv';
import { textType } from '../text-type.ts';

/** Of values that Keyv passes without a serializer: they come back as objects, not as text. */
const OBJECT_TYPE = 'application/json; shape=object';

export interface HoldfastStoreOptions extends ConnectOptions {
  /** A client of the application, which `disconnect` leaves open. Instead of a target. */
  readonly client?: Client | undefined;
  /** Default `default`. */
  readonly keyspace?: string | undefined;
  /** Before every key: {@link HoldfastStore.clear} deletes nothing else. Default `keyv/`. */
  readonly prefix?: string | undefined;
  /** Keyv sets its own namespace, if it has one. */
  readonly namespace?: string | undefined;
}

/**
 * A storage adapter for Keyv 6. Entries are at `<prefix><namespace>/<key>`, with `/` and `%` of the namespace
 * percent-encoded, so that no two namespaces share a key. The store deletes expired entries by itself.
 *
 * Failed operations throw `HoldfastError`, and Keyv emits them as `error`.
 */
export class HoldfastStore extends EventEmitter implements KeyvStorageAdapter {
  readonly capabilities: KeyvStorageCapability;
  readonly #client: Client;
  readonly #ownsClient: boolean;
  readonly #entries: Keyspace<string>;
  readonly #prefix: string;
  #namespace: string | undefined;
  /** First part of each key. */
  #root = '';

  /**
   * @param target as for `connect`: `holdfast://host:port[,…]` or `http://gateway`. Default: `HOLDFAST_URL`.
   */
  constructor(target?: string, options: HoldfastStoreOptions = {}) {
    super();
    const { client, keyspace = 'default', prefix = 'keyv/', namespace, ...connecting } = options;
    this.#client = client ?? open(target, connecting);
    this.#ownsClient = client === undefined;
    this.#entries = this.#client.keyspace(keyspace, text);
    this.#prefix = prefix;
    this.namespace = namespace;
    this.capabilities = keyvStorageCapability(this);
  }

  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    this.#namespace = namespace;
    this.#root = `${this.#prefix}${(namespace ?? '').replace(/[%/]/g, encodeURIComponent)}/`;
  }

  async get<Value>(key: string): Promise<Value | undefined> {
    return valueOf<Value>(await this.#entries.get(this.#root + key));
  }

  async getMany<Value>(keys: string[]): Promise<(Value | undefined)[]> {
    const items = await this.#entries.getMany(keys.map((key) => this.#root + key));
    return items.map((item) => valueOf<Value>(item));
  }

  /** @param expires milliseconds since 1970 by the clock of this machine */
  async set(key: string, value: unknown, expires?: number): Promise<boolean> {
    const ttlMs = expires === undefined ? undefined : expires - Date.now();
    if (ttlMs !== undefined && ttlMs <= 0) {
      await this.#entries.delete(this.#root + key);
      return true;
    }
    if (typeof value === 'string') {
      await this.#entries.set(this.#root + key, value, { ttlMs, contentType: textType(value) });
    } else {
      await this.#entries.set(this.#root + key, JSON.stringify(value), { ttlMs, contentType: OBJECT_TYPE });
    }
    return true;
  }

  /** Each entry is written separately. False for those that failed. */
  async setMany<Value>(entries: KeyvStorageEntry<Value>[]): Promise<boolean[]> {
    return this.#each(entries, ({ key, value, expires }) => this.set(key, value, expires));
  }

  async has(key: string): Promise<boolean> {
    return (await this.#entries.get(this.#root + key)) !== undefined;
  }

  async hasMany(keys: string[]): Promise<boolean[]> {
    return (await this.getMany(keys)).map((value) => value !== undefined);
  }

  /** True if the key had a value. */
  async delete(key: string): Promise<boolean> {
    return (await this.#entries.delete(this.#root + key)).existed === true;
  }

  async deleteMany(keys: string[]): Promise<boolean[]> {
    return this.#each(keys, (key) => this.delete(key));
  }

  /** Deletes the entries of the namespace, a thousand at a time. */
  async clear(): Promise<void> {
    await this.#entries.deleteRange({ prefix: this.#root });
  }

  async *iterator<Value>(): AsyncGenerator<[string, Value | undefined], void> {
    const root = this.#root;
    // The caller sets the pace, and can take longer than a snapshot is kept.
    for await (const row of this.#entries.scan({ prefix: root, snapshot: false })) {
      yield [String(row.key).slice(root.length), valueOf<Value>(row)];
    }
  }

  async disconnect(): Promise<void> {
    if (this.#ownsClient) await this.#client.close();
  }

  async #each<T>(all: readonly T[], run: (one: T) => Promise<boolean>): Promise<boolean[]> {
    const settled = await Promise.allSettled(all.map(run));
    for (const result of settled) if (result.status === 'rejected') this.emit('error', result.reason);
    return settled.map((result) => result.status === 'fulfilled' && result.value);
  }
}

function valueOf<Value>(
  item: Pick<StoredItem<string>, 'value' | 'contentType'> | undefined,
): Value | undefined {
  if (item === undefined) return undefined;
  return (item.contentType === OBJECT_TYPE ? JSON.parse(item.value) : item.value) as Value;
}
