import { createBackup, DirectoryStore, restoreBackup, type RestoreBackupOptions } from '@holdfast/backup';
import { Prng, sleep } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { migrate, type MigrateOptions } from '@holdfast/migrate';
import { listMigrations, loadMigrations } from '@holdfast/migrate/node';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import fc from 'fast-check';
import { expect, it, vi } from 'vitest';

const INTERRUPTED = new Error('interrupted');
const INCONSISTENT = { code: 'HF_CONFLICT', retryable: false };
const expectInconsistent = (error: unknown): void => expect(error).toMatchObject(INCONSISTENT);
/** A printed command that leaves the decision to the operator. */
const UNDECIDED = 'holdfast migrate --keyspace history';
const increment = (keyspace: string): string => `UPDATE ${keyspace} SET n = n + 1 WHERE TRUE;`;

/** The keyspaces `a` and `b` with one counter each, and a backup of them. */
class World extends BackupCluster {
  readonly files: Record<string, string> = {
    '1.sql': ['a', 'b']
      .map((name) => `CREATE KEYSPACE ${name}; INSERT INTO ${name} (_key, n) VALUES ('k', 0);`)
      .join(''),
  };

  static test(test: (world: World, backup: string) => Promise<void>): () => Promise<void> {
    return () => {
      const world = new World(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
      const run = async (): Promise<void> => {
        await world.client.ready();
        await world.migrate();
        await test(world, await world.backUp());
      };
      return world.settle(run(), 3_600_000);
    };
  }

  async migrate(added: Record<string, string> = {}, options: Partial<MigrateOptions> = {}): Promise<number> {
    const { clock } = this.backups;
    const count = await migrate(this.client, loadMigrations(Object.assign(this.files, added)), {
      sleep: (ms) => sleep(clock, ms),
      wallMs: () => clock.wallMs(),
      random: new Prng(1),
      keyspace: 'history',
      ...options,
    });
    if (options.to === undefined) expect(await this.states()).toMatch(/^(applied,?)+$/);
    return count;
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

  /** Runs a printed command. */
  runCommand(command: string, options: Partial<MigrateOptions> = {}): Promise<number> {
    const [reapply, markApplied, lastRestore] = ['reapply', 'mark-applied', 'last-restore'].map((name) =>
      new RegExp(`--${name} (\\S+)`).exec(command)?.[1].split(',').map(Number),
    );
    return this.migrate({}, { ...options, reapply, markApplied, lastRestore: lastRestore?.[0] });
  }

  /** Lets a run fail before one of its statements, each of which begins with a listing of the keyspaces, as both plans do. */
  async interrupt(statements: number, run: () => Promise<unknown>): Promise<void> {
    const { keyspaces } = this.client;
    const list = keyspaces.list.bind(keyspaces);
    let left = statements + 2;
    using _ = vi
      .spyOn(keyspaces, 'list')
      .mockImplementation(() => (left-- > 0 ? list() : Promise.reject(INTERRUPTED)));
    await run().catch((error: unknown) => error === INTERRUPTED || expectInconsistent(error));
  }

  async states(): Promise<string> {
    return (await listMigrations(this.client, this.files, { keyspace: 'history' }))
      .map(({ state }) => state)
      .join();
  }

  counters(): Promise<unknown> {
    return Promise.all(
      ['a', 'b'].map(async (name) => (await this.client.keyspace<{ n: number }>(name).get('k'))?.value.n),
    );
  }
}

it(
  'applies the migrations again that a rollback has undone, and no others',
  World.test(async (world) => {
    await world.migrate({
      '2.sql': increment('a'),
      '3.sql': 'CREATE INDEX n ON a (n)',
      '4.sql': increment('b'),
    });
    for (const corrected of [1, 2]) {
      expect(await world.restore('a')).toBe('holdfast migrate --keyspace history');
      expect(await world.states()).toBe('applied,pending,pending,applied');
      expect([
        await world.migrate({ '2.sql': increment('a').repeat(corrected) }),
        await world.migrate(),
      ]).toEqual([2, 0]);
      expect(await world.counters()).toEqual([corrected, 1]);
      expect(await world.client.indexes.describe('a', 'n')).toMatchObject({ state: 'ready' });
    }
  }),
);

it(
  'reports a migration of two keyspaces, and repeats only the undone statement',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': increment('a') + increment('b') });
    expect(await world.restore('a')).toContain('--reapply 2');
    expect(await world.states()).toBe('applied,inconsistent');
    await expect(world.migrate()).rejects.toMatchObject(INCONSISTENT);
    for (const count of [1, 0]) expect(await world.migrate({}, { reapply: [2] })).toBe(count);
    expect(await world.counters()).toEqual([1, 1]);
    await world.restore('b');
    await world.restore('a');
    expect([await world.migrate(), await world.counters()]).toEqual([1, [1, 1]]);
  }),
);

