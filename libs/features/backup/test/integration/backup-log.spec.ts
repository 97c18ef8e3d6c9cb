import {
  type BackupCipher,
  type BackupWorld,
  createBackup,
  deleteBackups,
  listBackups,
  listKeyVersions,
  removeBackups,
  restoreBackup,
  shipLog,
  verifyBackup,
} from '@holdfast/backup';
import { backupWorld } from '@holdfast/backup/node';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { RepositoryCluster } from '@holdfast/sim/testing/backup-repository';
import { expect, it } from 'vitest';

/** The nodes drop old versions after two seconds, so only the log can have them. */
function forgetful(): RepositoryCluster {
  return new RepositoryCluster(1, new Map(), { retentionMs: 2000, memtableBytes: 4 * 1024 });
}

function startLog(cluster: RepositoryCluster, cipher?: BackupCipher) {
  const process = cluster.process();
  const abort = new AbortController();
  const warnings: string[] = [];
  let shipped = Promise.withResolvers<void>();
  const ended = shipLog(
    { ...process.world, cipher },
    {
      signal: abort.signal,
      onWarning: (warning) => void warnings.push(warning),
      onShipped: () => shipped.resolve(),
    },
  );
  const next = (): Promise<void> =>
    cluster.run(Promise.race([(shipped = Promise.withResolvers()).promise, ended]));
  return {
    process,
    warnings,
    /** The first segment may have begun before the call. */
    caughtUp: () => next().then(next),
    stop(): Promise<void> {
      abort.abort();
      return cluster.run(ended);
    },
  };
}

/** Changes and deletes a few keys. @returns a moment after each write, in milliseconds since 1970 */
async function work(cluster: RepositoryCluster, writes: number, pauseMs: number): Promise<readonly number[]> {
  const moments = [];
  for (let i = 0; i < writes; i++) {
    await cluster.run(cluster.write(`k${i % 3}`, i % 4 === 3 ? undefined : i));
    moments.push(cluster.addClientMachine(1).clock.wallMs() + 1);
    await cluster.pass(pauseMs);
  }
  return moments;
}

/** The first object whose name has this prefix. */
function findObject({ bucket }: RepositoryCluster, prefix: string): string {
  return [...bucket.keys()].filter((name) => name.startsWith(prefix)).sort()[0];
}

async function* bytesOnce(text: string): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(utf8(text));
}

function segments({ bucket }: RepositoryCluster): readonly string[] {
  return [...bucket.keys()].filter((name) => name.startsWith('log/')).sort();
}

/** A backup without a key after an encrypted one, as 0.1.0 has made them. */
function createKeyless(world) {
  const list = (prefix) => world.objects.list(prefix === 'manifests/' ? 'none/' : prefix);
  const get = (store, member) => (member === 'list' ? list : store[member].bind(store));
  return createBackup({ ...world, objects: new Proxy(world.objects, { get }) });
}

it('writes nothing while the cluster is idle, and still restores these moments', async () => {
  const cluster = forgetful();
  const log = startLog(cluster);
  await work(cluster, 1, 0);
  await log.caughtUp();
  await cluster.pass(10_000);
  const objects = [...cluster.bucket.keys()];
  await cluster.pass(90_000);
  expect([...cluster.bucket.keys()]).toEqual(objects);
  await cluster.run(cluster.expectRestores({ agoMs: 20_000 }));
  await log.stop();
});

