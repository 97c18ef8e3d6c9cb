import { checkedStep, json, sql } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { type HoldfastError, OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const TAGS = Array.from({ length: 256 }, (_, i) => i);
/** Under {@link ARRAY_INDEXES}, a row with a key of 4 KiB and this document needs a quarter of what a range admits at a time. */
const COSTLY = { f0: TAGS.slice(0, 15) };
const ARRAY_INDEXES = Array.from({ length: 8 }, (_, i) => ['f0', `g${i}`]);
const longKey = (i: number): string => `a${i}`.padEnd(4096, 'k');

async function start(indexes: readonly (readonly string[])[]) {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  await cluster.settle(client.ready());
  for (const [i, fields] of indexes.entries()) {
    await cluster.settle(client.indexes.create('default', `i${i}`, fields));
    while ((await cluster.settle(client.indexes.describe('default', `i${i}`))).state === 'building')
      await cluster.pass(20);
  }
  return { cluster, client, rows: client.keyspace('default', json<object>()) };
}

describe('beside rows that cost their indexes much', () => {
  // Six admissions: a later write can wait for the three or four that are in progress when it arrives.
  const keys = Array.from({ length: 24 }, (_, i) => longKey(i));
  type Started = Awaited<ReturnType<typeof start>>;
  const load = ({ rows }: Started, options = {}) =>
    Promise.all(keys.map((key) => rows.set(key, COSTLY, options)));

  it.each<[string, boolean, (started: Started) => readonly Promise<unknown>[]]>([
    ['puts', false, ({ rows }) => keys.map((key) => rows.set(key, COSTLY))],
    ['deletions', true, ({ rows }) => keys.map((key) => rows.delete(key))],
    ['transactions', true, ({ rows }) => keys.map((key) => rows.atomic().delete(key).commit())],
  ])(
    'a later write to another keyspace of the range does not wait for all %s',
    async (_, isLoaded, write) => {
      const started = await start(ARRAY_INDEXES);
      const { cluster, client } = started;
      await cluster.settle(client.keyspaces.create('plain'));
      const plain = client.keyspace('plain', json<number>());
      await cluster.settle(plain.set('a', 0));
      if (isLoaded) await cluster.settle(load(started));
      const writes = write(started);
      let ended = 0;
      for (const one of writes) void one.then(() => ended++);
      const endedBefore = await cluster.settle(
        Promise.race(writes)
          .then(() => plain.set('a', 1))
          .then(() => ended),
      );
      expect(endedBefore).toBeLessThan(keys.length);
      await cluster.settle(Promise.all(writes));
    },
  );

  it('a range deletion and an expiry miss no row', async () => {
    const started = await start(ARRAY_INDEXES);
    const { cluster, client, rows } = started;
    const count = (): Promise<unknown> =>
      cluster.settle(client.query(sql`SELECT COUNT(*) AS n FROM default WHERE 7 IN f0`).first());
    await cluster.settle(load(started));
    expect(await cluster.settle(rows.deleteRange({ prefix: 'a' }))).toBe(keys.length);
    await cluster.settle(load(started, { ttlMs: 2000 }));
    expect(await count()).toEqual({ n: keys.length });
    await cluster.pass(3000);
    expect(await count()).toEqual({ n: 0 });
    expect(await cluster.settle(client.indexes.verify('default', 'i0'))).toMatchObject({
      missing: [],
      foreign: [],
    });
  });
});

it('refuses updates whose rows do not fit into memory together, and applies the others', async () => {
  const { cluster, rows } = await start([]);
  for (const key of ['a', 'b']) await cluster.settle(rows.set(key, { n: 0, text: 'x'.repeat(1_000_000) }));
  // The assignment to `text.x` fails, so no statement conflicts with another.
  const text = 'UPDATE default SET m = 1, n = 1, text.x = 1 WHERE TRUE';
  // As in a gateway, which passes a refusal on instead of retrying.
  const client = cluster.connect(1, {}, { proxy: true });
  const update = (id: number): Promise<unknown> =>
    client.statements.page({ text, parameters: [], idempotencyKey: utf8(`update-${id}`) }).then(
      ({ changes }) => changes?.failed,
      (error: HoldfastError) => error.code,
    );
  // Each statement holds its rows while it waits for the record of its idempotency key.
  for (const { machine } of cluster.servers) machine.faults.slowdown = 500;
  const outcomes = await cluster.settle(Promise.all(Array.from({ length: 30 }, (_, id) => update(id))));
  expect(new Set(outcomes)).toEqual(new Set([2, 'HF_OVERLOADED']));
  expect(await cluster.settle(update(30))).toBe(2);
});

it('does not scan the values of a transaction again that a gateway has checked in steps', async () => {
  const { cluster, client } = await start([]);
  const step = { kind: OpKind.put, key: utf8('a'), value: utf8('1'), contentType: utf8('application/json') };
  const commit = (put: typeof step): Promise<unknown> => {
    // Only a second scan would notice this.
    put.value.set(utf8('x'));
    const transaction = { checks: [], success: [put], failure: [] };
    return cluster.settle(
      client.execute({ kind: OpKind.transaction, keyspace: 'default', key: put.key, transaction }),
    );
  };
  await expect(commit({ ...step, value: utf8('1') })).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
  expect(await commit(checkedStep(step))).toMatchObject({ succeeded: true });
});

it('refuses a transaction whose keys are too long together, and commits one at the limit', async () => {
  const { cluster, rows } = await start([]);
  const commit = (count: number): Promise<unknown> => {
    const keys = Array.from({ length: count }, (_, i) => `a${i}`.padEnd(4096, 'k'));
    return cluster.settle(keys.reduce((all, key) => all.set(key, {}), rows.atomic()).commit());
  };
  await expect(commit(513)).rejects.toMatchObject({ code: 'HF_BATCH_TOO_LARGE', outcome: 'not_applied' });
  await commit(512);
  expect(await cluster.settle(rows.deleteRange({ prefix: 'a' }))).toBe(512);
});

describe('a transaction with too much work in indexes', () => {
  const keys = Array.from({ length: 140 }, (_, i) => longKey(i));
  const REFUSED = {
    code: 'HF_BATCH_TOO_LARGE',
    outcome: 'not_applied',
    detail: expect.stringContaining('268435456 steps of work in indexes') as string,
  };

  it('is refused, and writes none of its rows', async () => {
    const { cluster, rows } = await start(ARRAY_INDEXES);
    const atomic = keys.reduce((all, key) => all.set(key, COSTLY), rows.atomic());
    await expect(cluster.settle(atomic.commit())).rejects.toMatchObject(REFUSED);
    expect(await cluster.settle(rows.deleteRange({ prefix: 'a' }))).toBe(0);
  });

  it('is refused when the coordinating range does not have the indexes', async () => {
    const { cluster, client, rows } = await start(ARRAY_INDEXES);
    await cluster.settle(client.keyspaces.create('plain'));
    const plain = client.keyspace('plain', json<object>());
    await cluster.settle(client.cluster.split('plain', 'm'));
    const committed = client.transaction((transaction) => {
      for (const key of keys) transaction.in(rows).set(key, COSTLY);
      transaction.in(plain).set('z', {});
    });
    await expect(cluster.settle(committed)).rejects.toMatchObject(REFUSED);
    expect(await cluster.settle(plain.deleteRange({ prefix: '' }))).toBe(0);
  });

  it('is refused for the entries of the rows that it deletes', async () => {
    const { cluster, rows } = await start(ARRAY_INDEXES);
    await cluster.settle(rows.set(keys[0], COSTLY));
    const remove = (key: string) =>
      cluster.settle(keys.reduce((all) => all.delete(key), rows.atomic()).commit());
    await expect(remove(keys[0])).rejects.toMatchObject(REFUSED);
    await remove(keys[1]);
  });
});

it('shows a large row to the next query, although its entries take several turns', async () => {
  const { cluster, client, rows } = await start([['city', 'tags'], ['tags'], ['city']]);
  const found = await cluster.settle(
    rows
      .set('a', { city: 'x'.repeat(300_000), tags: TAGS })
      .then(() => client.query(sql`SELECT _key FROM default WHERE 7 IN tags`).all()),
  );
  expect(found).toEqual([{ _key: 'a' }]);
});

it('ends a statement that needs too much work for one row', async () => {
  const { cluster, client, rows } = await start([]);
  await cluster.settle(rows.set('a', { text: 'a'.repeat(100_000) }));
  const query = client.query(sql`SELECT _key FROM default WHERE text LIKE ${`%${'a'.repeat(4000)}_b`}`);
  await expect(cluster.settle(query.all())).rejects.toMatchObject({
    code: 'HF_QUERY_TOO_LARGE',
    detail: expect.stringContaining('4194304 steps') as string,
  });
});