it.each([{ rollback: false, overwrite: true }, { part: { keyspace: 'a', prefix: 'k' } }])(
  'reports a change of rows after a restore with %j',
  FULL_SCALE_ONLY,
  (options) =>
    World.test(async (world) => {
      await world.migrate({ '2.sql': increment('a'), '3.sql': 'CREATE INDEX n ON a (n)' });
      expect(await world.restore('a', options)).toBe(UNDECIDED);
      await expect(world.migrate()).rejects.toMatchObject(INCONSISTENT);
      await world.migrate({}, { markApplied: [2] });
      expect([await world.migrate(), await world.counters()]).toEqual([0, [0, 0]]);
    })(),
);

it(
  'applies nothing twice after a rollback is itself undone',
  FULL_SCALE_ONLY,
  World.test(async (world, before) => {
    await world.migrate({ '2.sql': increment('a') });
    const after = await world.backUp();
    await world.restore('a', { backup: before });
    expect([await world.restore('a', { backup: after }), await world.migrate()]).toEqual(['', 0]);
    await world.restore('a', { backup: before });
    await world.migrate();
    expect(await world.restore('a', { backup: after })).toBe(UNDECIDED);
    expect(await world.counters()).toEqual([1, 0]);
  }),
);

it.each([
  ['cluster', true],
  ['cluster', false],
  ['keyspaces', true],
  ['keyspaces', false],
])(
  'applies nothing twice to a state that is later than the restored %s (migrated since: %s)',
  FULL_SCALE_ONLY,
  async (restored, isMigrated) => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const original = new World(1, objects);
    const added = { '2.sql': increment('a') };
    const backUpTwice = async (): Promise<readonly string[]> => {
      await original.client.ready();
      await original.migrate();
      const first = await original.backUp();
      await original.migrate(added);
      return [first, await original.backUp()];
    };
    const [before, after] = await original.settle(backUpTwice(), 3_600_000);
    const world = restored === 'cluster' ? new World(2, objects) : original;
    const recover = async (): Promise<void> => {
      await world.client.ready();
      await sleep(world.backups.clock, 60_000);
      if (restored === 'cluster') await restoreBackup(world.backups, { backup: before });
      else for (const keyspace of ['history', 'a']) await world.restore(keyspace, { backup: before });
      if (isMigrated) expect(await world.migrate(added)).toBe(1);
      expect(await world.restore('a', { backup: after })).toBe(UNDECIDED);
      await expect(world.migrate(added, { markApplied: [1] })).rejects.toMatchObject(INCONSISTENT);
      await world.migrate({}, { markApplied: [1, 2] });
      expect(await world.counters()).toEqual([1, 0]);
      expect([await world.migrate({ '3.sql': increment('a') }), await world.migrate()]).toEqual([1, 0]);
    };
    await world.settle(recover(), 3_600_000);
  },
);

it(
  'reports a rollback to the middle of a statement, and continues at the restored checkpoint',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    const rows = world.client.keyspace('a');
    await rows.setMany(Array.from({ length: 600 }, (_, i) => [`k${i}`, { n: 0 }]));
    const interrupt = (): never => {
      throw new Error('interrupted');
    };
    await expect(world.migrate({ '2.sql': increment('a') }, { onEvent: interrupt })).rejects.toThrow(
      'interrupted',
    );
    await world.backUp();
    await world.migrate();
    expect(await world.restore('a')).toBe(UNDECIDED);
    await world.restore('history');
    await expect(world.migrate({}, { reapply: [2] })).rejects.toThrow('--if-replaced continue');
    await world.migrate({}, { reapply: [2], ifReplaced: 'continue' });
    expect(await world.client.query('SELECT DISTINCT n FROM a')).toEqual([{ n: 1 }]);
  }),
);

