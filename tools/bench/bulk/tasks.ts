import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { HOST } from '@holdfast/launcher';
import { ROOT } from '../../root.ts';
import type { HoldfastStore, Store } from '../harness/stores.ts';
import { ROOT_KEY } from '../harness/systems/cluster-id.ts';

/** In the order in which they run: each from `export` to `delete` works on the imported table. */
export const TASK_NAMES = [
  'import',
  'export',
  'update',
  'delete',
  'set-many',
  'set-many-index',
  'set-many-python',
] as const;
export type TaskName = (typeof TASK_NAMES)[number];

/** The tasks of one round in one store, on new tables. */
export interface Tasks extends Readonly<Record<TaskName, () => Promise<unknown>>> {
  /** Reads one row of another table. */
  readonly get: () => Promise<unknown>;
}

interface Row {
  readonly id: string;
  readonly owner: string;
  readonly n: number;
  readonly note: string;
}

export interface Input {
  readonly rows: readonly Row[];
  /** The rows as CSV. */
  readonly file: string;
  readonly directory: string;
}

/** It has the dependencies of the client. */
const PYTHON = join(ROOT, '.holdfast', 'python', 'bin', 'python');
const OWNERS = 5000;
const CALL_ROWS = 1000;

/** Rows of about 200 bytes as JSON, with keys in random order and values that all differ. */
export function createInput(directory: string, count: number): Input {
  const rows = Array.from({ length: count }, (_, n) => {
    const digest = hash('sha512', String(n));
    return { id: `k${digest.slice(0, 15)}`, owner: `owner-${n % OWNERS}`, n, note: `note ${digest}` };
  });
  const file = join(directory, 'rows.csv');
  writeFileSync(file, `id,owner,n,note\n${rows.map((row) => `${Object.values(row).join()}\n`).join('')}`);
  return { rows, file, directory };
}

export function prepareTasks(store: Store, input: Input, round: number, ranges = 1): Promise<Tasks> {
  const tables = {
    imported: `imported${round}`,
    plain: `plain${round}`,
    indexed: `indexed${round}`,
    python: `python${round}`,
  };
  return store.kind === 'holdfast'
    ? prepareHoldfast(store, input, tables, ranges)
    : preparePostgres(store, input, tables);
}

type Tables = Readonly<Record<'imported' | 'plain' | 'indexed' | 'python', string>>;

async function prepareHoldfast(
  { db, url, root }: HoldfastStore,
  input: Input,
  tables: Tables,
  ranges: number,
): Promise<Tasks> {
  const { imported, plain, indexed } = tables;
  for (const table of Object.values(tables)) {
    await db.keyspaces.create(table);
    for (let i = 1; i < ranges; i++)
      await db.cluster.split(
        table,
        `k${Math.floor((i * 0x10000) / ranges)
          .toString(16)
          .padStart(4, '0')}`,
      );
  }
  for (const table of [imported, indexed]) await db.query(`CREATE INDEX by_owner ON ${table} (owner)`);
  const env = { ...process.env, HOLDFAST_URL: url, HOLDFAST_TOKEN: ROOT_KEY };
  const cli = join(root, '.holdfast', 'servers', 'dist', 'cli.js');
  const holdfast = (...args: readonly string[]): Promise<unknown> =>
    promisify(execFile)(process.execPath, [cli, ...args], { env });
  // 0.1.0 divides a large change without being asked.
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly version: string;
  };
  const change = (text: string): Promise<unknown> =>
    holdfast('query', text, ...(version === '0.1.0' ? [] : ['--no-atomic']));
  const setMany = (table: string): Promise<void> =>
    inCalls(input.rows, (rows) => db.keyspace(table).setMany(rows.map((row) => [row.id, row] as const)));
  return {
    import: () => holdfast('import', input.file, '--key', 'id', '--keyspace', imported),
    export: () => holdfast('export', toEmptyPlace(input), '--keyspace', imported),
    update: () => change(`UPDATE ${imported} SET n = n + 1 WHERE TRUE`),
    delete: () => change(`DELETE FROM ${imported} WHERE TRUE`),
    'set-many': () => setMany(plain),
    'set-many-index': () => setMany(indexed),
    'set-many-python': () =>
      promisify(execFile)(PYTHON, [join(import.meta.dirname, 'set_many.py'), input.file, tables.python], {
        env: { ...env, PYTHONPATH: join(root, 'sdks', 'python', 'src') },
      }),
    get: () => db.keyspace('default').get('probe'),
  };
}

async function preparePostgres(
  { pool }: Extract<Store, { readonly kind: 'postgres' }>,
  input: Input,
  tables: Tables,
): Promise<Tasks> {
  const { imported, plain, indexed } = tables;
  for (const table of Object.values(tables))
    await pool.query(`CREATE TABLE ${table} (id text PRIMARY KEY, owner text, n int, note text)`);
  for (const table of [imported, indexed]) await pool.query(`CREATE INDEX ON ${table} (owner)`);
  const connection = ['-h', HOST, '-p', String(pool.options.port), '-U', 'postgres'];
  const psql = (command: string): Promise<unknown> =>
    promisify(execFile)('psql', [...connection, '-c', command]);
  const insert = (table: string): Promise<void> =>
    inCalls(input.rows, (rows) =>
      pool.query(`INSERT INTO ${table} SELECT * FROM json_populate_recordset(NULL::${table}, $1)`, [
        JSON.stringify(rows),
      ]),
    );
  return {
    import: () => psql(`\\copy ${imported} FROM '${input.file}' CSV HEADER`),
    export: () => psql(`\\copy (SELECT row_to_json(t) FROM ${imported} t) TO '${toEmptyPlace(input)}'`),
    update: () => psql(`UPDATE ${imported} SET n = n + 1`),
    delete: () => psql(`DELETE FROM ${imported}`),
    'set-many': () => insert(plain),
    'set-many-index': () => insert(indexed),
    'set-many-python': () => insert(tables.python),
    get: () => pool.query('SELECT 1'),
  };
}

/** One call at a time, as in a script that loads data. */
async function inCalls(
  rows: readonly Row[],
  call: (rows: readonly Row[]) => Promise<unknown>,
): Promise<void> {
  for (let at = 0; at < rows.length; at += CALL_ROWS) await call(rows.slice(at, at + CALL_ROWS));
}

function toEmptyPlace({ directory }: Input): string {
  const file = join(directory, 'export.ndjson');
  rmSync(file, { force: true });
  return file;
}
