import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { readRows } from '../../testing/generated-keyspaces.ts';

const WAIT_MS_MAX = 600_000;
const part = { keyspace: 'shop', prefix: 'a/' };
/** More rows than one of several transactions has. The backup then also has the ballast. */
const MANY = 300;
/** Rows without a unique value, which together do not fit into one transaction. */
const BALLAST = Array.from({ length: 7 }, (_, i) => [`a/!${i}`, { text: 'x'.repeat(1_000_000) }]);

/** Runs a test in a cluster whose keyspace `shop` has a unique index, and these numbers of rows in a backup. */
async function withShop(count, test) {
  const world = new BackupCluster(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
  const { client, backups } = world;
  const shop = client.keyspace('shop');
  const keys = Array.from({ length: count }, (_, i) => `a/${String(i).padStart(3, '0')}`);
  /** Gives each row the unique value of the one that is `shift` places behind it. */
  const fill = async (shift) => {
    await shop.deleteRange({ prefix: 'a/' });
    await shop.setMany(keys.map((key, i) => [key, { seat: (i + shift) % count }]));
  };
  const read = async () =>
    Object.fromEntries((await readRows(client, 'shop')).map(([{ key, value }]) => [key, value]));
  const run = async () => {
    await client.ready(WAIT_MS_MAX);
    await client.keyspaces.create('shop');
    await client.cluster.split('shop', 'a/002');
    await client.indexes.create('shop', 'by-seat', ['seat'], { unique: true });
    while ((await client.indexes.describe('shop', 'by-seat')).state !== 'ready');
    await fill(0);
    if (count === MANY) await shop.setMany(BALLAST);
    await createBackup(backups);
    const restore = (options) => restoreBackup(backups, { part, ...options });
    await test({ client, backups, shop, keys, fill, read, restore, saved: await read() });
  };
  await world.settle(run(), WAIT_MS_MAX);
}

/** Calls `after` when a transaction of a restore has been applied, and before the restore knows that. */
function afterWrites(client, after) {
  const execute = client.execute.bind(client);
  client.execute = async (operation, ...rest) => {
    const result = await execute(operation, ...rest);
    if (operation.kind === OpKind.transaction) await after();
    return result;
  };
  return () => (client.execute = execute);
}

it.each([{ rollback: true }, { overwrite: true }, {}])('other prefixes notice nothing: %j', (mode) =>
  withShop(4, async ({ client, shop, restore, read, saved }) => {
    await shop.feeds.put('others', { queue: 'changes', prefix: 'b/' });
    const first = await shop.increment('b/count', 1, { idempotencyKey: 'once' });
    await shop.deleteRange({ prefix: 'a/' });
    const { id } = await client.keyspaces.describe('shop');

    expect(await restore(mode)).toMatchObject({ rows: 4, attention: [] });

    expect(await shop.increment('b/count', 1, { idempotencyKey: 'once' })).toMatchObject({
      replayed: true,
      revision: first.revision,
    });
    expect(await read()).toMatchObject(saved);
    expect(await client.keyspaces.describe('shop')).toMatchObject({ id });
    await shop.set('b/later', 1);
    let feed;
    do feed = await shop.feeds.get('others');
    while (feed.state === 'running' && feed.events < 2);
    expect(feed).toMatchObject({ state: 'running', events: 2 });
  }),
);

it('a few changes are one transaction, which leaves equal rows alone', () =>
  withShop(4, async ({ client, shop, restore, read, saved }) => {
    await shop.atomic().set('a/000', { seat: 3 }).set('a/003', { seat: 0 }).commit();
    await shop.atomic().delete('a/002').set('a/later', { seat: 2 }).commit();
    const untouched = (await shop.get('a/001')).revision;
    const { revision } = await restore({ rollback: true });
    expect(await read()).toEqual(saved);
    const revisions = (await readRows(client, 'shop')).map(([, written]) => written);
    expect(revisions).toEqual([revision, untouched, revision, revision]);
  }));

it.each([
  ['another prefix', 'b/1', { rollback: true }],
  ['a later row that stays', 'a/later', { overwrite: true }],
])('changes nothing if %s has one of its unique values', (_, key, mode) =>
  withShop(MANY, async ({ client, shop, restore, read, saved }) => {
    await shop.deleteRange({ prefix: 'a/' });
    await shop.set(key, { seat: MANY - 1 });
    const before = await client.keyspaces.describe('shop');
    await expect(restore(mode)).rejects.toMatchObject({
      code: 'HF_NOT_UNIQUE',
      outcome: 'not_applied',
      detail: expect.stringContaining(`"${key}" and "a/299"`),
    });
    expect(Object.keys(await read())).toEqual([key]);
    expect(await client.keyspaces.describe('shop')).toEqual(before);
    // Its claim stays, and is void.
    await shop.set(key, { seat: -1 });
    await restore(mode);
    expect(await read()).toEqual({ ...saved, [key]: { seat: -1 } });
  }),
);

it.each([
  [{ rollback: true }, true],
  [{ overwrite: true }, true],
  [{ overwrite: true, part: { keyspace: 'shop' } }, true],
  [{ rollback: true, part: { keyspace: 'shop' } }, false],
])('a dry run predicts whether a unique index refuses %j', (mode, isRefused) =>
  withShop(4, async ({ shop, restore }) => {
    await shop.delete('a/001');
    await shop.set('b/1', { seat: 1 });
    const codes = [];
    for (const dryRun of [true, false])
      codes.push((await restore({ ...mode, dryRun }).catch((error) => error)).code);
    expect(codes).toEqual(isRefused ? ['HF_NOT_UNIQUE', 'HF_NOT_UNIQUE'] : [undefined, undefined]);
  }),
);

it('changes nothing if the backup violates a later index or schema', () =>
  withShop(0, async ({ client, backups, shop, restore, read }) => {
    await shop.setMany([
      ['a/1', { mail: 'same' }],
      ['a/2', { mail: 'same' }],
    ]);
    await createBackup(backups);
    await shop.deleteRange({ prefix: 'a/' });
    await client.indexes.create('shop', 'by-mail', ['mail'], { unique: true });
    while ((await client.indexes.describe('shop', 'by-mail')).state !== 'ready');
    await expect(restore({})).rejects.toThrow(/HF_NOT_UNIQUE.*"a\/1" and "a\/2"/);
    await client.indexes.delete('shop', 'by-mail');
    await client.schemas.set('shop', { required: ['seat'] });
    await expect(restore({})).rejects.toThrow('HF_SCHEMA_VIOLATION');
    expect(await read()).toEqual({});
    expect((await client.keyspaces.list()).map(({ name }) => name)).toEqual(['default', 'shop']);
  }));

it.each([
  { part, rollback: true },
  { part, overwrite: true },
  { part: { keyspace: 'plain' }, overwrite: true },
  { part: { keyspace: 'shop' }, overwrite: true },
])('a restore and its dry run name the row that the schema refuses: %j', (options) =>
  withShop(0, async ({ client, backups, restore }) => {
    const { keyspace } = options.part;
    if (keyspace === 'plain') await client.keyspaces.create(keyspace);
    const rows = client.keyspace(keyspace);
    await rows.setMany(Object.entries({ 'a/0': { seat: 0 }, 'a/1': {} }));
    await createBackup(backups);
    await rows.delete('a/1');
    await client.schemas.set(keyspace, { required: ['seat'] });
    for (const dryRun of [true, false])
      await expect(restore({ ...options, dryRun })).rejects.toThrow(/HF_SCHEMA_VIOLATION.*"a\/1".*"\/seat"/);
    // The rollback of a whole keyspace brings the schema of the backup.
    const changes = { added: 1, replaced: 0, removed: 0 };
    for (const dryRun of [true, false])
      expect(await restore({ part: { keyspace }, rollback: true, dryRun })).toMatchObject({ changes });
  }),
);

it('rolls a keyspace back without counts if its rows cannot be read', () =>
  withShop(2, async ({ client, restore }) => {
    const execute = client.execute.bind(client);
    client.execute = (operation, ...rest) => {
      if (operation.kind !== OpKind.exportRows) return execute(operation, ...rest);
      client.execute = execute;
      return Promise.reject(new HoldfastError('HF_CORRUPTION', { retryable: false }));
    };
    const { rows, changes } = await restore({ part: { keyspace: 'shop' }, rollback: true });
    expect([rows, changes]).toEqual([2, undefined]);
  }));

it('rows keep their expiry, whatever the settings of the keyspace are now', () =>
  withShop(2, async ({ client, backups, shop, restore }) => {
    await shop.set('a/brief', { seat: 7 }, { ttlMs: 3_600_000 });
    const rows = async () => (await readRows(client, 'shop')).map(([row]) => row);
    const saved = await rows();
    await createBackup(backups);
    await shop.deleteRange({ prefix: 'a/' });
    await client.keyspaces.update('shop', { defaultTtlMs: 60_000, keyBytesMax: 3, valueBytesMax: 3 });
    await restore({ rollback: true });
    expect(await rows()).toEqual(saved);
  }));

it('is resumed after each of its writes while all unique values move, and keeps what clients did meanwhile', () =>
  withShop(MANY, async ({ client, shop, keys, fill, restore, read, saved }) => {
    await fill(1);
    await shop.set('a/later', { seat: -1 });
    let checkpoint;
    const onCheckpoint = async (last) => void (checkpoint = last);
    const expected = { ...saved, 'a/new': { seat: -2 } };
    for (let attempt = 0; ; attempt++) {
      const stop = afterWrites(client, () => Promise.reject(new Error('killed')));
      const outcome = await restore({ rollback: true, checkpoint, onCheckpoint }).catch(String);
      stop();
      if (typeof outcome !== 'string') break;
      expect(outcome).toContain('killed');
      if (attempt === 0) await shop.set('a/new', { seat: -2 });
      if ((await shop.get(keys[0]))?.value.seat !== 0) continue;
      await shop.delete(keys[0]);
      delete expected[keys[0]];
    }
    expect(expected).not.toHaveProperty([keys[0]]);
    expect(await read()).toEqual(expected);
    expect(await client.indexes.verify('shop', 'by-seat')).toMatchObject({ missing: [], foreign: [] });
  }));

it('restores the other rows if a client takes a unique value meanwhile, and that one when it is resumed', () =>
  withShop(MANY, async ({ client, shop, restore, read, saved }) => {
    await shop.deleteRange({ prefix: 'a/' });
    let checkpoint;
    const options = { rollback: true, onCheckpoint: async (last) => void (checkpoint = last) };
    const stop = afterWrites(client, () => (stop(), shop.set('b/1', { seat: 290 })));
    await expect(restore(options)).rejects.toMatchObject({
      code: 'HF_NOT_UNIQUE',
      outcome: 'unknown',
      message: expect.stringMatching(/"b\/1" and "a\/290"/),
    });
    expect(Object.keys(await read())).toHaveLength(MANY + BALLAST.length);
    await shop.delete('b/1');
    await restore({ ...options, checkpoint });
    expect(await read()).toEqual(saved);
  }));

it('never removes a row for a while, so a client that deletes one after an interruption finds it', () =>
  withShop(MANY, async ({ client, shop, keys, fill, restore, read, saved }) => {
    await fill(1);
    await shop.atomic().set('a/000', { seat: -1 }).set('a/later', { seat: 1 }).commit();
    let checkpoint;
    const onCheckpoint = async (last) => void (checkpoint = last);
    for (const key of keys.slice(0, 2)) {
      const stop = afterWrites(client, () => Promise.reject(new Error('killed')));
      await expect(restore({ rollback: true, checkpoint, onCheckpoint })).rejects.toThrow('killed');
      stop();
      expect(await shop.delete(key)).toMatchObject({ existed: true });
      delete saved[key];
    }
    await restore({ rollback: true, checkpoint, onCheckpoint });
    expect(await read()).toEqual(saved);
  }));

it('changes nothing if the rows that exchange unique values do not fit into one transaction', () =>
  withShop(8, async ({ backups, shop, keys, fill, restore, read }) => {
    await shop.setMany(keys.map((key, seat) => [key, { seat, ...BALLAST[0][1] }]));
    await createBackup(backups);
    await fill(1);
    await shop.set('a/later', { seat: -1 });
    const before = await read();
    await expect(restore({ rollback: true })).rejects.toMatchObject({
      code: 'HF_BATCH_TOO_LARGE',
      outcome: 'not_applied',
      detail: expect.stringContaining('8 rows exchange values'),
    });
    expect(await read()).toEqual(before);
  }));

it('overwrites a whole keyspace atomically', () =>
  withShop(MANY, async ({ shop, fill, restore, read, saved }) => {
    await fill(1);
    await shop.increment('b/count', 1, { idempotencyKey: 'once' });
    const before = await read();
    const whole = { part: { keyspace: 'shop' }, overwrite: true };
    const onCheckpoint = async ({ isWritten }) => isWritten && Promise.reject(new Error('killed'));
    await expect(restore({ ...whole, onCheckpoint })).rejects.toThrow('killed');
    expect(await read()).toEqual(before);
    await restore(whole);
    expect(await read()).toMatchObject(saved);
  }));

it('resumes a rollback of a whole keyspace that was killed before its first row', () =>
  withShop(4, async ({ client, fill, restore, read, saved }) => {
    await fill(1);
    let checkpoint;
    const whole = { part: { keyspace: 'shop' }, onCheckpoint: async (last) => void (checkpoint = last) };
    const stop = new AbortController();
    const kill = async (last) => void ((checkpoint = last), stop.abort());
    await expect(
      restore({ ...whole, rollback: true, onCheckpoint: kill, signal: stop.signal }),
    ).rejects.toBeDefined();
    expect(checkpoint).toMatchObject({ rows: 0 });
    await expect(restore({ ...whole, overwrite: true, checkpoint })).rejects.toThrow(
      '(overwrite: none, rollback: true)',
    );
    await restore({ ...whole, rollback: true, checkpoint });
    expect(await read()).toEqual(saved);
    expect(await client.keyspaces.describe('holdfast-restore-shop')).toBeUndefined();
  }));