it(
  'reports records that were rolled back without their data',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': increment('a'), '3.sql': increment('b') });
    await world.restore('a');
    expect(await world.restore('history')).toMatch(/--reapply 2 --mark-applied 3 --last-restore \d+$/);
    expect(await world.states()).toBe('applied,inconsistent,inconsistent');
    await world.migrate({}, { reapply: [2], markApplied: [3], to: 2 });
    expect([await world.migrate(), await world.counters()]).toEqual([0, [1, 1]]);
    expect(await world.migrate({ '4.sql': increment('a') })).toBe(1);
  }),
);

it.each<[string, (world: World) => Promise<unknown>]>([
  ['rolled back', (world) => world.restore('history')],
  ['rolled back by prefix', (world) => world.restore('', { part: { keyspace: 'history', prefix: 'm' } })],
  [
    'deleted and restored',
    async (world) => {
      await world.client.keyspaces.delete('history');
      expect(await world.restore('history', { rollback: false })).toContain('holdfast migrate');
    },
  ],
  [
    'rolled back after the data was rolled back and migrated again',
    async (world) => {
      await world.restore('a');
      await world.migrate();
      await world.restore('history');
    },
  ],
])('repeats nothing after the records were %s', FULL_SCALE_ONLY, (_, loseRecords) =>
  World.test(async (world) => {
    await world.migrate({ '2.sql': increment('a') });
    await loseRecords(world);
    await expect(world.migrate()).rejects.toMatchObject(INCONSISTENT);
    expect(await world.counters()).toEqual([1, 0]);
  })(),
);

it(
  'prints no decision that rests on restored or marked records',
  FULL_SCALE_ONLY,
  World.test(async (world, before) => {
    await world.migrate({ '2.sql': increment('a') });
    const after = await world.backUp();
    await world.restore('a', { backup: before });
    await world.migrate();
    expect(await world.restore('history', { backup: after })).toMatch(/--mark-applied 2 --last-restore \d+$/);
    expect(await world.restore('history', { backup: before })).toBe(UNDECIDED);
    await world.migrate({}, { markApplied: [2] });
    expect(await world.restore('a', { backup: before })).toBe(UNDECIDED);
    await expect(world.migrate()).rejects.toMatchObject(INCONSISTENT);
    await world.migrate({}, { reapply: [2] });
    expect(await world.counters()).toEqual([1, 0]);
  }),
);

it(
  'does not continue at a restored checkpoint that the data has passed',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await expect(world.migrate({ '2.sql': increment('a') + increment('c') })).rejects.toThrow('2.sql');
    await world.backUp();
    await world.migrate({ '2.sql': increment('a') + increment('b') });
    await world.restore('history');
    await expect(world.migrate()).rejects.toMatchObject(INCONSISTENT);
    await world.restore('b');
    expect([await world.migrate(), await world.counters()]).toEqual([1, [1, 1]]);
  }),
);

it(
  'neither drops a restored keyspace again, nor copies from a source that has changed',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({
      '2.sql': "INSERT INTO a (_key, n) SELECT 'of-' || _key, n FROM b",
      '3.sql': 'DROP KEYSPACE b',
    });
    expect(await world.restore('a')).toBe(UNDECIDED);
    await world.restore('b', { rollback: false });
    expect(await world.states()).toMatch(/,inconsistent$/);
  }),
);

it(
  'ignores other rows under the prefix of the records',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.client.keyspace('a').set('migration/1', { version: 1, statements: [1] });
    await world.client.keyspace('b').set('migration/birds', 'south');
    expect(await world.restore('a')).toBe('');
  }),
);

const copy = (from: string, to: string): string =>
  `INSERT INTO ${to} (_key, n) SELECT 'of-' || _key, n FROM ${from};`;
const [CREATE, DROP] = ['CREATE KEYSPACE t;', 'DROP KEYSPACE t;'];
const CLEAR = 'DELETE FROM a WHERE TRUE;';

