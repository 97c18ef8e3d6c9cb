/**
 * Hand-over between threads by ring and by message, and what threads share: counters, counts by key, a rate limit.
 * Run: `npm run bench -- threads`
 */
import { once } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { allocateRing, RingConsumer, RingProducer } from '../src/threads/shared-ring.ts';
import { startWorker } from '../src/threads/start-worker.ts';
import { shareable } from '@holdfast/io';
import { allocateCountMap, SharedCountMap } from '../src/threads/shared-count-map.ts';
import { allocateCounters, SharedCounters } from '../src/threads/shared-counters.ts';
import { SharedMutex } from '../src/threads/shared-mutex.ts';
import { allocateRateLimit, SharedRateLimit } from '../src/threads/shared-rate-limit.ts';
import type { BenchPart } from './bench-worker.ts';
import { compare, type Contestant, printMachine, timed, timedLoop } from './report.ts';

const RECORD_BYTES = 256;
const KEYS = 1_000;
/** Index of the contestant that no other thread can share. */
const OWN_MAP = 2;

printMachine('threads');
await handOver();
await counters();
await countMap();
process.exit(0);

async function handOver(): Promise<void> {
  const [ring, messages] = [ringEcho(), messageEcho()];
  for (const batch of [1, 64, 1024]) {
    const contestants = [
      { name: 'postMessage, one array of records', run: timed(() => messages(batch)) },
      { name: 'ring', run: timed(() => ring(batch)) },
    ];
    await compare(
      `there and back: a batch of ${batch} records of ${RECORD_BYTES} bytes`,
      contestants,
      5,
      300,
    );
  }
}

function start(part: BenchPart): Worker {
  return startWorker<BenchPart>(import.meta.url, './bench-worker', part);
}

function ringEcho(): (batch: number) => Promise<void> {
  const requests = allocateRing(1024 * 1024);
  const answers = allocateRing(1024 * 1024);
  start({ kind: 'echo', requests, answers });
  const producer = new RingProducer(requests);
  const consumer = new RingConsumer(answers);
  const record = new Uint8Array(RECORD_BYTES).fill(1);
  return async (batch) => {
    for (let i = 0; i < batch; i++) producer.push(record, i);
    producer.publish();
    for (let taken = 0; taken < batch;) {
      await consumer.waitAsync();
      taken += consumer.takeAll(() => undefined);
    }
  };
}

function messageEcho(): (batch: number) => Promise<void> {
  const worker = start({ kind: 'echo' });
  let done: () => void = () => undefined;
  worker.on('message', () => done());
  return (batch) =>
    new Promise((resolve) => {
      done = resolve;
      worker.postMessage(Array.from({ length: batch }, () => new Uint8Array(RECORD_BYTES).fill(1)));
    });
}

async function counters(): Promise<void> {
  const shared = new SharedCounters(allocateCounters(8));
  const plain = new Float64Array(8);
  await compare(
    'a counter',
    [
      { name: 'shared, 53 bits', run: timedLoop((count) => repeat(count, (i) => shared.add(i & 7, 1))) },
      {
        name: 'a typed array of this thread',
        run: timedLoop((count) => repeat(count, (i) => (plain[i & 7] += 1))),
      },
    ],
    15,
    100_000,
  );
}

/** Alone, and while another thread does the same. */
async function countMap(): Promise<void> {
  const map = allocateCountMap(KEYS);
  const lock = shareable(new SharedArrayBuffer(4));
  const limit = allocateRateLimit();
  const counts = new SharedCountMap(map);
  const mutex = new SharedMutex(lock);
  const rateLimit = new SharedRateLimit(limit, 100);
  const own = new Map<number, number>();
  const contestants: readonly Contestant[] = [
    {
      name: 'count by key, without locks',
      run: timedLoop((count) => repeat(count, (i) => counts.add((i * 7919) % KEYS, 1))),
    },
    {
      name: 'the same under a mutex',
      run: timedLoop((count) =>
        repeat(count, (i) => mutex.run(() => counts.add((i * 7919) % KEYS, 1), 1_000)),
      ),
    },
    {
      name: "a Map of this thread's own",
      run: timedLoop((count) =>
        repeat(count, (i) => {
          const key = (i * 7919) % KEYS;
          own.set(key, (own.get(key) ?? 0) + 1);
        }),
      ),
    },
    {
      name: 'a shared rate limit',
      run: timedLoop((count) => repeat(count, () => rateLimit.spend(1e-6))),
    },
  ];
  await compare(`counts of ${KEYS} keys, alone`, contestants, 9, 50_000);
  for (const [i, contestant] of contestants.entries()) {
    if (i === OWN_MAP) continue;
    const stop = shareable(new SharedArrayBuffer(4));
    const worker = start({ kind: 'shared-load', work: i, map, lock, limit, stop });
    await compare(`${contestant.name}, beside a thread that does the same`, [contestant], 9, 50_000);
    Atomics.store(new Int32Array(stop), 0, 1);
    await once(worker, 'exit');
  }
}

function repeat(count: number, work: (i: number) => void): void {
  for (let i = 0; i < count; i++) work(i);
}
