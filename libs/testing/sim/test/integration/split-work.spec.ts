import { expect, it } from 'vitest';
import { CountingCluster } from '../../testing/counting-cluster.ts';

/** The log entries of a split inside the keyspace `late`, while `early` has this many indexed rows. */
async function countEntries(earlyRows: number): Promise<number> {
  const cluster = new CountingCluster({ nodes: 1 }).startAll();
  const { db } = cluster.open();
  const sizes = { early: earlyRows, late: 10 };
  for (const [name, length] of Object.entries(sizes)) {
    await cluster.settle(db.keyspaces.create(name));
    await cluster.settle(db.query(`CREATE INDEX by_n ON ${name} (n)`).all());
    await cluster.settle(db.keyspace(name).setMany(Array.from({ length }, (_, n) => [`k${n}`, { n }])));
  }
  const { entries } = await cluster.count(() => cluster.settle(db.cluster.split('late', 'k5')));
  for (const [name, n] of Object.entries(sizes))
    expect(await cluster.settle(db.query(`SELECT COUNT(*) AS n FROM ${name} WHERE n >= 0`).all())).toEqual([
      { n },
    ]);
  return entries;
}

it('takes no more steps for a split if a keyspace that stays has more index entries', async () => {
  expect(await countEntries(16_000)).toBe(await countEntries(2000));
});
