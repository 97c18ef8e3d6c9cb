import { getHeapStatistics } from 'node:v8';
import { parentPort, workerData } from 'node:worker_threads';
import type { Crossing, Transferable } from '@holdfast/io';
import { getErrorCode } from '../disk-errors.ts';

/**
 * Heap and buffers above which a thread collects its garbage after a job, in bytes. V8 would wait for 64 MiB of buffers, or
 * for the initial size of the old generation, which is chosen for the main thread. It needs the option `--expose-gc`.
 */
const COLLECT_ABOVE_BYTES = 32 * 2 ** 20;

/** The message for a job. `undefined` instead ends the thread. */
export interface JobRequest {
  readonly job: unknown;
}
/** The response to a job. */
export type JobAnswer =
  | { readonly result: unknown }
  | { readonly message: string; readonly code: string | undefined };

export interface PoolWorkerData {
  readonly cancelled: Int32Array<SharedArrayBuffer>;
}

export interface JobContext {
  /** True when the pool is closing. The job should then throw soon. */
  readonly cancelled: boolean;
  /** Adds an object of the result to the transfer list, so that it is not copied. */
  moves(value: Transferable<object>): void;
}

/** Runs the jobs that a `WorkerPool` sends to this thread. The pool's module calls it once. */
export function serveJobs<Job, Result>(
  perform: (job: Job, context: JobContext) => Crossing<Result> | Promise<Crossing<Result>>,
): void {
  const port = parentPort;
  if (port === null) throw new Error('jobs are served on a thread of a pool');
  const { cancelled } = workerData as PoolWorkerData;
  port.on('message', (request: JobRequest | undefined) => {
    if (request === undefined) port.close();
    else void answer(request.job as Job);
  });

  async function answer(job: Job): Promise<void> {
    const moved: object[] = [];
    const context: JobContext = {
      get cancelled() {
        return Atomics.load(cancelled, 0) === 1;
      },
      moves: (value) => moved.push(value),
    };
    try {
      const result = await perform(job, context);
      port?.postMessage({ result } satisfies JobAnswer, moved as ArrayBuffer[]);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      port?.postMessage({ message, code: getErrorCode(error) } satisfies JobAnswer);
    }
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    if (heapBytes + bufferBytes > COLLECT_ABOVE_BYTES) globalThis.gc?.();
  }
}
