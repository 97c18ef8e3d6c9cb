import {
  decodeKeyspaceRecord,
  encodeKeyspaceRecord,
  governanceKey,
  keyspaceRecordKey,
} from '@holdfast/catalog';
import type { MigrationEvent, Resolution } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { keyspaceId, Prng, sleep, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import {
  listMigrations,
  migrate,
  type MigrateOptions,
  readMigrations,
  resolveMigrations,
} from '@holdfast/migrate';
import { SimulatedCluster } from '@holdfast/sim';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const WAIT_MS_MAX = 3_600_000;
const ROWS = 1500;

type Files = Readonly<Record<string, string>>;

const parse = (files: Files) => readMigrations(Object.entries(files).map(([name, text]) => ({ name, text })));

class World {
  readonly cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  readonly client = this.cluster.connect(0);
  readonly #clock = this.cluster.addClientMachine(9).clock;

  run(test: () => Promise<void>): Promise<void> {
    return this.cluster.settle(this.client.ready(WAIT_MS_MAX).then(test), WAIT_MS_MAX);
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.#clock, delayMs);
  }

  migrate(
    files: Files,
    options: Partial<MigrateOptions> = {},
    client: DirectClient = this.client,
  ): Promise<number> {
    return migrate(client, parse(files), {
      clock: this.#clock,
      random: new Prng(1),
      keyspace: 'migrations',
      ...options,
    });
  }

  resolve(files: Files, resolution: Resolution): Promise<unknown> {
    const options = { ...resolution, keyspace: 'migrations', clock: this.#clock };
    return resolveMigrations(this.client, parse(files), options);
  }

  async states(files: Files): Promise<readonly string[]> {
    return (await listMigrations(this.client, parse(files), { keyspace: 'migrations' })).map(
      ({ state }) => state,
    );
  }

  /** Rows with n = 0 in two ranges. The last key is not UTF-8. */
  async fill(): Promise<void> {
    await this.client.keyspaces.create('t');
    const key = (i: number) => (i === ROWS - 1 ? Uint8Array.of(0xff) : `k${1000 + i}`);
    await this.client.keyspace('t').setMany(Array.from({ length: ROWS }, (_, i) => [key(i), { n: 0, i }]));
    await this.client.cluster.split('t', 'k1700');
  }

  countByN(): Promise<unknown> {
    return this.client.query('SELECT n, COUNT(*) AS c FROM t GROUP BY n ORDER BY n').all();
  }
}

const INCREMENT = { '1_add.sql': 'UPDATE t SET n = n + 1 WHERE TRUE' };

it.each([
  ['its first statement', 'CREATE KEYSPACE c; CREATE KEYSPACE b'],
  ['its last statement', 'CREATE KEYSPACE a; CREATE KEYSPACE c'],
  ['one statement fewer', 'CREATE KEYSPACE a'],
  ['one statement more', 'CREATE KEYSPACE a; CREATE KEYSPACE b; CREATE KEYSPACE c'],
])('refuses an applied file that differs by %s', async (_, edited) => {
  const world = new World();
  await world.run(async () => {
    await world.migrate({ '1_create.sql': 'CREATE KEYSPACE a; CREATE KEYSPACE b' });
    await expect(world.migrate({ '1_create.sql': edited })).rejects.toThrow(
      'has changed since it was applied',
    );
  });
});

it.each([
  'DELETE FROM t WHERE i IS MISSING',
  'INSERT INTO copy (_key, _value) SELECT _key, _value FROM t',
  'DROP KEYSPACE t',
])('refuses a statement on the keyspace of the records, and stores none there: %s', async (statement) => {
  const world = new World();
  await world.run(async () => {
    await world.client.keyspaces.create('t');
    await expect(world.migrate({ '1.sql': statement }, { keyspace: 't' })).rejects.toThrow(
      '1.sql:1: t is the keyspace of the records',
    );
    expect(await world.client.query('SELECT * FROM t')).toEqual([]);
  });
});

describe('another keyspace of records', () => {
  const FILES = {
    '1_create.sql': "CREATE KEYSPACE t; INSERT INTO t (_key, n) VALUES ('a', 0) ON CONFLICT DO NOTHING",
    '2_add.sql': INCREMENT['1_add.sql'],
  };

  it('does not apply the files again to the keyspaces that they have created', async () => {
    const world = new World();
    await world.run(async () => {
      await world.migrate(FILES);
      await expect(world.migrate(FILES, { keyspace: 'typo' })).rejects.toThrow(
        'in doubt: 1_create.sql, 2_add.sql',
      );
      expect(await world.client.keyspaces.describe('typo')).toBeUndefined();
      await world.client.keyspaces.delete('migrations');
      await expect(world.migrate(FILES)).rejects.toThrow('in doubt');
      await world.resolve(FILES, { applied: [1, 2] });
      expect([await world.migrate(FILES), await world.countByN()]).toEqual([0, [{ n: 1, c: 1 }]]);
    });
  });

  it('does not create a keyspace that exists without any history', async () => {
    const world = new World();
    await world.run(async () => {
      await world.client.keyspaces.create('t');
      await expect(world.migrate(FILES)).rejects.toThrow('t exists already, but migrations has no records');
    });
  });

  it('governs a keyspace alone, after its migrations were marked', async () => {
    const world = new World();
    const files = { ...INCREMENT, '2.sql': INCREMENT['1_add.sql'] };
    await world.run(async () => {
      await world.fill();
      await world.migrate(INCREMENT, { keyspace: 'shop' });
      await expect(world.migrate(INCREMENT)).rejects.toThrow('in doubt: 1_add.sql');
      await world.resolve(INCREMENT, { applied: [1] });
      await expect(world.migrate(files, { keyspace: 'shop' })).rejects.toThrow('in doubt');
      expect([await world.migrate(files), await world.countByN()]).toEqual([1, [{ n: 2, c: ROWS }]]);
    });
  });

  it('is stopped if it begins at the same time', async () => {
    const world = new World();
    await world.run(async () => {
      await world.fill();
      await Promise.allSettled(['a', 'b'].map((keyspace) => world.migrate(INCREMENT, { keyspace })));
      expect(await world.countByN()).toEqual([{ n: 1, c: ROWS }]);
    });
  });

  it('needs only the records of the migrations to continue', async () => {
    const world = new World();
    await world.run(async () => {
      await world.migrate(FILES);
      expect(await world.client.keyspace('migrations').delete('migration/keyspaces')).toBeTruthy();
      expect([await world.migrate(FILES), await world.countByN()]).toEqual([0, [{ n: 1, c: 1 }]]);
    });
  });

  it('lets concurrent first runs create a keyspace', async () => {
    const world = new World();
    await world.run(async () => {
      const runs = Array.from({ length: 40 }, (_, i) => world.sleep(i).then(() => world.migrate(FILES)));
      await Promise.all(runs);
      expect(await world.countByN()).toEqual([{ n: 1, c: 1 }]);
    });
  });

  it('is refused if it is leaderless', async () => {
    const world = new World();
    await world.run(async () => {
      await world.client.keyspaces.create('loose', { replication: { mode: 'leaderless', factor: 1 } });
      await expect(world.migrate(FILES, { keyspace: 'loose' })).rejects.toThrow(
        'loose cannot have the records',
      );
    });
  });

  it('keeps its records if the files of another application are marked', async () => {
    const world = new World();
    await world.run(async () => {
      await world.migrate(FILES);
      await world.client.keyspaces.delete('t');
      await world.client.keyspaces.create('t');
      const others = { ...FILES, '1_create.sql': 'DROP KEYSPACE t' };
      await expect(world.resolve(others, { applied: [1], pending: [2] })).rejects.toThrow('has changed');
      expect(await world.states(FILES)).toEqual(['in_doubt', 'in_doubt']);
    });
  });
});

describe('a cluster of 0.1.0', () => {
  const SYSTEM = keyspaceId(0);
  const CLAIMS = { keyspace: SYSTEM, key: utf8(governanceKey('t')) };
  const next = { ...INCREMENT, '2.sql': INCREMENT['1_add.sql'] };

  /** That release marks no keyspace, and leaves the claims as they are. */
  async function migrateAsOld(world: World, files: Files): Promise<void> {
    const { client } = world;
    const claims = await client.execute({ kind: OpKind.get, ...CLAIMS });
    const value = Uint8Array.from(claims.value);
    await world.migrate(files, { keyspace: 'shop' });
    await client.execute(
      claims.found ? { kind: OpKind.put, ...CLAIMS, value } : { kind: OpKind.delete, ...CLAIMS },
    );
    const place = { keyspace: SYSTEM, key: keyspaceRecordKey('t') };
    const record = decodeKeyspaceRecord((await client.execute({ kind: OpKind.get, ...place })).value)!;
    const old = encodeKeyspaceRecord({ ...record, tracksMigrations: undefined });
    await client.execute({ kind: OpKind.put, ...place, value: old });
  }

  it('keeps its history', async () => {
    const world = new World();
    await world.run(async () => {
      await world.fill();
      await migrateAsOld(world, INCREMENT);
      await expect(world.migrate(INCREMENT)).rejects.toThrow('in doubt');
      expect(await world.migrate(INCREMENT, { keyspace: 'shop' })).toBe(0);
      expect(await world.migrate(next, { keyspace: 'shop' })).toBe(1);
      await world.client.keyspaces.delete('shop');
      await expect(world.migrate(next, { keyspace: 'shop' })).rejects.toThrow('in doubt');
      expect(await world.countByN()).toEqual([{ n: 2, c: ROWS }]);
    });
  });

  it('accepts no unconfirmed progress after its history was confirmed', async () => {
    const world = new World();
    await world.run(async () => {
      await world.fill();
      await world.migrate(INCREMENT, { keyspace: 'shop' });
      await migrateAsOld(world, next);
      await expect(world.migrate(next, { keyspace: 'shop' })).rejects.toThrow('in doubt');
    });
  });
});

it('stops if its checkpoint is edited during the run', async () => {
  const world = new World();
  await world.run(async () => {
    await world.fill();
    const skip = [{ op: 'replace', path: '/statements/0/progress/next', value: null }] as const;
    const pace = async (): Promise<void> =>
      void (await world.client.keyspace('migrations').patch('migration/1', skip));
    await expect(world.migrate(INCREMENT, { pace })).rejects.toMatchObject({ code: 'HF_LOCK_NOT_HELD' });
    expect(await world.states(INCREMENT)).toEqual(['in_doubt']);
  });
});

it('names the code of a failed statement once', async () => {
  const world = new World();
  await world.run(async () => {
    await expect(world.migrate({ '1.sql': 'CREATE KEYSPACE t; DROP INDEX i ON t' })).rejects.toThrow(
      /^HF_INDEX_NOT_FOUND: 1.sql:1:20: the index "i" of "t": No such index/,
    );
  });
});

it.each([
  ['its first batch', 'k0', 'pending'],
  ['a later batch', 'k1400', 'partial'],
])('keeps the reason of a failure in %s until a run succeeds', async (_, key, state) => {
  const world = new World();
  const list = () => listMigrations(world.client, [], { keyspace: 'migrations' });
  await world.run(async () => {
    await world.fill();
    await world.client.keyspace('t').set(key, {});
    await expect(world.migrate(INCREMENT)).rejects.toThrow(key);
    expect(await list()).toMatchObject([{ state, failure: expect.stringContaining(`the row "${key}"`) }]);
    await world.client.keyspace('t').set(key, { n: 0 });
    await world.migrate(INCREMENT);
    expect(await list()).toMatchObject([{ state: 'applied' }]);
    expect((await list())[0]).not.toHaveProperty('failure');
  });
});

it('applies keyspaces, indexes, schemas and statements once, in the order of their numbers', async () => {
  const world = new World();
  const { client } = world;
  const files = {
    '10_schema.sql': "ALTER KEYSPACE users SET SCHEMA FROM 'user.json'; DROP KEYSPACE old",
    '2_fill.sql':
      "INSERT INTO users (_key, mail) VALUES ('a', 'a;@x'); -- ;\nUPDATE users SET n = COALESCE(n, 0) + 1 WHERE TRUE;",
    '1_create.sql':
      'CREATE KEYSPACE users WITH (retention_ms = 3600000); CREATE KEYSPACE old; CREATE UNIQUE INDEX mail ON users (mail)',
    'user.json': '{"required": ["n"]}',
  };
  await world.run(async () => {
    expect(await world.states(files)).toEqual(['pending', 'pending', 'pending']);
    expect(await client.keyspaces.describe('migrations')).toBeUndefined();
    expect(await world.migrate(files, { to: 1 })).toBe(1);
    const others = [1, 2, 3].map((i) => world.cluster.connect(i));
    const counts = await Promise.all(others.map((other) => world.migrate(files, {}, other)));
    expect(counts).toEqual([2, 2, 2]);
    expect(await client.query('SELECT mail, n FROM users')).toEqual([{ mail: 'a;@x', n: 1 }]);
    expect(await client.keyspaces.describe('users')).toMatchObject({ retentionMs: 3_600_000 });
    expect(await client.keyspaces.describe('old')).toBeUndefined();
    expect(await client.indexes.describe('users', 'mail')).toMatchObject({ state: 'ready' });
    expect(await client.schemas.describe('users')).toMatchObject({ state: 'valid' });
  });
});

it('continues after a crash', async () => {
  const world = new World();
  await world.run(async () => {
    await world.fill();
    const crashing = world.cluster.connect(1);
    await expect(
      world.migrate(INCREMENT, { onEvent: () => void crashing.close() }, crashing),
    ).rejects.toThrow();
    expect(await world.countByN()).toEqual([
      { n: 0, c: ROWS - 250 },
      { n: 1, c: 250 },
    ]);
    expect(await world.states(INCREMENT)).toEqual(['partial']);
    expect(await world.migrate(INCREMENT)).toBe(1);
    expect(await world.countByN()).toEqual([{ n: 1, c: ROWS }]);
  });
});

it('shows a second caller the progress of the first, and lets it take over when that one is cancelled', async () => {
  const world = new World();
  await world.run(async () => {
    await world.fill();
    const [abort, events] = [new AbortController(), [] as MigrationEvent[]];
    const [following, followed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const pace = (): Promise<void> => (following.resolve(), followed.promise.then(() => abort.abort()));
    const first = world.migrate(INCREMENT, { signal: abort.signal, pace }).catch((error: unknown) => error);
    await following.promise;
    await expect(world.migrate(INCREMENT, { waitMs: 0 })).rejects.toMatchObject({ code: 'HF_LOCK_BUSY' });
    await expect(world.resolve(INCREMENT, { applied: [1] })).rejects.toMatchObject({ code: 'HF_LOCK_BUSY' });
    const onEvent = (event: MigrationEvent): void => void (events.push(event) === 2 && followed.resolve());
    expect(await world.migrate(INCREMENT, { onEvent }, world.cluster.connect(1))).toBe(1);
    expect(await first).toMatchObject({ code: 'HF_CANCELLED' });
    expect([events[0], events[1], events.at(-1)]).toMatchObject([
      { kind: 'waiting' },
      {
        kind: 'progress',
        migration: { changed: 250, progress: { statement: 1, scanned: 250, total: ROWS } },
      },
      { kind: 'applied', migration: { changed: ROWS } },
    ]);
    expect(await world.countByN()).toEqual([{ n: 1, c: ROWS }]);
  });
});

it('does not take the keyspaces that it drops and creates itself for restored ones, wherever it is interrupted', async () => {
  const world = new World();
  const files = {
    '1.sql': 'CREATE KEYSPACE a; DROP KEYSPACE a; CREATE KEYSPACE a',
    '2.sql': 'DROP KEYSPACE a',
  };
  await world.run(async () => {
    const losing = world.cluster.connect(1);
    const { keyspaces } = world.client;
    const done = new Set<string>();
    /** The first response for each statement is lost. */
    const lose = async <T>(result: Promise<T>): Promise<T> => {
      const value = await result;
      const [{ progress }, { state }] = await listMigrations(world.client, parse(files), {
        keyspace: 'migrations',
      });
      if (done.has(`${progress?.statement} ${state}`)) return value;
      done.add(`${progress?.statement} ${state}`);
      throw new HoldfastError('HF_TIMEOUT', { outcome: 'unknown' });
    };
    await keyspaces.create('migrations');
    Object.assign(losing, {
      keyspaces: {
        list: () => keyspaces.list(),
        create: (name: string) => lose(keyspaces.create(name)),
        delete: (name: string) => lose(keyspaces.delete(name)),
      },
    });
    for (let i = 0; i < 4; i++)
      await expect(world.migrate(files, {}, losing)).rejects.toMatchObject({ code: 'HF_TIMEOUT' });
    expect(await world.migrate(files, {}, losing)).toBe(1);
    expect(await world.states(files)).toEqual(['applied', 'applied']);
  });
});

it('adopts a migration that is marked as applied, and never repeats one because of a late command', async () => {
  const world = new World();
  const files = { '1_a.sql': 'CREATE KEYSPACE a', '2_add.sql': INCREMENT['1_add.sql'] };
  await world.run(async () => {
    await world.fill();
    for (const resolution of [{}, { applied: [3] }, { applied: [1], pending: [1] }, { partial: [1] }])
      await expect(world.resolve(files, resolution)).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
    expect(await world.client.keyspaces.describe('migrations')).toBeUndefined();
    await world.resolve(files, { applied: [2] });
    expect([await world.migrate(files), await world.countByN()]).toEqual([1, [{ n: 0, c: ROWS }]]);
    await expect(world.resolve(files, { pending: [2] })).rejects.toThrow('no migration is in doubt');
  });
});

it('takes a new text for an applied migration that is marked as applied, and does not run it again', async () => {
  const world = new World();
  const edited = { '1_add.sql': 'UPDATE t SET _value.n = _value.n + 1 WHERE TRUE' };
  await world.run(async () => {
    await world.fill();
    await world.migrate(INCREMENT);
    await expect(world.migrate(edited)).rejects.toThrow('holdfast migrate resolve --applied 1');
    for (const other of [{ '1_other.sql': edited['1_add.sql'] }, { '1_add.sql': 'DELETE FROM u WHERE TRUE' }])
      await expect(world.resolve(other, { applied: [1] })).rejects.toThrow('has changed');
    await world.resolve(edited, { applied: [1] });
    expect([await world.migrate(edited), await world.countByN()]).toEqual([0, [{ n: 1, c: ROWS }]]);
  });
});

it('stops at a row that fails, and continues with a repaired row or an accepted edit', async () => {
  const world = new World();
  const t = world.client.keyspace('t');
  await world.run(async () => {
    await world.fill();
    await t.setMany([
      ['k1400', {}],
      ['k2400', {}],
    ]);
    await expect(world.migrate(INCREMENT)).rejects.toThrow(
      /1_add.sql:1: the row "k1400" of "t": .* changed 250 rows so far/,
    );
    await t.set('k1400', { n: 0 });
    await expect(world.migrate(INCREMENT)).rejects.toThrow('the row "k2400"');
    const edited = { '1_add.sql': 'UPDATE t SET n = COALESCE(n, 0) + 1 WHERE TRUE' };
    await expect(world.migrate(edited)).rejects.toThrow('--accept-edit');
    await world.migrate(edited, { acceptEdit: true });
    expect(await world.countByN()).toEqual([{ n: 1, c: ROWS }]);
  });
});

it('gives a checkpoint only to a statement that was edited in place', FULL_SCALE_ONLY, async () => {
  const world = new World();
  const [failing, edited, next, repair] = [
    'n = n + 1',
    'n = COALESCE(n, 0) + 1',
    'm = 1',
    'n = COALESCE(n, 0)',
  ].map((assignment) => `UPDATE t SET ${assignment} WHERE TRUE;`);
  await world.run(async () => {
    await world.fill();
    await world.client.keyspace('t').set('k1400', {});
    await expect(world.migrate({ '1.sql': failing + next })).rejects.toThrow('the row "k1400"');
    for (const text of [
      repair + failing + next,
      repair + edited + next,
      repair + failing,
      next,
      next + edited,
      edited.replace(' t ', ' other ') + next,
      `CREATE INDEX n ON t (n); ${next}`,
    ])
      await expect(world.migrate({ '1.sql': text }, { acceptEdit: true })).rejects.toThrow('edited in place');
    await world.migrate({ '1.sql': edited + next.replace('1', '2') }, { acceptEdit: true });
    expect(await world.countByN()).toEqual([{ n: 1, c: ROWS }]);
  });
});

it('copies and deletes any number of rows, beside writers', FULL_SCALE_ONLY, async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    await world.fill();
    let [isDone, patches] = [false, 0];
    const write = async (): Promise<void> => {
      while (!isDone) {
        await client.query("UPDATE t SET n = n + 1 WHERE _key = 'k1003'");
        patches++;
      }
    };
    const files = {
      ...INCREMENT,
      '2_copy.sql':
        'CREATE KEYSPACE c; INSERT INTO c (_key, i) SELECT CAST(-i AS TEXT), i FROM t; DELETE FROM c WHERE i >= 100',
    };
    await Promise.all([write(), write(), write(), world.migrate(files).finally(() => (isDone = true))]);
    expect(await world.countByN()).toEqual([
      { n: 1, c: ROWS - 1 },
      { n: 1 + patches, c: 1 },
    ]);
    expect(await client.query('SELECT COUNT(*) AS c, SUM(i) AS s FROM c')).toEqual([{ c: 100, s: 4950 }]);
  });
});

