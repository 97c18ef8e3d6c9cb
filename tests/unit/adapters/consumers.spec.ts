import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { KeyvAdapter } from '@apollo/utils.keyvadapter';
import { UnstorageAdapter } from '@auth/unstorage-adapter';
import { createKeyv, HoldfastStore } from '@holdfast/adapters/keyv';
import { HoldfastSessionStore } from '@holdfast/adapters/session';
import { holdfastDriver } from '@holdfast/adapters/unstorage';
import { bytes, type Client } from '@holdfast/client';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import { createCache } from 'cache-manager';
import { Cacheable } from 'cacheable';
import { Cacheable as Cacheable2 } from 'cacheable2';
import got from 'got';
import { Keyv as Keyv6 } from 'keyv';
import { Keyv as Keyv5 } from 'keyv5';
import { createStorage } from 'unstorage';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

const MINUTE_MS = 60_000;
const CENTURY_MS = 100 * 365 * 24 * 60 * MINUTE_MS;

let cluster: TestCluster;
let client: Client;
beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
  client = cluster.connect();
});
afterAll(() => cluster.close());
beforeEach(() => client.keyspace('default').deleteRange({ prefix: '' }));

const store = (): HoldfastStore => new HoldfastStore(undefined, { client });

/** For each stored key, in order, the minutes until the cluster deletes it. */
async function minutesLeft(): Promise<(number | 'never')[]> {
  const minutes: (number | 'never')[] = [];
  for await (const { expiresAtMs } of client.keyspace('default', bytes).scan())
    minutes.push(expiresAtMs === undefined ? 'never' : Math.round((expiresAtMs - cluster.nowMs) / MINUTE_MS));
  return minutes;
}

/** The other libraries declare the types of their own copies of Keyv 5. */
const VERSIONS = [
  [5, (): Keyv5 => new Keyv5({ store: store(), throwOnErrors: true })],
  [6, (): Keyv5 => createKeyv(undefined, { client }) as unknown as Keyv5],
] as const;

describe.each(VERSIONS)('Keyv %i', (version, create) => {
  it('stores a value for its time to live, and for ever if that is above ten years', async () => {
    const keyv = create();
    expect(await keyv.set('a', 1, MINUTE_MS + 0.5)).toBe(true);
    await keyv.setMany([{ key: 'b', value: 2, ttl: 2 * MINUTE_MS }]);
    await keyv.set('c', 3, CENTURY_MS);
    await keyv.set('d', 4, Number.POSITIVE_INFINITY);
    expect(await keyv.getMany(['a', 'b', 'c', 'd'])).toEqual([1, 2, 3, 4]);
    expect(await minutesLeft()).toEqual([1, 2, 'never', 'never']);
  });

  it('iterates, and reports deletions in the shape of its version', async () => {
    const keyv = create();
    await keyv.set('a', 1);
    const entries: unknown[] = [];
    for await (const entry of keyv.iterator!(undefined)) entries.push(entry);
    expect(entries).toEqual([['a', 1]]);
    expect(await keyv.deleteMany(['a', 'missing'])).toEqual(version === 5 ? false : [true, false]);
  });

  it('lets cache-manager compute a value once', async () => {
    const cache = createCache({ stores: [create() as never] });
    let calls = 0;
    const wrapped = (): Promise<number> => cache.wrap('a', () => ++calls, MINUTE_MS);
    expect([await wrapped(), await wrapped()]).toEqual([1, 1]);
    expect(await cache.ttl('a')).toBeGreaterThan(0);
    expect(await minutesLeft()).toEqual([1]);
  });

  // cacheable 3 refuses Keyv 5.
  it.each(version === 5 ? [Cacheable2] : [Cacheable2, Cacheable])(
    'is the second level of cacheable (%#)',
    async (Cacheable) => {
      await new Cacheable({ secondary: create() as never }).set('a', { n: 1 }, '2m');
      expect(await new Cacheable({ secondary: create() as never }).get('a')).toEqual({ n: 1 });
      expect(await minutesLeft()).toEqual([2]);
    },
  );

  it('is the cache of Apollo', async () => {
    const cache = new KeyvAdapter(create() as never);
    await cache.set('a', 'response', { ttl: 180 });
    expect(await Promise.all([cache.get('a'), cache.get('b')])).toEqual(['response', undefined]);
    expect(await minutesLeft()).toEqual([3]);
  });
});

it('is the HTTP cache of got', async () => {
  let requests = 0;
  const server = createServer((_, response) =>
    response.setHeader('cache-control', 'max-age=240').end(String(++requests)),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const cache = store();
    await got(url, { cache });
    await expect.poll(minutesLeft).toHaveLength(1);
    expect(await got(url, { cache })).toMatchObject({ body: '1', isFromCache: true });
  } finally {
    server.close();
  }
});

