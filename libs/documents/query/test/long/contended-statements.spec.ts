import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster({
  skewMsMax: 50,
  latency: { minMs: 2, meanMs: 3, spikes: 0, bandwidth: 100_000 },
});
let clients: readonly DirectClient[];
let client: DirectClient;
let keyspaces = 0;

beforeAll(() => {
  cluster.startAll();
  clients = [0, 1, 2, 3].map((index) => cluster.connect(index));
  [client] = clients;
});

const within = <T>(work: PromiseLike<T>): Promise<T> => cluster.settle(Promise.resolve(work), 120_000);
const keyOf = (n: number): string => `k${String(n).padStart(4, '0')}`;
const times = <T>(count: number, create: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => create(i));

/** A keyspace with two ranges. */
async function create(rows: number): Promise<string> {
  const name = `rows${++keyspaces}`;
  await within(client.keyspaces.create(name));
  await within(client.cluster.split(name, keyOf(3)));
  await within(client.keyspace(name).setMany(times(rows, (n) => [keyOf(n), { n, a: 0, b: 0 }] as const)));
  return name;
}

/** Runs the work while two of the rows are incremented without a pause. @returns its result, and the number of patches */
async function besidePatches<T>(name: string, work: () => PromiseLike<T>): Promise<readonly [T, number]> {
  const state = { isOver: false, patches: 0 };
  const patch = async (i: number): Promise<void> => {
    for (; !state.isOver; state.patches++)
      await clients[1]
        .keyspace(name)
        .patch(keyOf(i % 2 === 0 ? 1 : 5), [{ op: 'increment', path: '/b', value: 1 }]);
  };
  const patching = Promise.all(times(8, patch));
  await cluster.pass(100);
  const result = await within(work()).finally(() => (state.isOver = true));
  await within(patching);
  return [result, state.patches];
}

describe.each([
  ['without an idempotency key', (): object => ({})],
  [
    'with an idempotency key',
    (id: unknown): object => ({ idempotencyKey: `call-${keyspaces}-${String(id)}` }),
  ],
])('a statement %s', (_, named) => {
  it('upserts one key for 64 callers, and returns each count once', async () => {
    const name = await create(0);
    const text = `INSERT INTO ${name} (_key, n) VALUES ('hot', 1) ON CONFLICT DO UPDATE SET n = n + excluded.n RETURNING n`;
    const call = async (caller: number): Promise<number[]> => {
      const counts: number[] = [];
      for (let i = 0; i < 3; i++) {
        const [{ n }] = await clients[caller % 4].query<{ n: number }>(text, [], named([caller, i]));
        counts.push(n);
      }
      return counts;
    };
    const counts = (await within(Promise.all(times(64, call)))).flat();
    expect(counts.sort((x, y) => x - y)).toEqual(times(192, (i) => i + 1));
  });

  it.each([
    ['atomically', 2000, true],
    ['in batches', 600, false],
  ])('updates rows that are being patched %s, and loses no write', async (_how, rows, atomic) => {
    const name = await create(rows);
    const update = client.query(`UPDATE ${name} SET a = a + 1 WHERE n >= 0`, [], {
      ...named('update'),
      atomic: atomic ? undefined : false,
    });
    const [changes, patches] = await besidePatches(name, () => update.changes());
    expect(changes).toMatchObject({ changed: rows, failed: 0, atomic });
    expect(await within(client.query(`SELECT SUM(a) AS a, SUM(b) AS b FROM ${name}`))).toEqual([
      { a: rows, b: patches },
    ]);
  });

  it('returns the same rows for a repetition of an update with a limit', async () => {
    const name = await create(10);
    const text = `UPDATE ${name} SET a = a + 1 WHERE a = 0 ORDER BY n LIMIT 7 RETURNING _key, a, b, _revision`;
    const options = named('limit');
    const [rows] = await besidePatches(name, () => client.query(text, [], options));
    expect(rows).toMatchObject(times(7, (n) => ({ _key: keyOf(n), a: 1 })));
    const repeated = await within(client.query(text, [], options));
    expect(repeated.map(({ _key }) => _key)).toEqual(
      'idempotencyKey' in options ? rows.map(({ _key }) => _key) : [7, 8, 9].map(keyOf),
    );
    expect(repeated[1]).toMatchObject('idempotencyKey' in options ? rows[1] : { b: 0 });
  });

  it('deletes rows that are being patched', async () => {
    const name = await create(10);
    const state = { isOver: false };
    const rewrite = async (): Promise<void> => {
      while (!state.isOver) await clients[1].keyspace(name).set(keyOf(1), { n: 1 });
    };
    const rewriting = Promise.all(times(8, rewrite));
    await cluster.pass(100);
    const rows = await within(
      client.query(`DELETE FROM ${name} WHERE n < 6 RETURNING n`, [], named('delete')),
    );
    state.isOver = true;
    await within(rewriting);
    expect(rows).toEqual(times(6, (n) => ({ n })));
  });

  it('changes no row that has ceased to match', async () => {
    const name = await create(6);
    const take = (caller: number): Promise<{ readonly changed: number }> =>
      clients[caller % 4].query(`UPDATE ${name} SET a = a + 1 WHERE a < 5`, [], named(caller)).changes();
    const results = await within(Promise.all(times(32, take)));
    expect(results.reduce((sum, { changed }) => sum + changed, 0)).toBe(30);
    expect(await within(client.query(`SELECT DISTINCT a FROM ${name}`))).toEqual([{ a: 5 }]);
  });

  it('gives each of 64 callers another row with LIMIT 1', async () => {
    const name = await create(70);
    const text = `UPDATE ${name} SET a = 1 WHERE a = 0 ORDER BY n LIMIT 1 RETURNING n`;
    const claim = async (caller: number): Promise<number> =>
      (await clients[caller % 4].query<{ n: number }>(text, [], named(caller)))[0].n;
    expect((await within(Promise.all(times(64, claim)))).sort((x, y) => x - y)).toEqual(times(64, (n) => n));
  });
});

it('divides a batch that the ranges cannot evaluate until its contended rows commit', async () => {
  const name = await create(40);
  const state = { isOver: false, patches: 0 };
  // Each row is rarely written, but a batch of all of them always meets a write.
  const patch = async (): Promise<void> => {
    for (; !state.isOver; state.patches++)
      await clients[1]
        .keyspace(name)
        .patch(keyOf(state.patches % 40), [{ op: 'increment', path: '/b', value: 1 }]);
  };
  const patching = patch();
  const text = `UPDATE ${name} SET a = a + 1, s = UPPER('' || _key) WHERE TRUE`;
  const changes = await within(client.query(text, [], { atomic: false }).changes());
  state.isOver = true;
  await within(patching);
  expect(changes).toMatchObject({ changed: 40, failed: 0 });
  expect(await within(client.query(`SELECT SUM(a) AS a, SUM(b) AS b FROM ${name}`))).toEqual([
    { a: 40, b: state.patches },
  ]);
});

it('keeps the expiry of a contended row', async () => {
  const name = await create(6);
  const rows = client.keyspace(name);
  await within(rows.set(keyOf(1), { n: 1, a: 0, b: 0 }, { ttlMs: 900_000 }));
  const { expiresAtMs } = (await within(rows.get(keyOf(1)))) ?? {};
  await besidePatches(name, () => client.query(`UPDATE ${name} SET a = 1 WHERE TRUE`));
  expect(await within(rows.get(keyOf(1)))).toMatchObject({ value: { a: 1 }, expiresAtMs });
});
