import type { Lock, LockOptions } from '@holdfast/client';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { describe, expect, it } from 'vitest';

const NOT_HELD = { code: 'HF_LOCK_NOT_HELD', outcome: 'not_applied' };
const JOB = { keyspace: 'default', name: 'job' };

describe('a lock', () => {
  it('is granted in the order of arrival with growing tokens, also after waits of several polls', () =>
    inCluster(async (db, world) => {
      const first = await db.lock('job');
      const granted: (readonly [number, number])[] = [];
      const waiters = [];
      for (let i = 0; i < 4; i++) {
        waiters.push(
          (i % 2 === 0 ? db : world.open().db).lock('job').then(async (lock) => {
            granted.push([i, lock.token]);
            await lock.release();
          }),
        );
        await world.sleep(7000);
      }
      expect(await db.coordination.inspectLock(JOB)).toMatchObject({
        holders: [{ token: first.token }],
        waiting: 4,
      });
      await first.release();
      await Promise.all(waiters);
      expect(granted.map(([i]) => i)).toEqual([0, 1, 2, 3]);
      const tokens = [first.token, ...granted.map(([, token]) => token)];
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    }));

  it('names its holder and its first waiters, and continues a request that was stored without a name', () =>
    inCluster(async (db, world) => {
      const request = { ...JOB, requestId: 'first', ttlMs: 60_000 };
      const { token } = await db.coordination.acquire(request);
      expect(await db.coordination.acquire({ ...request, holder: 'late' })).toMatchObject({ token });
      for (let i = 0; i < 21; i++) {
        void db.lock('job', { holder: `worker-${i}` }).catch(() => undefined);
        await world.sleep(100);
      }
      const { holders, waiters = [], waiting } = await db.coordination.inspectLock(JOB);
      expect(holders).toEqual([{ token, mode: 'exclusive', requestedAtMs: expect.any(Number) }]);
      expect([waiting, waiters.length, waiters[0].holder]).toEqual([21, 20, 'worker-0']);
      await expect(db.lock('other', { holder: 'a\nb' })).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
    }));

  it('admits shared holders together and counting ones up to their permits, and lets none overtake', () =>
    inCluster(async (db, world) => {
      const tries = async (name: string, ...modes: LockOptions[]): Promise<boolean[]> => {
        const results = [];
        for (const mode of modes) results.push((await db.tryLock(name, mode)) !== undefined);
        return results;
      };
      const [shared, two] = [{ mode: 'shared' }, { mode: 'counting', permits: 2 }] as const;
      expect(await tries('a', shared, shared, {}, two)).toEqual([true, true, false, false]);
      expect(await tries('b', two, two, two, { ...two, permits: 5 })).toEqual([true, true, false, false]);
      void db.lock('a').catch(() => undefined);
      await world.sleep(100);
      expect(await tries('a', shared)).toEqual([false]);
    }));

  it('is independent of other names, of elections and of keys', () =>
    inCluster(async (db) => {
      await db.lock('jobs/42');
      await db.election('jobs').campaign('me');
      expect(await db.tryLock('jobs')).toBeDefined();
      expect(await db.keyspace('default').count()).toBe(0);
    }));

  it('aborts the signal of a holder that is cut off before the next one is granted, and fences its writes', () =>
    inCluster(async (db, world) => {
      const holder = world.open();
      const old = await holder.db.lock('job', { ttlMs: 1000 });
      const events: string[] = [];
      old.signal.addEventListener('abort', () => events.push('aborted'));
      const next = db.lock('job').finally(() => events.push('granted'));
      await world.sleep(5000);
      world.network.partition([holder.host], world.serverHosts);
      const lock = await next;
      expect(events).toEqual(['aborted', 'granted']);
      world.network.healAll();
      const keys = holder.db.keyspace('default');
      await expect(keys.set('a', 1, { fence: old })).rejects.toMatchObject(NOT_HELD);
      await expect(keys.delete('a', { fence: old })).rejects.toMatchObject(NOT_HELD);
      await expect(keys.atomic().fence(old).set('a', 1).commit()).rejects.toMatchObject(NOT_HELD);
      await expect(holder.db.transaction((tx) => tx.fence(old))).rejects.toMatchObject(NOT_HELD);
      expect(await keys.increment('a', 5, { fence: lock })).toMatchObject({ value: 5 });
      const { revision } = await keys.set('a', 6, { fence: lock });
      expect(await keys.compareAndSet('a', 7, { fence: lock, ifAbsent: true })).toEqual({
        swapped: false,
        revision,
      });
    }));

  it('is not granted to a waiter whose lease has ended, even together with that of the holder', () =>
    inCluster(async (db, world) => {
      const { id: lease } = await db.coordination.grantLease(60_000);
      await db.coordination.acquire({ ...JOB, lease });
      const waiter = db.coordination
        .acquire({ ...JOB, lease, waitMs: 30_000 })
        .catch((error: unknown) => error);
      await world.sleep(100);
      await db.coordination.revokeLease(lease);
      expect(await waiter).toMatchObject({ code: 'HF_LEASE_NOT_FOUND' });
      expect(await db.coordination.inspectLock(JOB)).toEqual({ holders: [], waiting: 0 });
    }));

  it('notices that someone else has released it, with its own lease or another one', () =>
    inCluster(async (db, world) => {
      for (const options of [{ ttlMs: 3000 }, { lease: await db.lease({ ttlMs: 3000 }) }]) {
        const { token, signal } = await db.lock('job', options);
        await world.sleep(2500);
        expect(signal.aborted).toBe(false);
        await db.coordination.release({ ...JOB, token });
        await world.sleep(1100);
        expect(signal.reason).toMatchObject(NOT_HELD);
      }
    }));

  it('leaves the queue when a wait ends or is cancelled', () =>
    inCluster(async (db, world) => {
      const lease = await db.lease({ ttlMs: 10_000 });
      await db.lock('job');
      await expect(db.lock('job', { waitMs: 300, lease })).rejects.toMatchObject({
        code: 'HF_LOCK_BUSY',
        message: expect.not.stringContaining('keeps its place') as string,
      });
      await expect(db.coordination.acquire({ ...JOB, waitMs: 300 })).rejects.toMatchObject({
        code: 'HF_LOCK_BUSY',
      });
      for (const afterMs of [0, 2, 4, 6, 8, 100]) {
        const controller = new AbortController();
        const waiter = db.lock('job', { lease, signal: controller.signal }).catch((error: unknown) => error);
        await world.sleep(afterMs);
        controller.abort();
        expect(await waiter).toMatchObject({ code: 'HF_CANCELLED' });
      }
      await world.sleep(100);
      expect(await db.coordination.inspectLock(JOB)).toMatchObject({ waiting: 0 });
    }));

  it('gives concurrent repetitions of a request one grant, and refuses a request that was withdrawn', () =>
    inCluster(async ({ coordination }) => {
      const request = { ...JOB, requestId: 'one' };
      const [a, b] = await Promise.all([coordination.acquire(request), coordination.acquire(request)]);
      expect(a.token).toBe(b.token);
      expect(await coordination.release(request)).toEqual({ released: true });
      expect(await coordination.release({ ...JOB, requestId: 'late' })).toEqual({ released: false });
      await expect(coordination.acquire({ ...JOB, requestId: 'late' })).rejects.toMatchObject(NOT_HELD);
    }));

  it.each([false, true])(
    'is lost with its keyspace at the next renewal (created again: %s)',
    FULL_SCALE_ONLY,
    (isRecreated) =>
      inCluster(async (db, world) => {
        const admin = world.open().db;
        await admin.keyspaces.create('jobs');
        const lock = await db.lock('job', { keyspace: 'jobs', ttlMs: 3000 });
        await admin.keyspaces.delete('jobs');
        if (isRecreated) await admin.keyspaces.create('jobs');
        await world.sleep(1500);
        expect(lock.signal.reason).toMatchObject({
          code: isRecreated ? 'HF_LOCK_NOT_HELD' : 'HF_KEYSPACE_NOT_FOUND',
        });
      }),
  );

  it('is free in a keyspace that was deleted and created again', () =>
    inCluster(async (db, world) => {
      const admin = world.open().db;
      await admin.keyspaces.create('jobs');
      const old = await db.lock('job', { keyspace: 'jobs' });
      await admin.keyspaces.delete('jobs');
      await admin.keyspaces.create('jobs');
      expect((await db.tryLock('job', { keyspace: 'jobs' }))?.token).toBeGreaterThan(old.token);
    }));
});