it.each<[string, Record<string, string>]>([
  ['in one file', { '2.sql': copy('a', 'b') + CLEAR }],
  ['in two files', { '2.sql': copy('a', 'b'), '3.sql': CLEAR }],
  [
    'through a temporary keyspace',
    { '2.sql': `CREATE KEYSPACE t; ${copy('a', 't')}${copy('t', 'b')}${CLEAR} DROP KEYSPACE t` },
  ],
])('does not delete restored rows that a move %s has never copied', FULL_SCALE_ONLY, (_, files) =>
  World.test(async (world) => {
    await world.client.keyspace('a').delete('k');
    await world.migrate(files);
    await expect(world.runCommand(await world.restore('a'))).rejects.toMatchObject(INCONSISTENT);
    await world.runCommand(await world.restore('b'));
    expect(await world.client.keyspace('b').count()).toBe(2);
  })(),
);

it(
  'does not begin to repeat a migration whose source is gone, and lets its file be removed',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': CLEAR + copy('b', 'a') });
    await world.client.keyspaces.delete('b');
    await expect(world.runCommand(await world.restore('a'))).rejects.toMatchObject(INCONSISTENT);
    delete world.files['2.sql'];
    expect([await world.migrate({ '3.sql': increment('a') }), await world.migrate()]).toEqual([1, 0]);
    expect(await world.states()).toBe('applied,applied');
  }),
);

it(
  'does not repeat a migration after a later one has changed its keyspace',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': increment('a') });
    await world.restore('a');
    delete world.files['2.sql'];
    await world.migrate({ '3.sql': increment('a') });
    await expect(world.migrate({ '2.sql': increment('a') })).rejects.toMatchObject(INCONSISTENT);
  }),
);

it(
  'stops a run during which one of its keyspaces is rolled back',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    const files = {
      '2.sql': increment('a'),
      // It lasts longer than the restore.
      '3.sql': increment('b').repeat(300),
      '4.sql': 'UPDATE a SET n = n * 100 WHERE TRUE',
    };
    let restored: Promise<string> | undefined;
    const onEvent = (): void => void (restored ??= world.restore('a'));
    await expect(world.migrate(files, { onEvent })).rejects.toThrow('a was restored');
    await restored;
    await world.migrate();
    expect(await world.counters()).toEqual([100, 300]);
  }),
);

it.each([
  ['a,b', [1, 1]],
  ['history,a,b', [1, 1]],
  ['a,history', [0, 1]],
])(
  'ignores the printed decisions that later rollbacks have outdated: %s',
  FULL_SCALE_ONLY,
  (order, counters) =>
    World.test(async (world) => {
      await world.migrate({ '2.sql': increment('a') + increment('b') });
      const commands: string[] = [];
      for (const keyspace of order.split(',')) commands.push(await world.restore(keyspace));
      for (const command of commands) await world.runCommand(command).catch(expectInconsistent);
      expect(await world.counters()).toEqual(counters);
    })(),
);

it.each(['inconsistent', 'partial'])(
  'lists what was %s in the backup after a restore of the whole cluster',
  FULL_SCALE_ONLY,
  async (state) => {
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const original = new World(1, objects);
    const added = { '2.sql': increment('a') + increment('b') };
    const prepare = async (): Promise<string> => {
      await original.client.ready();
      await original.migrate();
      await original.backUp();
      await original.migrate(added);
      await original.restore('a');
      if (state === 'partial') await original.migrate({}, { reapply: [2], to: 1 });
      expect(await original.states()).toBe(`applied,${state}`);
      return original.backUp();
    };
    const backup = await original.settle(prepare(), 3_600_000);
    const world = new World(2, objects);
    Object.assign(world.files, added);
    const recover = async (): Promise<void> => {
      await world.client.ready();
      await sleep(world.backups.clock, 60_000);
      for (const { command } of (await restoreBackup(world.backups, { backup })).attention)
        await world.runCommand(command);
      expect(await world.counters()).toEqual([1, 1]);
    };
    await world.settle(recover(), 3_600_000);
  },
);

