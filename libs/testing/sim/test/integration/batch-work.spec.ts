/** What a batch of 1,000 rows costs each replica. The numbers do not depend on the machine. */
import { type Client, combinePuts } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { Condition } from '@holdfast/wire';
import { expect, it, vi } from 'vitest';
import { CountingCluster } from '../../testing/counting-cluster.ts';

const ROWS = Array.from({ length: 1000 }, (_, n) => [`k${n}`, { n }] as const);
/** The idempotency record of a transaction, its time of expiry, and the applied index of the range. */
const RECORD_WRITES = 3;

async function start(hasIndex: boolean) {
  const cluster = new CountingCluster({ nodes: 1 }).startAll();
  const { db } = cluster.open();
  await cluster.settle(db.keyspaces.create('t'));
  if (hasIndex) await cluster.settle(db.query('CREATE INDEX by_n ON t (n)').all());
  // The window of the client has to grow before it holds a whole batch.
  await cluster.settle(
    db.keyspace('default').setMany(
      Array.from({ length: 8 }, () => ROWS)
        .flat()
        .map(([, value], i) => [`w${i}`, value]),
    ),
  );
  return { cluster, db };
}

/** The log entries and the versions in the tree that one load adds on a single node. */
async function count(hasIndex: boolean, load: (db: Client) => Promise<unknown>) {
  const { cluster, db } = await start(hasIndex);
  const { tree } = cluster.servers[0].node!;
  const apply = tree.apply.bind(tree);
  let versions = 0;
  vi.spyOn(tree, 'apply').mockImplementation((batch, ...rest) => {
    versions += batch.count;
    return apply(batch, ...rest);
  });
  const { entries } = await cluster.count(() => cluster.settle(load(db)));
  return { entries, versions };
}

it.each([
  ['without', false, 1000],
  ['with', true, 2000],
])('setMany %s an index', async (_, hasIndex, versions) => {
  const work = await count(hasIndex, (db) => db.keyspace('t').setMany(ROWS));
  expect(work).toEqual({ entries: 1, versions: versions + RECORD_WRITES });
});

it('setMany looks up no row of a keyspace without an index', async () => {
  const { cluster, db } = await start(false);
  const get = vi.spyOn(cluster.servers[0].node!.tree, 'get');
  await cluster.settle(db.keyspace('t').setMany(ROWS));
  // Its idempotency record is looked up.
  expect(get.mock.calls.length).toBeLessThan(5);
  expect(await cluster.settle(db.keyspace('t').count())).toBe(ROWS.length);
});

it('a transaction writes nothing for its checks', async () => {
  const work = await count(true, (db) => {
    const transaction = db.keyspace('t').atomic();
    for (const [key, value] of ROWS) transaction.check(key, { exists: false }).set(key, value);
    return transaction.commit({ idempotencyKey: 'import' });
  });
  expect(work).toEqual({ entries: 1, versions: 2000 + RECORD_WRITES });
});

it('an import into unused keys looks up none of them, and one between other rows each of them once', async () => {
  const { cluster, db } = await start(true);
  const { tree } = cluster.servers[0].node!;
  const lookups = async (suffix: string): Promise<number> => {
    using get = vi.spyOn(tree, 'get');
    using multiGet = vi.spyOn(tree, 'multiGet');
    const rows = ROWS.map(([key]) => ({
      key: utf8(key + suffix),
      value: utf8('{"n":1}'),
      contentType: utf8('application/json'),
    }));
    const { succeeded } = await cluster.settle(
      db.execute(combinePuts(rows, { keyspace: 't', condition: Condition.absent })),
    );
    expect(succeeded).toBe(true);
    const keys = [...get.mock.calls.map(([key]) => key), ...multiGet.mock.calls.flatMap(([some]) => some)];
    return keys.filter((key) => key[5] === utf8('k')[0] && key[0] === 2).length;
  };
  expect([await lookups('a'), await lookups('b')]).toEqual([0, ROWS.length]);
});
