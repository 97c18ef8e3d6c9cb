/** The other threads of the stress tests: each case is one thread's part. */
import { parentPort, workerData } from 'node:worker_threads';
import { assert, Prng } from '@holdfast/io';
import { SharedCountMap } from '../src/threads/shared-count-map.ts';
import { SharedCounters } from '../src/threads/shared-counters.ts';
import { SharedMutex } from '../src/threads/shared-mutex.ts';
import { SharedRateLimit } from '../src/threads/shared-rate-limit.ts';
import { RingConsumer, RingProducer } from '../src/threads/shared-ring.ts';
import {
  countedKey,
  recordByte,
  recordLength,
  ROUND_COST_MS,
  STRESS_MS_MAX,
  type StressPart,
} from './stress-parts.ts';

const part = workerData as StressPart;
parentPort?.postMessage(run(part));

function run(part: StressPart): unknown {
  switch (part.kind) {
    case 'ring-producer': {
      const producer = new RingProducer(part.ring);
      const random = new Prng(part.seed);
      for (let i = 0; i < part.records; i++) {
        const length = recordLength(i);
        let offset = producer.reserve(length, i);
        while (offset < 0) {
          producer.waitForRoom(length);
          offset = producer.reserve(length, i);
        }
        producer.bytes.fill(recordByte(i), offset, offset + length);
        if (random.nextU32() % 8 === 0) producer.publish();
      }
      producer.close();
      return 'done';
    }
    case 'ring-consumer': {
      const consumer = new RingConsumer(part.ring);
      let next = 0;
      while (!consumer.ended) {
        consumer.wait();
        consumer.takeAll((start, end, tag) => {
          assert(tag === next && end - start === recordLength(next), `record ${next}`);
          for (let i = start; i < end; i++)
            assert(consumer.bytes[i] === recordByte(next), `bytes of ${next}`);
          next++;
        });
      }
      return next;
    }
    case 'counters': {
      const counters = new SharedCounters(part.memory);
      for (let i = 0; i < part.rounds; i++) counters.add(i % counters.length, part.amount);
      return 'done';
    }
    case 'count-map': {
      const map = new SharedCountMap(part.memory);
      for (let i = 0; i < part.rounds; i++)
        assert(map.add(countedKey(i % part.keys), 2 ** 30), 'there is room');
      return 'done';
    }
    case 'mutex': {
      const mutex = new SharedMutex(part.memory);
      const total = new Float64Array(part.memory, 8, 1);
      for (let i = 0; i < part.rounds; i++)
        assert(
          mutex.run(() => void (total[0]! += 1), STRESS_MS_MAX),
          'the lock becomes free',
        );
      return 'done';
    }
    case 'rate-limit': {
      // On a busy machine the holder of the lock may be off the processor for longer than the usual wait.
      const limit = new SharedRateLimit(part.memory, 0, STRESS_MS_MAX, () => 0);
      for (let i = 0; i < part.rounds; i++) limit.spend(ROUND_COST_MS);
      return 'done';
    }
  }
}