it(
  'ends with the data of one run of all files, or asks, after any rollbacks and their commands',
  FULL_SCALE_ONLY,
  async () => {
    const merge = (from: string, to: string): string =>
      `INSERT INTO ${to} (_key, n) SELECT _key, n FROM ${from} ON CONFLICT DO UPDATE SET n = ${to}.n * 2 + excluded.n + 1;`;
    const steps = fc.constantFrom(
      ...['ab', 'ba'].flatMap(([one, other]) => [
        [increment(one)],
        [`UPDATE ${one} SET n = n * 3 + 2 WHERE TRUE;`],
        [merge(one, other)],
        ...[one, other].flatMap((to) =>
          [one, 't'].map((changed) => [CREATE, merge(one, 't'), increment(changed), merge('t', to), DROP]),
        ),
      ]),
    );
    const rollback = fc.record({
      keyspace: fc.constantFrom('a', 'b', 'a', 'b', 'history'),
      moment: fc.nat(),
      isFollowed: fc.boolean(),
      interruptedAfter: fc.option(fc.nat(5), { freq: 2 }),
    });
    const some = <T>(item: fc.Arbitrary<T>, maxLength: number) => fc.array(item, { minLength: 1, maxLength });
    const directory = fc
      .tuple(some(steps, 3), fc.integer({ min: 1, max: 7 }))
      .map(([groups, size]) => [...Map.groupBy(groups.flat(), (_, i) => Math.floor(i / size)).values()]);
    let repaired = 0;
    const property = fc.asyncProperty(directory, some(rollback, 4), (files, rollbacks) =>
      World.test(async (world, first) => {
        const backups = [first];
        for (const [i, statements] of files.entries()) {
          await world.migrate({ [`${i + 2}.sql`]: statements.join('') });
          backups.push(await world.backUp());
        }
        const expected = await world.counters();
        const commands: string[] = [];
        for (const [i, { keyspace, moment, isFollowed, interruptedAfter }] of rollbacks.entries()) {
          commands.push(await world.restore(keyspace, { backup: backups[moment % backups.length] }));
          if (interruptedAfter !== null)
            await world.interrupt(interruptedAfter, () => world.runCommand(commands.at(-1)!));
          if (!isFollowed && i < rollbacks.length - 1) continue;
          for (const command of commands.splice(0)) {
            // An interrupted run must leave a state from which the next one continues.
            if (moment % 2 === 1)
              await world.runCommand(command, { to: 2 + (moment % 5) }).catch(expectInconsistent);
            const count = await world.runCommand(command).catch(expectInconsistent);
            if (typeof count !== 'number') continue;
            expect(await world.counters()).toEqual(expected);
            repaired += count;
          }
          backups.push(await world.backUp());
        }
      })(),
    );
    await fc.assert(property, { numRuns: 40 });
    expect(repaired).toBeGreaterThan(5);
  },
);

const REKEY = CREATE + copy('a', 't') + CLEAR + copy('t', 'a');

it.each([
  ['its source was cleared', 'b', [CREATE + copy('a', 't') + CLEAR + copy('t', 'b') + DROP], 'a'],
  ['its temporary name is in use', 'a', [REKEY + DROP, CREATE + copy('b', 't')], 't'],
  [
    'other rows have moved to that name',
    'a',
    [REKEY + DROP, `${CREATE + copy('b', 't')} DELETE FROM b WHERE TRUE`],
    't, b',
  ],
  ['its target has changed', 'a', [copy('a', 'b'), increment('b')], 'b'],
])('refuses even a requested repetition of a copy if %s', FULL_SCALE_ONLY, (_, restored, files, obstacle) =>
  World.test(async (world) => {
    await world.migrate(Object.fromEntries(files.map((text, i) => [`${i + 2}.sql`, text])));
    expect(await world.restore(restored)).toBe(UNDECIDED);
    await expect(world.migrate({}, { reapply: [2] })).rejects.toThrow(`later changes: ${obstacle}.`);
  })(),
);

it(
  'repeats a change through a temporary keyspace that a later file drops',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': REKEY, '3.sql': DROP });
    await world.restore('a');
    expect([await world.migrate({}, { to: 2 }), await world.migrate()]).toEqual([1, 1]);
    expect(await world.runCommand(await world.restore('a'))).toBe(2);
    expect(await world.client.keyspace('a').get('of-of-k')).toBeDefined();
    expect(await world.client.keyspaces.describe('t')).toBeUndefined();
  }),
);

it(
  'asks about the deletion that follows a copy, and repeats both once the copy is deleted',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': CREATE + copy('a', 't'), '3.sql': CLEAR });
    await world.restore('a');
    await expect(world.migrate({}, { markApplied: [2] })).rejects.toThrow('3.sql');
    await world.client.keyspaces.delete('t');
    expect(await world.migrate({}, { reapply: [2, 3] })).toBe(2);
    expect(await world.client.keyspace('t').count()).toBe(1);
  }),
);

