import type { Client } from '@holdfast/client';
import { holdfastDriver } from '@holdfast/adapters/unstorage';
import { createStorage, restoreSnapshot, type Storage } from 'unstorage';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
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

it('is the default export, which Nitro imports', async () => {
  expect(await import('@holdfast/adapters/unstorage')).toHaveProperty('default', holdfastDriver);
});

describe.each(WAYS)('unstorage over %s', (way) => {
  let storage: Storage;
  beforeAll(() => {
    const url = urls[way];
    storage = createStorage({
      driver: holdfastDriver({ url, token: cluster.rootKey, prefix: `un-${way.slice(0, 4)}/` }),
    });
  });
  afterEach(() => storage.clear());
  afterAll(() => storage.dispose());

  it('returns each kind of value as it was', async () => {
    const values = { text: 'plain', brace: '{no json', zero: 0, no: false, object: { a: [1, null] } };
    for (const [key, value] of Object.entries(values)) await storage.setItem(`v:${key}`, value);
    for (const [key, value] of Object.entries(values))
      expect(await storage.getItem(`v:${key}`)).toEqual(value);
    expect(await storage.getItem('v:missing')).toBeNull();
    expect([await storage.hasItem('v:zero'), await storage.hasItem('v:missing')]).toEqual([true, false]);
  });

  it('stores what `toJSON` returns, and rejects other instances of classes', async () => {
    await storage.setItem('/dates/epoch.json', new Date(0));
    await storage.setItem(
      '/places/home.json',
      new (class {
        toJSON = () => ({ x: 1 });
      })(),
    );
    await storage.setItem('/flags/on.json', true);
    expect(await storage.getItem('dates:epoch.json')).toBe('1970-01-01T00:00:00.000Z');
    expect(await storage.getItem('places:home.json')).toEqual({ x: 1 });
    expect(await storage.getItem('flags:on.json')).toBe(true);
    await expect(storage.setItem('map', new Map())).rejects.toThrow('Cannot stringify');
    expect(await storage.hasItem('map')).toBe(false);
  });

  it('ignores the query of a key', async () => {
    await storage.setItem('page:home?lang=en', 'welcome');
    expect(await storage.getItem('page:home?lang=de')).toBe('welcome');
    expect(await storage.getKeys()).toEqual(['page:home']);
    expect(await storage.getItems([{ key: 'page:home?lang=fr' }, 'page:none'])).toEqual([
      { key: 'page:home', value: 'welcome' },
      { key: 'page:none', value: null },
    ]);
  });

  it('takes a snapshot, removes one item, and clears the rest, also twice', async () => {
    expect(await storage.getKeys()).toEqual([]);
    await restoreSnapshot(storage, { first: 'one', second: 'two' });
    await storage.removeItem('first');
    await storage.removeItem('never');
    expect([await storage.hasItem('first'), await storage.getItem('first')]).toEqual([false, null]);
    expect(await storage.getItem('second')).toBe('two');
    await storage.clear();
    await storage.clear();
    expect(await storage.getKeys()).toEqual([]);
  });

  it('keeps bytes', async () => {
    const bytes = Uint8Array.of(0, 255, 128, 10);
    await storage.setItemRaw('image.png', bytes);
    expect(await storage.getItemRaw('image.png')).toEqual(bytes);
    expect(await storage.getMeta('image.png')).toMatchObject({ size: 4 });
  });

  it('reads and writes many at once', async () => {
    await storage.setItems([1, 2, 3].map((value) => ({ key: `many:${value}`, value })));
    const found = await storage.getItems(['many:1', 'many:3', 'many:4']);
    expect(found.map(({ value }) => value)).toEqual([1, 3, null]);
  });

  it('lists below a base, and to a depth', async () => {
    for (const key of ['top', 'users:ada', 'users:ada:photo', 'users2:bob']) await storage.setItem(key, key);
    expect((await storage.getKeys('users')).toSorted()).toEqual(['users:ada', 'users:ada:photo']);
    expect((await storage.getKeys('', { maxDepth: 1 })).toSorted()).toEqual([
      'top',
      'users2:bob',
      'users:ada',
    ]);
    expect(await storage.getKeys(undefined, { maxDepth: 0 })).toEqual(['top']);
    expect(await storage.getKeys(undefined, { maxDepth: 2 })).toHaveLength(4);
  });

  it('lets the store expire items, with the time to live in seconds', async () => {
    await storage.setItem('short', 1, { ttl: 0.3 });
    await storage.setItem('long', 1, { ttl: 36_000 });
    expect((await storage.getMeta('long')).ttl).toBeCloseTo(36_000, -3);
    await expect.poll(() => storage.getItem('short')).toBeNull();
    expect(await storage.getItem('long')).toBe(1);
  });

  it('prefers the time to live of a call to that of the driver', async ({ onTestFinished }) => {
    const timed = createStorage({
      driver: holdfastDriver({ url: urls[way], token: cluster.rootKey, prefix: 'timed/', ttl: 7200 }),
    });
    onTestFinished(() => timed.dispose());
    await timed.setItem('usual', 1);
    await timed.setItem('own', 1, { ttl: 36_000 });
    expect((await timed.getMeta('usual')).ttl).toBeCloseTo(7200, -3);
    expect((await timed.getMeta('own')).ttl).toBeCloseTo(36_000, -3);
  });

  it('reports the changes of other clients', async () => {
    const events: string[] = [];
    const unwatch = await storage.watch((event, key) => {
      if (events.push(`${event} ${key}`) === 1)
        throw new Error('a listener that fails does not end the watch');
    });
    const items = client.keyspace('default');
    await items.set(`un-${way.slice(0, 4)}/w:0`, 1);
    await expect.poll(() => events).toEqual(['update w:0']);
    await items.delete(`un-${way.slice(0, 4)}/w:0`);
    await expect.poll(() => events).toContain('remove w:0');
    await unwatch();
  });
});
