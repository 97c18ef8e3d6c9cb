import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { startTestCluster } from './index.ts';

const MINUTE_MS = 60_000;

it('keeps the leases and locks of live clients, and the order of their waiters', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const db = cluster.connect();
  const lease = await db.lease({ ttlMs: 3000 });
  await db.keyspace('default').set('alive', 1, { lease });
  const lock = await db.lock('nightly');
  const order: number[] = [];
  const waiters = [];
  for (const i of [1, 2]) {
    const waiter = cluster.connect().lock('nightly');
    waiters.push(waiter.then((held) => (order.push(i), held.release())));
    await cluster.advance('1s');
  }
  await cluster.advance('30d');
  expect([lease.signal.aborted, lock.signal.aborted, order]).toEqual([false, false, []]);
  expect(await db.keyspace('default').get('alive')).toBeDefined();
  expect(await db.coordination.inspectLock({ keyspace: 'default', name: 'nightly' })).toMatchObject({
    holders: [{ token: lock.token }],
    waiting: 2,
  });
  await lock.release();
  await Promise.all(waiters);
  expect(order).toEqual([1, 2]);
});

it('ends a lease that nobody renews after its time to live, however the time is divided', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const db = cluster.connect();
  const keys = db.keyspace('default');
  const { id } = await db.coordination.grantLease(10 * MINUTE_MS);
  await keys.set('a', 1, { lease: id });
  await cluster.advance('9m');
  await db.coordination.renewLease(id);
  await cluster.advance('597s');
  expect(await keys.get('a')).toBeDefined();
  await cluster.advance('4s');
  expect(await keys.get('a')).toBeUndefined();
});

it('counts the time to live of a lock from the moment when its client closes', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const [holder, db] = [cluster.connect(), cluster.connect()];
  await holder.lock('nightly', { ttlMs: 10 * MINUTE_MS });
  await cluster.advance('1h');
  await holder.close();
  await cluster.advance('9m');
  expect(await db.tryLock('nightly')).toBeUndefined();
  await cluster.advance('2m');
  expect(await db.tryLock('nightly')).toBeDefined();
});

it('lets a worker process delayed messages and retries at their times', async () => {
  await using cluster = await startTestCluster();
  const queue = cluster.connect().queue<string>('jobs');
  const startMs = cluster.nowMs;
  const minutes: number[] = [];
  await using _worker = queue.work(() => {
    minutes.push(Math.round((cluster.nowMs - startMs) / MINUTE_MS));
    throw new Error('it fails');
  });
  await queue.enqueue('a', { delayMs: 10 * MINUTE_MS, backoffMs: MINUTE_MS, maxAttempts: 5 });
  await cluster.advance('1h');
  expect(minutes).toEqual([10, 11, 13, 17, 25]);
  expect(await queue.stats()).toMatchObject({ waiting: 0, inFlight: 0, dead: 1 });
  expect(Math.round((cluster.nowMs - startMs) / MINUTE_MS)).toBe(60);
});

it('ends a visibility timeout, unless a worker is processing the message', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const queue = cluster.connect().queue<string>('jobs');
  await queue.enqueue('a');
  await queue.receive({ visibilityMs: 10 * MINUTE_MS });
  const attempts: number[] = [];
  const finish = Promise.withResolvers<void>();
  const worker = queue.work((message) => (attempts.push(message.attempts), finish.promise), {
    concurrency: 2,
  });
  await cluster.advance('9m');
  expect(attempts).toEqual([]);
  await cluster.advance('2d');
  expect(attempts).toEqual([2]);
  finish.resolve();
  await worker.close();
  expect(await queue.stats()).toMatchObject({ waiting: 0, inFlight: 0 });
});

it('replenishes rate limits', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const db = cluster.connect();
  const take = async (): Promise<boolean> =>
    (await db.rateLimit('login', { limit: 1, periodMs: 60 * MINUTE_MS })).allowed;
  expect(await take()).toBe(true);
  await cluster.advance('59m');
  expect(await take()).toBe(false);
  await cluster.advance('1m');
  expect(await take()).toBe(true);
});

it('lets the time pass while the test waits for a message or a lock', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const [holder, db] = [cluster.connect(), cluster.connect()];
  const queue = db.queue<string>('jobs');
  expect(await queue.receive({ waitMs: 10_000 })).toEqual([]);
  await queue.enqueue('a', { delayMs: 15_000 });
  expect(await queue.receive({ waitMs: 20_000 })).toMatchObject([{ body: 'a' }]);
  await holder.lock('nightly', { ttlMs: 60 * MINUTE_MS });
  await expect(db.lock('nightly', { waitMs: 30_000 })).rejects.toMatchObject({ code: 'HF_LOCK_BUSY' });
  await holder.close();
  const closedMs = cluster.nowMs;
  await db.lock('nightly');
  expect(Math.round((cluster.nowMs - closedMs) / MINUTE_MS)).toBe(60);
});

it('ends a wait during an advance, and not before it', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  let received: unknown;
  const queue = cluster.connect().queue('jobs');
  void queue.receive({ waitMs: 20_000 }).then((messages) => (received = messages));
  await cluster.advance('10s');
  expect(received).toBeUndefined();
  await cluster.advance('1h');
  expect(received).toEqual([]);
});

it('stands still while workers are idle and a lock with a live holder is awaited', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const db = cluster.connect();
  await using _worker = db.queue('jobs').work(() => undefined);
  const lock = await db.lock('nightly', { ttlMs: 500 });
  const next = db.lock('nightly', { ttlMs: 500 });
  const startMs = cluster.nowMs;
  for (let turns = 0; turns < 5000; turns++) await setImmediate();
  expect(cluster.nowMs - startMs).toBeLessThan(10_000);
  await lock.release();
  expect((await next).token).toBeGreaterThan(lock.token);
});

it('runs a schedule at each of its occurrences', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const db = cluster.connect();
  const { nextAtMs } = await db
    .keyspace('default')
    .schedules.put('a', { cron: '0 3 * * *', queue: 'reports' });
  const runs: (readonly [number | undefined, boolean])[] = [];
  await using _worker = db.queue('reports').work(({ scheduledAtMs = 0, enqueuedAtMs }) => {
    runs.push([scheduledAtMs, enqueuedAtMs - scheduledAtMs < 5000]);
  });
  await cluster.advance('3d');
  expect(runs).toEqual([0, 1, 2].map((day) => [nextAtMs + day * 24 * 60 * MINUTE_MS, true]));
});