it('does not divide a statement whose batches would depend on each other', async () => {
  const world = new World();
  await world.run(async () => {
    await world.fill();
    const files = {
      '1.sql':
        "INSERT INTO t (_key, n) SELECT x || CAST(i AS TEXT), n FROM t, UNNEST(['a', 'b', 'c', 'd', 'e', 'f', 'g']) AS x",
    };
    await expect(world.migrate(files)).rejects.toMatchObject({ code: 'HF_QUERY_TOO_LARGE' });
    expect(await world.client.keyspace('t').count()).toBe(ROWS);
  });
});

it('a statement that has failed without an effect fails again, and can be corrected', async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    await world.fill();
    for (let i = 0; i < 2; i++)
      await expect(world.migrate({ '1.sql': 'DROP INDEX typo ON t' })).rejects.toMatchObject({
        code: 'HF_INDEX_NOT_FOUND',
      });
    const schema = `ALTER KEYSPACE t SET SCHEMA '{"properties": {"i": {"minimum": 1}}}'`;
    await expect(world.migrate({ '1.sql': schema })).rejects.toThrow('k1000 at "/i"');
    expect(await client.schemas.describe('t')).toBeUndefined();
    await world.migrate({ '1.sql': `${schema} NOT VALID` });
    expect(await client.schemas.describe('t')).toMatchObject({ state: 'validating' });
  });
});

