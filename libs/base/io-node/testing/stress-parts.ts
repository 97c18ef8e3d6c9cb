import { once } from 'node:events';
import type { Shareable } from '@holdfast/io';
import { startWorker } from '../src/threads/start-worker.ts';

/** The longest time that a thread waits for the others, on a busy machine. */
export const STRESS_MS_MAX = 60_000;

/** The work of one thread in a stress test. */
export type StressPart =
  | {
      readonly kind: 'ring-producer';
      readonly ring: SharedArrayBuffer;
      readonly records: number;
      readonly seed: number;
    }
  | { readonly kind: 'ring-consumer'; readonly ring: SharedArrayBuffer }
  | {
      readonly kind: 'counters';
      readonly memory: Shareable<SharedArrayBuffer>;
      readonly rounds: number;
      readonly amount: number;
    }
  | {
      readonly kind: 'count-map';
      readonly memory: Shareable<SharedArrayBuffer>;
      readonly rounds: number;
      readonly keys: number;
    }
  | { readonly kind: 'mutex'; readonly memory: Shareable<SharedArrayBuffer>; readonly rounds: number }
  | { readonly kind: 'rate-limit'; readonly memory: Shareable<SharedArrayBuffer>; readonly rounds: number };

/** Runs a part on a new thread and returns its result. */
export async function runPart(part: StressPart): Promise<unknown> {
  const worker = startWorker<StressPart>(import.meta.url, './stress-worker', part);
  const failed = once(worker, 'error').then(([error]) => Promise.reject(error as Error));
  const [answer] = (await Promise.race([once(worker, 'message'), failed])) as [unknown];
  await worker.terminate();
  return answer;
}

/** Keys of which many share the low word, and others the high one. */
export function countedKey(i: number): number {
  return (i % 16) + Math.floor(i / 16) * 2 ** 27;
}

/** What one round of a `rate-limit` part takes, in ms. The clock of these parts stands at 0. */
export const ROUND_COST_MS = 1e6;

export function recordLength(i: number): number {
  return (i * 37) % 211;
}

export function recordByte(i: number): number {
  return (i * 13) & 0xff;
}