it(
  'asks before it creates a keyspace again that an operator has deleted',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({
      '2.sql': CREATE,
      '3.sql': `${increment('a')} INSERT INTO t (_key, n) VALUES ('k', 1)`,
    });
    await world.client.keyspaces.delete('t');
    expect(await world.migrate()).toBe(0);
    await expect(world.runCommand(await world.restore('a'))).rejects.toMatchObject(INCONSISTENT);
    expect(await world.migrate({}, { reapply: [2, 3] })).toBe(2);
    expect([await world.client.keyspace('t').count(), await world.counters()]).toEqual([1, [1, 0]]);
  }),
);

it(
  'refuses a correction that would run after a later migration of its keyspace',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': CLEAR, '3.sql': increment('b') });
    await world.restore('a');
    for (const corrected of [copy('a', 'b'), copy('b', 'a')])
      await expect(world.migrate({ '2.sql': corrected })).rejects.toThrow('3.sql');
    await world.restore('b');
    expect(await world.migrate()).toBe(2);
  }),
);

it(
  'refuses a correction that would run after a later statement of its own file',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': increment('b') + CLEAR });
    await world.restore('b');
    await expect(world.migrate({ '2.sql': copy('a', 'b') + CLEAR }, { reapply: [2] })).rejects.toThrow(
      'still in effect',
    );
    await world.migrate({ '2.sql': increment('b') + CLEAR + copy('b', 'a') }, { reapply: [2] });
    expect(await world.client.keyspace('a').count()).toBe(1);
  }),
);

/** The digits of a counter show which statements have run, and in which order. */
const append = (keyspace: string, digit: number | string): string =>
  `UPDATE ${keyspace} SET n = n * 10 + ${digit} WHERE TRUE;`;
const fail = (keyspace: string): string => append(keyspace, '1 / (n - n)');

it.each([0, 1, 2, 3, 4])(
  'completes a repetition that was interrupted after %i statements',
  FULL_SCALE_ONLY,
  (statements) =>
    World.test(async (world) => {
      await world.migrate({
        '2.sql': append('a', 2) + CREATE + copy('a', 't'),
        '3.sql': append('t', 3),
        '4.sql': append('t', 4) + append('a', 4),
      });
      await world.restore('a');
      await world.client.keyspaces.delete('t');
      await world.interrupt(statements, () => world.migrate({}, { reapply: [2, 3, 4] }));
      expect(await world.states()).toMatch(/,pending$/);
      await world.migrate();
      expect([await world.client.query('SELECT n FROM t'), await world.counters()]).toEqual([
        [{ n: 234 }],
        [24, 0],
      ]);
    })(),
);

it(
  'notices the rollback of a statement that a failed repetition was going to skip',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': append('a', 2) + append('b', 2) });
    await world.restore('a');
    await expect(world.migrate({ '2.sql': fail('a') + append('b', 2) }, { reapply: [2] })).rejects.toThrow(
      '2.sql:1',
    );
    expect(await world.restore('b')).toContain('holdfast migrate');
    await world.migrate({ '2.sql': append('a', 3) + append('b', 2), '3.sql': append('b', 3) });
    expect(await world.counters()).toEqual([3, 23]);
  }),
);

it(
  'asks when a restore brings back what an interrupted repetition has made pending',
  FULL_SCALE_ONLY,
  World.test(async (world, before) => {
    await world.migrate({ '2.sql': increment('a') });
    const after = await world.backUp();
    await world.restore('a', { backup: before });
    await world.interrupt(0, () => world.migrate());
    expect(await world.restore('a', { backup: after })).toBe(UNDECIDED);
    await expect(world.migrate()).rejects.toMatchObject(INCONSISTENT);
    await world.migrate({}, { reapply: [2] });
    expect([await world.migrate(), await world.counters()]).toEqual([0, [2, 0]]);
  }),
);

it(
  'keeps the order of the files after a correction has failed',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await world.migrate({ '2.sql': append('a', 2), '3.sql': append('b', 3) });
    await world.restore('a');
    await expect(world.migrate({ '2.sql': append('a', 5) + fail('a') })).rejects.toThrow('2.sql:1');
    await expect(world.migrate({ '2.sql': append('a', 5) + append('b', 2) })).rejects.toThrow(
      'still in effect',
    );
    expect(await world.states()).toBe('applied,inconsistent,applied');
  }),
);