const copy = (rest: string): Files => ({ '1.sql': `INSERT INTO c (_key, i) SELECT ${rest}` });

it('refuses a key that two batches would insert, before it writes anything', FULL_SCALE_ONLY, async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    await world.fill();
    await client.keyspaces.create('c');
    await client.keyspace('t').setMany([
      ['k1000', { i: 0, tags: ['x'] }],
      ['k2400', { i: 1400, tags: ['x'] }],
    ]);
    for (const rest of [
      'CAST(i % 1400 AS TEXT) AS k, i FROM t ON CONFLICT DO UPDATE SET i = excluded.i',
      'CAST(i % 1400 AS TEXT), i FROM t',
      'e, i FROM t, UNNEST(COALESCE(tags, [CAST(i AS TEXT)])) AS e',
      'b._key, a.i FROM t a JOIN d b ON b._key = CAST(a.i % 1400 AS TEXT)',
    ]) {
      if (rest.includes('JOIN'))
        await world.migrate(
          {
            '1.sql':
              'CREATE KEYSPACE d; INSERT INTO d (_key, i) SELECT CAST(i AS TEXT), i FROM t ORDER BY i DESC',
          },
          { keyspace: 'other' },
        );
      await expect(world.migrate(copy(rest))).rejects.toThrow(/SELECT returns the key "[0x]" twice/);
      expect(await client.keyspace('c').count()).toBe(0);
    }
  });
});

