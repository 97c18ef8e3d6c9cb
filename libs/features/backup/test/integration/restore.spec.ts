import {
  createBackup,
  DirectoryStore,
  type Json,
  restoreBackup,
  type RestoreBackupOptions,
  verifyBackup,
} from '@holdfast/backup';
import { endedKeyspaceKey, SYSTEM_KEYSPACE_ID, WEBHOOK_CHANGES_KEY, WEBHOOK_PREFIX } from '@holdfast/catalog';
import { HoldfastError } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { decodeUtf8, type KeyspaceId, Prng, sleep, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { OpKind, readRestoreRequest } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { readRows } from '../../testing/generated-keyspaces.ts';

const WAIT_MS_MAX = 600_000;

/** A cluster whose whole test is one task in simulated time. */
class World extends BackupCluster {
  constructor(seed = 1, objects = new DirectoryStore(new SimDisk({ seed }), '/backups')) {
    super(seed, objects);
    this.objects = objects;
  }

  readonly objects: DirectoryStore;

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.settle(this.client.ready(WAIT_MS_MAX).then(work), WAIT_MS_MAX);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.backups.clock.schedule(ms, resolve));
  }

  async values(name: string): Promise<Record<string, unknown>> {
    return Object.fromEntries((await readRows(this.client, name)).map(([{ key, value }]) => [key, value]));
  }
}

async function createUsers(client: DirectClient, count: number): Promise<void> {
  await client.keyspaces.create('users');
  await client
    .keyspace('users')
    .setMany(Array.from({ length: count }, (_, i) => [`u${i}`, { mail: `${i}@x` }]));
  await client.cluster.split('users', 'u5');
  await client.indexes.create('users', 'by-mail', ['mail'], { unique: true });
  while ((await client.indexes.describe('users', 'by-mail')).state !== 'ready');
}

function codeOf(error: unknown): string {
  if (error instanceof HoldfastError) return error.code;
  throw error;
}

const YEARLY = { cron: '@yearly', body: '{}' };

