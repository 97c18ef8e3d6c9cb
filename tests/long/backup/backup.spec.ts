import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type BackupWorld,
  createBackup,
  type Json,
  listBackups,
  readIdentity,
  restoreBackup,
  type TaskOptions,
  verifyBackup,
} from '@holdfast/backup';
import { backupWorld, openDirectory } from '@holdfast/backup/node';
import type { DirectClient } from '@holdfast/client/direct';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { StoreNodes } from '../../framework/store-nodes.ts';
import { connectToNodes } from '../../framework/patient-client.ts';

interface Row {
  readonly key: string | undefined;
  readonly value: unknown;
  readonly revision: number;
}

/** Everything that a keyspace holds, at a revision. */
async function rowsOf(db: DirectClient, keyspace: string, revision?: number): Promise<Row[]> {
  const rows: Row[] = [];
  for await (const row of db.keyspace(keyspace).scan(revision === undefined ? {} : { revision })) {
    rows.push({ key: row.key, value: row.value, revision: row.revision });
  }
  return rows;
}

/** A new cluster, a client of it, and its backups in `directory`. */
async function clusterWith(
  directory: string,
  key?: Uint8Array,
): Promise<
  { readonly db: DirectClient; readonly world: BackupWorld; readonly url: string } & AsyncDisposable
> {
  const cluster = await StoreNodes.start();
  const db = await connectToNodes(cluster.target);
  return {
    db,
    url: cluster.target,
    world: backupWorld(db, openDirectory(directory), key && [key]),
    async [Symbol.asyncDispose]() {
      await db.close();
      await cluster.stop();
    },
  };
}

