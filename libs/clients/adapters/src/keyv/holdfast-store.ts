import { EventEmitter } from 'node:events';
import { type Client, json, type Keyspace, type StoredItem, text } from '@holdfast/client';
import type { ConnectOptions } from '@holdfast/client/node';
import { Keyv } from 'keyv';
import { checkDefaultTtl, resolveClient, keyText, toTtl } from '../adapter-options.ts';
import { OBJECT_TYPE, textType } from '../text-type.ts';

/** The result of a method that the two versions of Keyv declare with incompatible types. */
// oxlint-disable-next-line typescript/no-explicit-any
type ResultForKeyv = any;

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

export interface CreateKeyvOptions extends HoldfastStoreOptions {
  /** The default time to live of entries, in milliseconds. */
  readonly ttl?: number | undefined;
  /** For Keyv 5. Default true, because cache-manager would otherwise report a refused write as a success. */
  readonly throwOnErrors?: boolean | undefined;
}

/**
 * A storage adapter for Keyv 5 and 6. Entries are at `<prefix><namespace>/<key>`, with `/` and `%` of the namespace
 * percent-encoded, so that no two namespaces share a key. The store deletes expired entries by itself.
 *
 * Times to live are durations, as Keyv 5 passes them. Keyv 6 converts its absolute times for every adapter that does not
 * declare the capability `expires`.
 *
 * Failed operations throw `HoldfastError`, and Keyv emits them as `error`.
 */
export class HoldfastStore extends EventEmitter {
  /** Keyv 5 offers `iterator` only for a fixed list of dialects. It uses the dialect for nothing else. */
  readonly opts = { dialect: 'etcd' };
  readonly #client: Client;
  readonly #ownsClient: boolean;
  readonly #entries: Keyspace<string>;
  readonly #prefix: string;
  #namespace: string | undefined;
  /** First part of each key. */
  #root = '';
  #isForKeyv6 = false;

  /**
   * @param target as for `connect`: `holdfast://host:port[,…]` or `http://gateway`. Default: `HOLDFAST_URL`.
   */
  constructor(target?: string, options: HoldfastStoreOptions = {}) {
    super();
    const { client, keyspace = 'default', prefix = 'keyv/', namespace, ...connecting } = options;
    this.#client = resolveClient(client, target, connecting);
    this.#ownsClient = client === undefined;
    this.#entries = this.#client.keyspace(keyspace, text);
    this.#prefix = keyText(prefix);
    this.namespace = namespace;
  }

  /** Only Keyv 6 asks for this. It is the only sign of the version, which {@link deleteMany} has to know. */
  get capabilities(): undefined {
    this.#isForKeyv6 = true;
    return undefined;
  }

  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    this.#namespace = namespace;
    this.#root = `${this.#prefix}${(namespace ?? '').replace(/[%/]/g, encodeURIComponent)}/`;
  }

  async get<Value>(key: string): Promise<Value | undefined> {
    return toValue<Value>(await this.#entries.get(this.#root + keyText(key)));
  }

  async getMany<Value>(keys: string[]): Promise<(Value | undefined)[]> {
    const items = await this.#entries.getMany(keys.map((key) => this.#root + keyText(key)));
    return items.map((item) => toValue<Value>(item));
  }

  /** @param ttl in milliseconds. Without one, with 0 and above ten years, the entry does not expire */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    // Keyv passes no time to live for "never" too, so the default of the keyspace must not apply.
    const ttlMs = toTtl(ttl ?? 0);
    if (ttl !== undefined && ttl < 0) {
      await this.delete(key);
    } else if (typeof value === 'string') {
      await this.#entries.set(this.#root + keyText(key), value, { ttlMs, contentType: textType(value) });
    } else {
      await this.#entries
        .with(json())
        .set(this.#root + keyText(key), value, { ttlMs, contentType: OBJECT_TYPE });
    }
    return true;
  }

  /** Each entry is written separately. False for those that failed. */
  async setMany(
    entries: readonly { key: string; value: unknown; ttl?: number | undefined }[],
  ): Promise<ResultForKeyv> {
    return this.#each(entries, ({ key, value, ttl }) => this.set(key, value, ttl));
  }

  async has(key: string): Promise<boolean> {
    return (await this.#entries.get(this.#root + keyText(key))) !== undefined;
  }

  async hasMany(keys: string[]): Promise<boolean[]> {
    return (await this.getMany(keys)).map((value) => value !== undefined);
  }

  /** True if the key had a value. */
  async delete(key: string): Promise<boolean> {
    return (await this.#entries.delete(this.#root + keyText(key))).existed === true;
  }

  /** Keyv 6 expects a result for each key, and Keyv 5 one for all of them. */
  async deleteMany(keys: string[]): Promise<ResultForKeyv> {
    const results = await this.#each(keys, (key) => this.delete(key));
    return this.#isForKeyv6 ? results : results.every(Boolean);
  }

  /** Deletes the entries of the namespace, a thousand at a time. */
  async clear(): Promise<void> {
    await this.#entries.deleteRange({ prefix: this.#root });
  }

  async *iterator<Value>(): AsyncGenerator<[string, Value | undefined], void> {
    const root = this.#root;
    // The caller sets the pace, and can take longer than a snapshot is kept.
    for await (const row of this.#entries.scan({ prefix: root, snapshot: false })) {
      yield [String(row.key).slice(root.length), toValue<Value>(row)];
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

/**
 * A `Keyv` of the installed version, 5 or 6, with a {@link HoldfastStore}. It also works with cache-manager 7, which reads
 * entries with `get(key, { raw: true })`. Keyv 6 ignores that option, so that `wrap` would never find a value.
 */
export function createKeyv(
  target?: string,
  { ttl, throwOnErrors = true, ...options }: CreateKeyvOptions = {},
): Keyv {
  const { namespace } = options;
  if (ttl !== undefined) checkDefaultTtl('ttl', ttl);
  const keyv = new Keyv({
    store: new HoldfastStore(target, options),
    ...(throwOnErrors && { throwOnErrors }),
    ...(ttl !== undefined && { ttl }),
    ...(namespace !== undefined && { namespace }),
  });
  const plain = keyv.get.bind(keyv) as (key: string | string[]) => Promise<unknown>;
  const get = (key: string | string[], how?: { readonly raw?: boolean }): Promise<unknown> => {
    if (how?.raw !== true) return plain(key);
    return Array.isArray(key) ? keyv.getManyRaw(key) : keyv.getRaw(key);
  };
  if (namespace !== undefined) keepNamespace(keyv);
  return Object.assign(keyv, { get });
}

/**
 * cacheable 2.6.0 takes a Keyv 6 for a store, wraps it in its own Keyv 5, and assigns that one's default namespace to it. Caches
 * with different namespaces would then read and clear each other's entries.
 */
function keepNamespace(keyv: Keyv): void {
  Object.defineProperty(keyv, 'namespace', {
    get: (): unknown => Reflect.get(Keyv.prototype, 'namespace', keyv),
    set(namespace: string | undefined) {
      if (namespace !== undefined && namespace !== 'keyv')
        Reflect.set(Keyv.prototype, 'namespace', namespace, keyv);
    },
  });
}

function toValue<Value>(
  item: Pick<StoredItem<string>, 'value' | 'contentType'> | undefined,
): Value | undefined {
  if (item === undefined) return undefined;
  return (item.contentType === OBJECT_TYPE ? json().decode(text.encode(item.value)) : item.value) as Value;
}
