/**
 * `npm run bench -- sql [--pairs 5] [--rows 200000] [--only join] [--against COMMIT]`: statements over HTTP on three nodes, beside one
 * PostgreSQL with the same documents as `jsonb`, and beside another build. They alternate, and each figure is a median.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Client } from '@holdfast/client';
import { Prng } from '@holdfast/io';
import { trailingCpuSeconds } from '../against/trailing-work.ts';
import { environment } from '../harness/environment.ts';
import { Keys } from '../harness/load/keys.ts';
import { inLoops, withRetries } from '../harness/benchmark-cluster.ts';
import { median } from '../harness/statistics.ts';
import { type HoldfastStore, startStores, STORE_OPTIONS } from '../harness/stores.ts';
import { Postgres } from '../harness/systems/postgres.ts';
import { measureSeconds } from '../growth/growing-cluster.ts';

const { values } = parseArgs({
  options: {
    pairs: { type: 'string', default: '5' },
    rows: { type: 'string', default: '200000' },
    only: { type: 'string', default: '' },
    against: STORE_OPTIONS.against,
  },
});
const SHOPS = 500;
const BATCH_ROWS = 1000;
const DEADLINE_MS = 60_000;

/** The same statement for Holdfast and for PostgreSQL. A fifth of the orders are in a region, and one in 45 is of a day. */
const STATEMENTS: Readonly<Record<string, readonly [ours: string, theirs: string]>> = {
  'COUNT(*)': ['SELECT COUNT(*) FROM orders', 'SELECT COUNT(*) FROM orders'],
  'count with a filter': [
    'SELECT COUNT(*) FROM orders WHERE total > 500',
    "SELECT COUNT(*) FROM orders WHERE (doc->'total')::numeric > 500",
  ],
  'GROUP BY with SUM': [
    'SELECT shop, SUM(total) FROM orders GROUP BY shop',
    "SELECT doc->>'shop', SUM((doc->'total')::numeric) FROM orders GROUP BY 1",
  ],
  'join by key': [
    'SELECT o.id, o.total, s.name FROM orders o JOIN shops s ON s._key = o.shop WHERE o.day = 7',
    "SELECT o.doc->'id', o.doc->'total', s.doc->'name' FROM orders o JOIN shops s ON s.key = o.doc->>'shop' WHERE o.doc->'day' = '7'",
  ],
  'all pages of a sort': [
    'SELECT id, total FROM orders WHERE region = 2 ORDER BY total',
    "SELECT doc->'id', doc->'total' FROM orders WHERE doc->'region' = '2' ORDER BY (doc->'total')::numeric",
  ],
};
const CREATE_INDEX = "CREATE INDEX by_customer ON orders ((doc->>'customer'))";

function createTables(count: number): Readonly<Record<string, readonly (readonly [string, object])[]>> {
  const random = new Prng(1);
  const keys = new Keys(count);
  const orders = keys.names.map((name, i) => {
    const { note, ...order } = JSON.parse(Buffer.from(keys.values[i]).toString()) as {
      readonly note: string;
    };
    const added = { shop: `shop-${random.nextU32() % SHOPS}`, region: i % 5, day: random.nextU32() % 45 };
    return [name, { ...order, ...added, note: note.slice(JSON.stringify(added).length) }] as const;
  });
  const shops = Array.from({ length: SHOPS }, (_, i) => [`shop-${i}`, { name: `Shop ${i}` }] as const);
  return { orders, shops };
}

async function load(builds: readonly HoldfastStore[], postgres: Postgres): Promise<void> {
  for (const [name, rows] of Object.entries(createTables(Number(values.rows)))) {
    for (const { db } of builds) {
      await db.keyspaces.create(name);
      await inLoops(4, Math.ceil(rows.length / BATCH_ROWS), (batch) =>
        withRetries(() =>
          db.keyspace(name).setMany(rows.slice(batch * BATCH_ROWS, (batch + 1) * BATCH_ROWS)),
        ),
      );
    }
    const lines = rows.map(([key, document]) => `${key}\t${JSON.stringify(document)}\n`).join('');
    postgres.execute(
      `CREATE TABLE ${name} (key text PRIMARY KEY, doc jsonb); COPY ${name} FROM stdin;\n${lines}\\.\nVACUUM ANALYZE; CHECKPOINT;`,
    );
  }
}

await using stack = new AsyncDisposableStack();
const postgres = stack.use(new Postgres());
const builds = (
  await startStores(stack, { against: values.against, 'no-postgres': true, connections: '0' })
).filter((store) => store.kind === 'holdfast');
const settle = (): Promise<unknown> => trailingCpuSeconds(builds.flatMap(({ pids }) => pids));
await load(builds, postgres);
await settle();

/** Prints one row of the table. The first round only warms up, and the builds take turns in going first. */
async function compare(
  name: string,
  ours: (db: Client) => Promise<number>,
  theirs: () => number,
): Promise<void> {
  if (!new RegExp(values.only).test(name)) return;
  const rounds: number[][] = [];
  for (let round = 0; round <= Number(values.pairs); round++) {
    const ms: number[] = [];
    for (const build of round % 2 === 0 ? builds : builds.toReversed())
      ms[builds.indexOf(build)] = await ours(build.db);
    ms.push(theirs());
    if (round > 0) rounds.push(ms);
  }
  const cells = rounds[0].flatMap((_, side) => [
    median(rounds.map((ms) => ms[side])).toFixed(0),
    ...(side === 0 ? [] : [median(rounds.map((ms) => ms[0] / ms[side])).toFixed(2)]),
  ]);
  console.log(`| ${name} | ${cells.join(' | ')} |`);
}

console.log(
  `Ran on: ${JSON.stringify(environment())}, PostgreSQL ${postgres.execute('SHOW server_version')}`,
);
const others = [...builds.slice(1).map(({ name }) => name), 'PostgreSQL'];
console.log(`| statement | Holdfast, ms |${others.map((name) => ` ${name}, ms | ratio |`).join('')}`);
console.log(`| --- | ---: |${' ---: | ---: |'.repeat(others.length)}`);
for (const [name, [ours, theirs]] of Object.entries(STATEMENTS)) {
  const expected = Number(postgres.execute(`SELECT COUNT(*) FROM (${theirs}) AS result`));
  const read = async (db: Client): Promise<void> => {
    let rows = 0;
    for await (const _ of db.query(ours, [], { deadlineMs: DEADLINE_MS })) rows++;
    if (rows !== expected) throw new Error(`${name}: ${rows} rows instead of ${expected}`);
  };
  await compare(
    name,
    async (db) => 1000 * (await measureSeconds(() => read(db))),
    () => postgres.measure(theirs),
  );
}
await compare(
  'index build',
  async (db) => {
    const seconds = await measureSeconds(async () => {
      await db.indexes.create('orders', 'by_customer', ['customer']);
      while ((await db.indexes.describe('orders', 'by_customer')).state !== 'ready') await sleep(25);
    });
    await db.indexes.delete('orders', 'by_customer');
    await settle();
    return 1000 * seconds;
  },
  () => postgres.measure(CREATE_INDEX, 'DROP INDEX IF EXISTS by_customer'),
);