describe('a restore into a new cluster', () => {
  it('accepts no duplicate of a unique value at any moment', FULL_SCALE_ONLY, async () => {
    const source = new World();
    const { id: backup } = await source.run(() =>
      createUsers(source.client, 100).then(() => createBackup(source.backups)),
    );
    const target = new World(2, source.objects);
    await target.run(async () => {
      const restoring = restoreBackup(target.backups, { backup });
      let code: string | undefined;
      while (code !== 'HF_NOT_UNIQUE') {
        await target.sleep(2);
        code = await target.client
          .keyspace('users')
          .set('a', { mail: '99@x' })
          .then(() => 'accepted', codeOf);
        expect(code).not.toBe('accepted');
      }
      await restoring;
      expect(await target.client.indexes.describe('users', 'by-mail')).toMatchObject({ state: 'ready' });
    });
  });

  it(
    'keeps the times at which keyspaces were deleted, on which the grants of JWTs depend',
    FULL_SCALE_ONLY,
    async () => {
      const readEnd = async ({ client }: World): Promise<string | undefined> => {
        const get = {
          kind: OpKind.get,
          keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId,
          key: endedKeyspaceKey('reused'),
        };
        return decodeUtf8((await client.execute(get)).value);
      };
      const source = new World();
      const { id: backup } = await source.run(async () => {
        await source.client.keyspaces.create('reused');
        await source.client.keyspaces.delete('reused');
        await source.client.keyspaces.create('reused');
        await source.client.keyspace('reused').set('a', 1);
        return createBackup(source.backups);
      });
      const target = new World(2, source.objects);
      await target.run(() => restoreBackup(target.backups, { backup }));
      const end = await source.run(() => readEnd(source));
      expect([await target.run(() => readEnd(target)), end]).toEqual([
        end,
        expect.stringContaining('endedMs'),
      ]);
      expect(await target.run(() => target.values('reused'))).toEqual({ a: 1 });
    },
  );

  it.each([true, false])(
    'restores webhooks only together with the API keys: %s',
    FULL_SCALE_ONLY,
    async (apiKeys) => {
      const keyspace = SYSTEM_KEYSPACE_ID as KeyspaceId;
      const keys = [`${WEBHOOK_PREFIX}_coordination-1/jobs`, WEBHOOK_CHANGES_KEY].map((key) => utf8(key));
      const source = new World();
      const { id: backup } = await source.run(async () => {
        for (const key of keys)
          await source.client.execute({ kind: OpKind.put, keyspace, key, value: utf8('{}') });
        return createBackup(source.backups);
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        const warnings: string[] = [];
        await restoreBackup(target.backups, {
          backup,
          apiKeys,
          onWarning: (warning) => warnings.push(warning),
        });
        for (const key of keys)
          expect((await target.client.execute({ kind: OpKind.get, keyspace, key })).found).toBe(apiKeys);
        expect(warnings).toEqual(apiKeys ? [] : [expect.stringContaining('webhooks')]);
      });
    },
  );

  it.each([undefined, '{"retention_days":7}'])(
    'restores the settings of the audit log, unless the new cluster has its own: %s',
    async (own) => {
      const settings = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: utf8('audit/settings') };
      const backedUp = '{"retention_days":3650,"data_access":{"default":"all"}}';
      const source = new World();
      const { id: backup } = await source.run(async () => {
        await source.client.execute({ kind: OpKind.put, ...settings, value: utf8(backedUp) });
        return createBackup(source.backups);
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        if (own !== undefined)
          await target.client.execute({ kind: OpKind.put, ...settings, value: utf8(own) });
        await restoreBackup(target.backups, { backup });
        const { value } = await target.client.execute({ kind: OpKind.get, ...settings });
        expect(decodeUtf8(value)).toBe(own ?? backedUp);
      });
    },
  );

  it(
    'succeeds when the backup was made while the rebuild of a unique index was failing',
    FULL_SCALE_ONLY,
    async () => {
      const source = new World();
      const { id: backup } = await source.run(async () => {
        const { client } = source;
        for (const key of ['a', 'b']) await client.keyspace('default').set(key, { mail: 'same' });
        await client.indexes.create('default', 'by-mail', ['mail'], { unique: true });
        await client.indexes.rebuild('default', 'by-mail');
        return createBackup(source.backups);
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        const warnings: string[] = [];
        const onWarning = (warning: string): void => void warnings.push(warning);
        await restoreBackup(target.backups, { backup, apiKeys: true, onWarning });
        expect(warnings).toEqual([expect.stringContaining('not in force: index by-mail')]);
        expect(await target.client.keyspace('default').get('b')).toMatchObject({ value: { mail: 'same' } });
        expect(await target.client.indexes.describe('default', 'by-mail')).toMatchObject({ state: 'failed' });
        // Neither the backup of this cluster nor a replacement of the keyspace loses the failed index.
        const { id } = await createBackup(target.backups);
        const [keyspace, failed] = ['default', [{ name: 'by-mail', state: 'failed' }]];
        await restoreBackup(target.backups, { backup: id, part: { keyspace, to: 'copy' }, onWarning });
        expect(await target.client.indexes.list('copy')).toMatchObject(failed);
        await restoreBackup(target.backups, {
          backup: id,
          part: { keyspace },
          rollback: true,
          onWarning,
        });
        expect(await target.client.indexes.list(keyspace)).toMatchObject(failed);
        await verifyBackup(target.backups, { backup: id, depth: 'restored', onWarning });
        const named = warnings.map((warning) => /of the keyspace (\S+)/.exec(warning)?.[1]);
        expect(named).toEqual([keyspace, 'copy', keyspace, keyspace]);
      });
    },
  );

  /**
   * Runs a restore whose process is suspended before it sends the first operation that `isLast` accepts, or to its end.
   *
   * @returns a function that lets it continue and returns its outcome; undefined if it was not suspended
   */
  async function interrupt(
    target: World,
    backup: string,
    isLast: (operation: Parameters<DirectClient['execute']>[0]) => boolean,
  ): Promise<(() => Promise<string>) | undefined> {
    const client = target.connect(2);
    const execute = client.execute.bind(client);
    const [suspended, continued] = [Promise.withResolvers<true>(), Promise.withResolvers<void>()];
    let isSuspended = false;
    Object.defineProperty(client, 'execute', {
      value: async (...[operation, signal]: Parameters<DirectClient['execute']>) => {
        if ((isSuspended ||= isLast(operation))) await (suspended.resolve(true), continued.promise);
        return execute(operation, signal);
      },
    });
    await client.ready();
    const restoring = restoreBackup({ ...target.backups, client, random: new Prng(7) }, { backup });
    const outcome = restoring.then(() => 'restored', codeOf);
    if ((await Promise.race([suspended.promise, outcome])) !== true) return undefined;
    return () => (continued.resolve(), outcome);
  }

  it.each(['after the end of', 'in the middle of'])(
    'changes nothing when it was suspended at any request, and continues %s a later one',
    FULL_SCALE_ONLY,
    async (when) => {
      const source = new World();
      const [older, newer] = await source.run(async () => {
        const { client } = source;
        await client.keyspace('default').set('gone', 1);
        await client.keyspaces.create('old');
        await client.indexes.create('default', 'by-age', ['age']);
        const first = await createBackup(source.backups);
        await client.keyspace('default').delete('gone');
        await client.keyspaces.delete('old');
        await client.indexes.delete('default', 'by-age');
        await client.keyspace('default').set('a', 1);
        return [first.id, (await createBackup(source.backups)).id];
      });
      let isTakenOver = true;
      for (let at = 1; isTakenOver; at++) {
        const target = new World(2, source.objects);
        await target.run(async () => {
          const { client } = target;
          let requests = 0;
          const resume = (await interrupt(target, older, () => ++requests === at))!;
          const onCheckpoint = when === 'in the middle of' ? async () => void (await resume()) : undefined;
          const outcome = await restoreBackup(target.backups, { backup: newer, onCheckpoint }).catch(String);
          isTakenOver = !(typeof outcome === 'string' && outcome.includes('has written all rows'));
          if (!isTakenOver) return;
          // One that was suspended before its first change can become the later one.
          if (typeof outcome === 'string') {
            expect([await resume(), await target.values('default')]).toEqual(['restored', { gone: 1 }]);
            return;
          }
          await client.keyspaces.create('orders');
          await client.keyspace('orders').set('o', 1);
          expect(await resume()).toBe('HF_CONFLICT');
          expect((await client.keyspaces.list()).map(({ name }) => name)).toEqual(['default', 'orders']);
          expect(await client.indexes.list('default')).toEqual([]);
          expect([await target.values('default'), await target.values('orders')]).toEqual([
            { a: 1 },
            { o: 1 },
          ]);
          await client.keyspace('default').set('b', 2);
        });
      }
    },
  );

  it('does not take over when an id would get another name', FULL_SCALE_ONLY, async () => {
    const objects = new World().objects;
    const backups: string[] = [];
    for (const [seed, name] of ['logs', 'users'].entries()) {
      const source = new World(seed + 3, objects);
      await source.run(async () => {
        await source.client.keyspaces.create(name);
        await source.client.keyspace(name).set('a', 1);
        backups.push((await createBackup(source.backups)).id);
      });
    }
    const target = new World(2, objects);
    await target.run(async () => {
      await interrupt(target, backups[0], ({ kind }) => kind === OpKind.restoreRows);
      const other = restoreBackup(target.backups, { backup: backups[1] });
      await expect(other).rejects.toThrow('needs the id that the keyspace logs has');
    });
  });

  it.each([true, false])(
    'replaces the schedules of jobs, which keep their owners (API keys: %s)',
    async (apiKeys) => {
      const source = new World();
      const { id: backup } = await source.run(async () => {
        const job = (id: string) => ({
          id,
          kind: 'statement',
          parameters: { query: 'DELETE FROM a WHERE TRUE' },
        });
        for (const [key, value] of Object.entries({
          'api-key/ab': {},
          ...Object.fromEntries(['1', '2', '3'].map((id) => [`job/${id}`, job(id)])),
          'job/4': { ...job('4'), endedAtMs: 1 },
          'job/5': { ...job('5'), endedAtMs: 1 },
          'job-checkpoint/2': { next: 'azUwMA', changed: 500 },
          'job-checkpoint/4': { next: 'azUwMA', changed: 500 },
          'job-checkpoint/3': { next: null },
        }))
          await source.client.execute({
            kind: OpKind.put,
            keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId,
            key: utf8(key),
            value: utf8(JSON.stringify(value)),
          });
        for (const id of ['ab', 'root'])
          await source.client.jobSchedules.put(`of-${id}`, YEARLY, { id, tenant: 'a' });
        return createBackup(source.backups);
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        await target.client.jobSchedules.put('installed', YEARLY, { id: 'root', tenant: 'root' });
        const { attention } = await restoreBackup(target.backups, { backup, apiKeys });
        await sleep(target.backups.clock, 5000);
        expect(await target.client.jobSchedules.list()).toMatchObject([
          { name: 'of-ab', owner: { id: 'ab' }, failure: apiKeys ? undefined : 'its API key does not exist' },
          { name: 'of-root', failure: undefined },
        ]);
        expect(attention.filter(({ kind }) => kind === 'job').map(({ command }) => command)).toEqual([
          'holdfast job retry 1',
          'holdfast job retry 2',
          '# holdfast job retry 4',
        ]);
        expect(attention.some(({ command }) => command.includes('holdfast job schedule set of-ab'))).toBe(
          !apiKeys,
        );
      });
    },
  );

  it(
    'does not bring back a record that was removed after its end, when it is resumed',
    FULL_SCALE_ONLY,
    async () => {
      const source = new World();
      const apiKey = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: utf8('api-key/ab') };
      const { id: backup } = await source.run(async () => {
        await source.client.execute({ kind: OpKind.put, ...apiKey, value: utf8('{}') });
        await source.client.keyspace('default').set('k', 1);
        return createBackup(source.backups);
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        let checkpoint: Json | undefined;
        await restoreBackup(target.backups, {
          backup,
          apiKeys: true,
          onCheckpoint: async (last) => void (checkpoint = last),
        });
        await target.client.execute({ kind: OpKind.delete, ...apiKey });
        expect(await restoreBackup(target.backups, { checkpoint, apiKeys: true })).toMatchObject({ rows: 1 });
        expect((await target.client.execute({ kind: OpKind.get, ...apiKey })).found).toBe(false);
      });
    },
  );

  it('loses no write of a client that knows an earlier id of its keyspace', FULL_SCALE_ONLY, async () => {
    const source = new World();
    const { id: backup } = await source.run(async () => {
      await createBackup(source.backups);
      await restoreBackup(source.backups, { part: { keyspace: 'default' }, rollback: true });
      return createBackup(source.backups);
    });
    const target = new World(2, source.objects);
    await target.run(async () => {
      const { id } = (await target.client.keyspaces.describe('default'))!;
      await restoreBackup(target.backups, { backup });
      const put = { kind: OpKind.put, keyspace: id as KeyspaceId, key: utf8('a'), value: utf8('1') };
      await expect(target.client.execute(put)).rejects.toThrow('HF_KEYSPACE_NOT_FOUND');
      await target.client.keyspace('default').set('b', 2);
      expect(await target.values('default')).toEqual({ b: 2 });
    });
  });

  it('keeps nothing of another backup whose restore was interrupted', FULL_SCALE_ONLY, async () => {
    const source = new World();
    const [older, newer] = await source.run(async () => {
      const { client } = source;
      await client.keyspace('default').set('a', { mail: 'a@x', age: 1 });
      await client.indexes.create('default', 'by-age', ['age']);
      const first = await createBackup(source.backups);
      await client.indexes.delete('default', 'by-age');
      await client.indexes.create('default', 'by-mail', ['mail'], { unique: true });
      await createUsers(client, 3);
      return [first.id, (await createBackup(source.backups)).id];
    });
    const target = new World(2, source.objects);
    await target.run(async () => {
      const { client } = target;
      await interrupt(target, newer, ({ kind }) => kind === OpKind.restoreRows);
      await restoreBackup(target.backups, { backup: older });
      expect(await client.keyspaces.list()).toMatchObject([{ name: 'default' }]);
      expect(await client.indexes.list('default')).toMatchObject([{ name: 'by-age', state: 'ready' }]);
      await client.keyspace('default').set('b', { mail: 'a@x' });
      expect(await client.indexes.verify('default', 'by-age')).toMatchObject({ missing: [], foreign: [] });
      // These get the ids that the other backup has used.
      await createUsers(client, 3);
      await expect(client.keyspace('users').set('x', { mail: '1@x' })).rejects.toThrow('HF_NOT_UNIQUE');
    });
  });

  it(
    'is completed, and clears nothing, when it is repeated after some ranges have opened',
    FULL_SCALE_ONLY,
    async () => {
      const source = new World();
      const [other, backup] = await source.run(async () => {
        const first = await createBackup(source.backups);
        await createUsers(source.client, 10);
        return [first.id, (await createBackup(source.backups)).id];
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        const { client } = target;
        let ends = 0;
        const isEnd = (value: Uint8Array | undefined) => readRestoreRequest(value!).step === 'end';
        await interrupt(
          target,
          backup,
          ({ kind, value }) => kind === OpKind.restoreStep && isEnd(value) && ++ends === 2,
        );
        await client.keyspace('default').set('a', 'acknowledged');
        await expect(client.indexes.delete('users', 'by-mail')).rejects.toThrow('is being restored');
        await expect(restoreBackup(target.backups, { backup: other })).rejects.toThrow(
          'has written all rows',
        );
        await restoreBackup(target.backups, { backup });
        expect(await target.values('default')).toEqual({ a: 'acknowledged' });
        await client.keyspace('users').set('new', { mail: 'new@x' });
        await expect(client.keyspace('users').set('x', { mail: '1@x' })).rejects.toThrow('HF_NOT_UNIQUE');
      });
    },
  );

  it(
    'brings the schedules back, and keyspaces whose ids a drill has used there',
    FULL_SCALE_ONLY,
    async () => {
      const source = new World();
      const { id: backup } = await source.run(async () => {
        await source.client.jobSchedules.put('nightly', YEARLY, { id: 'root', tenant: 'root' });
        await createUsers(source.client, 1);
        return createBackup(source.backups);
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        await verifyBackup(target.backups, { backup, depth: 'restored' });
        await restoreBackup(target.backups, { backup });
        expect(await target.client.jobSchedules.get('nightly')).toMatchObject(YEARLY);
        await target.client.keyspace('users').set('u1', { mail: 'new@x' });
        expect(await target.values('users')).toEqual({ u0: { mail: '0@x' }, u1: { mail: 'new@x' } });
      });
    },
  );
});

