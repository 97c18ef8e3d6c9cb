import { createBackup, DirectoryStore, restoreBackup, type RestoreBackupOptions } from '@holdfast/backup';
import { CLUSTER_IDENTITY_KEY, governanceKey } from '@holdfast/catalog';
import type { Resolution } from '@holdfast/client';
import { Prng, sleep, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { migrate, type MigrateOptions, readMigrations } from '@holdfast/migrate';
import { listMigrations, readMigrationFiles, resolveMigrations } from '@holdfast/migrate/node';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { OpKind } from '@holdfast/wire';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

const WAIT_MS_MAX = 3_600_000;
const IN_DOUBT = {
  code: 'HF_CONFLICT',
  retryable: false,
  detail: expect.stringContaining('in doubt') as string,
};
const LOOK = 'holdfast migrate --dry-run';
/** The digits of a counter show which statements have run, and in which order. */
const append = (keyspace: string, digit: number): string =>
  `UPDATE ${keyspace} SET n = n * 10 + ${digit} WHERE TRUE;`;
const openStore = (): DirectoryStore => new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');

/** The keyspaces `a` and `b` with one counter each, and a backup of them. */
class World extends BackupCluster {
  readonly files: Record<string, string> = Object.fromEntries([
    ['records-keyspace.txt', 'history'],
    ...['a', 'b'].map((name, i): [string, string] => [
      `${i}.sql`,
      `CREATE KEYSPACE ${name}; INSERT INTO ${name} (_key, n) VALUES ('k', 0)`,
    ]),
  ]);

  static test(test: (world: World, backup: string) => Promise<void>): () => Promise<void> {
    return () => {
      const world = new World(1, openStore());
      return world.run(async () => {
        await world.migrate();
        await test(world, await world.backUp());
      });
    };
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.settle(this.client.ready().then(work), WAIT_MS_MAX);
  }

  migrate(added: Record<string, string> = {}, options: Partial<MigrateOptions> = {}): Promise<number> {
    const { clock } = this.backups;
    return migrate(this.client, readMigrations(readMigrationFiles(Object.assign(this.files, added))), {
      clock,
      random: new Prng(1),
      keyspace: 'history',
      ...options,
    });
  }

  resolve(resolution: Resolution): Promise<unknown> {
    return resolveMigrations(this.client, this.files, resolution);
  }

  async backUp(): Promise<string> {
    return (await createBackup(this.backups)).id;
  }

  /** @returns the printed commands */
  async restore(keyspace: string, options: RestoreBackupOptions = {}): Promise<string> {
    const { attention } = await restoreBackup(this.backups, {
      part: { keyspace },
      rollback: true,
      ...options,
    });
    return attention.map(({ command }) => command).join();
  }

  async listInDoubt(): Promise<readonly number[]> {
    const states = await listMigrations(this.client, this.files);
    return states.filter(({ state }) => state === 'in_doubt').map(({ version }) => version);
  }

  counters(): Promise<readonly (number | undefined)[]> {
    return Promise.all(
      ['a', 'b'].map(async (name) => (await this.client.keyspace<{ n: number }>(name).get('k'))?.value.n),
    );
  }
}

it(
  'stops after a rollback until each migration of that keyspace is marked, and then runs the pending ones',
  World.test(async (world) => {
    await world.migrate({
      '2.sql': append('a', 2),
      '3.sql': 'CREATE INDEX n ON a (n)',
      '4.sql': append('b', 4),
    });
    expect(await world.restore('a')).toBe(LOOK);
    Object.assign(world.files, { '2.sql': append('a', 7), '5.sql': append('b', 5) });
    await expect(world.migrate()).rejects.toThrow(
      'of a, these migrations are in doubt: 0.sql, 2.sql, 3.sql.',
    );
    await expect(world.resolve({ pending: [2, 3] })).rejects.toThrow('these are missing: 0.sql');
    expect([await world.listInDoubt(), await world.counters()]).toEqual([
      [0, 2, 3],
      [0, 4],
    ]);
    for (let copy = 0; copy < 2; copy++) await world.resolve({ applied: [0], pending: [2, 3] });
    expect([await world.migrate(), await world.migrate(), await world.counters()]).toEqual([3, 0, [7, 45]]);
    expect(await world.client.indexes.describe('a', 'n')).toMatchObject({ state: 'ready' });
    await expect(world.resolve({ applied: [0], pending: [2, 3] })).rejects.toThrow('2.sql has run');
  }),
);

it.each([{}, { rollback: false, overwrite: true }, { part: { keyspace: 'a', prefix: 'k' } }])(
  'puts nothing in doubt if no migration has changed the keyspace since the backup: %j',
  (options) =>
    World.test(async (world) => {
      await world.migrate({ '2.sql': append('a', 2) });
      await world.backUp();
      await world.migrate({ '3.sql': append('b', 3) });
      await world.client.keyspace('a').delete('k');
      expect(await world.restore('a', options)).toBe('');
      expect([await world.migrate({ '4.sql': append('a', 4) }), await world.counters()]).toEqual([
        1,
        [24, 3],
      ]);
      expect(await world.restore('a', options)).toBe(LOOK);
    })(),
);

/** A recovery ends the identity of the cluster, and can lose other records. */
async function loseRecords({ client }: World, ...keys: readonly Uint8Array[]): Promise<void> {
  for (const key of [CLUSTER_IDENTITY_KEY, ...keys])
    await client.execute({ kind: OpKind.delete, keyspace: 0, key });
}

it.each([{}, { rollback: false, overwrite: true }, { part: { keyspace: 'a', prefix: 'k' } }])(
  'puts only changed migrations in doubt when it restores a backup from before a recovery: %j',
  (options) =>
    World.test(async (world) => {
      await loseRecords(world);
      await world.migrate({ '2.sql': append('b', 2) });
      expect([await world.restore('a', options), await world.listInDoubt()]).toEqual(['', []]);
      expect(await world.restore('b')).toBe(LOOK);
    })(),
);

it(
  'names the backups from before a recovery too, if none has the moment',
  World.test(async (world) => {
    await loseRecords(world);
    await world.backUp();
    const options = { part: { keyspace: 'a' }, rollback: true, before: 2 };
    await expect(restoreBackup(world.backups, options)).rejects.toThrow(
      /The backups cover one moment.*Across a recovery, they also cover one moment/,
    );
  }),
);

it(
  'records the restore of a backup whose migrations a recovery has lost',
  World.test(async (world) => {
    await loseRecords(world, utf8(governanceKey('a')));
    await world.restore('a');
    expect((await world.client.keyspaces.describe('a'))?.restoredAt).toBeDefined();
  }),
);

it(
  'doubts a statement that was incomplete at a recovery, because its checkpoint can be older than the backup',
  World.test(async (world) => {
    await expect(interrupt(world, () => Promise.reject(new Error('stopped')))).rejects.toThrow('stopped');
    await world.backUp();
    await loseRecords(world);
    expect(await world.restore('a')).toBe(LOOK);
  }),
);

it(
  'does not report the doubts that the restore of another keyspace has left',
  World.test(async (world) => {
    await world.migrate({ '2.sql': append('a', 2) });
    expect([await world.restore('a'), await world.restore('b')]).toEqual([LOOK, '']);
  }),
);

const recreate = async ({ client }: World, name: string): Promise<unknown> => {
  await client.keyspaces.delete(name);
  return client.keyspaces.create(name);
};

/** Cancels the restore of `a` as soon as it has begun to write. */
async function cancelRestore(world: World, overwrite: boolean): Promise<void> {
  await world.client.keyspace('a').delete('k');
  const controller = new AbortController();
  const onProgress = ({ rows }: { readonly rows: number }): void => void (rows > 0 && controller.abort());
  const options = { rollback: false, overwrite, signal: controller.signal, onProgress };
  await expect(world.restore('a', options)).rejects.toMatchObject({ code: 'HF_CANCELLED' });
}

it.each<[string, readonly number[], (world: World) => Promise<unknown>]>([
  ['a restore of deleted rows is interrupted', [0, 2, 3], (world) => cancelRestore(world, false)],
  ['a restore over rows is interrupted', [0, 2, 3], (world) => cancelRestore(world, true)],
  ['rows are overwritten', [0, 2, 3], (world) => world.restore('a', { rollback: false, overwrite: true })],
  [
    'a prefix is rolled back',
    [0, 2, 3],
    (world) => world.restore('', { part: { keyspace: 'a', prefix: 'k' } }),
  ],
  [
    'deleted rows are restored',
    [0, 2, 3],
    (world) =>
      world.client
        .keyspace('a')
        .delete('k')
        .then(() => world.restore('a', { rollback: false })),
  ],
  [
    'a deleted keyspace is restored',
    [0, 2, 3],
    (world) => world.client.keyspaces.delete('a').then(() => world.restore('a', { rollback: false })),
  ],
  ['a keyspace is created again', [0, 2, 3], (world) => recreate(world, 'a')],
  [
    'a keyspace is created again after a statement has missed it',
    [0, 2, 3, 4],
    async (world) => {
      await world.client.keyspaces.delete('a');
      await expect(world.migrate({ '4.sql': append('a', 4) })).rejects.toThrow('4.sql:1');
      await world.client.keyspaces.create('a');
    },
  ],
  [
    'another keyspace replaces it',
    [0, 2, 3],
    (world) => world.restore('', { part: { keyspace: 'b', to: 'a' } }),
  ],
  ['the records are rolled back', [0, 1, 2, 3], (world) => world.restore('history')],
  [
    'the records are overwritten',
    [0, 1, 2, 3],
    (world) => world.restore('history', { rollback: false, overwrite: true }),
  ],
  [
    'the records are deleted and restored',
    [0, 1, 2, 3],
    (world) =>
      world.client.keyspaces.delete('history').then(() => world.restore('history', { rollback: false })),
  ],
  [
    'a keyspace that a migration has dropped is restored',
    [1, 3, 4],
    async (world) => {
      await world.migrate({ '4.sql': 'DROP KEYSPACE b' });
      await world.restore('b', { rollback: false });
    },
  ],
])('runs nothing after %s', FULL_SCALE_ONLY, (_, inDoubt, change) =>
  World.test(async (world) => {
    await world.migrate({
      '2.sql': append('a', 2),
      '3.sql': "INSERT INTO b (_key, n) SELECT 'of-' || _key, n FROM a",
    });
    await change(world);
    const counters = await world.counters();
    await expect(world.migrate()).rejects.toMatchObject(IN_DOUBT);
    expect([await world.listInDoubt(), await world.counters()]).toEqual([inDoubt, counters]);
    await world.resolve({ applied: inDoubt });
    expect([await world.migrate(), await world.counters()]).toEqual([0, counters]);
  })(),
);

it(
  'is not stopped by the restore of another keyspace, whatever rows that has under the prefix of the records',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.client.keyspaces.create('c');
    await world.client.keyspace('c').set('migration/1', { version: 1, file: '1.sql', statements: [1] });
    await world.client.keyspace('b').set('migration/birds', 'south');
    await world.backUp();
    expect([await world.restore('c'), await world.migrate({ '2.sql': 'CREATE KEYSPACE d' })]).toEqual([
      '',
      1,
    ]);
  }),
);