it('restores the moment before a version of a key, also behind a later backup, and shows the effect first', async () => {
  const cluster = forgetful();
  const log = startLog(cluster);
  await log.caughtUp();
  for (const [key, value] of [
    ['k', 1],
    ['k', 2],
    ['other', 3],
    ['k', undefined],
    ['later', 4],
    ['other', 5],
  ])
    await cluster.run(cluster.write(key, value));
  const wanted = { keyspace: 'default', key: 'k', limit: 5 };
  const list = async () =>
    (await cluster.run(listKeyVersions(cluster.world, wanted))).map(
      ({ change, excerpt }) => excerpt ?? change,
    );
  expect(await list()).toEqual(['delete', '2', '1']);
  await cluster.run(createBackup(cluster.world));
  await log.caughtUp();
  expect(await list()).toEqual(['delete', '2', '1']);

  const [{ revision: before }] = await cluster.run(listKeyVersions(cluster.world, wanted));
  const options = { part: { keyspace: 'default' }, before, rollback: true };
  const { changes, asOf } = await cluster.run(restoreBackup(cluster.world, { ...options, dryRun: true }));
  expect(changes).toEqual({ added: 1, replaced: 1, removed: 1 });
  expect(await cluster.run(cluster.client.keyspace('default').get('k'))).toBeUndefined();
  expect(await cluster.run(cluster.expectRestores({ before }))).toMatchObject({ revision: asOf });

  await log.stop();
  await cluster.run(cluster.write('k', 6));
  await expect(list()).rejects.toThrow('do not have the latest change');
  const mistyped = { part: { keyspace: 'default', prefix: 'x' }, overwrite: true };
  await expect(cluster.run(restoreBackup(cluster.world, mistyped))).rejects.toThrow('had no rows under x');
});

it('undoes an accident from the named change on, counts the batches that stay, and can be repeated', async () => {
  const cluster = new RepositoryCluster(1);
  const log = startLog(cluster);
  await log.caughtUp();
  const db = cluster.client.keyspace('default');
  const keys = ['o/1', 'o/2', 'o/3', 'o/4'];
  await cluster.run(db.setMany(keys.map((key) => [key, 'good'])));
  await cluster.pass(11 * 60_000);
  const batches = [];
  for (const [deleted, added] of [
    ['o/1', 'o/wrong'],
    ['o/2', 'other'],
    ['o/3', 'other'],
  ]) {
    batches.push((await cluster.run(db.atomic().delete(deleted).set(added, 'bad').commit())).revision);
    await cluster.pass(20_000);
    // The first of these is a complete backup, which must not hide a batch. The log overlaps the others.
    await cluster.run(createBackup(cluster.world, { incremental: true }));
  }
  const readKeys = () => cluster.run(Array.fromAsync(db.scan({ prefix: 'o/' }), ({ key }) => key));
  const restore = (before, prefix) =>
    cluster.run(
      restoreBackup(cluster.world, { part: { keyspace: 'default', prefix }, rollback: true, before }),
    );

  const { earlier } = await restore(batches[2], 'o/');
  expect(earlier).toMatchObject({ written: 1, deleted: 2, last: batches[1] });
  expect(await readKeys()).toEqual(['o/3', 'o/4', 'o/wrong']);

  // The second time in place, and then twice by replacing the keyspace.
  for (const prefix of ['o/', 'o/', undefined, undefined]) {
    expect((await restore(batches[0], prefix)).earlier).toMatchObject({ written: 0, deleted: 0, last: 0 });
    expect(await readKeys()).toEqual(keys);
    await log.caughtUp();
  }
  await expect(cluster.run(restoreBackup(cluster.world, { before: batches[0], agoMs: 1 }))).rejects.toThrow(
    'choose one',
  );
  await log.stop();
});

it('lists the versions of a key across restores that have replaced its keyspace, and can undo one', async () => {
  const cluster = new RepositoryCluster(1);
  const log = startLog(cluster);
  await log.caughtUp();
  const db = cluster.client.keyspace('default');
  const list = (key) => cluster.run(listKeyVersions(cluster.world, { keyspace: 'default', key, limit: 9 }));
  const show = async (key) => (await list(key)).map(({ change, excerpt = '-' }) => `${change} ${excerpt}`);
  const undo = async (key) => {
    const [{ revision: before }] = (await list(key)).filter(({ change }) => change === 'delete');
    await cluster.run(
      restoreBackup(cluster.world, { part: { keyspace: 'default' }, rollback: true, before }),
    );
    await log.caughtUp();
  };
  await cluster.run(db.setMany(Object.entries({ first: 1, last: 2 })));
  for (const key of ['first', 'last']) await cluster.run(db.delete(key));

  await undo('last');
  expect(await show('last')).toEqual(['restore 2', 'delete -', 'put 2']);
  expect(await show('first')).toEqual(['restore -', 'delete -', 'put 1']);
  await cluster.run(createBackup(cluster.world));
  await cluster.run(db.set('last', 3));
  await undo('first');
  expect(await show('first')).toEqual(['restore 1', 'restore -', 'delete -', 'put 1']);
  expect(await show('last')).toEqual(['restore 2', 'put 3', 'restore 2', 'delete -', 'put 2']);

  const [{ revision: before }] = await list('last');
  await cluster.run(restoreBackup(cluster.world, { part: { keyspace: 'default', to: 'copy' }, before }));
  expect((await cluster.run(cluster.client.keyspace('copy').get('last')))?.value).toBe(3);
  await log.stop();
});

