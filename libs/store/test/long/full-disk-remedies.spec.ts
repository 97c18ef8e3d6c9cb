import type { Queue } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, randomInteger } from '@holdfast/io';
import { CoordinationCluster } from '@holdfast/sim/testing/coordination-cluster';
import { describe, expect, it } from 'vitest';

type Received = Awaited<ReturnType<Queue<string>['receive']>>;

const KIB = 1024;
const BODY = Array.from({ length: 2000 }, (_, i) => i).join();
const FULL = { code: 'HF_DISK_FULL', outcome: 'not_applied' };

/** Runs `test` with nodes that have 2 MiB free, and a reserve. */
async function onSmallDisks(
  test: (db: DirectClient, world: CoordinationCluster) => Promise<void>,
): Promise<void> {
  const world = new CoordinationCluster({
    settings: { segmentBytes: 256 * KIB, memtableBytes: 64 * KIB },
    tree: { tableBytes: 16 * KIB, levelBaseBytes: 64 * KIB, reserveBytes: 256 * KIB },
  }).startAll();
  await world.pass(3000);
  for (const { machine } of world.servers) machine.faults.capacityBytes = machine.disk.usedBytes + 2048 * KIB;
  await world.settle(test(world.open().db, world), 400_000);
}

/** Repeats a write until it stays refused. Returns how many have succeeded. */
async function fill(world: CoordinationCluster, write: (i: number) => Promise<unknown>): Promise<number> {
  let count = 0;
  for (let refusals = 0; refusals < 3;) {
    try {
      await write(count);
      count++;
      refusals = 0;
      // Nodes check their free space ten times a second, and these disks are tiny.
      await world.sleep(50);
    } catch (error) {
      expect(error).toMatchObject(FULL);
      refusals++;
      await world.sleep(5000);
    }
  }
  return count;
}

/** Returns no messages while receives have used up their share of the space. */
function receive(queue: Queue<string>, visibilityMs: number): Promise<Received> {
  return queue.receive({ maxMessages: 5, visibilityMs, waitMs: 1000 }).catch((error: unknown) => {
    expect(error).toMatchObject(FULL);
    return [];
  });
}

/** Text that does not compress. */
function noise(seed: number, length: number): string {
  const random = new Prng(seed);
  return Array.from({ length }, () => String.fromCodePoint(randomInteger(random, 48, 122))).join('');
}

/** Other files take all free space. */
function takeTheRest(cluster: CoordinationCluster): void {
  for (const { machine } of cluster.servers) machine.faults.capacityBytes = machine.disk.usedBytes;
}

