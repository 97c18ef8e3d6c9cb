import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { HoldfastError } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { expect, it } from 'vitest';

const WAIT_MS_MAX = 600_000;
const BY_MAIL = 'CREATE UNIQUE INDEX mail ON users (LOWER(mail)) WHERE deleted IS NULL';
const BY_SKU = 'CREATE INDEX sku ON users (items[*].sku DESC)';

const newObjects = (): DirectoryStore => new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');

function run<T>(world: BackupCluster, work: (client: DirectClient) => Promise<T>): Promise<T> {
  const { client } = world;
  return world.settle(
    client.ready(WAIT_MS_MAX).then(() => work(client)),
    WAIT_MS_MAX,
  );
}

async function outcome(work: PromiseLike<unknown>): Promise<string> {
  try {
    await work;
    return 'ok';
  } catch (error) {
    if (error instanceof HoldfastError) return error.code;
    throw error;
  }
}

/** 200 users in two ranges, of whom every tenth is deleted and has the address of the next one. */
async function createUsers(client: DirectClient): Promise<void> {
  await client.keyspaces.create('users');
  const user = (i: number): object =>
    i % 10 === 0
      ? { mail: `Ü${i + 1}@X`, deleted: true }
      : { mail: `Ü${i}@X`, items: [{ sku: i }, { sku: -i }] };
  await client.keyspace('users').setMany(Array.from({ length: 200 }, (_, i) => [`u${i}`, user(i)]));
  await client.cluster.split('users', 'u5');
  expect(await client.query(BY_MAIL)).toEqual([{ name: 'mail', state: 'ready' }]);
  expect(await client.query(BY_SKU)).toEqual([{ name: 'sku', state: 'ready' }]);
}

/** Leaves the rows as they are. */
async function expectIndexesInForce(client: DirectClient, keyspace = 'users'): Promise<void> {
  const users = client.keyspace(keyspace);
  expect(await client.indexes.describe(keyspace, 'mail')).toMatchObject({
    fields: [{ path: 'LOWER(mail)' }],
    where: 'deleted IS NULL',
    state: 'ready',
  });
  expect(await outcome(users.set('a', { mail: 'ü99@x' }))).toBe('HF_NOT_UNIQUE');
  expect(await outcome(users.set('a', { mail: 'ü99@x', deleted: 1 }))).toBe('ok');
  expect(await outcome(users.set('a', { mail: 'ü99@x', deleted: null }))).toBe('HF_NOT_UNIQUE');
  await users.delete('a');
  expect(await client.indexes.verify(keyspace, 'mail')).toMatchObject({
    rows: 200,
    entries: 180,
    missing: [],
    foreign: [],
  });
  expect(await client.indexes.verify(keyspace, 'sku')).toMatchObject({
    entries: 560,
    missing: [],
    foreign: [],
  });
  for (const [where, keys, index] of [
    ["LOWER(mail) = 'ü11@x' AND deleted IS NULL", ['u11'], 'mail (LOWER(mail)), partial'],
    ["LOWER(mail) = 'ü11@x'", ['u10', 'u11'], 'full scan'],
    ['ANY i IN items SATISFIES i.sku = -77 END', ['u77'], 'sku (items[*].sku DESC)'],
  ] as const) {
    const text = `SELECT _key FROM ${keyspace} WHERE ${where}`;
    expect(await client.query(text)).toEqual(keys.map((key) => ({ _key: key })));
    expect(JSON.stringify(await client.query(`EXPLAIN ANALYZE ${text}`).plan())).toContain(index);
  }
}

it('keeps expressions and conditions across splits, merges, rebuilds and restores', async () => {
  const objects = newObjects();
  const source = new BackupCluster(1, objects);
  const backup = await run(source, async (client) => {
    await createUsers(client);
    await expectIndexesInForce(client);
    await client.cluster.split('users', 'u15');
    await expectIndexesInForce(client);
    await client.cluster.merge('users', 'u5');
    await client.indexes.rebuild('users', 'mail');
    await client.query(BY_MAIL);
    await expectIndexesInForce(client);
    const { id } = await createBackup(source.backups);
    await restoreBackup(source.backups, { backup: id, part: { keyspace: 'users', to: 'copy' } });
    await expectIndexesInForce(client, 'copy');
    await restoreBackup(source.backups, { backup: id, part: { keyspace: 'users' }, rollback: true });
    await expectIndexesInForce(client);
    return id;
  });
  const target = new BackupCluster(2, objects);
  await run(target, async (client) => {
    await restoreBackup(target.backups, { backup });
    await expectIndexesInForce(client);
  });
});

it('frees a value when its row leaves a partial index, and checks it when a row enters', () =>
  run(new BackupCluster(1, newObjects()), async (client) => {
    await createUsers(client);
    const revive = (key: string): Promise<string> =>
      outcome(client.query(`UPDATE users REMOVE deleted WHERE _key = '${key}'`));
    expect(await revive('u10')).not.toBe('ok');
    await client.query("UPDATE users SET deleted = TRUE WHERE _key = 'u11'");
    expect(await revive('u10')).toBe('ok');
    expect(await revive('u11')).not.toBe('ok');
    expect(await client.indexes.verify('users', 'mail')).toMatchObject({ missing: [], foreign: [] });
  }));

it('creates and drops indexes by statements', () =>
  run(new BackupCluster(1, newObjects()), async (client) => {
    await createUsers(client);
    for (const [text, expected] of [
      ['create unique index mail on users (lower(users.mail) asc) where _value.deleted is null;', 'ok'],
      ['CREATE UNIQUE INDEX mail ON users (LOWER(mail)) WHERE deleted IS MISSING', 'HF_INDEX_EXISTS'],
      ['CREATE INDEX IF NOT EXISTS mail ON users (other)', 'ok'],
      ['CREATE UNIQUE INDEX twice ON users (mail)', 'HF_NOT_UNIQUE'],
      ['CREATE INDEX x ON users (a-b)', 'HF_QUERY_INVALID'],
      ['CREATE INDEX x ON users (_key)', 'HF_QUERY_INVALID'],
      ['CREATE INDEX x ON users (a) WHERE a > NOW()', 'HF_INDEX_INVALID'],
      ['CREATE INDEX x ON absent (a)', 'HF_KEYSPACE_NOT_FOUND'],
      ['CREATE TABLE x (a)', 'HF_QUERY_INVALID'],
      ['EXPLAIN DROP INDEX sku ON users', 'HF_QUERY_INVALID'],
      ['DROP INDEX sku', 'HF_QUERY_INVALID'],
      ['DROP INDEX sku ON users', 'ok'],
      ['DROP INDEX sku ON users', 'HF_INDEX_NOT_FOUND'],
      ['DROP INDEX IF EXISTS sku ON users', 'ok'],
      ['CREATE INDEX "by-key" ON users (_value._key, "first name")', 'ok'],
    ]) {
      expect(await outcome(client.query(text)), text).toBe(expected);
    }
    expect(await client.indexes.list('users')).toMatchObject([
      { name: 'by-key', fields: [{ path: '_value._key' }, { path: '"first name"' }] },
      { name: 'mail', unique: true },
    ]);
  }));