it.each(['never', 'before', 'after'])(
  'lists the past of a key whose keyspace was created again (a backup around the creation: %s)',
  async (backup) => {
    const cluster = new RepositoryCluster(1);
    const log = startLog(cluster);
    await log.caughtUp();
    const { keyspaces } = cluster.client;
    const shop = cluster.client.keyspace('shop');
    const list = (key) => cluster.run(listKeyVersions(cluster.world, { keyspace: 'shop', key, limit: 9 }));
    const show = async (key) => (await list(key)).map(({ change, excerpt }) => excerpt ?? change);
    await cluster.run(keyspaces.create('shop'));
    await cluster.run(shop.setMany(Object.entries({ old: 1, both: 2 })));
    await cluster.run(keyspaces.delete('shop'));
    if (backup === 'before') await cluster.run(createBackup(cluster.world));
    await cluster.run(keyspaces.create('shop'));
    await cluster.run(shop.set('both', 3));
    if (backup === 'after') await cluster.run(createBackup(cluster.world));

    expect([await show('old'), await show('both')]).toEqual([
      ['delete', '1'],
      ['3', 'delete', '2'],
    ]);
    const [{ revision: before }] = await list('old');
    await cluster.run(restoreBackup(cluster.world, { part: { keyspace: 'shop' }, rollback: true, before }));
    expect((await cluster.run(shop.get('old')))?.value).toBe(1);
    await log.stop();
  },
);

it('reports a mistyped key as soon as the log has reached the present', async () => {
  const cluster = new RepositoryCluster(1);
  const log = startLog(cluster);
  await log.caughtUp();
  const { world } = cluster;
  const sinceMs = world.clock.monotonicMs();
  await expect(
    cluster.run(listKeyVersions(world, { keyspace: 'default', key: 'typo', limit: 9 })),
  ).rejects.toThrow('check the key');
  expect(world.clock.monotonicMs() - sinceMs).toBeLessThan(7000);
  await log.stop();
});

it(
  'restores any moment since the oldest backup, across merges, a killed process and retention',
  FULL_SCALE_ONLY,
  async () => {
    const cluster = forgetful();
    const first = startLog(cluster);
    await first.caughtUp();
    const early = await work(cluster, 8, 9000);
    first.process.kill();
    const duringOutage = await work(cluster, 4, 20_000);
    const second = startLog(cluster);
    const full = await cluster.run(createBackup(cluster.world));
    const late = await work(cluster, 8, 17_000);
    await second.caughtUp();
    expect(second.warnings).toEqual([]);
    // More than 40 were written.
    expect(segments(cluster).length).toBeLessThan(30);
    for (const atMs of [...early, ...duringOutage, ...late])
      await cluster.run(cluster.expectRestores({ atMs }));
    const verified = await cluster.run(verifyBackup(cluster.world, { depth: 'restored' }));
    expect(verified).toMatchObject({ backup: full, problems: [] });

    const [oldest] = segments(cluster);
    await cluster.run(removeBackups(cluster.world, full, { last: 1 }));
    expect(segments(cluster)).not.toContain(oldest);
    await cluster.run(cluster.expectRestores({ atMs: late[0] }));
    await expect(cluster.run(cluster.expectRestores({ atMs: early[0] }))).rejects.toThrow(
      'The backups cover',
    );

    await cluster.run(cluster.write('last', 1));
    await second.caughtUp();
    await second.stop();
    const rebuilt = new RepositoryCluster(2, cluster.bucket);
    await rebuilt.run(rebuilt.client.ready(30_000));
    await rebuilt.run(restoreBackup(rebuilt.world, { fromCluster: full.identity }));
    expect((await rebuilt.run(rebuilt.client.keyspace('default').get('last')))?.value).toBe(1);
  },
);