describe('with all disks full', () => {
  it('a queue that has filled them is inspected and drained, and then accepts messages again', () =>
    onSmallDisks(async (db, world) => {
      const queue = db.queue<string>('jobs');
      await queue.enqueue('fails', { maxAttempts: 1, priority: 1 });
      // Every tenth has a group, whose acknowledgement also writes.
      const count = await fill(world, (i) =>
        queue.enqueue(BODY, i % 10 === 0 ? { group: `g${i % 20}` } : {}),
      );
      expect(count).toBeGreaterThan(50);
      expect(await queue.stats()).toMatchObject({ waiting: count + 1 });
      const [failing] = await queue.receive();
      await failing!.retry();
      expect(await queue.discard()).toHaveLength(1);
      for (let left = count; left > 0;) {
        const messages = await receive(queue, 30_000);
        await Promise.all(messages.map((message) => message.acknowledge()));
        left -= messages.length;
      }
      expect(await queue.stats()).toMatchObject({ waiting: 0, inFlight: 0, dead: 0 });
      await world.sleep(60_000);
      await queue.enqueue(BODY);
    }));

  it('receivers that never acknowledge are slowed down, and compactions give their space back', () =>
    onSmallDisks(async (db, world) => {
      const queue = db.queue<string>('jobs');
      const count = await fill(world, () => queue.enqueue(BODY));
      const { servers } = world;
      const before = servers.map(({ machine }) => machine.disk.freeBytes);
      let [received, refusals] = [0, 0];
      while (received < count) {
        const { length } = await receive(queue, 10);
        received += length;
        if (length === 0) refusals++;
        // As in `fill`: two receives would take a fifth of the free space before any node has checked it.
        await world.sleep(200);
      }
      expect(refusals).toBeGreaterThan(0);
      await world.sleep(30_000);
      for (const [i, { machine }] of servers.entries())
        expect(machine.disk.freeBytes).toBeGreaterThan(0.8 * before[i]);
    }));

  it('holders keep their locks and leases, and can release them, while new ones are refused', () =>
    onSmallDisks(async (db, world) => {
      const keys = db.keyspace('default');
      const lock = await db.lock('held', { ttlMs: 3000 });
      const lease = await db.lease({ ttlMs: 3000 });
      await keys.set('leased', 1, { lease });
      await fill(world, (i) => keys.set(`k${i}`, BODY));
      for (let seconds = 0; seconds < 10; seconds++) {
        takeTheRest(world);
        await world.sleep(1000);
      }
      await expect(keys.set('more', 1)).rejects.toMatchObject(FULL);
      expect([lock.signal.aborted, lease.signal.aborted]).toEqual([false, false]);
      expect(await keys.get('leased')).toMatchObject({ value: 1 });
      await expect(db.tryLock('new')).rejects.toMatchObject(FULL);
      await expect(db.lease({ ttlMs: 3000 })).rejects.toMatchObject(FULL);
      await keys.delete('k0', { fence: lock });
      await lock.release();
      await lease.revoke();
      expect(await keys.get('leased')).toBeUndefined();
    }));

  it('a keyspace and its indexes can be deleted, which gives the space back', () =>
    onSmallDisks(async (db, world) => {
      await db.keyspaces.create('large');
      for (const name of ['one', 'two']) await db.indexes.create('large', name, [name]);
      await db.queue('jobs', { keyspace: 'large' }).enqueue(1);
      await fill(world, (i) => db.keyspace('large').set(`k${i}`, { one: i, two: BODY }));
      await db.indexes.delete('large', 'two');
      await db.keyspaces.delete('large');
      await db.keyspaces.purge('large');
      await world.sleep(60_000);
      await db.keyspace('default').set('k', BODY);
    }));

  it.each<[string, (db: DirectClient, i: number) => Promise<unknown>]>([
    [
      'the values that they read',
      (db, i) =>
        db
          .keyspace('default')
          .atomic()
          .get('doc')
          .delete(`${i}`)
          .commit({ idempotencyKey: `${i}` }),
    ],
    ['their keys', (db, i) => db.keyspace('default').delete(noise(i, 4000), { idempotencyKey: `${i}` })],
  ])('deletions that store %s leave the space to delete a keyspace', (_, write) =>
    onSmallDisks(async (db, world) => {
      await db.keyspaces.create('large');
      await db.keyspace('default').set('doc', noise(0, 30_000));
      await db.queue('jobs', { keyspace: 'large' }).enqueue(1);
      const lock = await db.lock('held', { ttlMs: 10_000 });
      await fill(world, (i) => db.keyspace('large').set(`k${i}`, noise(i, 20_000)));
      await fill(world, (i) => write(db, i));
      for (const { machine } of world.servers) expect(machine.disk.freeBytes).toBeGreaterThan(256 * KIB);
      await db.keyspace('large').delete('k0');
      await db.keyspaces.delete('large');
      await db.keyspaces.purge('large');
      await world.sleep(30_000);
      await db.keyspace('default').set('k', BODY);
      expect(lock.signal.aborted).toBe(false);
    }),
  );

  it('nodes start after their reserves have gone to other files, and need little space to delete a keyspace', () =>
    onSmallDisks(async (db, world) => {
      await db.keyspaces.create('large');
      await fill(world, (i) => db.keyspace('large').set(`k${i}`, noise(i, 20_000)));
      for (let starts = 0; starts < 2; starts++) {
        for (const server of world.servers) world.kill(server, 'kill');
        takeTheRest(world);
        for (const server of world.servers) world.start(server);
        await world.sleep(10_000);
        expect(await db.keyspace('large').get('k0')).toMatchObject({ value: noise(0, 20_000) });
      }
      takeTheRest(world);
      for (const { machine } of world.servers) machine.faults.capacityBytes += 64 * KIB;
      await db.keyspaces.delete('large');
      await db.keyspaces.purge('large');
      await world.sleep(60_000);
      for (const { machine } of world.servers) expect(machine.disk.freeBytes).toBeGreaterThan(512 * KIB);
    }));

  it('reads and transactions that only read are answered when there is no space even for deletions', () =>
    onSmallDisks(async (db, world) => {
      const keys = db.keyspace<string>('default');
      await keys.set('k', 'v');
      // Whatever the nodes free is taken at once.
      for (const { machine } of world.servers) machine.faults.capacityBytes = 0;
      const key = 'k'.repeat(4000);
      await fill(world, (i) => keys.delete(`${key}${i}`, { idempotencyKey: `${i}` }));
      expect(await keys.get('k')).toMatchObject({ value: 'v' });
      expect(await keys.atomic().get('k').commit()).toMatchObject({ results: [{ value: 'v' }] });
    }));
});
