import type { Transaction } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { Phase, SimulatedCluster } from '@holdfast/sim';
import { beforeAll, expect, it } from 'vitest';

const ROWS = 1500;
const cluster = new SimulatedCluster({ skewMsMax: 50 });
let client: DirectClient;

const within = <T>(work: PromiseLike<T>): Promise<T> => cluster.settle(Promise.resolve(work));
const run = (text: string): Promise<unknown> => within(client.query(text));
const keyOf = (n: number): string => `t${String(n).padStart(4, '0')}`;

/** Two ranges. Each agent has 15 tickets, of which those below 300 are open. */
beforeAll(async () => {
  client = cluster.startAll().connect(0);
  await within(client.keyspaces.create('tickets'));
  await within(client.cluster.split('tickets', keyOf(ROWS / 2)));
  const rows = Array.from(
    { length: ROWS },
    (_, n) => [keyOf(n), { n, agent: n % 100, open: n < 300 }] as const,
  );
  await within(client.keyspace('tickets').setMany(rows));
  await run('CREATE INDEX by_agent ON tickets (agent)');
  await run('CREATE INDEX by_n ON tickets (n)');
});

/** How often the function runs if something happens once between its statement and its commit. */
async function countRuns(text: string, meanwhile: string | (() => Promise<unknown>)): Promise<number> {
  let runs = 0;
  await within(
    client.transaction(async (tx) => {
      await tx.query(text);
      if (runs++ === 0) await (typeof meanwhile === 'string' ? client.query(meanwhile) : meanwhile());
      tx.in(client.keyspace('default')).set('runs', runs);
    }),
  );
  return runs;
}

const insert = (key: string, members: object): string =>
  `INSERT INTO tickets (_key, _value) VALUES ('${key}', {${Object.entries(members)
    .map(([name, value]) => `'${name}': ${value}`)
    .join()}})`;
const openOf = (agent: number): string => `SELECT COUNT(*) AS n FROM tickets WHERE agent = ${agent} AND open`;

it('reads only the entries and rows that its index leads to', async () => {
  const plan = await within(client.transaction((tx) => tx.query(`EXPLAIN ANALYZE ${openOf(1)}`).plan()));
  expect(plan?.from?.reduce((sum, { actual }) => sum + (actual?.rows ?? 0), 0)).toBe(15);
});

it.each([
  ['a new row', openOf(1), insert('a1', { agent: 1, open: true })],
  ['a new row in the other range', openOf(2), insert('z2', { agent: 2, open: true })],
  ['a first row', openOf(-1), insert('a3', { agent: -1, open: true })],
  ['a row that enters the interval', openOf(4), 'UPDATE tickets SET agent = 4 WHERE n = 99'],
  ['a row that begins to match inside it', openOf(5), 'UPDATE tickets SET open = TRUE WHERE n = 1405'],
  ['a row that ceases to match', openOf(6), 'UPDATE tickets SET open = FALSE WHERE n = 6'],
  ['a deleted row', openOf(7), 'DELETE FROM tickets WHERE n = 7'],
  ['a row that replaces another', openOf(8), 'UPDATE tickets SET open = NOT open WHERE n IN (8, 308)'],
  [
    'a row before its limit',
    'SELECT _key FROM tickets WHERE n > 20 ORDER BY n LIMIT 2',
    insert('z4', { n: 20.5 }),
  ],
  ['a new maximum', 'SELECT MAX(n) FROM tickets', insert('a5', { n: 5000 })],
  ['a row without an index', 'SELECT _key FROM tickets WHERE rare', insert('z6', { rare: true })],
  [
    'a row of a subquery',
    'SELECT 1 AS one WHERE EXISTS (SELECT 1 FROM tickets WHERE agent = -2)',
    insert('a7', { agent: -2 }),
  ],
  [
    'a joined row',
    'SELECT b._key FROM tickets a JOIN tickets b ON b.agent = a.n WHERE a.n = 9',
    insert('z8', { agent: 9 }),
  ],
  [
    'a row for a condition that replicas do not evaluate',
    "SELECT _key FROM tickets WHERE agent = 10 AND UPPER(_key) = 'A9'",
    insert('a9', { agent: 10 }),
  ],
])('runs again after %s', async (_, text, change) => {
  expect(await countRuns(text, change)).toBe(2);
});