it(
  'repeats an undone statement, and continues a later one at its checkpoint',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await failInBatches(world, increment('b') + increment('a'));
    await world.runCommand(await world.restore('b'));
    expect([await world.client.query('SELECT DISTINCT n FROM a'), await world.counters()]).toEqual([
      [{ n: 1 }],
      [1, 1],
    ]);
  }),
);

it(
  'asks before it continues a failed migration whose new keyspace was deleted',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await expect(world.migrate({ '2.sql': CREATE + copy('a', 't') + fail('a') })).rejects.toThrow('2.sql:1');
    await world.client.keyspaces.delete('t');
    await expect(world.migrate({ '2.sql': CREATE + copy('a', 't') + CLEAR })).rejects.toThrow('--reapply 2');
    await world.migrate({}, { reapply: [2] });
    expect(await world.client.keyspace('t').count()).toBe(1);
  }),
);

/** Lets the last statement of a file fail after some of its batches, and repairs the row. */
async function failInBatches(world: World, text: string, failing = 99): Promise<void> {
  const rows = world.client.keyspace('a');
  await rows.setMany(Array.from({ length: 600 }, (_, i) => [`k${i}`, i === failing ? {} : { n: 0 }]));
  await expect(world.migrate({ '2.sql': text })).rejects.toThrow('rows so far');
  await rows.set(`k${failing}`, { n: 0 });
}

it.each<[RestoreBackupOptions, Partial<MigrateOptions>, number[]]>([
  [{}, { ifReplaced: 'continue' }, [1]],
  [{}, { ifReplaced: 'restart' }, [1, 2]],
  [{ part: { keyspace: 'a', prefix: 'k1' } }, { ifReplaced: 'continue' }, [1]],
  [{ part: { keyspace: 'a', prefix: 'k1' }, rollback: false, overwrite: true }, {}, [1]],
])(
  'completes a statement once after a restore that has kept its batches: %j, %j',
  FULL_SCALE_ONLY,
  (restore, decision, expected) =>
    World.test(async (world, before) => {
      await failInBatches(world, increment('b') + increment('a'));
      await world.backUp();
      expect(await world.restore('a', restore)).toMatch(
        decision.ifReplaced === undefined ? /^$/ : /history --last-restore/,
      );
      await world.restore('b', { backup: before });
      const options = { ...decision, reapply: [2] };
      await world.migrate({}, { ...options, to: 1 });
      expect([await world.migrate(), await world.migrate({}, options)]).toEqual([1, 0]);
      await world.runCommand(await world.restore('b', { backup: before }));
      expect(await world.client.query('SELECT DISTINCT n FROM a ORDER BY n')).toEqual(
        expected.map((n) => ({ n })),
      );
      expect(await world.restore('a')).toBe(UNDECIDED);
    })(),
);

it(
  'does not continue by itself in a keyspace that was created again before its restore',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    await failInBatches(world, increment('a'));
    await world.client.keyspaces.delete('a');
    await world.client.keyspaces.create('a');
    await world.client.keyspace('a').set('k', { n: 0 });
    await world.backUp();
    await world.restore('a');
    await expect(world.migrate()).rejects.toThrow('--if-replaced');
    await expect(world.migrate({}, { ifReplaced: 'continue', lastRestore: 1 })).rejects.toThrow(
      '--if-replaced',
    );
    await world.migrate({}, { ifReplaced: 'restart' });
    expect(await world.counters()).toEqual([1, 0]);
  }),
);

it(
  'completes an interrupted definition after a restore that has undone nothing',
  FULL_SCALE_ONLY,
  World.test(async (world) => {
    vi.spyOn(world.client.keyspaces, 'update').mockRejectedValueOnce(new Error('interrupted'));
    await expect(world.migrate({ '2.sql': 'ALTER KEYSPACE a SET (key_bytes_max = 99)' })).rejects.toThrow(
      'interrupted',
    );
    await world.backUp();
    await world.restore('a');
    expect(await world.migrate()).toBe(1);
  }),
);