it('continues without a gap after the whole cluster was stopped for a week', async () => {
  const cluster = forgetful();
  const first = startLog(cluster);
  await first.caughtUp();
  first.process.kill();
  const unshipped = await work(cluster, 3, 1000);
  cluster.stopFor(7 * 24 * 3_600_000);
  await cluster.pass(20_000);
  const second = startLog(cluster);
  await second.caughtUp();
  expect(second.warnings).toEqual([]);
  for (const atMs of unshipped) await cluster.run(cluster.expectRestores({ atMs }));
});

it(
  'continues across a rotation of the key, and needs the old key only for the backups that are listed with it',
  FULL_SCALE_ONLY,
  async () => {
    const cluster = new RepositoryCluster(1);
    const [oldKey, newKey] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
    const withKeys = (...keys: readonly Uint8Array[]): BackupWorld => {
      const { world } = cluster;
      return { ...world, cipher: backupWorld(world.client, world.objects, keys).cipher };
    };
    const first = startLog(cluster, withKeys(oldKey).cipher);
    await first.caughtUp();
    const early = await work(cluster, 3, 6000);
    const increment = await cluster.run(createBackup(withKeys(oldKey), { incremental: true }));
    await first.stop();
    const between = await work(cluster, 2, 1000);
    const second = startLog(cluster, withKeys(newKey, oldKey).cipher);
    // Long enough for merges of segments with both keys.
    const later = await work(cluster, 4, 20_000);
    const full = await cluster.run(createBackup(withKeys(newKey, oldKey), { incremental: true }));
    const last = await work(cluster, 2, 6000);
    await second.caughtUp();
    await second.stop();
    expect([second.warnings, increment.after > 0, full.after]).toEqual([[], true, 0]);
    const { backups } = await cluster.run(listBackups(cluster.world));
    expect(backups.map(({ keyId }) => keyId === full.keyId)).toEqual([false, false, true]);

    for (const atMs of [...early, ...between, ...later, ...last])
      await cluster.run(cluster.expectRestores({ atMs }, withKeys(newKey, oldKey)));
    const verify = (world: BackupWorld) =>
      cluster.run(verifyBackup(world, { backup: increment.id, depth: 'restored' }));
    expect(await verify(withKeys(newKey, oldKey))).toMatchObject({ problems: [] });
    await expect(verify(withKeys(newKey))).rejects.toThrow('is encrypted with another key');

    await cluster.run(removeBackups(withKeys(newKey, oldKey), full, { last: 1 }));
    expect(await cluster.listed()).toEqual([full.id]);
    for (const atMs of last) await cluster.run(cluster.expectRestores({ atMs }, withKeys(newKey)));
  },
);