describe('a complete restore with a leaderless keyspace', () => {
  const LEADERLESS = { replication: { mode: 'leaderless', write: 2, read: 2 } } as const;

  async function createTarget(): Promise<{ readonly target: World; readonly backup: string }> {
    const source = new World();
    const { id: backup } = await source.run(async () => {
      await source.client.keyspaces.create('carts', LEADERLESS);
      await source.client.keyspace('carts').set('k', 'old');
      return createBackup(source.backups);
    });
    return { target: new World(2, source.objects), backup };
  }

  it.each([
    ['reads of the restore record', OpKind.get],
    ['writes of rows', OpKind.put],
  ])('fails when it stalls in its %s until another one has ended', FULL_SCALE_ONLY, async (_, kind) => {
    const { target, backup } = await createTarget();
    await target.run(async () => {
      const client = target.connect(2);
      const execute = client.execute.bind(client);
      const [stalled, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const isDescribed = async () => (await target.client.keyspaces.describe('carts')) !== undefined;
      Object.defineProperty(client, 'execute', {
        value: async (...[operation, signal]: Parameters<DirectClient['execute']>) => {
          const isRow = operation.keyspace !== SYSTEM_KEYSPACE_ID;
          if (operation.kind === kind && isRow === (kind === OpKind.put) && (await isDescribed())) {
            stalled.resolve();
            await resumed.promise;
          }
          return execute(operation, signal);
        },
      });
      await client.ready();
      const first = restoreBackup({ ...target.backups, client }, { backup });
      await stalled.promise;
      await expect(createBackup(target.backups)).rejects.toThrow('is not complete');
      await expect(target.client.keyspaces.create('other')).rejects.toThrow('is being restored');
      await expect(target.client.indexes.create('default', 'a', ['a'])).rejects.toThrow('is being restored');
      await expect(target.client.keyspaces.delete('carts')).rejects.toThrow('is being restored');
      await restoreBackup({ ...target.backups, random: new Prng(9) }, { backup });
      await target.client.keyspace('carts').set('k', 'new');
      resumed.resolve();
      await expect(first).rejects.toThrow('another restore');
      expect(await target.values('carts')).toEqual({ k: 'new' });
    });
  });

  it('fails when another one has ended after its last row', FULL_SCALE_ONLY, async () => {
    const { target, backup } = await createTarget();
    await target.run(async () => {
      const onCheckpoint = async () => void (await restoreBackup(target.backups, { backup }));
      await expect(restoreBackup(target.backups, { backup, onCheckpoint })).rejects.toThrow(
        'another restore',
      );
    });
  });

  it('is refused by a cluster that has used the id, whose replicas would hide the rows', async () => {
    const { target, backup } = await createTarget();
    await target.run(async () => {
      await target.client.keyspaces.create('trial', LEADERLESS);
      await target.client.keyspace('trial').set('k', 1);
      await target.client.keyspaces.delete('trial');
      await expect(restoreBackup(target.backups, { backup })).rejects.toThrow('has used before');
      await target.client.keyspace('default').set('k', 1);
    });
  });
});

describe('a restore that is resumed after it has taken effect', () => {
  async function restore(world: World, options: RestoreBackupOptions): Promise<() => Promise<unknown>> {
    let checkpoint: Json | undefined;
    await restoreBackup(world.backups, {
      ...options,
      onCheckpoint: async (saved) => void (checkpoint = saved),
    });
    return () => restoreBackup(world.backups, { ...options, checkpoint });
  }

  it.each([
    ['half an hour', 1_800_000, { b: 'new', c: 'old' }],
    ['two hours', 7_200_000, 'HF_CONFLICT'],
  ])('does not bring back a row that was deleted after its interruption, %s ago', async (_, ms, expected) => {
    const world = new World();
    await world.run(async () => {
      const keys = world.client.keyspace('default');
      await keys.setMany(['a', 'b', 'c'].map((key) => [key, 'old']));
      await createBackup(world.backups);
      await keys.deleteRange({ prefix: '' });
    });
    const options = { part: { keyspace: 'default' } };
    let checkpoint: Json | undefined;
    await world.run(async () => {
      // The rows are written, but the process ends before it knows that.
      const execute = world.client.execute.bind(world.client);
      world.client.execute = async (operation, ...rest) => {
        const result = await execute(operation, ...rest);
        if (operation.kind === OpKind.restoreRows) throw new Error('killed');
        return result;
      };
      const onCheckpoint = async (saved) => void (checkpoint = saved);
      await expect(restoreBackup(world.backups, { ...options, onCheckpoint })).rejects.toThrow('killed');
      world.client.execute = execute;
      await world.client.keyspace('default').atomic().delete('a').set('b', 'new').commit();
    });
    await world.pass(ms);
    await world.run(async () => {
      const resumed = restoreBackup(world.backups, { ...options, checkpoint });
      expect(await resumed.then(() => world.values('default'), codeOf)).toEqual(expected);
    });
  });

  it('does not add a row again that a client has deleted', async () => {
    const world = new World();
    await world.run(async () => {
      const keys = world.client.keyspace('default');
      await keys.set('k', 'old');
      await createBackup(world.backups);
      await keys.delete('k');
      const resume = await restore(world, { part: { keyspace: 'default' } });
      await keys.delete('k');
      expect(await resume()).toMatchObject({ rows: 1 });
      expect(await world.values('default')).toEqual({});
    });
  });

  it.each<RestoreBackupOptions>([
    { rollback: false, overwrite: true },
    { rollback: undefined },
    { part: { keyspace: 'default', prefix: 'a' } },
    { apiKeys: true },
    { backup: 'another' },
    { fromCluster: 'another' },
    { atMs: 1 },
    { agoMs: 1 },
  ])('is refused with other options: %j', async (other) => {
    const world = new World();
    await world.run(async () => {
      await createBackup(world.backups);
      let checkpoint: Json | undefined;
      const options = { part: { keyspace: 'default' }, rollback: true };
      await restoreBackup(world.backups, { ...options, onCheckpoint: (saved) => void (checkpoint = saved) });
      await expect(restoreBackup(world.backups, { ...options, ...other, checkpoint })).rejects.toThrow(
        'had other options',
      );
    });
  });

  it('does not roll back a keyspace that another restore has replaced', FULL_SCALE_ONLY, async () => {
    const world = new World();
    await world.run(async () => {
      await world.client.keyspaces.create('users');
      await createBackup(world.backups);
      const rollback = { part: { keyspace: 'users' }, rollback: true };
      const resume = await restore(world, rollback);
      await restoreBackup(world.backups, rollback);
      await world.client.keyspace('users').set('k', 'new');
      await expect(resume()).rejects.toThrow('has been replaced');
      expect(await world.values('users')).toEqual({ k: 'new' });
    });
  });
});

it(
  'a restore whose staging keyspace is gone says that it starts again, and counts each row once',
  FULL_SCALE_ONLY,
  async () => {
    const world = new World();
    await world.run(async () => {
      await world.client.keyspace('default').set('k', 1);
      await createBackup(world.backups);
      const part = { keyspace: 'default', to: 'copy' };
      let checkpoint: Json | undefined;
      const onCheckpoint = (saved: Json): never => {
        checkpoint = saved;
        throw new Error('interrupted');
      };
      await expect(restoreBackup(world.backups, { part, onCheckpoint })).rejects.toThrow('interrupted');
      const warnings: string[] = [];
      const onWarning = (warning: string): void => void warnings.push(warning);
      expect(await restoreBackup(world.backups, { part, checkpoint, onWarning })).toMatchObject({ rows: 1 });
      expect(warnings).toEqual([expect.stringContaining('starts again')]);
    });
  },
);

describe('overwriting a keyspace', () => {
  it('row by row has an unknown outcome when a later row is refused', async () => {
    const world = new World();
    await world.run(async () => {
      const { client } = world;
      await client.keyspaces.create('carts', { replication: { mode: 'leaderless' } });
      for (const key of ['a', 'b']) await client.keyspace('carts').set(key, 1, { consistency: 'all' });
      await createBackup(world.backups);
      const execute = client.execute.bind(client);
      Object.defineProperty(client, 'execute', {
        value: (...[operation, signal]: Parameters<DirectClient['execute']>) =>
          operation.kind === OpKind.put && operation.key.length === 1 && operation.key[0] === 0x62
            ? Promise.reject(new HoldfastError('HF_FORBIDDEN'))
            : execute(operation, signal),
      });
      const restoring = restoreBackup(world.backups, { part: { keyspace: 'carts' }, overwrite: true });
      await expect(restoring).rejects.toMatchObject({ code: 'HF_FORBIDDEN', outcome: 'unknown' });
    });
  });

  it('with a single write is not repeated by a later attempt', async () => {
    const world = new World();
    await world.run(async () => {
      const keys = world.client.keyspace('default');
      await keys.set('k', 'old');
      await createBackup(world.backups);
      await keys.set('k', 'wrong');
      let checkpoint: Json | undefined;
      const options = { part: { keyspace: 'default' }, overwrite: true };
      await restoreBackup(world.backups, {
        ...options,
        onCheckpoint: async (saved) => void (checkpoint = saved),
      });
      expect(await world.values('default')).toEqual({ k: 'old' });
      await keys.set('k', 'new');
      await world.client.cluster.split('default', 'j');
      expect(await restoreBackup(world.backups, { ...options, checkpoint })).toMatchObject({ rows: 1 });
      expect(await world.values('default')).toEqual({ k: 'new' });
    });
  });

  it(
    'restores unique values that have moved, and loses no write that was acknowledged meanwhile',
    FULL_SCALE_ONLY,
    async () => {
      const world = new World();
      await world.run(async () => {
        await createUsers(world.client, 20);
        const expected = await world.values('users');
        const { revision } = await createBackup(world.backups);
        const users = world.connect(2).keyspace('users');
        await users.set('u1', { mail: 'other@x' });
        await users.set('u9', { mail: '1@x' });
        const state = { isOver: false };
        const writer = async (prefix: string): Promise<void> => {
          for (let i = 0; !state.isOver; i++) {
            const [key, value] = [`${prefix}${i % 5}`, { mail: `${prefix}${i}@y` }];
            try {
              await (i % 3 === 2 ? users.delete(key) : users.set(key, value));
              if (i % 3 === 2) delete expected[key];
              else expected[key] = value;
            } catch (error) {
              expect(error).toMatchObject({ outcome: 'not_applied' });
            }
            await world.sleep(1);
          }
        };
        const changeRanges = async ({ cluster }: DirectClient): Promise<void> => {
          while (!state.isOver) {
            await cluster.split('users', 'y').catch(codeOf);
            await cluster.merge('users', 'y').catch(codeOf);
            await world.sleep(1);
          }
        };
        const writing = Promise.all([writer('a'), writer('z'), changeRanges(world.connect(3))]);
        await restoreBackup(world.backups, { part: { keyspace: 'users' }, overwrite: true });
        state.isOver = true;
        await writing;
        expect(await world.values('users')).toEqual(expected);
        // The staging keyspace had other rows then.
        await expect(world.client.keyspace('users').get('u1', { revision })).rejects.toMatchObject({
          code: 'HF_COMPACTED',
        });
      });
    },
  );

  it('names the rows and changes nothing when a later row has a restored value; a rollback removes that row', async () => {
    const world = new World();
    await world.run(async () => {
      await createUsers(world.client, 8);
      const saved = await world.values('users');
      await createBackup(world.backups);
      const users = world.client.keyspace('users');
      await users.delete('u7');
      await users.set('later', { mail: '7@x' });
      const before = await readRows(world.client, 'users');
      const part = { keyspace: 'users' };
      await expect(restoreBackup(world.backups, { part, overwrite: true })).rejects.toThrow(
        /"later" and "u7"|"u7" and "later"/,
      );
      expect(await readRows(world.client, 'users')).toEqual(before);
      await users.delete('u0');
      await restoreBackup(world.backups, { part, rollback: true });
      expect(await world.values('users')).toEqual(saved);
    });
  });

  it(
    'refuses writes during a stall until it is aborted, and does not switch afterwards',
    FULL_SCALE_ONLY,
    async () => {
      const world = new World();
      await world.run(async () => {
        await createUsers(world.client, 8);
        await createBackup(world.backups);
        const { client, clock } = world.backups;
        let isStalled = false;
        const stalling: typeof clock = {
          wallMs: () => clock.wallMs(),
          monotonicMs: () => clock.monotonicMs(),
          defer: (task) => clock.defer(task),
          schedule: (ms, task) => clock.schedule(ms, () => (isStalled ? undefined : task())),
        };
        const publish = client.keyspaceAdmin.publish.bind(client.keyspaceAdmin);
        client.keyspaceAdmin.publish = async (...given) => {
          isStalled = true;
          await world.client.keyspaceAdmin.abortStalledRestores();
          await world.sleep(100_000);
          const write = () => world.client.keyspace('users').set('late', { mail: 'late@x' });
          await expect(write()).rejects.toMatchObject({ code: 'HF_CONFLICT' });
          await world.client.keyspaceAdmin.abortStalledRestores();
          await world.client.keyspaces.purge(given[0].name);
          await write();
          isStalled = false;
          return publish(...given);
        };
        const options = { part: { keyspace: 'users' }, overwrite: true };
        const restoring = restoreBackup({ ...world.backups, clock: stalling }, options);
        await expect(restoring).rejects.toMatchObject({ code: 'HF_CONFLICT' });
        expect(await world.values('users')).toHaveProperty('late');
      });
    },
  );

  it('is completed by another client when its process dies during the switch', FULL_SCALE_ONLY, async () => {
    const world = new World();
    await world.run(async () => {
      const { client } = world;
      await client.keyspaces.create('docs');
      await client.keyspace('docs').set('k', 'saved');
      await createBackup(world.backups);
      await client.keyspace('docs').set('k', 'later');
      const dying = world.connect(2);
      const staged = await dying.keyspaceAdmin.stage('staged', {}, 'restore');
      await dying.keyspace('staged').set('k', 'saved');
      const publishing = dying.keyspaceAdmin.publish(
        staged,
        'docs',
        (await client.keyspaces.describe('docs'))?.id,
      );
      publishing.catch(() => undefined);
      while ((await client.keyspaces.describe('docs'))?.state === 'active');
      await dying.close();
      await expect(client.keyspaces.delete('staged')).rejects.toMatchObject({ code: 'HF_CONFLICT' });
      const { id: backup } = await createBackup(world.backups, { incremental: true });
      await client.keyspaces.purge('docs');
      await restoreBackup(world.backups, { backup, part: { keyspace: 'docs', to: 'copy' } });
      for (const name of ['docs', 'copy']) expect(await world.values(name)).toEqual({ k: 'saved' });
    });
  });
});

it('restores a key whose replicas have merged more concurrent values than a client may write', async () => {
  const world = new World();
  await world.run(async () => {
    const { client, backups } = world;
    await client.keyspaces.create('lists', { replication: { mode: 'leaderless', values: 'concurrent' } });
    await client.keyspace('lists').set('k', 0, { consistency: 'all' });
    // Each client reaches one replica, and the replicas do not reach each other.
    world.network.partition(...world.serverHosts.map((host, i) => [host, `10.0.1.${2 + i}`]));
    for (const i of [0, 1, 2]) {
      const lists = world.connect(2 + i).keyspace('lists');
      for (let n = 1; n <= 10; n++) await lists.set('k', 10 * i + n, { deadlineMs: 30_000 });
    }
    world.network.healAll();
    await world.sleep(10_000);
    await createBackup(backups);
    await restoreBackup(backups, { part: { keyspace: 'lists', to: 'copy' } });
    expect(await readRows(client, 'copy')).toHaveLength(31);
  });
});

it(
  'a write fence stays through splits and merges until its owner is deleted, and cannot be set again',
  FULL_SCALE_ONLY,
  async () => {
    const world = new World();
    await world.run(async () => {
      const { keyspaceAdmin: keyspaces, cluster } = world.client;
      const staged = await keyspaces.stage('staged', {}, 'restore');
      const outdated = world.connect(2);
      await outdated.keyspace('default').get('a');
      await cluster.split('default', 'u');
      await outdated.keyspaceAdmin.fence(staged, 1);
      const write = (key: string): Promise<string> =>
        world.client
          .keyspace('default')
          .set(key, 1)
          .then(() => 'accepted', codeOf);
      const writeAll = async (): Promise<ReadonlySet<string>> =>
        new Set(await Promise.all(['a', 'm', 't', 'v', 'x'].map(write)));
      await cluster.split('default', 'w');
      await cluster.merge('default', 's');
      await world.sleep(100_000);
      expect(await writeAll()).toEqual(new Set(['HF_CONFLICT']));
      await keyspaces.delete('staged');
      await outdated.keyspaceAdmin.fences.change('fence', 1, staged.id, {});
      expect(await writeAll()).toEqual(new Set(['accepted']));
    });
  },
);

it('the dry run of a restore of everything refuses a cluster with rows, and leaves an empty one writable', async () => {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const [source, target] = [1, 2].map((seed) => new BackupCluster(seed, objects));
  const { id } = await source.settle(
    source.client
      .ready()
      .then(() => source.client.keyspace('default').set('k', 0))
      .then(() => createBackup(source.backups)),
    WAIT_MS_MAX,
  );
  const dryRun = () => restoreBackup(target.backups, { backup: id, dryRun: true });
  const run = async () => {
    await target.client.ready();
    expect(await dryRun()).toMatchObject({ rows: 0, changes: { added: 1 } });
    await target.client.keyspace('default').set('k', 1);
    await expect(dryRun()).rejects.toThrow('the cluster is not empty');
  };
  await target.settle(run(), WAIT_MS_MAX);
});

it('a keyspace in use is not purged, as by a gateway that outlives the rebuilding of its cluster', async () => {
  const world = new World();
  await world.run(async () => {
    const { id } = await world.client.keyspaces.create('docs');
    await world.client.keyspace('docs').set('k', 'v');
    const purge = { kind: OpKind.dropKeyspace, keyspace: id as KeyspaceId, key: utf8(''), limit: 1000 };
    await expect(world.client.execute(purge)).rejects.toMatchObject({ code: 'HF_CONFLICT' });
    expect(await world.values('docs')).toEqual({ k: 'v' });
  });
});

it('a restore on a machine whose clock is ahead keeps the rows that have not expired', async () => {
  const world = new World();
  await world.run(async () => {
    await world.client.keyspace('default').set('k', 'v', { ttlMs: 3_600_000 });
    await createBackup(world.backups);
    const { clock } = world.backups;
    const ahead: typeof clock = {
      wallMs: () => clock.wallMs() + 7_200_000,
      monotonicMs: () => clock.monotonicMs(),
      defer: (task) => clock.defer(task),
      schedule: (ms, task) => clock.schedule(ms, task),
    };
    await restoreBackup({ ...world.backups, clock: ahead }, { part: { keyspace: 'default', to: 'copy' } });
    expect(await world.values('copy')).toEqual({ k: 'v' });
  });
});

describe('a backup', () => {
  it('does not show a leaderless keyspace as empty that is deleted while it runs', async () => {
    const world = new World();
    await world.run(async () => {
      const { client, backups } = world;
      await client.keyspaces.create('carts', { replication: { mode: 'leaderless' } });
      await client.keyspace('carts').set('k', 'v');
      let deleting: Promise<unknown> | undefined;
      await createBackup(backups, {
        onCheckpoint: async () => void (await (deleting ??= client.keyspaces.delete('carts'))),
      });
      await expect(restoreBackup(backups, { part: { keyspace: 'carts' } })).rejects.toThrow(
        'the backup has no keyspace carts',
      );
    });
  });

  it('has only the changes as an increment: of leaderless keyspaces too, and nothing of a drill', async () => {
    const world = new World();
    await world.run(async () => {
      const { client, backups } = world;
      await client.keyspaces.create('carts', { replication: { mode: 'leaderless', write: 3 } });
      const rows = Array.from({ length: 40 }, (_, i) => [`k${i}`, 'x'.repeat(1000)] as const);
      for (const name of ['default', 'carts']) await client.keyspace(name).setMany(rows);
      await client.keyspace('carts').set('brief', 'v', { ttlMs: 3000 });
      await createBackup(backups);
      expect((await verifyBackup(backups, { depth: 'restored' })).problems).toEqual([]);
      // `k9` is the last key.
      for (const key of ['k1', 'k9']) await client.keyspace('carts').delete(key);
      await client.keyspace('carts').set('k2', 'changed');
      await world.sleep(3000);
      expect((await createBackup(backups, { incremental: true })).bytes).toBeLessThan(10_000);
      await restoreBackup(backups, { part: { keyspace: 'carts', to: 'copy' } });
      expect(await world.values('copy')).toEqual(await world.values('carts'));
    });
  });

  it(
    'succeeds, with the records of idempotency keys, although ranges are merged under every attempt',
    FULL_SCALE_ONLY,
    async () => {
      const source = new World();
      const keys = ['a', 'd', 'm', 't'];
      const { backup, firsts } = await source.run(async () => {
        const other = source.connect(2);
        const rows = other.keyspace('default');
        const written = await Promise.all(keys.map((key) => rows.increment(key, 1, { idempotencyKey: key })));
        const attempts = new Set<string>();
        const { id } = await createBackup(source.backups, {
          async onCheckpoint(checkpoint) {
            const attempt = (checkpoint as { readonly backup: { readonly id: string } }).backup.id;
            if (attempts.has(attempt)) return;
            attempts.add(attempt);
            await rows.increment('t', 1, { idempotencyKey: 'after the backup' });
            // The records of the last range move twice.
            for (const border of ['s', 'k']) await other.cluster.merge('default', border);
          },
        });
        expect(attempts.size).toBe(1);
        return { backup: id, firsts: written };
      });
      const target = new World(2, source.objects);
      await target.run(async () => {
        await restoreBackup(target.backups, { backup });
        const rows = target.client.keyspace('default');
        for (const [i, key] of keys.entries()) {
          expect(await rows.increment(key, 1, { idempotencyKey: key })).toMatchObject({
            replayed: true,
            revision: firsts[i].revision,
          });
        }
        expect(await rows.increment('t', 1, { idempotencyKey: 'after the backup' })).toMatchObject({
          replayed: false,
        });
      });
    },
  );
});