it('keeps the first of two conflicting rows in the order of the query', async () => {
  const world = new World();
  await world.run(async () => {
    await world.fill();
    await world.client.keyspaces.create('c');
    await world.migrate(copy('CAST(i % 1400 AS TEXT), i FROM t ORDER BY i DESC ON CONFLICT DO NOTHING'));
    expect(await world.client.keyspace('c').get('0')).toMatchObject({ value: { i: 1400 } });
  });
});

it('upserts by a unique value in batches, and refuses one that two batches would update', async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    await world.fill();
    await client.keyspaces.create('c');
    await client.query('CREATE UNIQUE INDEX by_i ON c (i)');
    await client.query("INSERT INTO c (_key, i, n) VALUES ('first', 0, 0), ('last', 1400, 0)");
    const upsert = (value: string, action: string): string =>
      `INSERT INTO c (_key, i, n) SELECT 'c' || i::text, ${value}, 0 FROM t ON CONFLICT ${action};`;
    const count = '(i) DO UPDATE SET n = n + 1';
    const files = { '0001_skip.sql': upsert('i % 700', 'DO NOTHING') };
    await world.migrate(files);
    expect(await client.keyspace('c').count()).toBe(701);
    await expect(world.migrate({ ...files, '0002_count.sql': upsert('i % 1450', count) })).rejects.toThrow(
      'a second time',
    );
    await world.migrate({ ...files, '0002_count.sql': upsert('i', count) });
    expect(await client.query('SELECT COUNT(*) AS c, SUM(n) AS n FROM c')).toEqual([{ c: ROWS, n: 701 }]);
  });
});

