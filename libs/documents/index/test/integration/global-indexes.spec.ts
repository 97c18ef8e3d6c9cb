import { createBackup, restoreBackup } from '@holdfast/backup';
import type { DirectClient } from '@holdfast/client/direct';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { GLOBAL_ROWS_MAX } from '@holdfast/query';
import { LimitsCluster } from '@holdfast/sim/testing/limits-cluster';
import { expect, it } from 'vitest';

const LONG = 'x'.repeat(600);
const key = (i: number): string => `k${String(i).padStart(3, '0')}`;

function createDocument(i: number): object {
  return {
    mail: i % 9 === 0 ? [`m${i}`, `alias${i}`] : i % 11 === 0 ? `${LONG.slice(0, 100)}${i}` : `m${i}`,
    ...(i % 10 !== 0 && { team: i % 50 === 1 ? null : i % 50 === 2 ? `${LONG}${i % 4}` : `t${i % 40}` }),
    age: i % 70,
    tags: i === 5 ? Array.from({ length: 100 }, (_, j) => `g${j}`) : [`g${i % 60}`, `g${i % 31}`],
  };
}

/** `people` has the indexes and four ranges, and `plain` has the same rows. */
async function start(): Promise<LimitsCluster> {
  const world = new LimitsCluster();
  await world.run(async (db) => {
    for (const name of ['people', 'plain']) {
      await db.keyspaces.create(name);
      await db
        .keyspace(name)
        .setMany(Array.from({ length: 400 }, (_, i) => [key(i), createDocument(i)] as const));
    }
    for (const at of [100, 200, 300]) await db.cluster.split('people', key(at));
    await db.query('CREATE INDEX by_team ON people (team DESC, age) GLOBAL').all();
    await world.createIndex('people', 'by_tag', ['tags'], { global: true });
    await world.createIndex('people', 'young', ['age'], { global: true, where: 'age < 20' });
    await world.createIndex('people', 'by_mail', ['mail'], { unique: true });
  });
  return world;
}

/** The index of the plan, if that is not one inside each range. Also compares the rows with those of `plain`. */
async function findIndex(db: DirectClient, rest: string, keyspace = 'people'): Promise<string | undefined> {
  const plan = JSON.stringify(await db.query(`EXPLAIN SELECT * FROM ${keyspace} WHERE ${rest}`).plan());
  for (const columns of rest.includes('ORDER BY')
    ? ['_key, age']
    : ['*', 'COUNT(*) AS n, SUM(age) AS total']) {
    const read = (name: string) =>
      db
        .query(`SELECT ${columns === '*' ? '_key, _value' : columns} FROM ${name} WHERE ${rest}`, [], {
          pageSize: 7,
        })
        .all();
    expect(await read(keyspace), rest).toEqual(await read('plain'));
  }
  return /"(?:global|unique) index","detail":"(\w+)/.exec(plan)?.[1];
}

const CASES: Readonly<Record<string, string | undefined>> = {
  "team = 't7'": 'by_team',
  "team = 'nobody'": 'by_team',
  "team IN ('t7', 't8') AND age > 30 ORDER BY age DESC, _key LIMIT 9 OFFSET 1": 'by_team',
  "team LIKE 't1%'": 'by_team',
  [`team = '${LONG}2'`]: 'by_team',
  "'g77' IN tags": 'by_tag',
  "'g7' IN tags AND _key > 'k050'": 'by_tag',
  'age BETWEEN 3 AND 5': 'young',
  "mail = 'm7'": 'by_mail',
  "mail IN ('m7', 'm9', 'm301', 'none')": 'by_mail',
  [`mail = '${LONG.slice(0, 100)}22'`]: 'by_mail',
  "'alias18' IN mail": 'by_mail',
  // The indexes lack these rows, have too many, or are not sorted.
  'team IS NULL': undefined,
  'age BETWEEN 3 AND 25': undefined,
  "team > 't'": undefined,
  "mail > 'm98'": undefined,
  "mail = ['m9', 'alias9']": undefined,
};

it('finds the same rows as a scan, by the index that the plan names', FULL_SCALE_ONLY, async () => {
  const world = await start();
  await world.run(async (db) => {
    expect(GLOBAL_ROWS_MAX).toBeLessThan(330);
    for (const [rest, index] of Object.entries(CASES)) expect(await findIndex(db, rest), rest).toBe(index);
    for (const name of ['people', 'plain']) {
      await db.query(`UPDATE ${name} SET team = 't7', age = 4 WHERE team = 't9'`).changes();
      await db.query(`DELETE FROM ${name} WHERE 'g7' IN tags AND age > 40`).changes();
    }
    for (const [rest, index] of Object.entries(CASES)) expect(await findIndex(db, rest), rest).toBe(index);
  });
});

