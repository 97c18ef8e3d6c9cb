import { sql, type Transaction } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, randomPick } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, expect, it } from 'vitest';

const cluster = new SimulatedCluster({ skewMsMax: 50 });
let client: DirectClient;

beforeAll(() => {
  client = cluster.startAll().connect(0);
});

const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const failure = (work: Promise<unknown>): Promise<unknown> => within(work.catch((error: unknown) => error));

/** Creates a keyspace with two ranges, which meet at the key `m`. */
async function create(name: string, rows: Readonly<Record<string, unknown>> = {}): Promise<void> {
  await within(client.keyspaces.create(name));
  await within(client.cluster.split(name, 'm'));
  await within(client.keyspace(name).setMany(Object.entries(rows)));
}

async function contents(name: string): Promise<Record<string, unknown>> {
  const rows = await within(client.query(`SELECT * FROM ${name}`).all());
  return Object.fromEntries(rows.map(({ _key, _value }) => [_key, _value]));
}

it('gives the results and the state that the same statements give one after the other', async () => {
  const random = new Prng(1);
  const keys = ['a', 'b', 'c', 'n', 'x', 'y'];
  const rows = { a: { n: 1 }, c: { n: 2 }, n: { n: 3 }, y: { n: 4 } };
  await create('inside', rows);
  await create('outside', rows);
  for (const name of ['inside', 'outside'])
    await within(client.query(`CREATE INDEX by_n ON ${name} (n)`).all());
  const key = (): string => `'${randomPick(random, keys)}'`;
  const where = (): string =>
    randomPick(random, [
      'TRUE',
      'n % 2 = 0',
      `_key = ${key()}`,
      `_key > ${key()}`,
      `_key IN (${key()}, ${key()})`,
    ]);
  const draw = (): string =>
    randomPick(random, [
      `INSERT INTO @ (_key, n) VALUES (${key()}, 1) ON CONFLICT DO UPDATE SET n = n + 1 RETURNING *`,
      `INSERT INTO @ (_key, n) VALUES (${key()}, 2) ON CONFLICT DO NOTHING RETURNING *`,
      `UPDATE @ SET n = n + 3 WHERE ${where()} RETURNING _key, n`,
      `DELETE FROM @ WHERE ${where()} ORDER BY n DESC LIMIT 1 RETURNING *`,
      `SELECT * FROM @ WHERE ${where()} LIMIT 3`,
      `SELECT * FROM @ WHERE ${where()} ORDER BY _key DESC`,
      `SELECT _key, n FROM @ WHERE ${where()} ORDER BY n LIMIT 2 OFFSET 1`,
      `SELECT MAX(n) FROM @ WHERE ${where()}`,
      `SELECT l._key AS l, r._key AS r FROM @ l JOIN @ r ON r.n = l.n`,
      `SELECT COUNT(*), SUM(n) FROM @ WHERE ${where()}`,
      `SELECT _key FROM @ WHERE n IN (SELECT n FROM @ WHERE ${where()})`,
      `SELECT l._key, r.n FROM @ l LEFT JOIN @ r ON r._key = CASE WHEN l.n > 2 THEN ${key()} ELSE ${key()} END`,
    ]);
  const run = async (
    db: DirectClient | Transaction,
    name: string,
    texts: readonly string[],
  ): Promise<unknown> => {
    const results: unknown[] = [];
    for (const text of texts) results.push([text, await db.query(text.replaceAll('@', name))]);
    return results;
  };
  for (let round = 0; round < 25; round++) {
    const texts = Array.from({ length: 8 }, draw);
    const results = await within(client.transaction((tx) => run(tx, 'inside', texts)));
    expect(results).toEqual(await within(run(client, 'outside', texts)));
    expect(await contents('inside')).toEqual(await contents('outside'));
  }
});

it('shares its writes with get and set, and with nobody else before the commit', async () => {
  await create('shared', { a: { n: 1 }, b: { n: 2 } });
  const aborted = client.transaction(async (tx) => {
    const own = tx.in(client.keyspace('shared'));
    own.set('z', { n: 5 });
    own.delete('b');
    // Concurrent statements run one after the other.
    await Promise.all([1, 10].map((n) => tx.query(sql`UPDATE shared SET n = n + ${n} WHERE TRUE`).all()));
    const seen = await Promise.all(['a', 'b', 'z'].map(async (key) => (await own.get(key))?.value));
    throw new Error(JSON.stringify(seen));
  });
  expect(await failure(aborted)).toMatchObject({ message: '[{"n":12},null,{"n":16}]' });
  expect(await contents('shared')).toEqual({ a: { n: 1 }, b: { n: 2 } });
});