it(
  'does not continue in a keyspace that has replaced the one of its checkpoint',
  FULL_SCALE_ONLY,
  async () => {
    for (const [mark, counts] of [
      ['pending', [{ n: 1, c: ROWS }]],
      [
        'partial',
        [
          { n: 0, c: 250 },
          { n: 1, c: ROWS - 250 },
        ],
      ],
    ] as const) {
      const world = new World();
      const { client } = world;
      await world.run(async () => {
        await world.fill();
        await client.keyspace('t').set('k1400', {});
        await expect(world.migrate(INCREMENT)).rejects.toThrow('the row "k1400"');
        await client.keyspaces.delete('t');
        await world.fill();
        await expect(world.migrate(INCREMENT)).rejects.toThrow(
          'of t, these migrations are in doubt: 1_add.sql',
        );
        expect(await world.countByN()).toEqual([{ n: 0, c: ROWS }]);
        await world.resolve(INCREMENT, { [mark]: [1] });
        await world.migrate(INCREMENT);
        expect(await world.countByN()).toEqual(counts);
      });
    }
  },
);

it('names only the row that violates a schema or a unique index', async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    await world.fill();
    const rules = `CREATE UNIQUE INDEX u ON t (u); ALTER KEYSPACE t SET SCHEMA '{"properties": {"z": {"minimum": 1}}, "additionalProperties": true}' NOT VALID`;
    await world.migrate({ '0.sql': rules });
    await client.query("UPDATE t SET u = 703 WHERE _key = 'k1000'");
    // The rows are in two ranges.
    for (const [change, key] of [
      ['z = ABS(i - 697)', 'k1697'],
      ['z = ABS(i - 702)', 'k1702'],
      ['u = i', 'k1703'],
    ]) {
      const text = `UPDATE t SET ${change} WHERE i >= 695 AND i < 705`;
      const { changes } = await client.statements.page({ text, parameters: [] });
      expect(changes).toMatchObject({
        failed: 1,
        failures: [{ key, detail: expect.not.stringContaining('step') as string }],
      });
      await expect(world.migrate({ '0.sql': rules, '1.sql': text })).rejects.toThrow(
        new RegExp(`1.sql:1: the row "${key}" of "t": (the value|index u)`),
      );
    }
  });
});