it.each([
  ['a row outside of its interval', openOf(11), insert('b1', { agent: 12, open: true })],
  ['a row inside it that does not match', openOf(13), 'UPDATE tickets SET note = 1 WHERE n = 1413'],
  [
    'a row behind its limit',
    'SELECT _key FROM tickets WHERE n > 30 ORDER BY n LIMIT 2',
    insert('b2', { n: 40.5 }),
  ],
  [
    'a row before a descending limit',
    'SELECT _key FROM tickets WHERE n < 60 ORDER BY n DESC LIMIT 2',
    insert('b3', { n: 50.5 }),
  ],
  [
    'a row that does not match, without an index',
    'SELECT _key FROM tickets WHERE odd',
    insert('b4', { odd: false }),
  ],
])('commits in spite of %s', async (_, text, change) => {
  expect(await countRuns(text, change)).toBe(1);
});

it('runs again after a row has expired', async () => {
  await within(client.keyspace('tickets').set('brief', { agent: 14, open: true }, { ttlMs: 500 }));
  const expire = (): Promise<void> =>
    new Promise((resolve) => void cluster.scheduler.schedule(700_000, Phase.timer, undefined, resolve));
  expect(await countRuns(openOf(14), expire)).toBe(2);
});

it('runs again after a split of what it has read, and after the loss of its index', async () => {
  expect(await countRuns(openOf(15), () => client.cluster.split('tickets', keyOf(100)))).toBe(2);
  await run('CREATE INDEX by_note ON tickets (note)');
  expect(await countRuns('SELECT _key FROM tickets WHERE note = 2', 'DROP INDEX by_note ON tickets')).toBe(2);
});

it('finds its own writes in place of the entries of the index, also over several pages', async () => {
  const list = async (db: DirectClient | Transaction): Promise<unknown[]> => [
    await db.query('SELECT _key, n FROM tickets WHERE n >= 0 ORDER BY n DESC'),
    await db.query('SELECT _key FROM tickets'),
    await db.query('SELECT agent, COUNT(*) AS n FROM tickets WHERE agent BETWEEN 20 AND 22 GROUP BY agent'),
  ];
  const inside = await within(
    client.transaction(async (tx) => {
      await tx.query('UPDATE tickets SET agent = 21, n = 2000 - n WHERE agent = 20');
      await tx.query('DELETE FROM tickets WHERE agent = 22 AND open');
      tx.in(client.keyspace('tickets')).set('zz', { agent: 20, n: 0.5 });
      return list(tx);
    }),
  );
  expect(inside).toEqual(await within(list(client)));
});

it('keeps a limit of five open tickets for each agent under 64 concurrent clients', async () => {
  const assign = (caller: number): Promise<void> =>
    cluster.connect(caller + 1).transaction(async (tx) => {
      const agent = 200 + (caller % 4);
      const [{ n }] = await tx.query<{ n: number }>(openOf(agent));
      if (n < 5) await tx.query(insert(`${'cy'[caller % 3 === 0 ? 0 : 1]}${caller}`, { agent, open: true }));
    });
  await within(Promise.all(Array.from({ length: 64 }, (_, caller) => assign(caller))));
  const counts = await run('SELECT COUNT(*) AS n FROM tickets WHERE agent >= 200 GROUP BY agent');
  expect(counts).toEqual([{ n: 5 }, { n: 5 }, { n: 5 }, { n: 5 }]);
});

it('starves neither transactions nor a put while 32 callers lock all of six ranges', async () => {
  await within(client.keyspaces.create('spread'));
  for (const key of '12345') await within(client.cluster.split('spread', key));
  const rows = client.keyspace('spread');
  const progress = { commits: 0 };
  const call = async (caller: number): Promise<void> => {
    for (let round = 0; round < 2; round++) {
      await client.transaction(async (tx) => {
        await tx.query('SELECT _key FROM spread WHERE caller = $1', [caller]);
        tx.in(rows).set(`${(caller + round) % 6}-${caller}`, { caller });
      });
      progress.commits++;
    }
  };
  const calls = Promise.all(Array.from({ length: 32 }, (_, caller) => call(caller)));
  await cluster.pass(100);
  const before = progress.commits;
  await within(rows.set('0', {}));
  // It waits at most for the transactions that have arrived before it, and not for their second round.
  expect(progress.commits - before).toBeLessThan(32);
  await within(calls);
});
