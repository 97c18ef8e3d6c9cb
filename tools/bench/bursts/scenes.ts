import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Pool } from 'pg';
import { pythonWith } from '../../python-environment.ts';
import { numberedKey, randomValue } from '../harness/benchmark-cluster.ts';
import { percentile } from '../harness/statistics.ts';
import type { HoldfastStore, Store } from '../harness/stores.ts';
import { ROOT_KEY } from '../harness/systems/cluster-id.ts';

/** What one run has shown, besides its duration. */
export interface Outcome {
  readonly rows: number;
  /** One description for each call that has failed, and for each wrong result. */
  readonly errors: readonly string[];
  /** How many rows the table must have afterwards that meet the condition. */
  readonly stored?: { readonly count: number; readonly condition?: string };
  readonly figures?: Readonly<Record<string, number>>;
}

/** An empty keyspace or table, and the factor for the number of rows. */
export interface Setting<S extends Store = Store> {
  readonly store: S;
  readonly table: string;
  readonly scale: number;
}

export interface Scene {
  readonly about: string;
  /** @returns the part that is timed, or undefined if the store has no equivalent */
  readonly prepare: (setting: Setting) => Promise<Run | undefined> | Run | undefined;
}

type Run = () => Promise<Outcome>;
type Row = readonly [key: string, value: { readonly n: number; readonly text: string }];

/** PostgreSQL gets a bulk load in statements of this size. */
const STATEMENT_ROWS = 1000;
const GET_PAUSE_MS = 20;
const SET_MANY = `
import os, sys
from holdfast_kv import Client
url, table, count = sys.argv[1:]
with Client(url, token=os.environ["TOKEN"]) as db:
    db.keyspace(table).set_many((f"python/{n}", os.urandom(500).hex()) for n in range(int(count)))
`;

export const SCENES: Readonly<Record<string, Scene>> = {
  'large-rows': {
    about: 'one setMany of 10,000 rows of 10 KB, and gets of the same client beside it',
    prepare: (setting) => () => loadBesideGets(setting, 10_000 * setting.scale, 10_000),
  },
  'small-rows': {
    about: 'the same with 50,000 rows of 1 KB',
    prepare: (setting) => () => loadBesideGets(setting, 50_000 * setting.scale, 1000),
  },
  calls: {
    about: '30,000 small sets at once',
    prepare: (setting) => () => setAtOnce(setting, 30_000 * setting.scale),
  },
  python: {
    about: "Python's set_many of 10,000 rows of 1 KB, while another client loads 20,000",
    prepare: onlyHoldfast((setting) => {
      const interpreter = pythonWith('client', ['anyio', 'httpx', 'sniffio']);
      return () => loadFromPython(setting, interpreter, 10_000 * setting.scale);
    }),
  },
  'updates-20': {
    about: '20 callers each run two UPDATEs of 1,000 rows of their own',
    prepare: (setting) => prepareUpdates(setting, 20, 1000 * setting.scale),
  },
  'updates-40': {
    about: 'the same with 40 callers',
    prepare: (setting) => prepareUpdates(setting, 40, 1000 * setting.scale),
  },
  jobs: {
    about: '12 workers with a concurrency of 100 share a key of 100 requests a second, and drain 1,200 jobs',
    prepare: onlyHoldfast((setting) => prepareJobs(setting, 1200 * setting.scale)),
  },
  'limited-calls': {
    about: '1,500 sets at once with a key of 200 requests a second',
    prepare: onlyHoldfast((setting) => async () => {
      await using db = await setting.store.connect(await createKey(setting, 200));
      return await setAtOnce({ ...setting, store: { ...setting.store, db } }, 1500 * setting.scale);
    }),
  },
  'update-speed': {
    about: 'one caller runs two UPDATEs of 5,000 rows',
    prepare: (setting) => prepareUpdates(setting, 1, 5000 * setting.scale),
  },
  'load-speed': {
    about: '10,000 rows of 1 KB in calls of 1,000 rows, one after the other',
    prepare: (setting) => async () => {
      const [rows, errors] = [10_000 * setting.scale, Array.of<string>()];
      for (const group of divide(generateRows(rows, 1000), 1000))
        errors.push(...(await listErrors([load(setting, group)])));
      return { rows, errors, stored: { count: rows } };
    },
  },
};

function onlyHoldfast(prepare: (setting: Setting<HoldfastStore>) => Promise<Run> | Run): Scene['prepare'] {
  return ({ store, ...setting }) => (store.kind === 'holdfast' ? prepare({ ...setting, store }) : undefined);
}

async function loadBesideGets(setting: Setting, rows: number, bytes: number): Promise<Outcome> {
  const { store, table } = setting;
  const get = (): Promise<unknown> =>
    store.kind === 'holdfast'
      ? store.db.keyspace(table).get(numberedKey(0))
      : store.pool.query(`SELECT * FROM ${table} WHERE _key = $1`, [numberedKey(0)]);
  const loading = listErrors([load(setting, generateRows(rows, bytes))]);
  const [latenciesMs, errors] = [Array.of<number>(), Array.of<string>()];
  do {
    const startMs = performance.now();
    errors.push(...(await listErrors([get()])));
    latenciesMs.push(performance.now() - startMs);
  } while (await Promise.race([loading.then(() => false), sleep(GET_PAUSE_MS, true)]));
  errors.push(...(await loading));
  const figures = {
    'get p50, ms': percentile(latenciesMs, 0.5),
    'get p99, ms': percentile(latenciesMs, 0.99),
    'get max, ms': percentile(latenciesMs, 1),
  };
  return { rows, errors, figures, stored: { count: rows } };
}