it('says why a statement that is too large cannot be divided', FULL_SCALE_ONLY, async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    await world.fill();
    await client.keyspaces.create('c');
    await client.keyspace('t').set('k1003', { tags: Array.from({ length: 10_101 }, (_, i) => `e${i}`) });
    for (const [rest, reason] of [
      [
        'e, 1 FROM t, UNNEST(tags) AS e ORDER BY e OFFSET 100',
        'cannot run in batches, because it has OFFSET',
      ],
      ['DISTINCT e, 1 FROM t, UNNEST(tags) AS e', 'cannot run in batches, because it has DISTINCT'],
      ['e, 1 FROM t, UNNEST(tags) AS e', 'one row needs more than the limit'],
    ]) {
      const message = await world.migrate(copy(rest)).catch(String);
      expect(message).toContain(reason);
      expect(message).not.toContain('in a migration');
      expect(await client.keyspace('c').count()).toBe(0);
    }
  });
});

it('names the row whose results do not fit into a batch', async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    for (const name of ['t', 'u', 'c']) await client.keyspaces.create(name);
    await client.indexes.create('u', 'by_owner', ['owner']);
    await client.keyspace('t').set('wide', {});
    const part = { owner: 'wide', text: 'x'.repeat(100_000) };
    await client.keyspace('u').setMany(Array.from({ length: 50 }, (_, i) => [`p${i}`, part]));
    await expect(world.migrate(copy('u._key, u.text FROM t JOIN u ON u.owner = t._key'))).rejects.toThrow(
      'the row "wide" of "t" is too much for a batch, which cannot divide a row',
    );
    expect(await client.keyspace('c').count()).toBe(0);
  });
});

