import {
  createBackup,
  DirectoryStore,
  type Json,
  type ObjectStore,
  restoreBackup,
  verifyBackup,
} from '@holdfast/backup';
import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { json } from '@holdfast/client';
import { concatBytes, decodeUtf8, type KeyspaceId, randomPick, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { checkFinalState, SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { leaderFrom, separate } from '@holdfast/sim/testing/range-leader';
import { META_RANGE } from '@holdfast/store';
import { encodeExportedVersions, OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const ROWS = 400;
const WAIT_MS_MAX = 200_000;

/** A simulated cluster in which a node loses its power while a task runs, and comes back. */
class World extends BackupCluster {
  /** @param afterMs when the node goes */
  async withPowerLoss<T>(work: Promise<T>, afterMs: number): Promise<T> {
    // Looked at below.
    work.catch(() => undefined);
    await this.pass(afterMs);
    const victim = randomPick(this.backups.random, this.servers);
    this.kill(victim, 'power');
    await this.pass(700);
    this.start(victim);
    return this.settle(work, WAIT_MS_MAX);
  }

  async rows(keyspace: string, revision?: number): Promise<readonly unknown[]> {
    const rows: unknown[] = [];
    const read = async (): Promise<void> => {
      const at = revision === undefined ? {} : { revision };
      for await (const row of this.client.keyspace(keyspace).scan(at)) {
        rows.push([row.key, row.value, row.revision]);
      }
    };
    await this.settle(read(), WAIT_MS_MAX);
    return rows;
  }
}

interface User {
  readonly mail: string;
}

async function uniqueIndex(world: World, keyspace: string): Promise<void> {
  await world.settle(world.client.indexes.create(keyspace, 'by-mail', ['mail'], { unique: true }));
  await indexReady(world, keyspace);
}

async function indexReady(world: World, keyspace: string): Promise<void> {
  const { indexes } = world.client;
  while ((await world.settle(indexes.describe(keyspace, 'by-mail'))).state !== 'ready') await world.pass(20);
}

describe('a backup', () => {
  it.each([1, 3, 6])(
    'shows one revision although nodes die, and makes equal replicas of it (seed %i)',
    FULL_SCALE_ONLY,
    async (seed) => {
      const objects = new DirectoryStore(new SimDisk({ seed }), '/backups');
      const source = new World(seed, objects);
      const { client } = source;
      await source.settle(client.keyspaces.create('users'));
      await source.settle(client.indexes.create('users', 'by-n', ['n']));
      const [things, users] = [client.keyspace('default'), client.keyspace('users')];
      for (let i = 0; i < ROWS; i += 10) {
        const some = Array.from({ length: 10 }, (_, j) => i + j);
        const thing = (n: number): Promise<unknown> =>
          things.set(`${'ackms'[n % 5]}-${n}`, { n, text: 'x'.repeat(n) });
        const user = (n: number): Promise<unknown> => users.set(`user-${n}`, { n: n % 10 });
        await source.settle(Promise.all(some.flatMap((n) => [thing(n), user(n)])));
      }
      const writing = Promise.allSettled(
        Array.from({ length: ROWS }, (_, i) => things.set(`moving-${i % 20}`, i, { deadlineMs: 20_000 })),
      );
      const backup = await source.withPowerLoss(createBackup(source.backups), seed);
      await source.settle(writing, WAIT_MS_MAX);
      await source.settle(Promise.all([things.delete('a-0'), users.set('user-1', 'changed')]));
      const increment = await source.withPowerLoss(
        createBackup(source.backups, { incremental: true }),
        2 * seed,
      );
      expect(increment.base).toBe(backup.id);
      expect((await source.settle(verifyBackup(source.backups))).problems).toEqual([]);

      const target = new World(seed + 100, objects);
      // Not before there are leaders: the clusters are different ones, and so are their clocks.
      await target.settle(target.client.ready(WAIT_MS_MAX));
      await target.withPowerLoss(restoreBackup(target.backups, { fromCluster: backup.identity }), 5 * seed);
      for (const keyspace of ['default', 'users']) {
        const expected = await source.rows(keyspace, increment.revision);
        expect(expected.length).toBeGreaterThanOrEqual(ROWS - 1);
        expect(await target.rows(keyspace)).toEqual(expected);
      }
      const { revision } = await target.settle(target.client.keyspace('default').set('a-0', 'new'));
      expect(revision).toBeGreaterThan(increment.revision);
      await target.settle(target.client.close());
      await checkFinalState(target);
    },
  );

  it('shows what a leader with a later clock has acknowledged before', async () => {
    const world = new World(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'), {
      leaders: 'spread',
    });
    const rows = world.client.keyspace('default');
    await world.settle(rows.set('s', 0));
    await world.pass(1000);
    const system = world.servers.find(({ node }) => node?.ranges.get(META_RANGE)?.isLeader === true);
    const leader = leaderFrom(world, 's');
    expect(leader.server).not.toBe(system);
    separate(world, system!, leader.server);
    const { time } = leader.node;
    time.observe(time.nowMs() + 200);
    const { revision } = await world.settle(rows.set('s', 1));
    const backup = await world.settle(createBackup(world.backups), WAIT_MS_MAX);
    expect(backup.revision).toBeGreaterThanOrEqual(revision);
  });

  it('keeps the old versions that it reads, and is a whole one when those since its base are gone', async () => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const world = new World(1, objects, { memtableBytes: 4 * 1024, retentionMs: 2000 });
    const rows = world.client.keyspace<string>('default');
    const fill = (value: string): Promise<unknown> =>
      world.settle(Promise.all(Array.from({ length: 60 }, (_, i) => rows.set(`k${i}`, value.repeat(40)))));
    await fill('old');
    let isWaiting = false;
    const making = createBackup(world.backups, {
      async onCheckpoint() {
        if (isWaiting) return;
        isWaiting = true;
        await new Promise<void>((resolve) => void world.backups.clock.schedule(20_000, resolve));
      },
    });
    await world.pass(3000);
    expect(isWaiting).toBe(true);
    for (const value of ['new', 'newer', 'newest']) await fill(value);
    const backup = await world.settle(making, WAIT_MS_MAX);
    await world.pass(10_000);
    await fill('last');
    expect(await world.settle(createBackup(world.backups, { incremental: true }))).toMatchObject({
      after: 0,
    });

    const target = new World(2, objects);
    await target.settle(target.client.ready(WAIT_MS_MAX));
    await target.settle(restoreBackup(target.backups, { backup: backup.id }), WAIT_MS_MAX);
    const values = (await target.rows('default')).map((row) => (row as readonly unknown[])[1]);
    expect(new Set(values)).toEqual(new Set(['old'.repeat(40)]));
  });

  it('says that it lacks later writes when it is continued after an interruption', async () => {
    const world = new World(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
    let checkpoint: Json = null;
    const onCheckpoint = (reached: Json): never => {
      checkpoint = reached;
      throw new Error('killed');
    };
    await expect(world.settle(createBackup(world.backups, { onCheckpoint }))).rejects.toThrow('killed');
    const warnings: string[] = [];
    const onWarning = (warning: string): void => void warnings.push(warning);
    await world.settle(createBackup(world.backups, { checkpoint, onWarning }), WAIT_MS_MAX);
    expect(warnings).toEqual([
      expect.stringContaining('complete backup was continued: it has no writes after'),
    ]);
  });

  it('begins anew after an interruption in which the nodes have dropped what it still had to read', async () => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const world = new World(1, objects, { memtableBytes: 4 * 1024, retentionMs: 2000 });
    const rows = world.client.keyspace<string>('default');
    await world.settle(rows.set('k', 'old'));
    let checkpoint: Json = null;
    const interrupted = createBackup(world.backups, {
      onCheckpoint(reached) {
        checkpoint = reached;
        throw new Error('killed');
      },
    });
    await expect(world.settle(interrupted)).rejects.toThrow('killed');
    await world.pass(10_000);
    await world.settle(rows.set('k', 'new'));
    const backup = await world.settle(createBackup(world.backups, { checkpoint }), WAIT_MS_MAX);
    const begun = checkpoint as unknown as { readonly backup: { readonly id: string } };
    expect(backup.id).not.toBe(begun.backup.id);
    expect((await world.settle(verifyBackup(world.backups))).backup.id).toBe(backup.id);
  });

  it('does not wait for a range that was merged with its neighbour', async () => {
    const world = new World(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
    const { client } = world;
    await world.settle(client.cluster.split('default', 'mango'));
    await world.settle(client.keyspace('default').set('melon', 1));
    const right = client.cluster.ranges().find(({ start }) => decodeUtf8(start.key) === 'mango');
    await world.settle(client.cluster.merge('default', 'mango'));
    const request = {
      kind: OpKind.exportRecords,
      keyspace: 0 as KeyspaceId,
      key: utf8(''),
      range: right?.id,
    };
    const value = encodeExportedVersions({ after: 0, below: 0 });
    await expect(world.settle(client.execute({ ...request, value }))).rejects.toMatchObject({
      code: 'HF_WRONG_RANGE',
    });
  });

  it('is not damaged by an earlier process that is still writing a part', async () => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const world = new World(1, objects);
    await world.settle(world.client.keyspace('default').set('k', 'v'));
    let nonce = 0;
    // As with a real one, the same rows are never encrypted to the same bytes.
    const cipher = {
      seal: (bytes: Uint8Array) => concatBytes([Uint8Array.of(nonce++), bytes]),
      open: (sealed: Uint8Array) => sealed.subarray(1),
      sign: () => 'signed',
    };
    const late = Promise.withResolvers<void>();
    const writing = Promise.withResolvers<void>();
    let hasWritten = false;
    const slow: ObjectStore = {
      async put(name, ...asked) {
        if (!name.startsWith('parts/')) return objects.put(name, ...asked);
        writing.resolve();
        await late.promise;
        await objects.put(name, ...asked);
        hasWritten = true;
      },
      get: (...asked) => objects.get(...asked),
      list: (...asked) => objects.list(...asked),
      delete: (name) => objects.delete(name),
    };
    const checkpoints: Json[] = [];
    const earlier = createBackup(
      { ...world.backups, cipher, objects: slow },
      {
        onCheckpoint(reached) {
          if (hasWritten) throw new Error('another process has the job');
          checkpoints.push(reached);
        },
      },
    );
    earlier.catch(() => undefined);
    await world.settle(writing.promise);
    const backups = { ...world.backups, cipher };
    await world.settle(createBackup(backups, { checkpoint: checkpoints[0] }), WAIT_MS_MAX);
    late.resolve();
    await expect(world.settle(earlier, WAIT_MS_MAX)).rejects.toThrow('another process');
    expect((await world.settle(verifyBackup(backups))).problems).toEqual([]);
  });

  it('begins anew when it goes on with another key, or without one', async () => {
    const world = new World(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
    await world.settle(world.client.keyspace('default').set('k', 'v'));
    const cipher = {
      seal: (bytes: Uint8Array) => concatBytes([Uint8Array.of(1), bytes]),
      open: (sealed: Uint8Array) => sealed.subarray(1),
      sign: () => 'signed',
    };
    let checkpoint: Json = null;
    const interrupted = createBackup(
      { ...world.backups, cipher },
      {
        onCheckpoint(reached) {
          checkpoint = reached;
          const { sections } = reached as unknown as {
            readonly sections: readonly { parts: readonly unknown[] }[];
          };
          if (sections.some(({ parts }) => parts.length > 0)) throw new Error('interrupted');
        },
      },
    );
    await expect(world.settle(interrupted, WAIT_MS_MAX)).rejects.toThrow('interrupted');
    await world.settle(createBackup(world.backups, { checkpoint }), WAIT_MS_MAX);
    expect((await world.settle(verifyBackup(world.backups))).problems).toEqual([]);
  });

  it('leaves no keyspace of another backup whose restore was interrupted', async () => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const source = new World(1, objects);
    await source.settle(source.client.keyspace('default').set('k', 'v'));
    const { id: backup } = await source.settle(createBackup(source.backups), WAIT_MS_MAX);
    await source.settle(source.client.keyspaces.create('later'));
    const later = await source.settle(createBackup(source.backups), WAIT_MS_MAX);

    const target = new World(2, objects);
    await target.settle(target.client.ready(WAIT_MS_MAX));
    let parts = 0;
    const failing: ObjectStore = {
      put: (...asked) => objects.put(...asked),
      async *get(name, ...asked) {
        if (name.startsWith('parts/') && ++parts === 2) throw new Error('out of reach');
        yield* objects.get(name, ...asked);
      },
      list: (...asked) => objects.list(...asked),
      delete: (name) => objects.delete(name),
    };
    const interrupted = restoreBackup({ ...target.backups, objects: failing }, { backup: later.id });
    await expect(target.settle(interrupted, WAIT_MS_MAX)).rejects.toThrow('out of reach');
    const names = async (): Promise<readonly string[]> =>
      (await target.settle(target.client.keyspaces.list())).map(({ name }) => name);
    expect(await names()).toEqual(['default', 'later']);
    await target.settle(restoreBackup(target.backups, { backup }), WAIT_MS_MAX);
    expect(await names()).toEqual(['default']);
  });

  it(
    'a part of it goes on where its restore was interrupted, however early that was',
    FULL_SCALE_ONLY,
    async () => {
      const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
      const world = new World(1, objects);
      const rows = world.client.keyspace<string>('default');
      // One in each range, and each more than one request.
      const keys = ['a', 'd', 'l', 't'];
      for (const key of keys) await world.settle(rows.set(key, key.repeat(150_000)));
      await world.settle(createBackup(world.backups), WAIT_MS_MAX);
      let parts = 0;
      const failing: ObjectStore = {
        put: (...asked) => objects.put(...asked),
        async *get(name, ...asked) {
          if (name.startsWith('parts/') && ++parts === 9) throw new Error('out of reach');
          yield* objects.get(name, ...asked);
        },
        list: (...asked) => objects.list(...asked),
        delete: (name) => objects.delete(name),
      };
      await world.settle(world.client.keyspaces.create('copy'));
      let checkpoint: Json | undefined;
      const options = {
        part: { keyspace: 'default', to: 'copy' },
        onCheckpoint: (reached: Json): void => void (checkpoint = reached),
      };
      const interrupted = restoreBackup({ ...world.backups, objects: failing }, options);
      await expect(world.settle(interrupted, WAIT_MS_MAX)).rejects.toThrow('out of reach');
      await world.pass(2000);
      expect((await world.rows('copy')).length).toBeGreaterThan(0);
      const other = { part: { keyspace: 'default', to: 'other' }, checkpoint };
      await expect(world.settle(restoreBackup(world.backups, other))).rejects.toThrow(
        'keyspace: {"keyspace":"default","to":"copy"}',
      );
      await world.settle(restoreBackup(world.backups, { ...options, checkpoint }), WAIT_MS_MAX);
      expect((await world.rows('copy')).map((row) => (row as readonly unknown[])[0])).toEqual(keys);
    },
  );

  it('restores rows of a unique index with their right to the values', async () => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const source = new World(1, objects);
    await source.settle(source.client.keyspaces.create('users'));
    await uniqueIndex(source, 'users');
    const users = source.client.keyspace('users', json<User>());
    const keys = ['ann', 'kim', 'zoe'];
    for (const key of keys) await source.settle(users.set(key, { mail: `${key}@x` }));
    const { id: backup } = await source.settle(createBackup(source.backups), WAIT_MS_MAX);

    const target = new World(2, objects);
    await target.settle(target.client.ready(WAIT_MS_MAX));
    await target.settle(restoreBackup(target.backups, { backup }), WAIT_MS_MAX);
    const copy = { part: { keyspace: 'users', to: 'copy' } };
    await source.settle(restoreBackup(source.backups, copy), WAIT_MS_MAX);
    for (const [world, keyspace] of [
      [target, 'users'],
      [source, 'copy'],
    ] as const) {
      await indexReady(world, keyspace);
      expect((await world.rows(keyspace)).length).toBe(keys.length);
      const restored = world.client.keyspace(keyspace, json<User>());
      await expect(world.settle(restored.set('bob', { mail: 'zoe@x' }))).rejects.toThrow(
        'HF_NOT_UNIQUE: index by-mail',
      );
      await world.settle(restored.delete('zoe'));
      await world.settle(restored.set('bob', { mail: 'zoe@x' }));
      const { missing, foreign } = await world.settle(world.client.indexes.verify(keyspace, 'by-mail'));
      expect({ missing, foreign }).toEqual({ missing: [], foreign: [] });
    }

    const again = { part: { keyspace: 'users' }, overwrite: true };
    await source.settle(users.set('ann', { mail: 'new@x' }));
    await source.settle(restoreBackup(source.backups, again), WAIT_MS_MAX);
    expect((await source.settle(users.get('ann')))?.value).toEqual({ mail: 'ann@x' });
    await source.settle(users.set('ann', { mail: 'new@x' }));
    await source.settle(users.set('bob', { mail: 'ann@x' }));
    await expect(source.settle(restoreBackup(source.backups, again), WAIT_MS_MAX)).rejects.toThrow(
      'HF_NOT_UNIQUE: index by-mail',
    );
  });

  it('brings API keys back only when asked to', async () => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const record = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: utf8('api-key/1') };
    const source = new World(1, objects);
    await source.settle(source.client.execute({ kind: OpKind.put, ...record, value: utf8('{}') }));
    const { id: backup } = await source.settle(createBackup(source.backups));
    for (const apiKeys of [false, true]) {
      const target = new World(2, objects);
      await target.settle(target.client.ready(WAIT_MS_MAX));
      await target.settle(restoreBackup(target.backups, { backup, apiKeys }), WAIT_MS_MAX);
      const { found } = await target.settle(target.client.execute({ kind: OpKind.get, ...record }));
      expect(found).toBe(apiKeys);
    }
  });
});
