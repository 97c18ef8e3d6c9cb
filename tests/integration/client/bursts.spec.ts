import { Readable } from 'node:stream';
import { setImmediate as turn, setTimeout as delay } from 'node:timers/promises';
import { BatchError, type Client } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { open } from '@holdfast/client/http';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it, onTestFinished } from 'vitest';
import { importRows } from '../../../apps/cli/src/rows/import-rows.ts';
import { ClientStore } from '../../../apps/cli/src/store/client-store.ts';
import { serveClient } from '../../../apps/gateway/src/serve-client.ts';

/** The node receives so many bytes in a millisecond, so two megabytes take longer than a deadline. */
const BYTES_PER_MS = 300;
const STEP_MS = 2;

interface SlowCluster {
  readonly db: Client;
  /** Lets simulated time pass until the work has ended. */
  readonly run: <T>(work: Promise<T>) => Promise<T>;
}

/** One slow node, and a client with the default deadline of five simulated seconds. */
async function start(way: string, settings = {}): Promise<SlowCluster> {
  const cluster = new SimulatedCluster({ nodes: 1, settings });
  await cluster.recover(10_000);
  const machine = cluster.addClientMachine(0);
  const link = cluster.network.link(machine.process.host, cluster.servers[0].machine.host);
  link.bandwidth = BYTES_PER_MS;
  link.windowBytes = 1;
  const isDirect = way === 'holdfast://';
  const direct = new DirectClient({
    ...machine,
    seeds: cluster.addresses,
    exactlyOnce: isDirect,
    proxy: !isDirect,
  });
  onTestFinished(() => direct.close());
  await cluster.settle(direct.ready());
  if (isDirect) return { db: direct, run: (work) => cluster.settle(work, 300_000) };
  const gateway = await serveClient(direct);
  const { clock, random } = cluster.addClientMachine(1);
  const db = open(gateway.url, { clock, random });
  onTestFinished(async () => {
    await db.close();
    await gateway.close();
  });
  // The sockets are real, so each step of simulated time is followed by a turn of the event loop. While the cluster has no work, the
  // requests are in those sockets, and simulated time must not outrun real time: a delayed segment would use up a whole deadline.
  const run: SlowCluster['run'] = async (work) => {
    const state = { isOver: false };
    const end = (): boolean => (state.isOver = true);
    work.then(end, end);
    while (!state.isOver) {
      await cluster.pass(STEP_MS);
      await (direct.pendingOps > 0 ? turn() : delay(STEP_MS));
    }
    return work;
  };
  return { db, run };
}

const times = <T>(length: number, create: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => create(i));
const rows = (count: number, bytes: number): [string, string][] =>
  times(count, (i) => [`k${i}`, 'x'.repeat(bytes)]);