it.each([
  ['DROP KEYSPACE t', 'CREATE KEYSPACE t'],
  ['CREATE KEYSPACE u', 'DROP KEYSPACE u'],
  ['ALTER KEYSPACE t SET (default_ttl_ms = 60000)', 'ALTER KEYSPACE t SET (default_ttl_ms = 0)'],
  [`ALTER KEYSPACE t SET SCHEMA '{"required": ["a"]}'`, `ALTER KEYSPACE t SET SCHEMA '{"required": ["b"]}'`],
  ['ALTER KEYSPACE t DROP SCHEMA', `ALTER KEYSPACE t SET SCHEMA '{"required": ["b"]}'`],
  ['DROP INDEX e ON t', 'CREATE UNIQUE INDEX e ON t (e)'],
  ['CREATE INDEX f ON t (f)', 'DROP INDEX f ON t'],
])('a delayed request does not undo the work of the next run: %s', FULL_SCALE_ONLY, async (first, second) => {
  const world = new World();
  const { client } = world;
  const files = {
    '1_create.sql': 'CREATE KEYSPACE t; CREATE INDEX e ON t (e)',
    '2_first.sql': first,
    '3_second.sql': second,
  };
  const describeAll = async (): Promise<unknown> => [
    await client.keyspaces.list(),
    await client.indexes.list('t'),
    await client.schemas.describe('t'),
  ];
  await world.run(async () => {
    await world.migrate(files, { to: 1 });
    // A network that holds the first change of a definition, and lets its caller time out.
    const held: (() => Promise<unknown>)[] = [];
    const slow = world.cluster.connect(1);
    const hold = <T extends object>(api: T, ...methods: readonly string[]): T =>
      new Proxy(api, {
        get:
          (target, name) =>
          (...given: unknown[]) => {
            const send = (): Promise<unknown> =>
              (Reflect.get(target, name) as (...all: unknown[]) => Promise<unknown>).apply(target, given);
            if (!methods.includes(String(name))) return send();
            held.push(send);
            return Promise.reject(new HoldfastError('HF_TIMEOUT', { outcome: 'unknown' }));
          },
      });
    Object.assign(slow, {
      keyspaces: hold(slow.keyspaces, 'create', 'update', 'delete'),
      schemas: hold(slow.schemas, 'set', 'delete'),
      statements: hold(slow.statements, 'page'),
    });
    await expect(world.migrate(files, {}, slow)).rejects.toMatchObject({ code: 'HF_TIMEOUT' });
    expect(await world.migrate(files)).toBe(2);
    const before = await describeAll();
    await expect(held[0]()).rejects.toMatchObject({ code: 'HF_LOCK_NOT_HELD', outcome: 'not_applied' });
    expect(await describeAll()).toEqual(before);
  });
});