async function setAtOnce(setting: Setting, rows: number): Promise<Outcome> {
  const { store, table } = setting;
  const calls = Array.from(generateRows(rows, 16), (row) =>
    store.kind === 'holdfast' ? store.db.keyspace(table).set(...row) : insert(store.pool, table, [row]),
  );
  return { rows, errors: await listErrors(calls), stored: { count: rows } };
}

async function loadFromPython(
  setting: Setting<HoldfastStore>,
  interpreter: string,
  rows: number,
): Promise<Outcome> {
  const { store, table } = setting;
  const python = promisify(execFile)(interpreter, ['-B', '-c', SET_MANY, store.url, table, String(rows)], {
    env: { ...process.env, TOKEN: ROOT_KEY, PYTHONPATH: join(store.root, 'sdks', 'python', 'src') },
  });
  const errors = await listErrors([python, load(setting, generateRows(2 * rows, 1000))]);
  return { rows: 3 * rows, errors, stored: { count: 3 * rows } };
}

async function prepareUpdates(setting: Setting, callers: number, rowsEach: number): Promise<Run> {
  const rows = Array.from(generateRows(callers * rowsEach, 16), ([key, row], i): Row => [
    `${i % callers}/${key}`,
    row,
  ]);
  for (const group of divide(rows, 1000)) await load(setting, group);
  const { table } = setting;
  const update = async (_: unknown, caller: number): Promise<string[]> => {
    const text = `UPDATE ${table} SET n = n + 1 WHERE _key LIKE '${caller}/%'`;
    return [...(await listErrors([query(setting, text)])), ...(await listErrors([query(setting, text)]))];
  };
  return async () => {
    const errors = (await Promise.all(Array.from({ length: callers }, update))).flat();
    return {
      rows: 2 * callers * rowsEach,
      errors,
      stored: { count: callers * rowsEach, condition: 'n = 2' },
    };
  };
}

async function prepareJobs(setting: Setting<HoldfastStore>, jobs: number): Promise<Run> {
  const { store, table } = setting;
  const queue = store.db.keyspace(table).queue<number>('jobs');
  for (let first = 0; first < jobs; first += 100)
    await queue.enqueueMany(Array.from({ length: Math.min(100, jobs - first) }, (_, i) => first + i));
  const token = await createKey(setting, 100);
  return async () => {
    const [finished, errors] = [new Set<number>(), Array.of<string>()];
    const handle = ({ body }: { readonly body: number }): void => {
      if (finished.has(body)) errors.push('a finished job has run again');
      finished.add(body);
    };
    await using stack = new AsyncDisposableStack();
    for (let i = 0; i < 12; i++) {
      const db = stack.use(await store.connect(token));
      stack.use(
        db.keyspace(table).queue<number>('jobs').work(handle, { concurrency: 100, visibilityMs: 5000 }),
      );
    }
    for (;;) {
      const { waiting, inFlight, dead } = await queue.stats();
      if (waiting + inFlight === 0)
        return { rows: jobs, errors: [...errors, ...Array<string>(dead).fill('dead letter')] };
      await sleep(250);
    }
  };
}

async function createKey(
  { store, table }: Setting<HoldfastStore>,
  requestsPerSecond: number,
): Promise<string> {
  const grants = [{ role: 'write', keyspace: table }];
  const response = await fetch(`${store.url}/v1/api-keys`, {
    method: 'POST',
    headers: { authorization: `Bearer ${ROOT_KEY}`, 'content-type': 'application/json' },
    body: JSON.stringify({ tenant: 'limited', grants, limits: { requestsPerSecond } }),
  });
  return ((await response.json()) as { readonly key: string }).key;
}

/** The texts do not compress by more than a quarter. */
function* generateRows(count: number, bytes: number): Generator<Row> {
  for (let i = 0; i < count; i++)
    yield [numberedKey(i), { n: 0, text: Buffer.from(randomValue((3 * bytes) / 4)).toString('base64') }];
}

function* divide(rows: Iterable<Row>, size: number): Generator<Row[]> {
  let group: Row[] = [];
  for (const row of rows) {
    if (group.push(row) < size) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) yield group;
}

async function load({ store, table }: Setting, rows: Iterable<Row>): Promise<void> {
  if (store.kind === 'holdfast') await store.db.keyspace(table).setMany(rows);
  else for (const group of divide(rows, STATEMENT_ROWS)) await insert(store.pool, table, group);
}

function insert(pool: Pool, table: string, rows: readonly Row[]): Promise<unknown> {
  const values = rows.map((_, i) => `($${2 * i + 1}, 0, $${2 * i + 2})`).join(', ');
  return pool.query(
    `INSERT INTO ${table} VALUES ${values}`,
    rows.flatMap(([key, { text }]) => [key, text]),
  );
}

async function query({ store }: Setting, text: string): Promise<readonly unknown[]> {
  return store.kind === 'holdfast' ? await store.db.query(text) : (await store.pool.query<object>(text)).rows;
}

export async function countRows(setting: Setting, condition = 'TRUE'): Promise<number> {
  const [row] = await query(setting, `SELECT COUNT(*) AS found FROM ${setting.table} WHERE ${condition}`);
  return Number((row as { readonly found: unknown }).found);
}

async function listErrors(calls: readonly Promise<unknown>[]): Promise<string[]> {
  const results = await Promise.allSettled(calls);
  return results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
}
