import {
  encodeKeyspaceRecord,
  KEYSPACE_COUNTER_KEY,
  keyspaceRecordKey,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import { encodeInt64, type KeyspaceId } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { limitOf } from '../../testing/documented-limits.ts';
import { LIMIT_CASES, longestDefinition, refused, times } from '../../testing/limit-cases.ts';
import { LimitsCluster } from '../../testing/limits-cluster.ts';

it('requests at their limits, all in one range, survive a restart, splits, merges, a move, a backup and a restore', async () => {
  const world = new LimitsCluster();
  for (const name of Object.keys(LIMIT_CASES)) await world.expectLimit(name);
  await world.expectToSurvive(['row', 'transaction', 'definitions', 'entries', 'unique', 'lease']);
});

it('a range takes the most partial indexes, refuses the next one, and survives with them', async () => {
  const world = new LimitsCluster();
  const [count, perKeyspace] = ['store/ RANGE_INDEXES_MAX', 'catalog/ KEYSPACE_INDEXES_MAX'].map(limitOf);
  const where = `project IN (${times(30, (i) => `'${String(i).padStart(24, '0')}'`).join()})`;
  const names = times(count / perKeyspace, (i) => `k${i}`);
  await world.run(async (db) => {
    for (const name of names) {
      await db.keyspaces.create(name);
      await Promise.all(
        times(perKeyspace, (i) => db.indexes.create(name, `i${i}`, ['created_at'], { where })),
      );
    }
    await db.keyspace(names[0]).set('z', { project: '0'.repeat(24), created_at: 1 });
    await db.keyspaces.create('more');
    await expect(db.indexes.create('more', 'i', ['a'])).rejects.toMatchObject({
      code: 'HF_INDEX_INVALID',
      outcome: 'not_applied',
      detail: expect.stringContaining(`at most ${count} indexes`) as string,
    });
  });
  await world.pass(10_000);
  await world.expectToSurvive(names.slice(-1));
}, 1_800_000);

it('a range takes the longest definitions up to its limit, refuses the next one, and survives with them', async () => {
  const world = new LimitsCluster();
  const definition = longestDefinition(
    limitOf('index/ PATH_CHARS_MAX'),
    limitOf('query/ INDEX_CONDITION_CHARS_MAX'),
  );
  const perKeyspace = limitOf('catalog/ KEYSPACE_INDEXES_MAX');
  const keyspaceOf = (i: number): string => `k${Math.floor(i / perKeyspace)}`;
  // Each definition has more than 20 KiB, so the whole limit is reached before this count.
  const countMax = Math.ceil(limitOf('store/ RANGE_INDEX_BYTES_MAX') / 20_480) + 1;
  let count = 0;
  const error: unknown = await world
    .run(async (db) => {
      for (; count < countMax; count++) {
        if (count % perKeyspace === 0) await db.keyspaces.create(keyspaceOf(count));
        await db.indexes.create(keyspaceOf(count), `i${count}`, ...definition);
      }
    })
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    code: 'HF_INDEX_INVALID',
    outcome: 'not_applied',
    detail: expect.stringContaining(`the limit is ${limitOf('store/ RANGE_INDEX_BYTES_MAX')}`) as string,
  });
  const last = keyspaceOf(count);
  expect(await world.run((db) => db.indexes.list(last))).toHaveLength(count % perKeyspace);
  await world.run((db) => db.keyspace(last).set('z', { c: '1' }));
  await world.pass(5000);
  await world.expectToSurvive([last]);
}, 1_800_000);

it('a range whose indexes do not fit into a log entry is not merged', async () => {
  const world = new LimitsCluster();
  const definition = longestDefinition(
    limitOf('index/ PATH_CHARS_MAX'),
    limitOf('query/ INDEX_CONDITION_CHARS_MAX'),
  );
  await world.run(async (db) => {
    // Each definition has more than 20 KiB, and `MERGED_INDEX_BYTES_MAX` is 4 MiB.
    const count = Math.ceil(4096 / 20);
    for (let i = 0; i < count; i++) {
      if (i % 32 === 0) await db.keyspaces.create(`k${i / 32}`);
      if (i === 0) await db.cluster.split('k0', 'a');
      await db.indexes.create(`k${Math.floor(i / 32)}`, `i${i}`, ...definition);
    }
    await world.sleep(5000);
    await expect(db.cluster.merge('k0', 'a')).rejects.toMatchObject({
      code: 'HF_CONFLICT',
      detail: expect.stringContaining('than a merge can combine') as string,
    });
  });
});

it('a cluster with the most keyspaces of the longest names refuses another one, and still serves its map', async () => {
  const world = new LimitsCluster();
  const nameOf = (i: number): string => `k${i}`.padEnd(limitOf('wire/ KEYSPACE_NAME_BYTES_MAX'), '_');
  // Besides `default`, and the last one. Their records are written directly, because each creation reads all of them.
  const count = limitOf('catalog/ KEYSPACES_MAX') - 2;
  await world.run(async (db) => {
    const keyspace = SYSTEM_KEYSPACE_ID as KeyspaceId;
    await db.execute({
      kind: OpKind.increment,
      keyspace,
      key: KEYSPACE_COUNTER_KEY,
      value: encodeInt64(count),
    });
    const settings = {
      replication: 'raft',
      state: 'active',
      defaultTtlMs: 0,
      keyBytesMax: 0,
      valueBytesMax: 0,
      retentionMs: 0,
    } as const;
    await Promise.all(
      times(count, (i) => {
        const value = encodeKeyspaceRecord({ id: i + 2, name: nameOf(i), ...settings });
        return db.execute({ kind: OpKind.put, keyspace, key: keyspaceRecordKey(nameOf(i)), value });
      }),
    );
    await db.keyspaces.create(nameOf(count));
    await refused(() => db.keyspaces.create('more'));
    await world.connect(2).keyspace(nameOf(count)).set('a', 1);
  });
});
