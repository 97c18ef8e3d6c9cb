/** The work of an operation must not grow with the number of ranges or keyspaces. */
import type { DirectClient } from '@holdfast/client/direct';
import { describe, expect, it } from 'vitest';
import { CountingCluster, listRangeKeys, rangeKey, type Work } from '../../testing/counting-cluster.ts';

const PATIENT = { deadlineMs: 120_000 };
const CALLS = 20;

/** The mean work of a call, until the cluster is quiet again. */
async function countEach(world: CountingCluster, call: (i: number) => Promise<unknown>): Promise<Work> {
  await call(CALLS);
  await world.sleep(10_000);
  const { messages, entries, snapshots, bytes } = await world.count(async () => {
    for (let i = 0; i < CALLS; i++) await call(i);
    await world.sleep(5000);
  });
  return { messages: messages / CALLS, entries: entries / CALLS, snapshots, bytes: bytes / CALLS };
}

async function createIndex(world: CountingCluster, db: DirectClient, statement: string): Promise<void> {
  await db.query(statement, [], PATIENT).all();
  await world.until(async () =>
    (await db.indexes.list('default', PATIENT)).every(({ state }) => state === 'ready'),
  );
}

describe('many ranges', () => {
  async function measure(ranges: number): Promise<Record<string, Work>> {
    const world = new CountingCluster({ settings: { splits: listRangeKeys(ranges) } });
    const work: Record<string, Work> = {};
    await world.run(async () => {
      const { db } = world.open();
      await db.ready(PATIENT.deadlineMs);
      const rows = db.keyspace('default');
      const key = (i: number): string => `${rangeKey(i % 20)}/row`;
      work['put'] = await countEach(world, (i) =>
        rows.set(key(i), { mail: `m${i % 20}`, team: `t${i % 10}` }, PATIENT),
      );
      work['get'] = await countEach(world, (i) => rows.get(key(i)));
      await createIndex(world, db, 'CREATE UNIQUE INDEX by_mail ON "default" (mail)');
      await createIndex(world, db, 'CREATE INDEX by_team ON "default" (team) GLOBAL');
      const find = async (field: string, value: string, count: number): Promise<void> =>
        expect(await db.query(`SELECT _key FROM "default" WHERE ${field} = $1`, [value]).all()).toHaveLength(
          count,
        );
      work['unique'] = await countEach(world, (i) => find('mail', `m${i % 20}`, 1));
      work['global'] = await countEach(world, (i) => find('team', `t${i % 10}`, 2));
    });
    return work;
  }

  it('cost a put, a get and a lookup by an index nothing', async () => {
    const [few, many] = [await measure(20), await measure(500)];
    expect(many['put']?.entries).toBe(3);
    for (const [name, { messages, entries }] of Object.entries(many)) {
      expect(entries, name).toBe(few[name]?.entries);
      expect(messages, name).toBeLessThanOrEqual(1.2 * few[name]!.messages);
    }
  });

  it('append one log entry per second together, for an idle watch', () => {
    const world = new CountingCluster({ settings: { splits: listRangeKeys(200) } });
    return world.run(async () => {
      const { db } = world.open();
      await db.ready(PATIENT.deadlineMs);
      const revisions = new Set<number>();
      const watch = db.keyspace('default').watch({ progress: true });
      const following = (async () => {
        for await (const event of watch) {
          if ('key' in event) return event.key;
          revisions.add(event.revision);
        }
        return undefined;
      })();
      await world.sleep(15_000);
      revisions.clear();
      const work = await world.count(() => world.sleep(30_000));
      // One entry per second, on three replicas.
      expect(work.entries).toBeLessThanOrEqual(3 * 31);
      expect(revisions.size).toBeGreaterThanOrEqual(3);
      await db.keyspace('default').set(rangeKey(77), 1);
      expect(await following).toBe(rangeKey(77));
    });
  });

  it('need no snapshot when a node is killed right after their splits', () => {
    const world = new CountingCluster();
    return world.run(async () => {
      const { db } = world.open();
      await db.ready(PATIENT.deadlineMs);
      for (const key of listRangeKeys(300)) await db.cluster.split('default', key, PATIENT);
      const [, , server] = world.servers;
      await world.sleep(100);
      const work = await world.count(async () => {
        world.kill(server, 'kill');
        world.start(server);
        const readyMs = await world.until(() => server.node?.status().ready === true);
        expect(readyMs).toBeLessThan(3000);
        await world.sleep(10_000);
      });
      expect(work.snapshots).toBe(0);
    });
  });

  it('are rebalanced within seconds if they are small, also while they split and merge', () => {
    const world = new CountingCluster({ nodes: 5, settings: { splits: listRangeKeys(200) } });
    return world.run(async () => {
      const { db } = world.open();
      await db.ready(PATIENT.deadlineMs);
      await world.sleep(20_000);
      const state = { isOver: false };
      const changing = (async () => {
        for (let i = 0; !state.isOver; i++) {
          const key = `${rangeKey((7 * (i >> 1)) % 200)}/half`;
          await (i % 2 === 0 ? db.cluster.split('default', key) : db.cluster.merge('default', key)).catch(
            () => undefined,
          );
          await world.sleep(400);
        }
      })();
      const added = world.addServer();
      await db.cluster.addNode(added.id, added.address);
      const readyMs = await world.until(() => added.node?.status().ready === true);
      const filledMs = await world.until(() => (added.node?.status().ranges.length ?? 0) >= 80);
      state.isOver = true;
      await changing;
      expect(readyMs).toBeLessThan(15_000);
      expect(filledMs).toBeLessThan(12_000);
    });
  });
});

describe('many keyspaces', () => {
  async function measure(keyspaces: number): Promise<Work> {
    const world = new CountingCluster();
    let work: Work | undefined;
    await world.run(async () => {
      const { db } = world.open();
      await db.ready(PATIENT.deadlineMs);
      for (let i = 0; i < keyspaces; i++) await db.keyspaces.create(`tenant-${i}`, {}, PATIENT);
      work = await countEach(world, async (i) => {
        await db.keyspaces.create(`new-${i}`);
        await db.keyspace(`new-${i}`).set('a', 1);
      });
    });
    return work!;
  }

  it('are split into ranges by the number of their indexes', () => {
    const world = new CountingCluster();
    return world.run(async () => {
      const { db } = world.open();
      for (let i = 0; i < 600; i++) {
        await db.keyspaces.create(`tenant-${i}`, {}, PATIENT);
        await db.indexes.create(`tenant-${i}`, 'by-n', ['n'], PATIENT);
      }
      await world.sleep(5000);
      const counts = Array.from(
        world.servers[0].node!.ranges.values(),
        ({ descriptor }) => descriptor.indexes.length,
      );
      expect(Math.max(...counts)).toBeLessThanOrEqual(256);
    });
  });

  it('cost a new one no more messages, log entries or bytes', async () => {
    const [few, many] = [await measure(10), await measure(1000)];
    expect(many.entries).toBe(few.entries);
    expect(many.messages).toBeLessThanOrEqual(1.2 * few.messages);
    expect(many.bytes).toBeLessThanOrEqual(1.2 * few.bytes);
  });
});