it(
  'forgets a faulty migration that is marked as pending after its file was removed',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': append('a', 2), '3.sql': append('b', 3) });
    await world.restore('a');
    delete world.files['2.sql'];
    await world.resolve({ applied: [0], pending: [2] });
    expect([await world.migrate({ '4.sql': append('a', 4) }), await world.counters()]).toEqual([1, [4, 3]]);
  }),
);

/** Interrupts a statement on 600 rows of `a` after its first batch, and calls `meanwhile` there. */
async function interrupt(world: World, meanwhile: () => Promise<unknown>): Promise<void> {
  await world.client.keyspace('a').setMany(Array.from({ length: 600 }, (_, i) => [`k${i}`, { n: 0 }]));
  await world.backUp();
  let interrupted: Promise<unknown> | undefined;
  await world.migrate(
    { '2.sql': append('a', 2) },
    { pace: async () => void (await (interrupted ??= meanwhile())) },
  );
}

it(
  'commits no further batch after a rollback during the run',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await expect(interrupt(world, () => world.restore('a'))).rejects.toMatchObject(IN_DOUBT);
    expect(await world.client.query('SELECT DISTINCT n FROM a')).toEqual([{ n: 0 }]);
    await world.resolve({ applied: [0], pending: [2] });
    await world.migrate();
    expect(await world.client.query('SELECT DISTINCT n FROM a')).toEqual([{ n: 2 }]);
  }),
);