describe('an election', () => {
  it('shows each leader with its value to observers', () =>
    inCluster(async (db, world) => {
      const election = db.election<string>('scheduler');
      const observed = world.open().db.election<string>('scheduler').observe();
      const next = async (): Promise<string | undefined> => (await observed.next()).value?.value;
      expect(await next()).toBeUndefined();
      const first: Lock = await election.campaign('a');
      const second = election.campaign('b');
      expect(await next()).toBe('a');
      const change = next();
      await world.sleep(30_000);
      await first.release();
      expect(await change).toBe('b');
      expect(await election.leader()).toEqual({ token: (await second).token, value: 'b' });
    }));
});

describe('a rate limit', () => {
  it('replenishes high rates in their period, and gives a changed rate a bucket of its own', () =>
    inCluster(async (db) => {
      const bytes = await db.rateLimit('plan', { limit: 50_000_000, periodMs: 60_000, cost: 50_000_000 });
      expect(bytes).toEqual({ allowed: true, remaining: 0, retryAfterMs: 0, resetAfterMs: 60_000 });
      expect(await db.rateLimit('plan', { limit: 3, periodMs: 1000 })).toMatchObject({
        allowed: true,
        remaining: 2,
      });
    }));

  it(
    'allows and counts the whole burst for a client whose estimate of the time is behind that of another one',
    FULL_SCALE_ONLY,
    () =>
      inCluster(async (db, world) => {
        const rate = { limit: 3, periodMs: 60_000 };
        const late = world.open();
        for (const client of [db, late.db]) await client.rateLimit('warm-up', rate);
        const { network } = world;
        for (const link of network.links) if (link.to === late.host) link.clogMs = 80;
        await late.db.rateLimit('warm-up', rate);
        network.healAll();
        expect((await db.rateLimit('login', rate)).remaining).toBe(2);
        expect((await late.db.rateLimit('login', rate)).remaining).toBe(1);
        expect(await late.db.rateLimit('login', rate)).toMatchObject({ allowed: true, remaining: 0 });
      }),
  );

  it('allows the last unit of a burst as the first request of a client whose estimate is behind', () =>
    inCluster(async (db, world) => {
      const rate = { limit: 2, periodMs: 60_000 };
      const late = world.open();
      for (const client of [db, late.db]) await client.rateLimit('warm-up', rate);
      const { network } = world;
      for (const link of network.links) if (link.to === late.host) link.clogMs = 80;
      await late.db.rateLimit('warm-up', rate);
      network.healAll();
      await db.rateLimit('login', rate);
      expect(await late.db.rateLimit('login', rate)).toMatchObject({ allowed: true, remaining: 0 });
      expect(await late.db.rateLimit('login', rate)).toMatchObject({ allowed: false });
    }));

  it('allows its burst to concurrent clients, and then one unit per interval', () =>
    inCluster(async (db, world) => {
      const clients = [db, world.open().db];
      const take = (i = 0) => clients[i % 2]!.rateLimit('login', { limit: 7, periodMs: 70_000 });
      const results = await Promise.all(Array.from({ length: 20 }, (_, i) => take(i)));
      expect(results.filter(({ allowed }) => allowed)).toHaveLength(7);
      const { retryAfterMs, remaining } = await take();
      expect(remaining).toBe(0);
      await world.sleep(retryAfterMs - 50);
      expect((await take()).allowed).toBe(false);
      await world.sleep(60);
      expect([(await take()).allowed, (await take()).allowed]).toEqual([true, false]);
      await world.sleep(100_000);
      expect(await take()).toEqual({ allowed: true, remaining: 6, retryAfterMs: 0, resetAfterMs: 10_000 });
    }));
});