it(
  'names a key that only the log needs, until retention has deleted those segments',
  FULL_SCALE_ONLY,
  async () => {
    const cluster = new RepositoryCluster(1);
    const withKeys = (...bytes: readonly number[]): BackupWorld => {
      const { world } = cluster;
      const keys = bytes.map((byte) => new Uint8Array(32).fill(byte));
      return { ...world, cipher: backupWorld(world.client, world.objects, keys).cipher };
    };
    const shipWith = async (...bytes: readonly number[]) => {
      const log = startLog(cluster, withKeys(...bytes).cipher);
      const [atMs] = await log.caughtUp().then(() => work(cluster, 1, 100));
      await log.caughtUp();
      await log.stop();
      return { atMs, warnings: log.warnings };
    };
    const listKeys = async () => (await cluster.run(listBackups(cluster.world))).keys;
    const verifyWith = async (...bytes: readonly number[]) => {
      const warnings: string[] = [];
      await cluster.run(verifyBackup(withKeys(...bytes), { onWarning: (text) => void warnings.push(text) }));
      return warnings;
    };
    await shipWith(1);
    const { atMs } = await shipWith(2, 1);
    const [, onlyInLog] = await listKeys();
    expect(onlyInLog.backups).toBe(0);
    expect((await shipWith(3, 1)).warnings).toEqual([
      expect.stringContaining(`the key ${onlyInLog.keyId}, which is not given`),
      expect.stringContaining('begins with a full backup'),
    ]);

    await expect(cluster.run(cluster.expectRestores({ atMs }, withKeys(3, 1)))).rejects.toThrow(
      onlyInLog.keyId,
    );
    expect(await verifyWith(3, 1)).toEqual([
      expect.stringContaining(`${onlyInLog.keyId} is needed for the log`),
    ]);
    expect(await verifyWith(3, 2, 1)).toEqual([]);

    const full = await cluster.run(createBackup(withKeys(3, 2, 1)));
    await cluster.run(removeBackups(withKeys(3, 2, 1), full, { last: 1 }));
    expect(await listKeys()).toMatchObject([{ keyId: full.keyId, backups: 1, segments: 0 }]);
    expect(await verifyWith(3)).toEqual([]);
  },
);

it(
  'refuses a backup without the key, and continues an encrypted log past one that an earlier release has made',
  FULL_SCALE_ONLY,
  async () => {
    const cluster = new RepositoryCluster(1);
    const { world } = cluster;
    const { cipher } = backupWorld(world.client, world.objects, [new Uint8Array(32).fill(1)]);
    const log = startLog(cluster, cipher);
    await log.caughtUp();
    const warnings: string[] = [];
    const options = { onWarning: (text: string) => void warnings.push(text) };
    await expect(cluster.run(createBackup(world))).rejects.toThrow('is encrypted, and no key was given');
    const keyless = await cluster.run(createKeyless(world));
    expect(await cluster.run(removeBackups(world, keyless, { last: 1 }, options))).toEqual({ removed: [] });
    expect(warnings).toEqual([expect.stringContaining('so it stays')]);
    const [atMs] = await work(cluster, 1, 100);
    await log.caughtUp();
    await log.stop();

    await cluster.run(cluster.expectRestores({ atMs }, { ...world, cipher }));
    await expect(cluster.run(cluster.expectRestores({ atMs }))).rejects.toThrow('no key was given');
    await expect(cluster.run(verifyBackup(world))).rejects.toThrow('no key was given');

    const [duringRestart] = await work(cluster, 1, 100);
    const restarted = startLog(cluster, cipher);
    await restarted.caughtUp();
    await restarted.stop();
    await cluster.run(cluster.expectRestores({ atMs: duringRestart }, { ...world, cipher }));
    expect(await cluster.run(verifyBackup({ ...world, cipher }))).toMatchObject({ problems: [] });
  },
);

it('brings back a keyspace that was created and deleted after the last backup', async () => {
  const cluster = forgetful();
  const { client } = cluster;
  const log = startLog(cluster);
  await log.caughtUp();
  await cluster.run(client.keyspaces.create('orders'));
  await cluster.run(client.keyspace('orders').set('1', 'tea'));
  const [atMs] = await work(cluster, 1, 100);
  await cluster.run(client.keyspaces.delete('orders'));
  await cluster.run(client.keyspaces.purge('orders'));
  await log.caughtUp();
  await cluster.run(restoreBackup(cluster.world, { atMs, part: { keyspace: 'orders' } }));
  expect((await cluster.run(client.keyspace('orders').get('1')))?.value).toBe('tea');
  await log.stop();
});

