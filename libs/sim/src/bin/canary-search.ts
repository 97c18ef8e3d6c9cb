import { Worker } from 'node:worker_threads';
import type { Canary } from '../runs/canaries.ts';
import { runBatch } from './batch.ts';
import { runWatched } from './seed-runner.ts';

export interface Finding {
  readonly isFound: boolean;
  /** A line for people. */
  readonly text: string;
}

/** The task of a worker, which takes one planted bug after the other. */
export interface CanaryTask {
  /** The first seed. */
  readonly from: number;
  /** One shared counter: the position of the next bug in `CANARIES`. */
  readonly next: Int32Array;
}

/** A seed finds a planted bug when it fails with the bug and holds without it. */
export async function findCanary(
  { name, world, seedsMax }: Canary,
  first: number,
  jobs: number,
): Promise<Finding> {
  const title = `${name} (${world})`.padEnd(46);
  const end = first + seedsMax;
  for (let from = first; from < end;) {
    const seeds = end - from;
    const batch = await runBatch({
      world,
      from,
      seeds,
      jobs,
      canary: name,
      untilFailure: true,
      onReport: () => undefined,
    });
    const [suspect] = batch.failures;
    if (suspect === undefined) break;
    const { failure } = await runWatched(world, suspect.seed, {}, 'once');
    if (failure === undefined) {
      return {
        isFound: true,
        text: `${title} found by seed ${suspect.seed}: ${suspect.failure?.invariant ?? ''}`,
      };
    }
    from = suspect.seed + 1;
  }
  return { isFound: false, text: `${title} NOT FOUND in ${seedsMax} seeds` };
}

/**
 * Searches for all planted bugs. Workers share the bugs, not the seeds of one: most are found in a few seeds, and a new worker
 * needs longer than that until its code is compiled.
 */
export async function findCanaries(
  from: number,
  jobs: number,
  onFinding: (finding: Finding) => void,
): Promise<void> {
  const task: CanaryTask = { from, next: new Int32Array(new SharedArrayBuffer(4)) };
  const work = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(new URL('./canary-worker.ts', import.meta.url), { workerData: task });
      worker
        .on('message', onFinding)
        .on('error', reject)
        .on('exit', () => resolve());
    });
  await Promise.all(Array.from({ length: jobs }, work));
}
