/** Clusters in which every message takes 80 ms, as between distant zones. */
import type { DirectClient } from '@holdfast/client/direct';
import { expect, it } from 'vitest';
import { CoordinationCluster, inCluster } from '../../testing/coordination-cluster.ts';

const ONE_WAY_MS = 80;
const LATENCY = { minMs: ONE_WAY_MS, meanMs: 2, spikes: 0, bandwidth: 100_000 };
const PATIENT = { deadlineMs: 60_000 };

function atDistance(test: (db: DirectClient, world: CoordinationCluster) => Promise<void>): Promise<void> {
  return inCluster(test, { latency: LATENCY, settings: { leaders: 'spread' } });
}

it('a transaction that locks many ranges one after the other commits', () =>
  atDistance(async (db, world) => {
    const names = Array.from({ length: 20 }, (_, i) => `wide/${i + 10}`);
    for (const name of names) await db.cluster.split('default', name, PATIENT);
    const keys = db.keyspace<number>('default');
    const write = (client: DirectClient, value: number) =>
      names
        .reduce((atomic, name) => atomic.set(name, value), client.keyspace('default').atomic())
        .commit(PATIENT);
    // The new ranges elect their leaders.
    await world.sleep(20_000);
    const other = world.open().db;
    await other.ready();
    // The two conflict, so at least one of them takes its locks in order.
    const beganMs = world.nowMs;
    const both = await Promise.all([write(db, 1), write(other, 2)]);
    expect(both).toMatchObject([{ committed: true }, { committed: true }]);
    const roundTrips = (world.nowMs - beganMs) / (2 * ONE_WAY_MS);
    expect(roundTrips).toBeLessThan(2 * names.length);
    expect(await write(db, 3)).toMatchObject({ committed: true });
    expect((await keys.getMany(names, PATIENT)).map((item) => item?.value)).toEqual(names.map(() => 3));
  }));

it('a client on another continent gets its map', async () => {
  const world = new CoordinationCluster().start();
  const { db, host } = world.open();
  for (const { address } of world.cluster.servers)
    world.cluster.network.link(address.split(':')[0], host).clogMs = 400;
  await world.within(db.ready(20_000));
  expect(await world.within(db.keyspace('default').get('a', PATIENT))).toBeUndefined();
});

it('the shortest lease ends when nobody renews it', () =>
  atDistance(async (db, world) => {
    const { id } = await db.coordination.grantLease(500, PATIENT);
    await world.sleep(10_000);
    await expect(db.coordination.renewLease(id, PATIENT)).rejects.toMatchObject({
      code: 'HF_LEASE_NOT_FOUND',
    });
  }));

it('a lease that is renewed lasts', () =>
  atDistance(async (db, world) => {
    // The first lease of a cluster creates the keyspace of all leases, which takes many round trips.
    await db.coordination.grantLease(500, PATIENT);
    const lease = await db.lease({ ttlMs: 3000, ...PATIENT });
    await world.sleep(30_000);
    expect(await db.coordination.renewLease(lease.id, PATIENT)).toMatchObject({ ttlMs: 3000 });
  }));
