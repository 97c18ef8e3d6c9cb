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
  /** Seeds run once instead of twice. */
  readonly once?: boolean;
  /** Stop at the first seed that fails. Seeds then run once instead of twice. */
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
  readonly times: 'once' | 'twice';
  readonly needs: NonNullable<RunOptions['needs']>;
}

function runsPerSeed({ untilFailure, once = false }: Batch): WorkerTask['times'] {
  return untilFailure || once ? 'once' : 'twice';
}

export async function runBatch(batch: Batch): Promise<BatchReport> {
  const sum = new BatchReport();
  const take = (report: RunReport): void => {
    sum.add(report);
    batch.onReport(report);
  };
  // A planted bug needs a thread that has not loaded the code yet, and searches for several run at the same time.
  if (batch.jobs <= 1 && !batch.untilFailure && batch.canary === undefined) {
    for (let seed = batch.from; seed < batch.from + batch.seeds; seed++) {
      take(await runWatched(batch.world, seed, {}, runsPerSeed(batch)));
    }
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
  const { world, from, seeds, canary } = batch;
  const needs = canary === undefined ? [] : readCanary(canary).needs;
  const task: WorkerTask = { world, from, seeds, taken, needs, times: runsPerSeed(batch) };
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