it.each([false, true])('keeps the users and sessions of Auth.js, with useItemRaw %s', async (useItemRaw) => {
  const auth = UnstorageAdapter(createStorage({ driver: holdfastDriver({ client }) }), { useItemRaw });
  const user = await auth.createUser!({ id: 'ada', email: 'ada@example.com', emailVerified: new Date(1e12) });
  const account = { userId: user.id, type: 'oauth', provider: 'github', providerAccountId: '7' } as const;
  await auth.linkAccount!(account);
  const session = await auth.createSession!({
    sessionToken: 'token',
    userId: user.id,
    expires: new Date(2e12),
  });
  expect(await auth.getUserByEmail!(user.email)).toEqual(user);
  expect(await auth.getUserByAccount!(account)).toEqual(user);
  expect(await auth.getSessionAndUser!('token')).toEqual({ session, user });
  await auth.deleteUser!(user.id);
  expect(await minutesLeft()).toEqual([]);
});

it('never expires items and sessions with a time to live above ten years', async () => {
  const storage = createStorage({ driver: holdfastDriver({ client }) });
  await storage.setItem('a', 1, { ttl: Number.POSITIVE_INFINITY });
  await storage.setItemRaw('b', Uint8Array.of(1), { ttl: CENTURY_MS / 1000 });
  const sessions = new HoldfastSessionStore(undefined, { client });
  const save = (expires: Date): Promise<unknown> =>
    new Promise((done) => sessions.set('id', { cookie: { originalMaxAge: null, expires } }, done));
  expect(await save(new Date(Date.now() + CENTURY_MS))).toBeNull();
  expect(await save(new Date(Number.NaN))).toMatchObject({ code: 'HF_BAD_REQUEST' });
  expect(await minutesLeft()).toEqual(['never', 'never', 'never']);
});

it('keeps a session whose cookie ends with the browser, and rejects an id that is no string', async () => {
  const sessions = new HoldfastSessionStore(undefined, { client });
  const cookie = { originalMaxAge: null, expires: false as never };
  const save = (id: unknown): Promise<unknown> =>
    new Promise((done) => sessions.set(id as string, { cookie }, done));
  expect(await save('id')).toBeNull();
  expect(await save(undefined)).toBeInstanceOf(TypeError);
  expect(await minutesLeft()).toEqual([24 * 60]);
});

it('rejects options that would be ignored, and keys that would collide', async () => {
  expect(() => new HoldfastStore('http://127.0.0.1:1', { client })).toThrow('HF_BAD_REQUEST');
  expect(() => holdfastDriver({ client, base: 'app' } as never)).toThrow('HF_BAD_REQUEST');
  expect(() => new HoldfastSessionStore('http://127.0.0.1:1', { ttl: 60 } as never)).toThrow(
    'HF_BAD_REQUEST',
  );
  const keyv = new Keyv6({ store: store(), throwOnErrors: true });
  await expect(keyv.set({ id: 1 } as never, 1)).rejects.toThrow('HF_KEY_INVALID');
});

it('an adapter takes the default time to live of its keyspace only where that cannot mean "never"', async () => {
  await client.keyspaces.create('expiring', { defaultTtlMs: MINUTE_MS });
  const options = { client, keyspace: 'expiring' };
  const storage = createStorage({ driver: holdfastDriver(options) });
  for (const ttl of [undefined, 0, Number.POSITIVE_INFINITY]) {
    await new Keyv5({ store: new HoldfastStore(undefined, options) }).set(`five ${ttl}`, 1, ttl);
    await createKeyv(undefined, options).set(`six ${ttl}`, 1, ttl);
    await storage.setItem(`item ${ttl}`, 1, { ttl });
  }
  const rows = await Array.fromAsync(client.keyspace('expiring', bytes).scan());
  // For Keyv 6, a time to live of 0 means that the entry has expired.
  expect(rows).toHaveLength(8);
  expect(rows.filter(({ expiresAtMs }) => expiresAtMs !== undefined).map(({ key }) => key)).toEqual([
    'unstorage/item undefined',
  ]);
});

it.each([Cacheable2, Cacheable])(
  'keeps the namespaces of createKeyv apart under cacheable (%#)',
  async (Cacheable) => {
    const cache = (namespace: string) =>
      new Cacheable({ secondary: createKeyv(undefined, { client, namespace }) as never });
    await cache('users').set('1', 'Ada');
    await cache('orders').set('1', 'order 1');
    expect(await cache('orders').get('1')).toBe('order 1');
    await cache('orders').clear();
    expect([await cache('users').get('1'), await cache('orders').get('1')]).toEqual(['Ada', undefined]);
  },
);

it.each(['300', -5, Number.NaN])('rejects %s as the default time to live', (ttl) => {
  expect(() => createKeyv(undefined, { client, ttl: ttl as number })).toThrow(TypeError);
});
