import { Worker } from 'node:worker_threads';
import { BatchReport, type RunOptions, type RunReport } from '../runs/report.ts';
import type { WorldName } from '../runs/worlds.ts';
import { plantingOptions, readCanary } from './canaries.ts';
import { runWatched } from './seed-runner.ts';

export interface Batch {
  readonly world: WorldName;
  readonly from: number;
  readonly seeds: number;
  readonly jobs: number;
  readonly canary: string | undefined;
  /** This many of the first seeds run twice, and both runs must be equal. */
  readonly twice: number;
  /** Stop at the first seed that fails. */
  readonly untilFailure: boolean;
  readonly onReport: (report: RunReport) => void;
}

/** The task of the workers. Each takes the next seed when it is free, because some seeds take ten times as long as others. */
export interface WorkerTask {
  readonly world: WorldName;
  readonly from: number;
  readonly seeds: number;
  /** One shared counter: the number of seeds that have been taken. */
  readonly taken: Int32Array;
  readonly twice: number;
  readonly needs: NonNullable<RunOptions['needs']>;
}

export async function runBatch(batch: Batch): Promise<BatchReport> {
  const sum = new BatchReport();
  const take = (report: RunReport): void => {
    sum.add(report);
    batch.onReport(report);
  };
  // A planted bug needs a thread that has not loaded the code yet, and searches for several run at the same time.
  if (batch.jobs <= 1 && !batch.untilFailure && batch.canary === undefined) {
    for (let i = 0; i < batch.seeds; i++)
      take(await runWatched(batch.world, batch.from + i, {}, i < batch.twice ? 'twice' : 'once'));
    return sum;
  }
  const taken = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  await Promise.all(Array.from({ length: batch.jobs }, () => runWorker(batch, taken, take, sum)));
  return sum;
}

function runWorker(
  batch: Batch,
  taken: Int32Array,
  take: (report: RunReport) => void,
  sum: BatchReport,
): Promise<void> {
  const { world, from, seeds, twice, canary } = batch;
  const needs = canary === undefined ? [] : readCanary(canary).needs;
  const task: WorkerTask = { world, from, seeds, taken, needs, twice };
  const worker = new Worker(new URL('./worker.ts', import.meta.url), {
    workerData: task,
    ...(canary !== undefined && plantingOptions(canary)),
  });
  return new Promise((resolve, reject) => {
    worker.on('message', (report: RunReport) => {
      take(report);
      if (!batch.untilFailure || sum.failures.length === 0) return;
      Atomics.store(taken, 0, seeds);
      void worker.terminate();
    });
    worker.on('error', reject);
    worker.on('exit', () => resolve());
  });
}