it.each<RestoreBackupOptions>([{}, { rollback: false, overwrite: true }])(
  'does not continue at a checkpoint that a restore with %j has outdated',
  FULL_SCALE_ONLY,
  (options) =>
    World.test(async (world) => {
      const rows = world.client.keyspace('a');
      await failInBatches(world, increment('a'));
      const backup = await world.backUp();
      await rows.setMany(Array.from({ length: 600 }, (_, i) => [`z${i}`, i === 99 ? {} : { n: 0 }]));
      await expect(world.migrate()).rejects.toThrow('the row z99');
      await world.restore('a', options);
      for (const reapply of [[], [2]])
        await expect(world.migrate({}, { reapply, ifReplaced: 'continue' })).rejects.toThrow(
          'no longer matches',
        );
      for (const keyspace of ['history', 'a']) await world.restore(keyspace, { backup });
      await world.migrate({}, { ifReplaced: 'continue' });
      expect(await world.client.query('SELECT DISTINCT n FROM a')).toEqual([{ n: 1 }]);
    })(),
);

it.each([
  ['rolled back', {}, true],
  ['deleted and restored', { rollback: false }, true],
  ['overwritten', { rollback: false, overwrite: true }, false],
  ['written again', undefined, false],
])(
  'does not take a first batch for undone after its record was %s',
  FULL_SCALE_ONLY,
  (how, options, canContinue) =>
    World.test(async (world, before) => {
      const { client } = world;
      await failInBatches(world, increment('a'), 400);
      await world.backUp();
      const records = client.keyspace('history');
      if (how === 'deleted and restored') await client.keyspaces.delete('history');
      if (options === undefined) await records.set('migration/2', (await records.get('migration/2'))!.value);
      else await world.restore('history', options);
      await world.restore('a');
      await expect(world.migrate()).rejects.toMatchObject(INCONSISTENT);
      if (!canContinue) await world.restore('a', { backup: before });
      await world.migrate({}, { ifReplaced: 'continue' });
      expect(await client.query('SELECT DISTINCT n FROM a')).toEqual([{ n: 1 }]);
    })(),
);

it('changes each row once, or asks, after any stops, backups and restores', FULL_SCALE_ONLY, async () => {
  const round = fc.record({
    /** The run stops before this statement, or after this many batches. */
    stop: fc.record({ isWithin: fc.boolean(), after: fc.nat(3) }),
    restored: fc.oneof(
      fc.constant<string[]>(['history', 'a', 'b']),
      fc.shuffledSubarray(['history', 'a', 'b']),
    ),
    age: fc.constantFrom(0, 0, 1, 2),
    isDeleted: fc.boolean(),
  });
  const options = { ifReplaced: 'continue' } as const;
  let completed = 0;
  const property = fc.asyncProperty(fc.array(round, { minLength: 1, maxLength: 3 }), (rounds) =>
    World.test(async (world) => {
      const { client } = world;
      await client.keyspace('a').setMany(Array.from({ length: 510 }, (_, i) => [`k${i}`, { n: 0 }]));
      Object.assign(world.files, {
        '2.sql': append('b', 1) + append('a', 2) + append('b', 3),
        '3.sql': append('a', 4),
      });
      const backups = [await world.backUp()];
      let command = '';
      for (const { stop, restored, age, isDeleted } of rounds) {
        let batches = stop.after;
        const onEvent = (): void => {
          if (stop.isWithin && batches-- === 0) throw INTERRUPTED;
        };
        await world.interrupt(stop.isWithin ? 99 : stop.after, () =>
          world.runCommand(command, { ...options, onEvent }),
        );
        backups.unshift(await world.backUp());
        for (const keyspace of restored) {
          if (isDeleted) await client.keyspaces.delete(keyspace);
          command = await world.restore(keyspace, {
            backup: backups[age % backups.length],
            rollback: !isDeleted,
          });
        }
      }
      if (typeof (await world.runCommand(command, options).catch(expectInconsistent)) !== 'number') return;
      expect([await client.query('SELECT DISTINCT n FROM a'), await world.counters()]).toEqual([
        [{ n: 24 }],
        [24, 13],
      ]);
      completed++;
    })(),
  );
  const between = {
    stop: { isWithin: false, after: 1 },
    restored: ['history', 'a', 'b'],
    age: 0,
    isDeleted: false,
  };
  await fc.assert(property, { numRuns: 20, examples: [[[between]]] });
  expect(completed).toBeGreaterThan(5);
});
