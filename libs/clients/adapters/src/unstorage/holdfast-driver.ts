import { emitWarning } from 'node:process';
import { inspect } from 'node:util';
import { bytes, type Client, HoldfastError, type Item, json, text } from '@holdfast/client';
import type { ConnectOptions } from '@holdfast/client/node';
import type { Driver, StorageMeta, WatchCallback } from 'unstorage';
import { resolveClient, keyText, toTtl } from '../adapter-options.ts';
import { OBJECT_TYPE, textType } from '../text-type.ts';

/** The content type of a string that `setItemRaw` has stored. Other text is returned by `getItemRaw` as bytes. */
const STRING_TYPE = `${text.contentType}; shape=string`;

export interface HoldfastDriverOptions extends ConnectOptions {
  /** As for `connect`: `holdfast://host:port[,…]` or `http://gateway`. Default: `HOLDFAST_URL`. */
  readonly url?: string | undefined;
  /** A client of the application, which `dispose` leaves open. Instead of `url`. */
  readonly client?: Client | undefined;
  /** Default `default`. */
  readonly keyspace?: string | undefined;
  /** Before every key: `clear` deletes nothing else. Default `unstorage/`. */
  readonly prefix?: string | undefined;
  /** Time to live of items in seconds, unless a call has its own `ttl`. Default: that of the keyspace. 0, or above ten years: no expiry. */
  readonly ttl?: number | undefined;
  /** Ignored. Nitro passes the whole configuration of a mount, which includes the name of its driver. */
  readonly driver?: string | undefined;
}

/** Options of a call that this driver respects. */
interface ItemOptions {
  /** Time to live in seconds, as for the other drivers of unstorage. */
  readonly ttl?: number | undefined;
}

/**
 * A driver for unstorage: `createStorage({ driver: holdfastDriver({ url }) })`. The store deletes expired items by
 * itself. `watch` also reports the changes of other processes.
 */
export function holdfastDriver(options: HoldfastDriverOptions = {}): Driver<HoldfastDriverOptions, Client> {
  const { url, client: shared, keyspace = 'default', prefix = 'unstorage/', ttl, ...others } = options;
  const { driver: _driver, ...connecting } = others;
  const root = keyText(prefix);
  const client = resolveClient(shared, url, connecting);
  const items = client.keyspace(keyspace, text);
  const raw = items.with(bytes);
  const watches = new Set<AbortController>();
  const encodeKey = (key: string): string => root + key;
  const writing = (call: ItemOptions | undefined, contentType?: string) => {
    const seconds = call?.ttl ?? ttl;
    return { ttlMs: toTtl(seconds === undefined ? undefined : seconds * 1000), contentType };
  };

  return {
    name: 'holdfast',
    flags: { ttl: true },
    options,
    getInstance: () => client,
    hasItem: async (key) => (await raw.get(encodeKey(key))) !== undefined,
    getItem: async (key) => (await items.get(encodeKey(key)))?.value ?? null,
    getItems: async (wanted) => {
      const found = await items.getMany(wanted.map(({ key }) => encodeKey(key)));
      return wanted.map(({ key }, i) => ({ key, value: found[i]?.value ?? null }));
    },
    getItemRaw: async (key) => toRawValue(await raw.get(encodeKey(key))),
    setItem: async (key, value, call: ItemOptions) => {
      await items.set(encodeKey(key), value, writing(call, textType(value)));
    },
    setItems: async (written, common?: ItemOptions) => {
      const set = ({ key, value, options: own }: (typeof written)[number]): Promise<unknown> =>
        items.set(
          encodeKey(key),
          value,
          writing({ ttl: (own as ItemOptions | undefined)?.ttl ?? common?.ttl }, textType(value)),
        );
      await Promise.all(written.map(set));
    },
    setItemRaw: async (key, value: unknown, call: ItemOptions) => {
      const binary = toBytes(value);
      if (binary !== undefined) await raw.set(encodeKey(key), binary, writing(call));
      else if (typeof value === 'string') await items.set(encodeKey(key), value, writing(call, STRING_TYPE));
      else await items.with(json()).set(encodeKey(key), value, writing(call, OBJECT_TYPE));
    },
    removeItem: async (key) => {
      await items.delete(encodeKey(key));
    },
    getMeta: async (key) => toMeta(await raw.get(encodeKey(key))),
    // Without a base, unstorage passes undefined, contrary to its types.
    getKeys: async (base: string | undefined) => {
      const keys: string[] = [];
      for await (const { key } of items.scan({ prefix: encodeKey(base ?? ''), keysOnly: true }))
        if (key !== undefined) keys.push(key.slice(prefix.length));
      return keys;
    },
    clear: async (base: string | undefined) => {
      await items.deleteRange({ prefix: encodeKey(base ?? '') });
    },
    dispose: async () => {
      for (const ended of watches) ended.abort();
      if (shared === undefined) await client.close();
    },
    watch: (callback) => watch(callback),
  };

  /**
   * Reports every change after it has resolved. unstorage has no way to report a watch that fails later, or a listener that
   * throws, so these are warnings of the process.
   */
  async function watch(callback: WatchCallback): Promise<() => void> {
    const scan = raw.scan({ prefix, keysOnly: true, limit: 1 });
    for await (const _ of scan) break;
    if (scan.revision === undefined)
      throw new HoldfastError('HF_UNSUPPORTED', { detail: 'a leaderless keyspace has no watches' });
    const ended = new AbortController();
    watches.add(ended);
    const follow = async (): Promise<void> => {
      for await (const event of raw.watch({ prefix, from: scan.revision, signal: ended.signal })) {
        if (event.type === 'progress' || event.key === undefined) continue;
        try {
          callback(event.type === 'put' ? 'update' : 'remove', event.key.slice(prefix.length));
        } catch (error) {
          emitWarning(asError(error));
        }
      }
    };
    follow()
      .catch((error: unknown) => emitWarning(asError(error)))
      .finally(() => watches.delete(ended));
    return () => ended.abort();
  }
}

// oxlint-disable-next-line import/no-default-export -- Nitro imports the default export of a driver.
export default holdfastDriver;

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(inspect(error));
}

function toBytes(value: unknown): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return value instanceof ArrayBuffer ? new Uint8Array(value) : undefined;
}

/** A raw item has the type with which it was written: Auth.js stores strings and objects that way. */
function toRawValue(item: Item<Uint8Array> | undefined): unknown {
  if (item === undefined) return null;
  if (item.contentType === STRING_TYPE) return text.decode(item.value);
  return item.contentType === OBJECT_TYPE ? json().decode(item.value) : item.value;
}

function toMeta(item: Item<Uint8Array> | undefined): StorageMeta | null {
  if (item === undefined) return null;
  const { revision, contentType, expiresAtMs, value } = item;
  return {
    revision,
    contentType,
    size: value.length,
    ...(expiresAtMs !== undefined && { ttl: Math.max(0, Math.ceil((expiresAtMs - Date.now()) / 1000)) }),
  };
}
