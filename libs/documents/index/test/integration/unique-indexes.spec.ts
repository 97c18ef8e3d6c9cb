import { json, type Keyspace } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import type { KeyspaceId } from '@holdfast/io';
import { FULL_SCALE_ONLY, SCALED_NODES } from '@holdfast/io/test-scale';
import { SimulatedCluster } from '@holdfast/sim';
import { HoldfastError } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';

interface User {
  readonly mail?: string | null;
  readonly mails?: readonly string[];
  readonly age?: number;
}

let cluster: SimulatedCluster;
let client: DirectClient;
let users: Keyspace<User>;
beforeEach(async () => {
  cluster = new SimulatedCluster({ nodes: SCALED_NODES }).startAll();
  client = cluster.connect(0);
  users = client.keyspace('default', json<User>());
  await cluster.settle(client.ready());
});

const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);

async function create(fields: readonly string[] = ['mail'], keyspace = 'default'): Promise<string> {
  await within(client.indexes.create(keyspace, 'by-mail', fields, { unique: true }));
  for (;;) {
    const { state, reason = '' } = await within(client.indexes.describe(keyspace, 'by-mail'));
    if (state !== 'building') return state === 'ready' ? state : reason;
    await cluster.pass(20);
  }
}

/** `ok`, or the row that has the value. */
const outcomeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'ok',
    (error: unknown) => {
      if (!(error instanceof HoldfastError)) throw error;
      if (error.code !== 'HF_NOT_UNIQUE') return error.code;
      const { index, keyspace, key } = error.conflict ?? {};
      return `${index} ${keyspace} ${new TextDecoder().decode(key)}`;
    },
  );
const outcome = (work: Promise<unknown>): Promise<string> => within(outcomeOf(work));

const verified = async (): Promise<unknown> => {
  const { missing, foreign } = await within(client.indexes.verify('default', 'by-mail'));
  return { missing, foreign };
};
const FAULTLESS = { missing: [], foreign: [] };