it('asks only the ranges of the rows', async () => {
  const world = await start();
  await world.run(async (db) => {
    const plan = await db.query("EXPLAIN ANALYZE SELECT * FROM people WHERE mail IN ('m7', 'm301')").plan();
    expect(plan?.from?.map(({ step }) => step)).toEqual(['unique index', 'range 1', 'range 2']);
  });
});

it('does not use an index for a revision before its build', FULL_SCALE_ONLY, async () => {
  const world = await start();
  await world.run(async (db) => {
    const { revision } = await db.keyspace('people').set(key(400), { city: 'Oslo' });
    await world.createIndex('people', 'by_city', ['city'], { global: true });
    const text = "SELECT _key FROM people WHERE city = 'Oslo'";
    await db.query(`EXPLAIN ${text}`).plan();
    expect(await db.query(text, [], { revision }).all()).toEqual([{ _key: key(400) }]);
  });
});

it('misses no row while an index is dropped or rebuilt', FULL_SCALE_ONLY, async () => {
  const world = await start();
  await world.run(async (db) => {
    const reader = world.newClient();
    await reader.ready();
    const text = "SELECT COUNT(*) AS n FROM people WHERE team = 'new'";
    let written = 0;
    for (const change of [
      () => db.indexes.rebuild('people', 'by_team'),
      () => db.indexes.delete('people', 'by_team'),
    ]) {
      await world.createIndex('people', 'by_team', [{ path: 'team', order: 'desc' }, 'age'], {
        global: true,
      });
      expect(JSON.stringify(await reader.query(`EXPLAIN ${text}`).plan())).toContain('global index');
      const state = { isDone: false };
      const changing = change()
        .then(() => world.sleep(100))
        .finally(() => (state.isDone = true));
      while (!state.isDone) {
        await db.keyspace('people').set(`a${written++}`, { team: 'new' });
        expect(await reader.query(text).all()).toEqual([{ n: written }]);
      }
      await changing;
    }
  });
});

it('survives restarts, changes of ranges and restores', FULL_SCALE_ONLY, async () => {
  const world = await start();
  await world.run(async (db) => {
    const { id } = await createBackup(world.backups);
    await restoreBackup(world.backups, { backup: id, part: { keyspace: 'people', to: 'copy' } });
    for (const at of [100, 200]) await db.cluster.split('copy', key(at));
    expect(await db.indexes.describe('copy', 'by_team')).toMatchObject({
      global: true,
      unique: false,
      state: 'ready',
    });
    for (const [rest, index] of Object.entries(CASES))
      expect(await findIndex(db, rest, 'copy'), rest).toBe(index);
  });
  await world.expectToSurvive(['people']);
});

it('is another definition than a local or a unique index', FULL_SCALE_ONLY, async () => {
  const world = await start();
  await world.run(async (db) => {
    for (const options of [{}, { unique: true }])
      await expect(db.indexes.create('people', 'by_tag', ['tags'], options)).rejects.toMatchObject({
        code: 'HF_INDEX_EXISTS',
      });
    await expect(
      db.indexes.create('people', 'both', ['a'], { unique: true, global: true }),
    ).rejects.toMatchObject({ code: 'HF_INDEX_INVALID' });
  });
});

it('removes the entries of deleted rows', FULL_SCALE_ONLY, async () => {
  const world = await start();
  await world.run(async (db) => {
    for (let i = 0; i < 200; i++) {
      await db.keyspace('people').set(`${key((i % 3) * 100)}/${i}`, { team: 'gone' });
      await db.keyspace('people').delete(`${key((i % 3) * 100)}/${i}`);
      await world.sleep(5);
    }
    await world.sleep(10_000);
    const plan = await db.query("EXPLAIN ANALYZE SELECT _key FROM people WHERE team = 'gone'").plan();
    expect(plan?.from?.[0]).toMatchObject({ step: 'global index', actual: { entries: 0 } });
  });
});

it('has a plan for a caller with some keys that does not depend on other rows', FULL_SCALE_ONLY, async () => {
  const world = await start();
  await world.run(async (db) => {
    await world.createIndex('people', 'by_note', ['note'], { global: true });
    const keys = [{ start: utf8('k'), end: utf8('l') }];
    const explain = async (note: string): Promise<unknown> => {
      const request = {
        text: 'EXPLAIN SELECT _key FROM people WHERE note = $1',
        parameters: [JSON.stringify(note)],
      };
      return (await db.statements.page({ ...request, permit: (keyspace) => ({ keyspace, keys }) })).plan;
    };
    const before = [await explain('short'), await explain(LONG)];
    expect(JSON.stringify(before[0])).toContain('global index');
    for (let i = 0; i < 2 * (GLOBAL_ROWS_MAX + 1); i++)
      await db.keyspace('people').set(`z${i}`, { note: i % 2 === 0 ? 'short' : LONG });
    expect([await explain('short'), await explain(LONG)]).toEqual(before);
  });
});
