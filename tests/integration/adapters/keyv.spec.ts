import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@holdfast/client';
import { HoldfastStore } from '@holdfast/adapters/keyv';
import { Keyv } from 'keyv';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { type Way, WAYS, WITHOUT_AUTH } from '../../framework/gateway-cluster.ts';

let cluster: LaunchedCluster;
let client: Client;
let urls: Readonly<Record<Way, string>>;
beforeAll(async () => {
  cluster = await sharedProcess();
  client = await cluster.connect();
  urls = { 'holdfast://': cluster.nodesUrl, 'http://': (await cluster.addGateway(WITHOUT_AUTH)).url };
});
afterAll(() => client.close());

describe.each(WAYS)('Keyv over %s', (way) => {
  const prefix = `keyv-${way.slice(0, 4)}/`;
  const cacheOf = (namespace?: string, options = {}): Keyv =>
    new Keyv({
      store: new HoldfastStore(urls[way], { prefix, token: cluster.rootKey }),
      namespace,
      throwOnErrors: true,
      ...options,
    });

  it('stores values, and reports missing ones', async () => {
    const cache = cacheOf();
    expect(await cache.set('a', { name: 'Ada' })).toBe(true);
    expect(
      await cache.setMany([
        { key: 'b', value: 0 },
        { key: 'c', value: null },
      ]),
    ).toEqual([true, true]);
    expect(await cache.getMany(['a', 'b', 'c', 'd'])).toEqual([{ name: 'Ada' }, 0, null, undefined]);
    expect(await cache.hasMany(['a', 'd'])).toEqual([true, false]);
    expect(await cache.delete('a')).toBe(true);
    expect(await cache.delete('a')).toBe(false);
    expect(await cache.delete(['b', 'nothing'])).toEqual([true, false]);
    expect(await cache.has('b')).toBe(false);
    await cache.disconnect();
  });

  it('parts namespaces whose names begin alike, or contain the separator', async () => {
    const names = ['a', 'a/b', 'a%2Fb', undefined];
    const caches = names.map((name) => cacheOf(name));
    await caches[3].clear();
    for (const [i, cache] of caches.entries()) await cache.set('b/x', i);
    expect(await Promise.all(caches.map((cache) => cache.get('b/x')))).toEqual([0, 1, 2, 3]);
    await caches[0].clear();
    expect(await Promise.all(caches.map((cache) => cache.get('b/x')))).toEqual([undefined, 1, 2, 3]);
    const entries: unknown[] = [];
    for await (const entry of caches[3].iterator()) entries.push(entry);
    expect(entries).toEqual([['b/x', 3]]);
    await Promise.all(caches.map((cache) => cache.disconnect()));
  });

  it('clears nothing that it has not written', async () => {
    const cache = cacheOf();
    await client.keyspace('default').set('own', 1);
    await cache.set('x', 1);
    await cache.clear();
    expect(await cache.get('x')).toBeUndefined();
    expect((await client.keyspace('default').get('own'))?.value).toBe(1);
    await cache.disconnect();
  });

  it('lets the store expire values, also without the check of Keyv', async () => {
    const cache = cacheOf('ttl', { checkExpired: false });
    await cache.set('short', 1, 300);
    await cache.set('long', 2, 60_000);
    expect(await cache.get('short')).toBe(1);
    await expect.poll(() => cache.get('short')).toBeUndefined();
    expect(await cache.get('long')).toBe(2);
    await cache.disconnect();
  });

  it('stores JSON that other clients can read, and whatever a serializer makes', async () => {
    const cache = cacheOf('json');
    await cache.set('a', { city: 'Bern' });
    const stored = await client.keyspace('default').get(`${prefix}json/a`);
    expect([stored?.contentType, stored?.value]).toEqual(['application/json', { value: { city: 'Bern' } }]);
    await cache.disconnect();
    const plain = cacheOf('plain', { serialization: false });
    await plain.set('a', { city: 'Bern' });
    expect(await plain.get('a')).toEqual({ city: 'Bern' });
    await plain.disconnect();
  });
});

it('uses the client of the application, and leaves it open', async () => {
  const cache = new Keyv({ store: new HoldfastStore(undefined, { client }) });
  await cache.set('shared', 1);
  await cache.disconnect();
  expect(await client.keyspace('default').get('keyv//shared')).toBeDefined();
});

it('names the failed operation', async () => {
  const cache = new Keyv({
    store: new HoldfastStore(cluster.nodesUrl, { keyspace: 'missing', token: cluster.rootKey }),
  });
  const errors: unknown[] = [];
  cache.on('error', (error) => errors.push(error));
  expect(await cache.get('a')).toBeUndefined();
  await delay(0);
  expect(errors).toMatchObject([{ code: 'HF_KEYSPACE_NOT_FOUND' }]);
  await cache.disconnect();
});
