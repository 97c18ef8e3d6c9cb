import { Prng, randomInteger } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { TestRun } from '../../src/rig/test-run.ts';
import { LeaseWorkload } from '../../src/workloads/lease-workload.ts';
import { WideTransactionWorkload } from '../../src/workloads/wide-transaction-workload.ts';
import type { Workload } from '../../src/workloads/workload.ts';
import type { Cluster } from '../../src/rig/cluster.ts';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';
import { CoordinationCluster, inCluster } from '../../testing/coordination-cluster.ts';

const PATIENT = { deadlineMs: 60_000 };

/** Runs only the setup and the final check of a workload, without any fault. @param minMs the latency in each direction */
async function check(minMs: number, create: (cluster: Cluster) => Workload): Promise<void> {
  const cluster = new SimulatedCluster({
    latency: { minMs, meanMs: 0.5, spikes: 0, bandwidth: 100_000 },
  }).startAll();
  const run = new TestRun({ cluster, workloads: [create(cluster)], operationsMin: 0 });
  await run.start();
  await run.check();
}

describe.each([
  {
    title: 'two conflicting transactions over 20 ranges both commit',
    create: (cluster: Cluster) => new WideTransactionWorkload(cluster, 20),
  },
  {
    title: 'a lease of 500 ms ends when nobody renews it',
    create: ({ clock }: Cluster) => new LeaseWorkload(clock),
  },
])('$title', ({ create }) => {
  it.each([1, 80])('with a latency of %i ms', async (minMs) => {
    await expect(check(minMs, create)).resolves.toBeUndefined();
  });
});

it('each of 12 writers that compete for 5 to 40 of the same ranges commits', () =>
  inCluster(
    async (db, world) => {
      const keys = Array.from({ length: 40 }, (_, i) => `key-${100 + i}`);
      for (const key of keys) await db.cluster.split('default', key, PATIENT);
      await world.sleep(10_000);
      const { clock } = world;
      const endMs = clock.nowMs() + 40_000;
      const random = new Prng(1);
      const write = async (): Promise<number> => {
        const keyspace = world.open().db.keyspace('default');
        let commits = 0;
        while (clock.nowMs() < endMs) {
          const count = randomInteger(random, 5, keys.length);
          const from = randomInteger(random, 0, keys.length - count);
          const transaction = keyspace.atomic();
          for (const key of keys.slice(from, from + count)) transaction.set(key, commits);
          await transaction.commit(PATIENT);
          if (clock.nowMs() < endMs) commits++;
        }
        return commits;
      };
      const commits = await Promise.all(Array.from({ length: 12 }, write));
      expect(Math.min(...commits)).toBeGreaterThanOrEqual(3);
    },
    { nodes: 7, votersMin: 3, latency: { minMs: 60, meanMs: 2, spikes: 0, bandwidth: 100_000 } },
  ));

it('a lease that is renewed lasts with a latency of 80 ms', () =>
  inCluster(
    async (db, world) => {
      // The first lease of a cluster creates the keyspace of all leases, which takes many round trips.
      await db.coordination.grantLease(500, PATIENT);
      const lease = await db.lease({ ttlMs: 3000, ...PATIENT });
      await world.sleep(30_000);
      expect(await db.coordination.renewLease(lease.id, PATIENT)).toMatchObject({ ttlMs: 3000 });
    },
    { latency: { minMs: 80, meanMs: 2, spikes: 0, bandwidth: 100_000 } },
  ));

it('a client gets its map although every response takes 400 ms', async () => {
  const world = new CoordinationCluster().startAll();
  const { db, host } = world.open();
  for (const { address } of world.servers) world.network.link(address.split(':')[0], host).clogMs = 400;
  await world.settle(db.ready(20_000));
  expect(await world.settle(db.keyspace('default').get('a', PATIENT))).toBeUndefined();
});

it('transactions keep committing while the queue for a lock is longer than their deadline', () =>
  inCluster(
    async (db, world) => {
      const keys = ['a', 'b', 'c', 'd'];
      const rows = db.keyspace<number>('default');
      for (const key of keys) await db.cluster.split('default', key, PATIENT);
      let commits = 0;
      const endMs = world.scheduler.nowMs + 30_000;
      const contend = async (): Promise<void> => {
        while (world.scheduler.nowMs < endMs) {
          const transaction = rows.atomic();
          for (const key of keys) transaction.increment(key);
          await transaction.commit({ deadlineMs: 1000 }).then(
            () => commits++,
            () => world.sleep(10),
          );
        }
      };
      await Promise.all(Array.from({ length: 30 }, contend));
      // One transaction holds its first lock for about a fifth of a second, so 150 are possible.
      expect(commits).toBeGreaterThan(110);
    },
    { latency: { minMs: 20, meanMs: 2, spikes: 0, bandwidth: 100_000 } },
  ));

it.each([
  [20, 3000, 'leases'],
  [20, 3000, 'locks'],
  [50, 10_000, 'leases'],
  [50, 10_000, 'locks'],
])(
  '%i contenders with leases of %i ms all get a lock in turn, with a latency of 80 ms and the %s first',
  (contenders, ttlMs, first) =>
    inCluster(
      async (db, world) => {
        // The locks and their leases are in different ranges, in either order.
        await (first === 'leases'
          ? db.coordination.grantLease(500, PATIENT)
          : db.queue('any').stats(PATIENT));
        await db.keyspaces.create('between', {}, PATIENT);
        await db.cluster.split('between', 'm', PATIENT);
        await (await db.lock('busy', PATIENT)).release(PATIENT);

        const clients = [db, world.open().db];
        const tokens: number[] = [];
        const contend = async (i: number): Promise<void> => {
          for (let turn = 0; turn < 2; turn++) {
            const lock = await clients[i % 2].lock('busy', { ttlMs });
            tokens.push(lock.token);
            await lock.release();
          }
        };
        await Promise.all(Array.from({ length: contenders }, (_, i) => contend(i)));
        expect(tokens).toHaveLength(2 * contenders);
        expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
      },
      { latency: { minMs: 80, meanMs: 2, spikes: 0, bandwidth: 100_000 } },
    ),
);