it(
  'continues at a checkpoint that was rolled back together with its rows, if it is marked as partial',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await interrupt(world, () => world.backUp());
    for (const keyspace of ['a', 'history']) expect(await world.restore(keyspace)).toBe(LOOK);
    await world.resolve({ applied: [0, 1], partial: [2] });
    expect(await world.migrate()).toBe(1);
    expect(await world.client.query('SELECT DISTINCT n FROM a')).toEqual([{ n: 2 }]);
  }),
);

/** A new cluster that can read the backups of one in which `prepare` has run, and has its files. */
async function recover<T>(
  prepare: (original: World) => Promise<T>,
  test: (world: World, prepared: T) => Promise<void>,
): Promise<void> {
  const objects = openStore();
  const original = new World(1, objects);
  const prepared = await original.run(() => original.migrate().then(() => prepare(original)));
  const world = new World(2, objects);
  Object.assign(world.files, original.files);
  await world.run(() => sleep(world.backups.clock, 600_000).then(() => test(world, prepared)));
}

it('needs nothing after a restore of the whole cluster, even within a statement', FULL_SCALE_ONLY, () =>
  recover(
    async (original) => {
      await original.backUp();
      await original.restore('b');
      await original.resolve({ applied: [1] });
      let backup = '';
      await interrupt(original, async () => (backup = await original.backUp()));
      return backup;
    },
    async (world, backup) => {
      const { attention } = await restoreBackup(world.backups, { backup });
      expect(attention).toMatchObject([
        { command: 'holdfast migrate', problem: expect.stringContaining('recorded in history') as string },
      ]);
      expect(await world.migrate()).toBe(1);
      expect(await world.client.query('SELECT DISTINCT n FROM a')).toEqual([{ n: 2 }]);
    },
  ),
);

