import { json, type StatementPage } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, expect, it, onTestFinished } from 'vitest';

const cluster = new SimulatedCluster({ settings: { leaders: 'spread' }, skewMsMax: 50 });
let client: DirectClient;

const keyOf = (i: number): string => `k${String(i).padStart(4, '0')}`;
const all = (text: string): Promise<Record<string, unknown>[]> => cluster.settle(client.query(text).all());
const set = (keyspace: string, key: string, value: object): Promise<unknown> =>
  cluster.settle(client.keyspace(keyspace, json<object>()).set(key, value));

async function fill(name: string, length: number, document: (i: number) => object): Promise<void> {
  await cluster.settle(client.keyspaces.create(name));
  const rows = Array.from({ length }, (_, i) => [keyOf(i), document(i)] as const);
  await cluster.settle(client.keyspace(name, json<object>()).setMany(rows));
}

beforeAll(async () => {
  cluster.startAll();
  client = cluster.connect(0);
  await fill('users', 10, (i) => ({ name: `user ${i}` }));
  await fill('orders', 1000, (i) => ({ user: keyOf(i % 200), n: i }));
  for (const i of [300, 600]) await cluster.settle(client.cluster.split('orders', keyOf(i)));
  await cluster.pass(3_000);
});

it('a join is refused until its index exists, and then reads about as many rows as it returns', async () => {
  const text = 'SELECT o.n FROM users u JOIN orders o ON o.user = u._key';
  await expect(all(text)).rejects.toThrow('it needs a ready index on orders (user)');
  await cluster.settle(client.indexes.create('orders', 'by_user', ['user']));
  await cluster.pass(3_000);
  expect(await all(text)).toHaveLength(50);
  const plan = await cluster.settle(client.query(`EXPLAIN ANALYZE ${text}`).plan());
  expect(plan?.from?.[1]).toMatchObject({ step: 'lookup', actual: { given: 50, rows: 50 } });
});

it('the pages of a filter and of its join read the filtered keyspace about once', async () => {
  await fill('visits', 6000, (i) => ({ user: keyOf(i % 10), day: i % 20, note: 'x' }));
  await cluster.settle(client.cluster.split('visits', keyOf(1990)));
  const countReads = async (text: string): Promise<number> => {
    let [reads, cursor]: [number, string | undefined] = [0, undefined];
    do {
      const page: StatementPage = await cluster.settle(
        client.statements.page({ text, parameters: [], rowsMax: 101, cursor }),
      );
      reads += page.reads ?? 0;
      ({ cursor } = page);
    } while (cursor !== undefined);
    return reads / 6000;
  };
  expect(await countReads('SELECT note FROM visits WHERE day = 7')).toBeLessThan(1.15);
  const join = 'SELECT u.name FROM visits v JOIN users u ON u._key = v.user WHERE v.day = 7';
  expect(await countReads(join)).toBeLessThan(1.5);
});

it('a join can be retried while its index is being built, unless it reads an earlier revision', async () => {
  const world = new SimulatedCluster().startAll();
  const db = world.connect(0);
  await world.pass(2_000);
  const rows = Array.from({ length: 2000 }, (_, n) => [keyOf(n), { n }] as const);
  await world.settle(db.keyspace('default', json<object>()).setMany(rows));
  const text = `SELECT b.n FROM default a JOIN default b ON b.n = a.n WHERE a._key = '${keyOf(7)}'`;
  const { revision } = await world.settle(
    db.statements.page({ text: 'SELECT 1 FROM default', parameters: [] }),
  );
  const errors: unknown[] = [];
  // With more time, the client retries until the build has ended.
  const poll = async (deadlineMs: number): Promise<void> => {
    for (let i = 0; i < 20; i++)
      await db
        .query(text, [], { deadlineMs })
        .all()
        .catch((error: unknown) => errors.push(error));
  };
  const created = db.indexes.create('default', 'by_n', ['n'], { unique: true });
  await world.settle(Promise.all([created, poll(4), poll(6), poll(10)]));
  expect(errors).toContainEqual(
    expect.objectContaining({
      code: 'HF_CONFLICT',
      retryable: true,
      detail: 'this join needs the index by_n of default, which is being built',
    }),
  );
  await world.pass(3_000);
  expect(await world.settle(db.query(text).all())).toEqual([{ n: 7 }]);
  await expect(world.settle(db.query(text, [], { revision }).all())).rejects.toMatchObject({
    retryable: false,
    detail: expect.stringContaining('was completed after the revision') as string,
  });
});

it('an index on an expression serves a join', async () => {
  const text = 'SELECT COUNT(*) FROM users a JOIN users b ON LOWER(b.name) = LOWER(UPPER(a.name))';
  await expect(all(text)).rejects.toThrow('it needs a ready index on users (LOWER(name))');
  await cluster.settle(client.indexes.create('users', 'by_name', ['LOWER(name)']));
  await cluster.pass(3_000);
  expect(await all(text)).toEqual([{ count: 10 }]);
});

it.each([
  'SELECT o.n, u.name FROM orders o JOIN users u ON u._key = o.user',
  'SELECT o.n, u.name FROM orders o JOIN users u ON u._key = o.user ORDER BY u.name, o.n',
  "SELECT n FROM orders WHERE user IN (SELECT _key FROM users WHERE name LIKE 'user%')",
])('another client continues after a page, at the same revision: %s', async (text) => {
  const expected = await all(text);
  const first = await cluster.settle(client.query(text, [], { pageSize: 7 }).page());
  expect(first.rows).toEqual(expected.slice(0, 7));
  await set('users', keyOf(9), { name: 'renamed' });
  onTestFinished(async () => void (await set('users', keyOf(9), { name: 'user 9' })));
  const rest = cluster.connect(1).query(text, [], { cursor: first.cursor, pageSize: 20 });
  expect(await cluster.settle(rest.all())).toEqual(expected.slice(7));
  expect(rest.revision).toBe(first.revision);
});

it('a cursor ends with any keyspace of its statement', async () => {
  await fill('brief', 1, () => ({}));
  const text = 'SELECT n FROM orders WHERE EXISTS (SELECT 1 FROM brief)';
  const { cursor } = await cluster.settle(client.query(text, [], { pageSize: 1 }).page());
  await cluster.settle(client.keyspaces.delete('brief'));
  await fill('brief', 1, () => ({}));
  await expect(cluster.settle(client.query(text, [], { cursor }).page())).rejects.toMatchObject({
    code: 'HF_KEYSPACE_NOT_FOUND',
  });
});

it('pages and cursors are refused for statements that write', async () => {
  const text = 'DELETE FROM users WHERE TRUE';
  await expect(client.query(text).page()).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
  expect(() => client.query(text, [], { cursor: 'x' })).toThrow('the option cursor needs a SELECT');
  expect(await all('SELECT COUNT(*) FROM users')).toEqual([{ count: 10 }]);
});
