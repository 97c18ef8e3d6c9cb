/// <reference lib="esnext.array" />
import type { Queue } from '@holdfast/client';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { describe, expect, it } from 'vitest';

const STALE = { code: 'HF_RECEIPT_STALE', outcome: 'not_applied' };
const EMPTY = { waiting: 0, ready: 0, delayed: 0, blocked: 0, inFlight: 0, dead: 0, oldestAgeMs: undefined };

/** Receives and acknowledges single messages until there are none. */
async function drain<T>(queue: Queue<T>): Promise<T[]> {
  const bodies: T[] = [];
  for (let [message] = await queue.receive(); message !== undefined; [message] = await queue.receive()) {
    bodies.push(message.body);
    await message.acknowledge();
  }
  return bodies;
}

describe('a queue', () => {
  it('delivers by priority, and then in the order of commits', () =>
    inCluster(async (db) => {
      const queue = db.queue<number>('jobs');
      await queue.enqueueMany([3, 4]);
      await Promise.all([5, 6, 7].map((body) => queue.enqueue(body)));
      await queue.enqueue(2, { priority: 1 });
      await queue.enqueue(1, { priority: 200 });
      expect(await queue.stats()).toMatchObject({ waiting: 7, oldestAgeMs: expect.any(Number) as number });
      expect(await drain(queue)).toEqual([1, 2, 3, 4, 5, 6, 7]);
      expect(await queue.stats()).toEqual(EMPTY);
    }));

  it('wakes a waiting receiver for a new message, a delayed one and a timed-out one', () =>
    inCluster(async (db, world) => {
      const other = world.open().db.queue('jobs');
      const waitFor = async (enqueue: () => Promise<unknown>): Promise<number> => {
        const received = db.queue('jobs').receive({ waitMs: 60_000 });
        await world.sleep(3000);
        const beganMs = world.nowMs;
        await enqueue();
        await (await received)[0]!.acknowledge();
        return Math.floor((world.nowMs - beganMs) / 100) * 100;
      };
      expect(await waitFor(() => other.enqueue(1))).toBe(0);
      expect(await waitFor(() => other.enqueue(2, { delayMs: 5000 }))).toBe(5000);
      await other.enqueue(3);
      await other.receive({ visibilityMs: 10_000 });
      expect(await waitFor(() => Promise.resolve())).toBe(7000);
    }));

  it('refuses a stale receipt, and with it the effects of its transaction', () =>
    inCluster(async (db, world) => {
      const [queue, keys] = [db.queue('jobs'), db.keyspace<number>('default')];
      await queue.enqueue('count');
      const [stale] = await queue.receive({ visibilityMs: 1000 });
      await stale!.extend(3000);
      await world.sleep(2000);
      expect(await queue.receive()).toEqual([]);
      const [fresh] = await queue.receive({ waitMs: 5000 });
      expect(fresh).toMatchObject({ id: stale!.id, attempts: 2 });
      await expect(keys.atomic().increment('n').acknowledge(stale!).commit()).rejects.toMatchObject(STALE);
      await expect(stale!.extend(1000)).rejects.toMatchObject(STALE);
      await expect(stale!.retry()).rejects.toMatchObject(STALE);
      await keys.atomic().increment('n').acknowledge(fresh!).commit();
      expect((await keys.get('n'))?.value).toBe(1);
      expect(await queue.stats()).toEqual(EMPTY);
    }));

  it('fails only the stale ones among concurrent acknowledgements', () =>
    inCluster(async (db) => {
      const queue = db.queue('jobs');
      await queue.enqueueMany([1, 2, 3]);
      const [a, b, c] = await queue.receive({ maxMessages: 3 });
      await b!.acknowledge();
      const results = await Promise.allSettled([a, b, c, c].map((message) => message!.acknowledge()));
      expect(results.slice(0, 2).map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
      expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(2);
      expect(await queue.stats()).toEqual(EMPTY);
    }));

  it('enqueues only with a transaction that commits, and once for a deduplication id or an idempotency key', () =>
    inCluster(async (db, world) => {
      const [queue, keys] = [db.queue<string>('jobs'), db.keyspace('default')];
      const order = (body: string) =>
        keys.atomic().check('order', { exists: false }).set('order', 1).enqueue(queue, body).commit();
      expect(await order('first')).toMatchObject({ committed: true, results: [{ existed: false }] });
      expect(await order('second')).toMatchObject({ committed: false, failedCheck: 0 });
      const once = { deduplicationId: 'x', deduplicationMs: 1000 };
      const { id } = await queue.enqueue('x', once);
      expect(await queue.enqueue('duplicate', once)).toEqual({ id, isDuplicate: true });
      await expect(db.transaction((tx) => tx.enqueue(queue, 'duplicate', once))).rejects.toMatchObject({
        code: 'HF_DUPLICATE_MESSAGE',
      });
      await world.sleep(1100);
      await db.transaction((tx) => tx.enqueue(queue, 'x again', once));
      expect(await queue.enqueue('y', { idempotencyKey: 'y' })).toEqual(
        await queue.enqueue('y', { idempotencyKey: 'y' }),
      );
      expect(await drain(queue)).toEqual(['first', 'x', 'x again', 'y']);
    }));

  it('delivers one message of a group at a time, in order, also after retries and dead letters', () =>
    inCluster(async (db) => {
      const queue = db.queue<string>('jobs');
      await queue.enqueueMany(['a1', 'a2'], { group: 'a' });
      await queue.enqueue('a3', { group: 'a', priority: 9 });
      await queue.enqueue('b1', { group: 'b' });
      const [a1, b1, none] = await queue.receive({ maxMessages: 10 });
      expect([a1?.body, b1?.body, none]).toEqual(['a1', 'b1', undefined]);
      await a1!.retry({ delayMs: 500 });
      const [again] = await queue.receive({ waitMs: 1000, maxMessages: 10 });
      expect(await again!.retry({ dead: true })).toEqual({ isDead: true });
      expect(await queue.redrive()).toEqual([a1!.id]);
      expect(await drain(queue)).toEqual(['a2', 'a3', 'a1']);
    }));

  it(
    'moves large and many messages through the inbox, the timers and the dead letters',
    FULL_SCALE_ONLY,
    () =>
      inCluster(async (db, world) => {
        const queue = db.queue<string>('jobs');
        const large = '"'.repeat(131_000);
        for (let i = 0; i < 6; i++)
          await queue.enqueue(large, { group: `${i % 3}`, delayMs: 100, maxAttempts: 1 });
        await Promise.all(
          Array.from({ length: 150 }, (_, i) =>
            queue.enqueue('small', { group: `s${i}`, delayMs: 100, maxAttempts: 1 }),
          ),
        );
        while ((await queue.receive({ maxMessages: 100, visibilityMs: 200, waitMs: 1000 })).length > 0)
          await world.sleep(1);
        expect(await queue.stats()).toEqual({ ...EMPTY, dead: 156 });
        expect(await Array.fromAsync(queue.messages('dead'))).toHaveLength(156);
        while ((await queue.redrive()).length > 0);
        await using _worker = queue.work(() => undefined, { concurrency: 100 });
        await world.sleep(1000);
        expect(await queue.stats()).toEqual(EMPTY);
      }),
  );
});

describe('a worker', () => {
  it('extends slow messages, retries with back-off, and ends its handlers before it closes', () =>
    inCluster(async (db, world) => {
      const queue = db.queue<string>('jobs');
      const runs: string[] = [];
      const failedAtMs: number[] = [];
      const handler = async ({ body }: { readonly body: string }): Promise<void> => {
        runs.push(body);
        if (body === 'slow') return world.sleep(20_000);
        failedAtMs.push(world.nowMs);
        throw new Error('no luck');
      };
      const workers = [queue, world.open().db.queue<string>('jobs')].map((each) =>
        each.work(handler, { concurrency: 2, visibilityMs: 1000 }),
      );
      await queue.enqueueMany(['slow', 'failing'], { maxAttempts: 3 });
      await world.sleep(10_000);
      await Promise.all(workers.map((worker) => worker.close()));
      expect(runs.sort()).toEqual(['failing', 'failing', 'failing', 'slow']);
      expect(failedAtMs.map((ms) => Math.floor((ms - failedAtMs[0]!) / 1000))).toEqual([0, 1, 3]);
      expect(await Array.fromAsync(queue.messages('dead'))).toMatchObject([
        { body: 'failing', attempts: 3, error: 'no luck' },
      ]);
      expect(await queue.discard()).toHaveLength(1);
      expect(await queue.stats()).toEqual(EMPTY);
    }));

  it('does not acknowledge a message whose retry its handler has begun, or has failed in', () =>
    inCluster(async (db, world) => {
      const queue = db.queue<string>('jobs');
      await queue.enqueueMany(['not awaited', 'failed']);
      const worker = queue.work(
        async (message) => {
          if (message.body === 'failed') await message.retry({ delayMs: -1 }).catch(() => undefined);
          else void message.retry({ delayMs: 60_000 });
        },
        { concurrency: 2 },
      );
      await world.sleep(500);
      await worker.close();
      expect(await queue.stats()).toMatchObject({ waiting: 1, inFlight: 1 });
    }));

  it('rejects an extension by its handler, which its own would undo', () =>
    inCluster(async (db, world) => {
      const queue = db.queue('jobs');
      await queue.enqueue(1, { maxAttempts: 1 });
      const errors: unknown[] = [];
      await using _worker = queue.work((message) => message.extend(300), {
        onError: (error) => void errors.push(error),
      });
      await world.sleep(500);
      expect(errors).toMatchObject([{ code: 'HF_BAD_REQUEST', outcome: 'not_applied' }]);
    }));

  it.each([
    [
      'throws',
      (): never => {
        throw new Error('onError');
      },
    ],
    ['rejects', () => Promise.reject(new Error('onError'))],
  ])('stops when onError %s, after it has settled its messages', FULL_SCALE_ONLY, (_, onError) =>
    inCluster(async (db) => {
      const queue = db.queue('jobs');
      await queue.enqueue(1, { maxAttempts: 1 });
      const worker = queue.work(() => Promise.reject(new Error('handler')), { onError });
      await expect(worker.done).rejects.toThrow('onError');
      expect(await queue.stats()).toEqual({ ...EMPTY, dead: 1 });
    }),
  );

  it('counts the visibility timeout from the delivery, not from the beginning of a long poll', () =>
    inCluster(async (db, world) => {
      const aborted: boolean[] = [];
      const queue = db.queue('jobs');
      await using _worker = queue.work((_, { signal }) => void aborted.push(signal.aborted), {
        visibilityMs: 1000,
      });
      await world.sleep(5000);
      await queue.enqueue(1);
      await world.sleep(500);
      expect(aborted).toEqual([false]);
    }));

  it('retries a message whatever its handler throws', () =>
    inCluster(async (db, world) => {
      const queue = db.queue<number>('jobs');
      const thrown: readonly unknown[] = [
        Object.create(null),
        Object.assign(new Error(), { message: 7 }),
        undefined,
      ];
      await queue.enqueueMany([0, 1, 2], { maxAttempts: 1 });
      await using _worker = queue.work(({ body }) => {
        throw thrown[body];
      });
      await world.sleep(500);
      expect(await queue.stats()).toEqual({ ...EMPTY, dead: 3 });
    }));

  it('shares a queue with those of other processes, and each message is processed once', () =>
    inCluster(async (db, world) => {
      const seen: number[] = [];
      const workers = [1, 1, 4, 16].map((concurrency) =>
        world
          .open()
          .db.queue<number>('jobs')
          .work(({ body }) => void seen.push(body), { concurrency }),
      );
      await Promise.all(Array.from({ length: 100 }, (_, i) => db.queue('jobs').enqueue(i)));
      await world.sleep(3000);
      await Promise.all(workers.map((worker) => worker.close()));
      expect(seen.sort((a, b) => a - b)).toEqual(Array.from({ length: 100 }, (_, i) => i));
      expect(await db.queue('jobs').stats()).toEqual(EMPTY);
    }));
});