it(
  'restores no moment after a lost segment, and repairs the log with a full backup',
  FULL_SCALE_ONLY,
  async () => {
    const cluster = forgetful();
    const first = startLog(cluster);
    await first.caughtUp();
    const moments = await work(cluster, 3, 6000);
    await first.caughtUp();
    await first.stop();
    cluster.bucket.delete(segments(cluster)[0]);
    await expect(cluster.run(cluster.expectRestores({ atMs: moments[2] }))).rejects.toMatchObject({
      code: 'HF_NOT_FOUND',
    });
    await expect(cluster.run(verifyBackup(cluster.world))).rejects.toThrow('has a gap after');
    const second = startLog(cluster);
    await second.caughtUp();
    expect(second.warnings).toEqual([expect.stringContaining('begins with a full backup')]);
    const [atMs] = await work(cluster, 1, 100);
    await second.caughtUp();
    await cluster.run(cluster.expectRestores({ atMs }));
    await second.stop();
  },
);

it.each(['log-parts/', 'log/'])(
  'notices a damaged object in %s, and continues with a full backup',
  FULL_SCALE_ONLY,
  async (folder) => {
    const cluster = forgetful();
    const first = startLog(cluster);
    await first.caughtUp();
    const moments = await work(cluster, 3, 6000);
    await first.caughtUp();
    await first.stop();
    const name = findObject(cluster, folder);
    if (folder === 'log/') await cluster.run(cluster.world.objects.put(name, bytesOnce('damaged')));
    else cluster.bucket.delete(name);
    await expect(cluster.run(cluster.expectRestores({ atMs: moments[2] }))).rejects.toMatchObject({
      object: name,
    });
    const second = startLog(cluster);
    await second.caughtUp();
    expect(second.warnings.slice(0, 2)).toEqual([
      expect.stringContaining(name),
      expect.stringContaining('begins with a full backup'),
    ]);
    const [atMs] = await work(cluster, 1, 100);
    await second.caughtUp();
    await cluster.run(cluster.expectRestores({ atMs }));
    await second.stop();
  },
);

it.each(['nothing', 'a gap', 'a part of the log', 'a part of the backup', 'encryption'])(
  'warns when a deletion leaves only a backup that is separated from the end of the log by: %s',
  FULL_SCALE_ONLY,
  async (obstacle) => {
    const cluster = new RepositoryCluster(1);
    const { world } = cluster;
    const { cipher } = backupWorld(world.client, world.objects, [new Uint8Array(32).fill(1)]);
    const logWorld = { ...world, cipher: obstacle === 'encryption' ? cipher : undefined };
    const log = startLog(cluster, logWorld.cipher);
    await log.caughtUp();
    const [oldest] = (await cluster.run(listBackups(world))).backups;
    await work(cluster, 2, 6000);
    const newest = await cluster.run(createBackup(logWorld));
    const ids = [newest.id];
    if (obstacle === 'encryption') {
      await cluster.run(createKeyless(world));
      ids.push(oldest.id);
    }
    await work(cluster, 1, 100);
    await log.caughtUp();
    await log.stop();
    if (obstacle === 'a gap') cluster.bucket.delete(findObject(cluster, 'log/'));
    if (obstacle === 'a part of the log') cluster.bucket.delete(findObject(cluster, 'log-parts/'));
    if (obstacle === 'a part of the backup') cluster.bucket.delete(findObject(cluster, `parts/${oldest.id}`));
    const warnings: string[] = [];
    await cluster.run(deleteBackups(world, ids, { onWarning: (text) => void warnings.push(text) }));
    expect(warnings).toEqual(obstacle === 'nothing' ? [] : [expect.stringContaining('Make a new backup')]);
  },
);