describe.each(['holdfast://', 'http://'])('a slow cluster over %s', (way) => {
  it('takes a setMany of large rows, and answers a get beside it', async () => {
    const { db, run } = await start(way);
    const keys = db.keyspace<string>('default');
    const load = keys.setMany(rows(250, 10_000));
    const get = keys.get('other').then(() => 'get');
    expect(await run(Promise.race([load, get]))).toBe('get');
    expect(await run(load)).toHaveLength(250);
    expect(await run(keys.count())).toBe(250);
  });

  it('takes a setMany of small rows from an asynchronous iterator', FULL_SCALE_ONLY, async () => {
    const { db, run } = await start(way);
    const keys = db.keyspace<string>('default');
    async function* source(): AsyncGenerator<[string, string]> {
      for (const row of rows(2500, 1000)) yield await Promise.resolve(row);
    }
    expect(await run(keys.setMany(source()))).toHaveLength(2500);
    expect(await run(keys.count())).toBe(2500);
  });

  it('takes an import whose batches need longer than a deadline', FULL_SCALE_ONLY, async () => {
    const { db, run } = await start(way);
    const input = rows(250, 10_000).map(([key, text], line) => ({
      entry: { key: Buffer.from(key), bytes: Buffer.from(text), contentType: 'text/plain' },
      line,
    }));
    const counts = importRows(Readable.from(input), {
      store: new ClientStore(db, way),
      keyspace: 'default',
      keyspaceId: undefined,
      mayReorder: true,
      onRefused: ({ message }) => expect.fail(message),
    });
    expect(await run(counts)).toEqual({ written: 250, expired: 0 });
    expect(await run(db.keyspace('default').count())).toBe(250);
  });

  it('takes a burst of single calls, and keeps a lock alive meanwhile', FULL_SCALE_ONLY, async () => {
    const { db, run } = await start(way);
    const keys = db.keyspace<string>('default');
    const lock = await run(db.lock('load', { ttlMs: 5000 }));
    await run(Promise.all(rows(2500, 1000).map(([key, value]) => keys.set(key, value))));
    expect([await run(keys.count()), lock.signal.aborted]).toEqual([2500, false]);
  });

  it('takes a burst of which the node refuses most at first', FULL_SCALE_ONLY, async () => {
    const { db, run } = await start(way, { inFlightBytesMax: 20_000 });
    const counters = db.keyspace<number>('default');
    await run(Promise.all(times(2000, (i) => counters.increment(`k${i % 10}`))));
    const items = await run(counters.getMany(times(10, (i) => `k${i}`)));
    expect(items.map((item) => item?.value)).toEqual(times(10, () => 200));
  });

  it('takes a burst of transactions', FULL_SCALE_ONLY, async () => {
    const { db, run } = await start(way);
    const keys = db.keyspace<string>('default');
    const insert = ([key, value]: [string, string]): Promise<void> =>
      db.transaction(async (tx) => {
        if ((await tx.in(keys).get(key)) === undefined) tx.in(keys).set(key, value);
      });
    await run(Promise.all(rows(500, 5000).map(insert)));
    expect(await run(keys.count())).toBe(500);
  });

  it('takes a burst of statements and messages', FULL_SCALE_ONLY, async () => {
    const { db, run } = await start(way);
    const queue = db.queue<string>('jobs');
    const calls = rows(200, 6000).flatMap(([key, text]) => [
      queue.enqueue(text),
      db.query('INSERT INTO default (_key, note) VALUES ($1, $2)', [key, text]).changes(),
    ]);
    await run(Promise.all(calls));
    expect([await run(db.keyspace('default').count()), (await run(queue.stats())).ready]).toEqual([200, 200]);
  });

  it('takes an enqueueMany in batches, and only the missing ones when it is repeated', async () => {
    const { db, run } = await start(way);
    const queue = db.queue<unknown>('jobs');
    const bodies = times(250, (i) => i);
    const options = { idempotencyKey: 'load-1' };
    const failing = queue.enqueueMany([...bodies.slice(0, 220), Number.NaN, 0], options);
    const error = await run(failing.catch((thrown: unknown) => thrown));
    expect(error).toBeInstanceOf(BatchError);
    const { results } = error as BatchError;
    expect(results.slice(200)).toMatchObject(
      times(22, () => ({ code: 'HF_BAD_REQUEST', outcome: 'not_applied' })),
    );
    const enqueued = await run(queue.enqueueMany(bodies.values(), options));
    expect(enqueued.slice(0, 200)).toEqual(results.slice(0, 200));
    const received: unknown[] = [];
    for (let page = 0; page < 3; page++)
      received.push(...(await run(queue.receive({ maxMessages: 100 }))).map(({ body }) => body));
    expect(received).toEqual(bodies);
  });

  it('takes an enqueueMany whose bodies exceed one request', FULL_SCALE_ONLY, async () => {
    const { db, run } = await start(way);
    expect(await run(db.queue('jobs').enqueueMany(times(5, () => 'é'.repeat(50_000))))).toHaveLength(5);
  });
});
