/** The other threads of `threads.bench.ts`. */
import { parentPort, workerData } from 'node:worker_threads';
import type { Shareable } from '@holdfast/io';
import { SharedCountMap } from '../src/threads/shared-count-map.ts';
import { SharedMutex } from '../src/threads/shared-mutex.ts';
import { SharedRateLimit } from '../src/threads/shared-rate-limit.ts';
import { RingConsumer, RingProducer } from '../src/threads/shared-ring.ts';

export type BenchPart =
  /** Sends every batch back: over rings, or by messages when there are none. */
  | {
      readonly kind: 'echo';
      readonly requests?: SharedArrayBuffer;
      readonly answers?: SharedArrayBuffer;
    }
  /** Does what the contestant with this number does, until word 0 of `stop` is 1. */
  | {
      readonly kind: 'shared-load';
      readonly work: number;
      readonly map: Shareable<SharedArrayBuffer>;
      readonly lock: Shareable<SharedArrayBuffer>;
      readonly limit: Shareable<SharedArrayBuffer>;
      readonly stop: Shareable<SharedArrayBuffer>;
    };

if (parentPort !== null) run(workerData as BenchPart);

function run(part: BenchPart): void {
  if (part.kind === 'shared-load') load(part);
  else if (part.requests === undefined || part.answers === undefined) {
    parentPort?.on('message', (batch: unknown) => parentPort?.postMessage(batch));
  } else echo(new RingConsumer(part.requests), new RingProducer(part.answers));
}

function load({ work, map, lock, limit, stop }: Extract<BenchPart, { readonly kind: 'shared-load' }>): void {
  const counts = new SharedCountMap(map);
  const mutex = new SharedMutex(lock);
  const rateLimit = new SharedRateLimit(limit, 100);
  const stopped = new Int32Array(stop);
  for (let i = 0; Atomics.load(stopped, 0) === 0; i = (i + 7919) % 1_000) {
    if (work === 0) counts.add(i, 1);
    else if (work === 1) mutex.run(() => counts.add(i, 1), 1_000);
    else rateLimit.spend(1e-6);
  }
}

function echo(consumer: RingConsumer, producer: RingProducer): void {
  while (!consumer.ended) {
    consumer.wait();
    consumer.takeAll((start, end, tag) => {
      const at = producer.reserve(end - start, tag);
      producer.bytes.set(consumer.bytes.subarray(start, end), at);
    });
    producer.publish();
  }
}