it(
  'gives a leaderless keyspace that was rolled back since the last backup the rows of that backup',
  FULL_SCALE_ONLY,
  async () => {
    const cluster = forgetful();
    const { client, world } = cluster;
    await cluster.run(client.keyspaces.create('carts', { replication: { mode: 'leaderless', factor: 1 } }));
    await cluster.run(client.keyspace('carts').set('1', 'tea'));
    const log = startLog(cluster);
    await log.caughtUp();
    const part = { keyspace: 'carts', prefix: '2' };
    await expect(cluster.run(restoreBackup(world, { part }))).rejects.toMatchObject({
      code: 'HF_UNSUPPORTED',
    });
    await cluster.run(restoreBackup(world, { part: { keyspace: 'carts' }, rollback: true }));
    const [atMs] = await work(cluster, 1, 100);
    await log.caughtUp();
    await cluster.run(restoreBackup(world, { atMs, part: { keyspace: 'carts', to: 'copy' } }));
    expect((await cluster.run(client.keyspace('copy').get('1')))?.value).toBe('tea');
    await log.stop();
  },
);

it.each(['log', 'increment'])(
  'does not roll back a leaderless keyspace to a moment between two backups, with the %s after it',
  FULL_SCALE_ONLY,
  async (later) => {
    const cluster = new RepositoryCluster(1, new Map());
    const { client, world } = cluster;
    const create = async (name: string, value: string): Promise<void> => {
      await client.keyspaces.create(name, { replication: { mode: 'leaderless', factor: 1 } });
      await client.keyspace(name).set('1', value);
    };
    for (const name of ['old', 'again']) await cluster.run(create(name, 'tea'));
    const log = startLog(cluster);
    await log.caughtUp();
    await cluster.run(client.keyspaces.delete('again').then(() => client.keyspaces.purge('again')));
    for (const name of ['new', 'again']) await cluster.run(create(name, 'milk'));
    await cluster.run(client.keyspace('old').set('1', 'milk'));
    const [atMs] = await work(cluster, 1, 100);
    await log.caughtUp();
    if (later === 'increment')
      expect((await cluster.run(createBackup(world, { incremental: true }))).base).toBeDefined();
    for (const [keyspace, code] of [
      ['old', 'HF_UNSUPPORTED'],
      ['new', 'HF_NOT_FOUND'],
      ['again', 'HF_NOT_FOUND'],
    ]) {
      const rollback = restoreBackup(world, { atMs, part: { keyspace }, rollback: true });
      await expect(cluster.run(rollback)).rejects.toMatchObject({ code });
      expect((await cluster.run(client.keyspace(keyspace).get('1')))?.value).toBe('milk');
    }
    await log.stop();
  },
);

it('refuses backups and a log of an older format, and writes nothing to their repository', async () => {
  const cluster = forgetful();
  const full = await cluster.run(createBackup(cluster.world));
  const log = startLog(cluster);
  const [atMs] = await work(cluster, 1, 10);
  await log.caughtUp();
  await log.stop();
  const process = cluster.process();
  const { world } = process;
  let changes = 0;
  process.onChange = () => void changes++;
  const makeOlder = (name: string): void => {
    const text = new TextDecoder().decode(cluster.bucket.get(name));
    const json = text.slice(0, text.lastIndexOf('}') + 1).replace(/(?<="formatVersion": )\d+/, '1');
    const hash = world.codec.hash();
    hash.update(utf8(json));
    cluster.bucket.set(name, utf8(`${json}\n${hash.digest()}\n`));
  };
  const expectRefused = (task: Promise<unknown>): Promise<void> =>
    expect(cluster.run(task)).rejects.toMatchObject({
      code: 'HF_UNSUPPORTED',
      detail: expect.stringContaining('has format 1, and the oldest that this release reads') as string,
    });
  const part = { keyspace: 'default', to: 'copy' };

  for (const name of segments(cluster)) makeOlder(name);
  await expectRefused(restoreBackup(world, { part, atMs }));
  await expectRefused(shipLog(world, { signal: new AbortController().signal }));

  makeOlder(`manifests/${full.id}`);
  await expectRefused(restoreBackup(world, { part }));
  await expectRefused(restoreBackup(world, { part, backup: full.id }));
  await expectRefused(verifyBackup(world, { depth: 'restored' }));
  await expectRefused(listBackups(world));
  await expectRefused(createBackup(world));
  await expectRefused(removeBackups(world, full, { last: 1 }));
  await expectRefused(deleteBackups(world, [full.id]));
  expect(changes).toBe(0);
});
