import { expect, it } from 'vitest';
import { CountingCluster, listRangeKeys, rangeKey } from '../../testing/counting-cluster.ts';

const RANGES = 10_000;
const PATIENT = { deadlineMs: 120_000 };

it('a cluster with 10,000 ranges loses a node and a link, and recovers', () => {
  const world = new CountingCluster({ settings: { splits: listRangeKeys(RANGES) } });
  return world.run(async () => {
    const { db } = world.open();
    await db.ready(PATIENT.deadlineMs);
    const rows = db.keyspace<string>('default');
    const keys = Array.from({ length: 50 }, (_, i) => rangeKey((i * RANGES) / 50));
    /** Writes and reads in ranges all over the keyspace. @returns the milliseconds that this took */
    const use = async (value: string): Promise<number> => {
      const beganMs = world.nowMs;
      await Promise.all(keys.map((key) => rows.set(key, value, PATIENT)));
      expect((await rows.getMany(keys, PATIENT)).map((item) => item?.value)).toEqual(keys.map(() => value));
      return world.nowMs - beganMs;
    };
    const untilQuiet = async (): Promise<void> => {
      const quietMs = await world.until(
        async () => (await world.count(() => world.sleep(2000))).messages < 200,
      );
      expect(quietMs).toBeLessThan(60_000);
    };
    await use('first');
    await untilQuiet();

    const work = await world.count(async () => {
      const leader = world.findLeader(db.cluster.ranges()[RANGES / 2].id)!;
      world.kill(leader, 'power');
      expect(await use('without a node')).toBeLessThan(10_000);
      await untilQuiet();
      world.start(leader);
      await world.until(() => leader.node?.status().ready === true);
      await untilQuiet();

      const next = world.findLeader(db.cluster.ranges()[RANGES / 2].id)!;
      const other = world.servers.find((server) => server !== next)!;
      world.network.partition([next.machine.host], [other.machine.host]);
      await world.sleep(3000);
      expect(await use('without a link')).toBeLessThan(10_000);
      await world.sleep(5000);
      world.network.healAll();
      expect(await use('healed')).toBeLessThan(10_000);
      await untilQuiet();
    });
    expect(work.snapshots).toBe(0);
    const [first, ...others] = world.servers.map(({ node }) =>
      node
        ?.status()
        .ranges.map(({ id, applied }) => `${id}: ${applied}`)
        .toSorted(),
    );
    for (const applied of others) expect(applied).toEqual(first);
  });
});