it.each([
  ['older records', true],
  ['no records', false],
])('applies nothing twice to a keyspace that is restored beside %s', FULL_SCALE_ONLY, (_, hasRecords) =>
  recover(
    async (original) => {
      await original.client.keyspaces.create('c');
      await original.client.keyspace('c').set('k', { n: 0 });
      const before = await original.backUp();
      await original.migrate({ '2.sql': append('c', 2) });
      return [before, await original.backUp()];
    },
    async (world, [before, after]) => {
      if (hasRecords) await restoreBackup(world.backups, { backup: before });
      await world.restore('c', { backup: after });
      await expect(world.migrate()).rejects.toMatchObject(IN_DOUBT);
      await world.resolve({ applied: [2] });
      expect(await world.migrate()).toBe(hasRecords ? 0 : 2);
      expect(await world.client.query('SELECT n FROM c')).toEqual([{ n: 2 }]);
    },
  ),
);

it(
  'runs each migration once, after any restores, if an operator marks what the data show',
  FULL_SCALE_ONLY,
  async () => {
    const restore = fc.record({
      keyspace: fc.constantFrom('a', 'b', 'history'),
      moment: fc.nat(),
      options: fc.constantFrom({}, { rollback: false, overwrite: true }),
    });
    const step = fc.record({
      target: fc.constantFrom('a', 'b'),
      restores: fc.array(restore, { maxLength: 2 }),
    });
    let repeated = 0;
    const property = fc.property(fc.array(step, { minLength: 2, maxLength: 6 }), (steps) =>
      World.test(async (world, first) => {
        const backups = [first];
        const expected = { a: '', b: '' };
        for (const [i, { target, restores }] of steps.entries()) {
          world.files[`${i + 2}.sql`] = append(target, i + 2);
          expected[target] += i + 2;
          for (const { keyspace, moment, options } of restores)
            await world.restore(keyspace, { ...options, backup: backups[moment % backups.length] });
          // Without a doubt, the run below must give the right digits by itself.
          if ((await world.listInDoubt()).length > 0) {
            await expect(world.migrate()).rejects.toMatchObject(IN_DOUBT);
            const [digits, inDoubt] = [(await world.counters()).join(), await world.listInDoubt()];
            const pending = inDoubt.filter((version) => version > 1 && !digits.includes(String(version)));
            await world.resolve({
              pending,
              applied: inDoubt.filter((version) => !pending.includes(version)),
            });
          }
          repeated += (await world.migrate()) - 1;
          expect(await world.counters()).toEqual([Number(expected.a), Number(expected.b)]);
          backups.push(await world.backUp());
        }
      })(),
    );
    await fc.assert(property, { numRuns: 20 });
    expect(repeated).toBeGreaterThan(0);
  },
);