it.each([
  ['phantom', 'SELECT COUNT(*) AS n FROM phantom WHERE taken'],
  ['first_free', 'SELECT _key AS n FROM first_free WHERE taken LIMIT 1'],
  ['by_keys', "SELECT COUNT(*) AS n FROM by_keys WHERE _key IN ('a0', 'z1', 'a2', 'z3')"],
])('lets only one of several transactions act on the absence of rows: %s', async (name, text) => {
  await create(name, { other: { taken: false } });
  const take = (i: number): Promise<void> =>
    client.transaction(async (tx) => {
      if (((await tx.query(text).first())?.['n'] ?? 0) !== 0) return;
      await tx.query(`INSERT INTO ${name} (_key, taken) VALUES ($1, TRUE)`, [`${'az'[i % 2]}${i}`]);
    });
  await within(Promise.all([0, 1, 2, 3].map(take)));
  expect(Object.keys(await contents(name))).toHaveLength(2);
});

it('keeps the expiry of stored rows and the time to live of pending ones', async () => {
  await create('expiring');
  const rows = client.keyspace('expiring');
  await within(rows.set('a', { n: 1 }, { ttlMs: 900_000 }));
  const before = (await within(rows.get('a')))?.expiresAtMs;
  await cluster.pass(1_000);
  await within(
    client.transaction(async (tx) => {
      tx.in(rows).set('z', { n: 1 }, { ttlMs: 900_000 });
      for (let i = 0; i < 2; i++) await tx.query('UPDATE expiring SET n = n + 1 WHERE TRUE');
      expect((await tx.in(rows).get('a'))?.value).toEqual({ n: 3 });
    }),
  );
  expect(await within(rows.getMany(['a', 'z']))).toMatchObject([
    { value: { n: 3 }, expiresAtMs: before },
    { value: { n: 3 }, expiresAtMs: expect.any(Number) as unknown },
  ]);
});

it('reports a failed statement at once, and keeps nothing of it', async () => {
  await create('failing', { a: { n: 1 } });
  const insert = "INSERT INTO failing (_key, n) VALUES ('z', 2), ('a', 2)";
  let runs = 0;
  const failed = client.transaction((tx) => (runs++, tx.query(insert).all()));
  expect([await failure(failed), runs]).toMatchObject([{ code: 'HF_PRECONDITION_FAILED' }, 1]);
  await within(
    client.transaction(async (tx) => {
      await tx.query(insert).catch(() => undefined);
      await tx.query('UPDATE failing SET n = 7 WHERE TRUE');
    }),
  );
  expect(await contents('failing')).toEqual({ a: { n: 7 } });
});

it('refuses what it could not isolate', async () => {
  await create('large', Object.fromEntries(Array.from({ length: 1001 }, (_, n) => [`k${1000 + n}`, { n }])));
  const rows = client.keyspace('large');
  const update = "UPDATE large SET n = -1 WHERE _key = 'k1000'";
  const refusals: readonly (readonly [string, (tx: Transaction) => unknown])[] = [
    ['cannot be part of a transaction', (tx) => tx.query('CREATE INDEX by_n ON large (n)')],
    [
      'must fit into one transaction',
      (tx) => tx.query('UPDATE large SET pad = $1 WHERE TRUE', ['x'.repeat(10_000)]),
    ],
    ['needs a ready index', (tx) => tx.query('SELECT a._key FROM large a JOIN large b ON b.n = a.n')],
    ['await them', (tx) => void tx.query(update).catch(() => undefined)],
    [
      'await them',
      (tx) => {
        void tx.query(update);
        return tx.in(rows).get('k1000');
      },
    ],
  ];
  for (const [reason, perform] of refusals)
    expect(await failure(client.transaction(perform))).toMatchObject({
      detail: expect.stringContaining(reason) as unknown,
    });
  const late = await within(client.transaction((tx) => [tx.query('SELECT _key FROM large')]));
  expect(await failure(late[0].all())).toMatchObject({ code: 'HF_BAD_REQUEST' });
  const count = 'SELECT COUNT(*) AS n FROM large WHERE n >= 0';
  expect(await within(client.transaction((tx) => tx.query(count).all()))).toEqual([{ n: 1001 }]);
});

it('reports the revision 0 for changes, which get theirs at the commit', async () => {
  await create('pending', { a: { n: 1 } });
  const changes = client.transaction((tx) => tx.query("UPDATE pending SET n = 2 WHERE _key = 'a'").changes());
  expect(await within(changes)).toMatchObject({ changed: 1, revision: 0 });
});
