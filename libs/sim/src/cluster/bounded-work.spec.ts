import { json, sql } from '@holdfast/client';
import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';

async function start(indexes: readonly (readonly string[])[]) {
  const calm = new CalmCluster().start();
  const client = calm.connect(0);
  await calm.within(client.ready());
  for (const [i, fields] of indexes.entries()) {
    await calm.within(client.indexes.create('default', `i${i}`, fields));
    while ((await calm.within(client.indexes.describe('default', `i${i}`))).state === 'building')
      await calm.pass(20);
  }
  return { calm, client, rows: client.keyspace('default', json<object>()) };
}

it('writes and deletes all rows of requests that are divided because of their indexes', async () => {
  const { calm, client, rows } = await start(Array.from({ length: 8 }, (_, i) => [`f${i}`]));
  const count = (): Promise<unknown> =>
    calm.within(client.query(sql`SELECT COUNT(*) AS n FROM default WHERE f0 >= 0`).first());
  await calm.within(rows.setMany(Array.from({ length: 300 }, (_, i) => [`a${i}`, { f0: i }] as const)));
  expect(await count()).toEqual({ n: 300 });
  await calm.within(rows.deleteRange({ prefix: 'a' }));
  expect(await count()).toEqual({ n: 0 });
  expect(await calm.within(client.indexes.verify('default', 'i0'))).toMatchObject({
    missing: [],
    foreign: [],
  });
});

it('refuses a transaction whose index entries could be too large, and writes none of its rows', async () => {
  const { calm, rows } = await start(Array.from({ length: 8 }, (_, i) => [`f${i}`]));
  const keys = Array.from({ length: 130 }, (_, i) => `a${i}`.padEnd(4096, 'k'));
  const atomic = keys.reduce((all, key) => all.set(key, { f0: [1, 2] }), rows.atomic());
  await expect(calm.within(atomic.commit())).rejects.toMatchObject({
    code: 'HF_BATCH_TOO_LARGE',
    outcome: 'not_applied',
  });
  expect(await calm.within(rows.deleteRange({ prefix: 'a' }))).toBe(0);
});

it('refuses it too when the coordinating range does not have the indexes', async () => {
  const { calm, client, rows } = await start(Array.from({ length: 8 }, (_, i) => [`f${i}`]));
  await calm.within(client.keyspaces.create('plain'));
  const plain = client.keyspace('plain', json<object>());
  await calm.within(client.cluster.split('plain', 'm'));
  const committed = client.transaction((transaction) => {
    for (let i = 0; i < 130; i++) transaction.in(rows).set(`a${i}`.padEnd(4096, 'k'), { f0: [1, 2] });
    transaction.in(plain).set('z', {});
  });
  await expect(calm.within(committed)).rejects.toMatchObject({
    code: 'HF_BATCH_TOO_LARGE',
    detail: expect.stringContaining('count as at most') as string,
  });
  expect(await calm.within(plain.deleteRange({ prefix: '' }))).toBe(0);
});

it('shows a large row to the next query, although its entries take several turns', async () => {
  const { calm, client, rows } = await start([['city', 'tags'], ['tags'], ['city']]);
  const tags = Array.from({ length: 256 }, (_, i) => i);
  const found = await calm.within(
    rows
      .set('a', { city: 'x'.repeat(300_000), tags })
      .then(() => client.query(sql`SELECT key FROM default WHERE 7 IN tags`).all()),
  );
  expect(found).toEqual([{ key: 'a' }]);
});

it('ends a statement that needs too much work for one row', async () => {
  const { calm, client, rows } = await start([]);
  await calm.within(rows.set('a', { text: 'a'.repeat(100_000) }));
  const query = client.query(sql`SELECT key FROM default WHERE text LIKE ${`%${'a'.repeat(4000)}_b`}`);
  await expect(calm.within(query.all())).rejects.toMatchObject({
    code: 'HF_QUERY_TOO_LARGE',
    detail: expect.stringContaining('16777216 steps') as string,
  });
});
