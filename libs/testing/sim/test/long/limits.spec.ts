import { describe, it } from 'vitest';
import { limitOf } from '../../testing/documented-limits.ts';
import { LIMIT_CASES } from '../../testing/limit-cases.ts';
import { LimitsCluster } from '../../testing/limits-cluster.ts';

describe('requests at their limits, all in one range', () => {
  const world = new LimitsCluster();

  it.each(Object.entries(LIMIT_CASES))('%s: is accepted, and one beyond is refused', (name, limitCase) =>
    world.run(async (db) => {
      await db.keyspaces.create(name, limitCase.settings);
      const index = world.createIndex.bind(world, name);
      await limitCase.run({ db, name, keys: db.keyspace(name), index }, limitCase.limits.map(limitOf));
    }),
  );

  it('survive a restart, splits, merges, a move, a backup and a restore', () =>
    world.expectToSurvive(['row', 'transaction', 'definitions', 'entries', 'unique', 'lease']));
});
