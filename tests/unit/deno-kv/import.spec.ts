import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { command } from '../../framework/command.ts';

/** Rows that Deno 2.9.6 has written: key, value, encoding, and when they expire. */
const ROWS = [
  ['02757365727300026164610000', 'ff104902', 1, -1],
  ['026100', '0600000000000000', 2, -1],
  ['026400', 'ff106f2201782202c3a97b01', 1, -1],
  ['026500', '000102', 3, 4_000_000_000_000],
  ['026600', 'ff10440000000000000000', 1, -1],
  ['026700', 'ff104902', 1, 1],
] as const;

const directory = mkdtempSync(join(tmpdir(), 'holdfast-deno-kv-'));
const file = join(directory, 'kv.sqlite');
let cluster: TestCluster;
let url: string;
beforeAll(async () => {
  const database = new DatabaseSync(file);
  database.exec(
    'create table kv (k blob primary key, v blob not null, v_encoding integer not null, version integer not null, seq integer not null default 0, expiration_ms integer not null default -1) without rowid',
  );
  const insert = database.prepare(
    'insert into kv (k, v, v_encoding, version, expiration_ms) values (?, ?, ?, 1, ?)',
  );
  for (const [key, value, encoding, expiresAtMs] of ROWS) {
    insert.run(Buffer.from(key, 'hex'), Buffer.from(value, 'hex'), encoding, expiresAtMs);
  }
  database.close();
  cluster = await startTestCluster();
  await cluster.connect().keyspaces.create('copy');
  url = await cluster.listen();
});
afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true });
});

const holdfast = (...args: readonly string[]) =>
  command([...args, '--url', url, '--token', 'any'], { DENO_KV_ACCESS_TOKEN: 'any' });
const typesIn = async (keyspace: string): Promise<readonly string[]> => {
  const found: string[] = [];
  for await (const row of cluster.connect().keyspace(keyspace).scan({ keysOnly: true }))
    found.push(row.contentType);
  return found;
};

it('reads a database file, and the cluster again by its own URL', async () => {
  expect(await holdfast('import', 'deno-kv', file)).toEqual({ code: 0, out: '5 entries written\n', err: '' });
  const types = [
    'application/json; type=u64',
    'application/json',
    'application/octet-stream',
    'application/octet-stream; type=v8',
    'application/json',
  ];
  expect(await typesIn('default')).toEqual(types);
  const copied = await holdfast('import', 'deno-kv', `${url}/kv/default`, '--keyspace', 'copy');
  expect(copied).toMatchObject({ code: 0, out: '5 entries written\n' });
  expect(await typesIn('copy')).toEqual(types);
});

it('refuses another file', async () => {
  const { code, err } = await holdfast('import', 'deno-kv', import.meta.filename);
  expect([code, err]).toEqual([2, expect.stringContaining('is no database of Deno KV')]);
});