const AT_IS_TIME = {
  properties: { at: { type: 'string', format: 'date-time' } },
  additionalProperties: true,
};

it.each([
  ['keeps the time and the types of its first batch', '', { dated: 6, times: 1 }],
  ['is bound again after an edit', ' AND TRUE', { dated: 3, times: 2 }],
])('a statement that continues under another schema %s', FULL_SCALE_ONLY, async (_, edit, expected) => {
  const world = new World();
  const { client } = world;
  const t = client.keyspace('t');
  // As an instant, this is before the bound of the statement. As text, it is after it.
  const at = '2026-01-01T12:00:00+05:00';
  const text = "UPDATE t SET n = n + 1, seen = NOW() WHERE at < '2026-01-01T10:00:00Z' OR i >= 0";
  await world.run(async () => {
    await world.fill();
    await t.setMany(['a1', 'a2', 'a3', 'z1', 'z2', 'z3'].map((key) => [key, { n: 0, at }]));
    await t.set('k2000', { i: 0 });
    await client.schemas.set('t', AT_IS_TIME);
    await expect(world.migrate({ '1.sql': text })).rejects.toThrow('the row "k2000"');
    await t.set('k2000', { n: 0, i: 0 });
    await client.schemas.delete('t');
    await world.migrate({ '1.sql': text + edit }, { acceptEdit: true });
    expect(
      await client.query('SELECT COUNT(at) AS dated, COUNT(DISTINCT seen) AS times FROM t WHERE n = 1'),
    ).toEqual([expected]);
  });
});

it('renames a field between strict schemas, and refuses one that the schema lacks', async () => {
  const world = new World();
  const strict = (field: string): string =>
    `ALTER KEYSPACE t SET SCHEMA '{"properties": {"n": {}, "${field}": {}}, "additionalProperties": false}'`;
  const files = {
    '1.sql': `${strict('i')}; ${strict('j')} NOT VALID; UPDATE t SET j = _value.i REMOVE _value.i WHERE _value.i IS NOT NULL; ${strict('j')}`,
  };
  await world.run(async () => {
    await world.fill();
    await world.migrate(files);
    await expect(world.migrate({ ...files, '2.sql': 'DELETE FROM t WHERE i IS NULL' })).rejects.toMatchObject(
      { code: 'HF_QUERY_INVALID' },
    );
    expect(await world.client.query('SELECT COUNT(j) AS c FROM t')).toEqual([{ c: ROWS }]);
  });
});

it('divides a keyspace whose schema declares _key, for a caller who cannot scan it', async () => {
  const world = new World();
  const { client } = world;
  await world.run(async () => {
    await world.fill();
    await client.schemas.set('t', { properties: { _key: {}, _value: {} }, additionalProperties: true });
    const limited = world.cluster.connect(1);
    const execute: DirectClient['execute'] = (operation) =>
      operation.kind === OpKind.scan && operation.keyspace === 't'
        ? Promise.reject(new HoldfastError('HF_FORBIDDEN'))
        : client.execute(operation);
    Object.assign(limited, { execute });
    await world.migrate(INCREMENT, {}, limited);
    expect(await world.countByN()).toEqual([{ n: 1, c: ROWS }]);
    const first = [{ _key: 'k1000', _value: { n: 1, i: 0 } }];
    for (const items of ['*', 't._key, t._value'])
      expect(await client.query(`SELECT ${items} FROM t ORDER BY t._key LIMIT 1`)).toEqual(first);
  });
});