describe('a unique index', () => {
  it('gives a value to one row, in whatever range the others are', async () => {
    expect(await create()).toBe('ready');
    expect(await outcome(users.set('ann', { mail: 'a@x' }))).toBe('ok');
    expect(await outcome(users.set('zoe', { mail: 'a@x' }))).toBe('by-mail default ann');
    expect(await outcome(users.set('art', { mail: 'a@x' }))).toBe('by-mail default ann');
    expect(await outcome(users.set('ann', { mail: 'a@x', age: 7 }))).toBe('ok');
    expect(await outcome(users.set('ann', { mail: 'b@x' }))).toBe('ok');
    expect(await outcome(users.set('zoe', { mail: 'a@x' }))).toBe('ok');
    expect(await outcome(users.delete('zoe'))).toBe('ok');
    expect(await outcome(users.set('kim', { mail: 'a@x' }))).toBe('ok');
    expect(await verified()).toEqual(FAULTLESS);
  });

  it('allows any number of rows without a value', async () => {
    await create();
    for (const key of ['ann', 'kim', 'zoe']) {
      expect(await outcome(users.set(key, { mail: null }))).toBe('ok');
      expect(await outcome(users.set(`${key}2`, {}))).toBe('ok');
    }
  });

  it('gives a value to one of many that ask at the same time', async () => {
    await create();
    const keys = Array.from({ length: 24 }, (_, i) => `${'ahmz'[i % 4]}${i}`);
    const outcomes = await within(Promise.all(keys.map((key) => outcomeOf(users.set(key, { mail: 'a@x' })))));
    expect(outcomes.filter((one) => one === 'ok')).toHaveLength(1);
    const winner = keys[outcomes.indexOf('ok')];
    expect(new Set(outcomes)).toEqual(new Set(['ok', `by-mail default ${winner}`]));
  });

  it('is kept by transactions, which can exchange values', async () => {
    await create();
    await within(users.set('ann', { mail: 'a@x' }));
    await within(users.set('zoe', { mail: 'z@x' }));
    const swap = users.atomic().set('ann', { mail: 'z@x' }).set('zoe', { mail: 'a@x' }).commit();
    expect(await outcome(swap)).toBe('ok');
    expect(await outcome(users.set('kim', { mail: 'a@x' }))).toBe('by-mail default zoe');
    const both = users.atomic().set('art', { mail: 'n@x' }).set('zed', { mail: 'n@x' }).commit();
    expect(await outcome(both)).toContain('by-mail');
    const taken = users.atomic().set('art', { mail: 'z@x' }).set('zed', { age: 1 }).commit();
    expect(await outcome(taken)).toBe('by-mail default ann');
    expect(await within(users.get('zed'))).toBeUndefined();
    const handed = users.atomic().delete('zoe').set('bea', { mail: 'a@x' }).commit();
    expect(await outcome(handed)).toBe('ok');
    const interactive = client.transaction(async (tx) => {
      const own = tx.in(users);
      if ((await own.get('bea')) !== undefined) own.set('art', { mail: 'a@x' });
    });
    expect(await outcome(interactive)).toBe('by-mail default bea');
    expect(await verified()).toEqual(FAULTLESS);
  });

  it('is kept by a transaction that has rows and claims in one range, and is decided in another', async () => {
    await within(client.keyspaces.create('people'));
    await create(['mail'], 'people');
    await within(client.keyspaces.create('orders'));
    await within(client.cluster.split('orders', ''));
    const people = client.keyspace('people', json<User>());
    const orders = client.keyspace<string>('orders');
    const order = client.transaction((tx) => {
      tx.in(people).set('ann', { mail: 'a@x' });
      tx.in(orders).set('1', 'ann');
    });
    expect(await outcome(order)).toBe('ok');
    expect(await within(orders.get('1'))).toMatchObject({ value: 'ann' });
    expect(await within(people.get('ann'))).toMatchObject({ value: { mail: 'a@x' } });
    expect(await outcome(people.set('bea', { mail: 'a@x' }))).toBe('by-mail people ann');
  });

  it('frees the values of rows that expire, at once, and of deleted intervals', async () => {
    await create();
    await within(users.set('ann', { mail: 'a@x' }, { ttlMs: 1000 }));
    expect(await outcome(users.set('zoe', { mail: 'a@x' }))).toBe('by-mail default ann');
    await cluster.pass(1000);
    expect(await outcome(users.set('zoe', { mail: 'a@x' }))).toBe('ok');
    await within(users.deleteRange({ prefix: 'z' }));
    expect(await outcome(users.set('kim', { mail: 'a@x' }))).toBe('ok');
    expect(await verified()).toEqual(FAULTLESS);
  });

  it('compares elements of arrays, and long values to their end', async () => {
    await create(['mails']);
    const long = 'x'.repeat(5000);
    expect(await outcome(users.set('ann', { mails: ['a', `${long}1`] }))).toBe('ok');
    expect(await outcome(users.set('zoe', { mails: ['b', `${long}2`] }))).toBe('ok');
    expect(await outcome(users.set('kim', { mails: ['c', `${long}2`] }))).toBe('by-mail default zoe');
    expect(await outcome(users.set('kim', { mails: Array.from({ length: 200 }, (_, i) => `${i}`) }))).toBe(
      'HF_VALUE_NOT_INDEXABLE',
    );
  });

  it('is built over existing rows, and names rows with equal values', async () => {
    const many = Array.from({ length: 600 }, (_, i) => [`${'ahmz'[i % 4]}${i}`, { mail: `${i}@x` }] as const);
    await within(users.setMany(many));
    expect(await create()).toBe('ready');
    expect(await verified()).toEqual(FAULTLESS);
    expect(await outcome(users.set('new', { mail: '77@x' }))).toBe('by-mail default h77');
    await within(client.indexes.delete('default', 'by-mail'));
    expect(await outcome(users.set('new', { mail: '77@x' }))).toBe('ok');
    expect(await create()).toMatch(/^rows with equal values: ("new" and "h77"|"h77" and "new")$/);
    await within(client.indexes.settle());
    expect(await outcome(users.set('new2', { mail: '77@x' }))).toBe('ok');
    await within(users.delete('new'));
    await within(users.delete('new2'));
    await within(client.indexes.rebuild('default', 'by-mail'));
    expect(await create()).toBe('ready');
  });

  it(
    'stays in force while it is rebuilt, also when another rebuild replaces the first one',
    FULL_SCALE_ONLY,
    async () => {
      await create();
      await within(users.set('ann', { mail: 'a@x' }));
      for (let rebuilds = 0; rebuilds < 3; rebuilds++) {
        await within(client.indexes.rebuild('default', 'by-mail'));
        expect(await outcome(users.set('zoe', { mail: 'a@x' }))).toBe('by-mail default ann');
      }
      expect(await create()).toBe('ready');
      await within(client.indexes.rebuild('default', 'by-mail'));
      await within(client.indexes.settle());
      expect(await outcome(users.set('zoe', { mail: 'a@x' }))).toBe('by-mail default ann');
      expect(await create()).toBe('ready');
      await within(client.indexes.settle());
      await cluster.pass(1000);
      const ids = cluster.servers.flatMap(({ node }) =>
        [...(node?.ranges.values() ?? [])].flatMap(({ descriptor }) =>
          descriptor.indexes.map(({ id }) => id),
        ),
      );
      expect(new Set(ids).size).toBe(1);
    },
  );

  it('repeats the response to a write that was applied', FULL_SCALE_ONLY, async () => {
    await create();
    const put = (): Promise<unknown> => users.set('ann', { mail: 'a@x' }, { idempotencyKey: 'once' });
    const first = await within(put());
    await within(users.set('ann', { mail: 'b@x' }));
    await within(users.set('zoe', { mail: 'a@x' }));
    expect(await within(put())).toEqual({ ...(first as object), replayed: true });
  });

  it('removes the claims of values that no row has', FULL_SCALE_ONLY, async () => {
    await within(client.keyspaces.create('people'));
    await create(['mail'], 'people');
    const people = client.keyspace('people', json<User>());
    await within(
      people.setMany(Array.from({ length: 300 }, (_, i) => [`p${i}`, { mail: `${i}@x` }] as const)),
    );
    await within(people.deleteRange({ prefix: 'p' }));
    await cluster.pass(5000);
    const left = cluster.servers.map(({ node }) =>
      [...(node?.ranges.values() ?? [])].some(
        ({ releasedValues, isLeader }) => isLeader && releasedValues.mayExist,
      ),
    );
    expect(left).toEqual([false, false, false]);
  });

  it(
    'keeps values apart while ranges are split and merged, the index is rebuilt, and a node fails',
    FULL_SCALE_ONLY,
    async () => {
      await create();
      const clients = Array.from({ length: 4 }, (_, i) => cluster.connect(i + 1));
      let isOver = false;
      let written = 0;
      const race = clients.map(async (one, i) => {
        const rows = one.keyspace('default', json<User>());
        for (let round = 0; !isOver; round++) {
          const key = `${'ahmz'[(i + round) % 4]}${round % 3}`;
          const mail = `${(i * 7 + round) % 5}@x`;
          if ((await outcomeOf(round % 7 === 0 ? rows.delete(key) : rows.set(key, { mail }))) === 'ok')
            written++;
          const text = 'SELECT mail FROM default WHERE mail IS NOT NULL GROUP BY mail HAVING COUNT(*) > 1';
          if (round % 5 === 0) expect(await one.query(text).all()).toEqual([]);
        }
      });
      const change = async (): Promise<void> => {
        const claims = new Uint8Array(32).fill(0x80);
        for (const key of ['h1', 'z1', 'a1']) await client.cluster.split('default', key);
        for (const range of [1, 2, 3, 4, 5, 6])
          await client.cluster.split(range as KeyspaceId, claims).catch(() => 0);
        await client.indexes.rebuild('default', 'by-mail');
        for (const key of ['h1', 'a1']) await client.cluster.merge('default', key).catch(() => 0);
        await client.indexes.settle();
      };
      const changes = change();
      changes.catch(() => undefined);
      await cluster.pass(1500);
      const [victim] = cluster.servers;
      if (victim !== undefined) cluster.kill(victim, 'kill');
      await cluster.pass(1500);
      if (victim !== undefined) cluster.start(victim);
      await within(changes);
      await cluster.pass(1000);
      isOver = true;
      await within(Promise.all(race));
      expect(written).toBeGreaterThan(50);
      expect(await create()).toBe('ready');
      expect(await verified()).toEqual(FAULTLESS);
    },
  );

  it('takes the longest keys and values, and frees them', FULL_SCALE_ONLY, async () => {
    await create();
    const key = 'k'.repeat(4096);
    const mail = 'x'.repeat(1_000_000);
    expect(await outcome(users.set(key, { mail }))).toBe('ok');
    expect(await outcome(users.set('zoe', { mail }))).toBe(`by-mail default ${key}`);
    expect(await outcome(users.set('zoe', { mail: `${mail}y` }))).toBe('ok');
    expect(await outcome(users.delete(key))).toBe('ok');
    await cluster.pass(500);
    expect(await outcome(users.set('ann', { mail }))).toBe('ok');
    expect(await verified()).toEqual(FAULTLESS);
  });

  it('comes and goes while clients write, and leaves nothing behind', FULL_SCALE_ONLY, async () => {
    await within(client.keyspaces.create('people'));
    const people = client.keyspace('people', json<User>());
    let isOver = false;
    const codes = new Set<string>();
    const writers = Array.from({ length: 4 }, async (_, i) => {
      for (let round = 0; !isOver; round++) {
        const done = await outcomeOf(people.set(`${i}`, { mail: `${(i + round) % 4}@x` }));
        codes.add(done.split(' ')[0] ?? '');
      }
    });
    for (let round = 0; round < 4; round++) {
      await within(client.indexes.create('people', 'by-mail', ['mail'], { unique: true }));
      await cluster.pass(round * 40);
      if (round % 2 === 1) await within(client.indexes.rebuild('people', 'by-mail'));
      await within(client.indexes.delete('people', 'by-mail'));
    }
    await within(client.indexes.create('people', 'by-mail', ['mail'], { unique: true }));
    await within(client.keyspaces.delete('people'));
    isOver = true;
    await within(Promise.all(writers));
    codes.delete('HF_KEYSPACE_NOT_FOUND');
    expect([...codes].sort()).toEqual(['by-mail', 'ok']);
    await within(client.indexes.settle());
    for (const { name } of await within(client.keyspaces.deleted()))
      await within(client.keyspaces.purge(name));
    await cluster.pass(1000);
    expect(await within(client.keyspaces.deleted())).toEqual([]);
    const left = cluster.servers
      .flatMap(({ node }) => [...(node?.ranges.values() ?? [])])
      .flatMap(({ locks, descriptor }) => [...locks.held.values(), ...descriptor.indexes]);
    expect(left).toEqual([]);
  });
});
