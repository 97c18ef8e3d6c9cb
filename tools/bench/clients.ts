/**
 * What one Node.js process gets through the usual client of each store, in alternating rounds:
 * `npm run bench -- clients [--etcd3 <folder of that package>] [--postgres] [--calls 64] [--rounds 5] [--only set,get]`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { until } from '@holdfast/launcher';
import { Pool } from 'pg';
import { withCluster } from '../temporary-cluster.ts';
import { inLoops } from './harness/benchmark-cluster.ts';
import { describeMachine } from './harness/environment.ts';
import { median } from './harness/statistics.ts';
import { etcd } from './harness/systems/etcd.ts';
import { Postgres } from './sql/postgres.ts';

const KEYS = 2000;
const ROUND_MS = 1000;
/** On two cores, five processes take several seconds to compile a path. */
const WARM_UP_ROUNDS = 8;
const VALUE = { name: 'Ada', n: 1, text: 'x'.repeat(220) };

const { values } = parseArgs({
  options: {
    etcd3: { type: 'string' },
    postgres: { type: 'boolean' },
    calls: { type: 'string', default: '64' },
    rounds: { type: 'string', default: '5' },
    only: { type: 'string', default: 'set,get,atomic,select,jobs,events' },
  },
});
const calls = Number(values.calls);

/** Runs one round, and returns its operations per second. */
type Round = () => Promise<number>;
type Store = Readonly<Partial<Record<string, Round>>>;

/** The part of the package `etcd3` that is used here. */
interface Etcd3 {
  put(key: string): { value(value: string): PromiseLike<unknown> };
  get(key: string): { json(): Promise<unknown> };
  readonly kv: { txn(request: object): Promise<unknown> };
  close(): void;
}

function repeat(call: (key: string) => PromiseLike<unknown>): Round {
  return async () => {
    const startMs = performance.now();
    let count = 0;
    await inLoops(calls, calls, async () => {
      while (performance.now() - startMs < ROUND_MS) await call(`k${count++ % KEYS}`);
    });
    return (1000 * count) / (performance.now() - startMs);
  };
}

/** One worker empties a queue that `fill` has given {@link KEYS} messages. */
function consume(db: Client, keyspace: string, fill: () => Promise<unknown>): Round {
  return async () => {
    const queue = db.keyspace(keyspace).queue('work');
    await fill();
    await until('the queue is filled', 60_000, async () => (await queue.stats()).waiting >= KEYS);
    const done = Promise.withResolvers<void>();
    const startMs = performance.now();
    let count = 0;
    await using _worker = queue.work(() => ++count === KEYS && done.resolve(), { concurrency: calls });
    await done.promise;
    return (1000 * KEYS) / (performance.now() - startMs);
  };
}

async function openHoldfast(db: Client, name: string): Promise<Store> {
  const [rows, fed] = [db.keyspace(name), db.keyspace(`${name}-fed`)];
  const entries = Array.from({ length: KEYS }, (_, i) => [`k${i}`, VALUE] as const);
  for (const keyspace of [name, `${name}-fed`]) await db.keyspaces.create(keyspace);
  await rows.setMany(entries);
  await fed.feeds.put('all', { queue: 'work' });
  return {
    set: repeat((key) => rows.set(key, VALUE)),
    get: repeat((key) => rows.get(key)),
    atomic: repeat((key) => rows.atomic().set(key, VALUE).set(`${key}b`, VALUE).commit()),
    select: repeat((key) => db.query(`SELECT * FROM ${name} WHERE _key = $1`, [key])),
    jobs: consume(db, name, () =>
      inLoops(1, KEYS / 50, () => rows.queue('work').enqueueMany(Array<unknown>(50).fill(VALUE))),
    ),
    events: consume(db, `${name}-fed`, () => fed.setMany(entries)),
  };
}

async function openEtcd(stack: AsyncDisposableStack, folder: string): Promise<Store> {
  const library = createRequire(import.meta.url)(resolve(folder)) as {
    readonly Etcd3: new (options: object) => Etcd3;
  };
  const directory = stack.adopt(mkdtempSync(join(tmpdir(), 'holdfast-etcd-')), (path) =>
    rmSync(path, { recursive: true }),
  );
  const { target } = stack.adopt(await etcd.start({ directory }), (system) => system.stop());
  const client = stack.adopt(
    new library.Etcd3({ hosts: target.kind === 'etcd' ? target.addresses : [] }),
    (opened) => opened.close(),
  );
  const set = async (key: string): Promise<unknown> => await client.put(key).value(JSON.stringify(VALUE));
  const toStep = (key: string): object => ({
    request_put: { key: Buffer.from(key), value: Buffer.from(JSON.stringify(VALUE)) },
  });
  await inLoops(64, KEYS, (i) => set(`k${i}`));
  return {
    set: repeat(set),
    get: repeat((key) => client.get(key).json()),
    atomic: repeat((key) => client.kv.txn({ success: [toStep(key), toStep(`${key}b`)] })),
  };
}

async function openPostgres(stack: AsyncDisposableStack): Promise<Store> {
  const { host } = stack.use(new Postgres());
  const pool = stack.adopt(new Pool({ host, user: 'postgres' }), (opened) => opened.end());
  // The server ends before the pool has closed all its sockets.
  pool.on('error', () => undefined);
  await pool.query('CREATE TABLE kv (key text PRIMARY KEY, value jsonb)');
  await pool.query(`INSERT INTO kv SELECT 'k' || i, $1 FROM generate_series(0, ${KEYS}) i`, [VALUE]);
  const upsert = (rows: string): string =>
    `INSERT INTO kv VALUES ${rows} ON CONFLICT (key) DO UPDATE SET value = excluded.value`;
  return {
    set: repeat((key) => pool.query(upsert('($1, $2)'), [key, VALUE])),
    get: repeat((key) => pool.query('SELECT value FROM kv WHERE key = $1', [key])),
    atomic: repeat((key) => pool.query(upsert('($1, $2), ($3, $4)'), [key, VALUE, `${key}b`, VALUE])),
    select: repeat((key) => pool.query('SELECT * FROM kv WHERE key = $1', [key])),
  };
}

console.log(
  `${describeMachine()}\nMedians of the operations per second, and of the ratios of Holdfast to each`,
);
await withCluster(async ({ gatewayUrl, rootKey: token }) => {
  await using stack = new AsyncDisposableStack();
  const stores: Readonly<Record<string, Store>> = {
    Holdfast: await openHoldfast(stack.use(await connect(gatewayUrl, { token })), 'pipelined'),
    'without pipelining': await openHoldfast(
      stack.use(await connect(gatewayUrl, { token, pipelining: false })),
      'plain',
    ),
    etcd3: values.etcd3 === undefined ? {} : await openEtcd(stack, values.etcd3),
    pg: values.postgres === true ? await openPostgres(stack) : {},
  };
  for (const workload of values.only.split(',')) {
    const sides = Object.entries(stores).flatMap(([name, { [workload]: run }]) =>
      run ? [{ name, run, rates: [] as number[] }] : [],
    );
    for (let round = -WARM_UP_ROUNDS; round < Number(values.rounds); round++) {
      for (const { run, rates } of sides) {
        const rate = await run();
        if (round >= 0) rates.push(rate);
      }
    }
    const cells = sides.map(
      ({ name, rates }) =>
        `${name} ${median(rates).toFixed(0)} (${median(rates.map((rate, i) => sides[0].rates[i] / rate)).toFixed(2)})`,
    );
    console.log(`${workload.padEnd(8)}${cells.join(', ')}`);
  }
});