describe('a backup of a cluster', () => {
  let directory: string;
  let source: Awaited<ReturnType<typeof clusterWith>>;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'holdfast-backups-'));
    source = await clusterWith(directory);
    const { db } = source;
    await db.keyspaces.create('users', { defaultTtlMs: 0, valueBytesMax: 4096 });
    await db.indexes.create('users', 'by-city', ['city']);
    const users = db.keyspace('users');
    const things = db.keyspace('default');
    for (let i = 0; i < 300; i++) {
      await Promise.all([
        users.set(`user-${i}`, { city: i % 3 === 0 ? 'Bern' : 'Basel', i }),
        things.set(`${'abcdefghijklmnopqrstuvwxyz'[i % 26]}-${i}`, { i }),
      ]);
    }
    await things.set('short', 'gone soon', { ttlMs: 50 });
    while ((await things.get('short')) !== undefined);
    await things.set('long', 'stays', { ttlMs: 3_600_000 });
    await things.delete('a-0');
  });

  afterAll(async () => {
    await source[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  it('shows one moment of it while writes go on, and comes back whole in a new one', async () => {
    const { db, world } = source;
    const things = db.keyspace<number>('default');
    const once = { idempotencyKey: 'order-1' };
    const first = await things.set('order', 1, once);
    while ((await things.get('short')) !== undefined)
      await new Promise((resolve) => void setTimeout(resolve, 5));
    let isOver = false;
    const writing = (async () => {
      for (let i = 0; !isOver; i++) await things.set(`moving-${i % 50}`, i);
    })();
    const backup = await createBackup(world);
    isOver = true;
    await writing;
    expect(await listBackups(world)).toEqual({ backups: [backup], damaged: [], keys: [] });
    expect(await verifyBackup(world, { depth: 'objects' })).toMatchObject({ problems: [] });
    expect(await verifyBackup(world)).toMatchObject({ problems: [], rows: backup.rows, backup });

    await using target = await clusterWith(directory);
    const restored = await restoreBackup(target.world, { backup: backup.id });
    for (const keyspace of ['default', 'users']) {
      const expected = await rowsOf(db, keyspace, backup.revision);
      expect(expected.length).toBeGreaterThan(290);
      expect(await rowsOf(target.db, keyspace)).toEqual(expected);
    }
    expect(restored.revision).toBeGreaterThan(backup.revision);
    const copy = target.db.keyspace<number>('default');
    // The same request again, as a client sends it that had no answer from the old cluster.
    expect(await copy.set('order', 1, once)).toMatchObject({ revision: first.revision });
    expect((await copy.set('order', 2)).revision).toBeGreaterThan(backup.revision);
    const inBern = await target.db.query("SELECT _key FROM users WHERE city = 'Bern'").all();
    expect(inBern).toHaveLength(100);
    expect((await target.db.keyspaces.describe('users'))?.valueBytesMax).toBe(4096);
    // It is no new cluster any more, and goes on taking writes while it refuses.
    let isRefused = false;
    const refusal = expect(restoreBackup(target.world, { backup: backup.id }))
      .rejects.toMatchObject({ code: 'HF_CONFLICT', retryable: false })
      .finally(() => void (isRefused = true));
    for (let i = 0; !isRefused; i++) await copy.set('order', i);
    await refusal;
  });

  it('restores any moment between a whole backup and its increments', async () => {
    const { db, world } = source;
    const things = db.keyspace<string>('default');
    const states: { readonly atMs: number; readonly rows: readonly Row[] }[] = [];
    for (const step of ['one', 'two', 'three']) {
      await things.set('step', step);
      await things.set(`only-${step}`, step);
      if (step === 'two') await things.delete('only-one');
      const { revision } = await things.set('last', step);
      states.push({ atMs: msOf(revision), rows: await rowsOf(db, 'default', revision) });
      await laterThan(revision);
      const increment = await createBackup(world, { incremental: true });
      expect(increment.after).toBeGreaterThan(0);
      expect(increment.rows).toBeLessThan(200);
    }
    expect(await verifyBackup(world)).toMatchObject({ problems: [] });
    for (const { atMs, rows } of [states[1], states[2]]) {
      await using target = await clusterWith(directory);
      await restoreBackup(target.world, { atMs, fromCluster: await readIdentity(world) });
      expect(await rowsOf(target.db, 'default')).toEqual(rows);
    }
    await expect(restoreBackup(world, { atMs: 0 })).rejects.toMatchObject({ code: 'HF_NOT_FOUND' });
  });

  it('restores a keyspace or a part of it into a living cluster, with new revisions', async () => {
    const { db, world } = source;
    const before = await rowsOf(db, 'users');
    const part = { keyspace: 'users', to: 'users-of-before' };
    await restoreBackup(world, { part });
    const copies = await rowsOf(db, 'users-of-before');
    expect(copies.map(({ key, value }) => [key, value])).toEqual(
      before.map(({ key, value }) => [key, value]),
    );
    expect(Math.min(...copies.map(({ revision }) => revision))).toBeGreaterThan(before[0].revision);
    expect((await db.indexes.list('users-of-before')).map(({ name }) => name)).toEqual(['by-city']);

    await expect(restoreBackup(world, { part })).rejects.toMatchObject({
      code: 'HF_CONFLICT',
      retryable: false,
    });
    const users = db.keyspace('users');
    await users.set('user-11', 'damaged');
    await users.set('user-20', 'changed, and to stay so');
    const prefixed = { keyspace: 'users', prefix: 'user-1' };
    await expect(restoreBackup(world, { part: prefixed })).rejects.toMatchObject({
      code: 'HF_CONFLICT',
      retryable: false,
    });
    await restoreBackup(world, { part: prefixed, overwrite: true });
    expect((await users.get('user-11'))?.value).toEqual({ city: 'Basel', i: 11 });
    expect((await users.get('user-20'))?.value).toBe('changed, and to stay so');
  });

  it('is whole, and comes back whole, while ranges are split', async () => {
    const { db, url } = source;
    const place = await mkdtemp(join(tmpdir(), 'holdfast-backups-'));
    // The client that makes the backup has a map from before the splits.
    const other = await connectToNodes(url);
    try {
      const world = backupWorld(db, openDirectory(place));
      const things = db.keyspace<number>('default');
      const orders = ['a-order', 'k-order', 'z-order'];
      const firsts = await Promise.all(orders.map((key) => things.set(key, 1, { idempotencyKey: key })));
      const borders = ['c', 'k', 'v'];
      const split = async (keyspace: string): Promise<void> => {
        const border = borders.shift();
        if (border === undefined) return;
        await other.cluster.split(keyspace, border);
        await other.keyspace('default').set(`${border}-after`, 'not in the backup');
      };
      const backup = await createBackup(world, { onCheckpoint: () => split('default') });
      expect(borders).toEqual([]);
      const expected = await rowsOf(db, 'default', backup.revision);

      await using target = await clusterWith(place);
      await restoreBackup(target.world, { backup: backup.id });
      expect(await rowsOf(target.db, 'default')).toEqual(expected);
      const copy = target.db.keyspace<number>('default');
      for (const [i, key] of orders.entries()) {
        const again = await copy.set(key, 1, { idempotencyKey: key });
        expect(again).toMatchObject({ revision: firsts[i].revision });
      }

      borders.push('d', 'm', 'w');
      await db.keyspaces.create('split');
      const part = { keyspace: 'default', to: 'split' };
      await restoreBackup(world, {
        part,
        async onCheckpoint() {
          while (borders.length > 0) await split('split');
        },
      });
      const content = (rows: readonly Row[]): unknown => rows.map(({ key, value }) => [key, value]);
      expect(content(await rowsOf(db, 'split'))).toEqual(content(expected));
    } finally {
      await other.close();
      await rm(place, { recursive: true, force: true });
    }
  });

  it('is proven by restoring it, and leaves nothing behind', async () => {
    const { db, world } = source;
    const before = (await db.keyspaces.list()).map(({ name }) => name);
    const verified = await verifyBackup(world, { depth: 'restored' });
    expect(verified).toMatchObject({ problems: [], restoreMs: expect.any(Number) as number });
    expect((await db.keyspaces.list()).map(({ name }) => name)).toEqual(before);
  });

  it('goes on from its last checkpoint in another process, and names every damaged file', async () => {
    const { db } = source;
    const key = new Uint8Array(32).fill(7);
    const place = await mkdtemp(join(tmpdir(), 'holdfast-backups-'));
    try {
      const world = backupWorld(db, openDirectory(place), [key]);
      const checkpoint = await interrupt(4, (options) => createBackup(world, options));
      expect(await listBackups(world)).toEqual({ backups: [], damaged: [], keys: [] });
      const backup = await createBackup(world, { checkpoint });
      expect(await verifyBackup(world)).toMatchObject({ problems: [], backup });

      const parts = await readdir(join(place, 'parts'));
      expect(parts.length).toBeGreaterThan(3);
      for (const part of parts) {
        const path = join(place, 'parts', part);
        const bytes = await readFile(path);
        for (const damaged of [flipped(bytes, bytes.length >>> 1), bytes.subarray(0, bytes.length - 3)]) {
          await writeFile(path, damaged);
          for (const depth of ['objects', 'rows'] as const) {
            const { problems } = await verifyBackup(world, { depth });
            expect(problems.map(({ object }) => object)).toEqual([`parts/${part}`]);
          }
        }
        await writeFile(path, bytes);
      }
      const stranger = backupWorld(db, openDirectory(place), [new Uint8Array(32).fill(8)]);
      const manifest = join(place, 'manifests', backup.id);
      const unsigned = {
        code: 'HF_BAD_REQUEST',
        detail: expect.stringMatching(`^${backup.id} is encrypted with another key \\([0-9a-f]{16}\\)$`),
      };
      await expect(verifyBackup(stranger)).rejects.toMatchObject(unsigned);
      await expect(restoreBackup(stranger)).rejects.toMatchObject(unsigned);
      await writeFile(manifest, flipped(await readFile(manifest), 200));
      await expect(verifyBackup(world)).rejects.toMatchObject({ object: `manifests/${backup.id}` });
    } finally {
      await rm(place, { recursive: true, force: true });
    }
  });

  it('starts again if a part was damaged during the interruption', async () => {
    const place = join(directory, 'damaged');
    const world = backupWorld(source.db, openDirectory(place));
    const checkpoint = await interrupt(4, (options) => createBackup(world, options));
    const [part] = await readdir(join(place, 'parts'));
    await writeFile(join(place, 'parts', part), flipped(await readFile(join(place, 'parts', part)), 30));
    const warnings: string[] = [];
    const backup = await createBackup(world, { checkpoint, onWarning: (text) => void warnings.push(text) });
    expect(warnings).toEqual([expect.stringMatching(`starts again: .*${part}`)]);
    expect(await verifyBackup(world)).toMatchObject({ problems: [], backup });
  });

  it('names the ways out if the target of an interrupted restore has got a unique index', async () => {
    const { db } = source;
    const world = backupWorld(db, openDirectory(join(directory, 'unique')));
    await createBackup(world);
    await db.keyspaces.create('later');
    const part = { keyspace: 'users', to: 'later' };
    const checkpoint = await interrupt(1, (options) => restoreBackup(world, { ...options, part }));
    await db.indexes.create('later', 'by-i', ['i'], { unique: true });
    const refusal = { code: 'HF_CONFLICT', outcome: 'unknown', retryable: false };
    await expect(restoreBackup(world, { part, checkpoint })).rejects.toMatchObject(refusal);
    await db.indexes.delete('later', 'by-i');
    const { rows } = await restoreBackup(world, { part, checkpoint });
    expect(await rowsOf(db, 'later')).toHaveLength(rows);
    expect(await rowsOf(db, 'users')).toHaveLength(rows);
  });
});

/** Cancels a task at its n-th checkpoint. @returns its last checkpoint */
async function interrupt(n: number, task: (options: TaskOptions) => Promise<unknown>): Promise<Json> {
  const abort = new AbortController();
  const checkpoints: Json[] = [];
  const onCheckpoint = (reached: Json): void => {
    if (checkpoints.push(reached) === n) abort.abort();
  };
  await expect(task({ signal: abort.signal, onCheckpoint })).rejects.toMatchObject({ code: 'HF_CANCELLED' });
  return checkpoints.at(-1)!;
}

function flipped(bytes: Uint8Array, at: number): Uint8Array {
  // A slice of a buffer is a view of it.
  const copy = Uint8Array.from(bytes);
  copy[at] ^= 4;
  return copy;
}

/** Revisions follow the time. */
function msOf(revision: number): number {
  return Date.UTC(2026, 0, 1) + Math.floor(revision / 4096);
}

/** The next write has a revision of another millisecond. */
async function laterThan(revision: number): Promise<void> {
  while (Date.now() <= msOf(revision) + 1) await new Promise((resolve) => void setTimeout(resolve, 1));
}
