import { Worker } from 'node:worker_threads';
import { BatchReport, type RunReport } from '../runs/report.ts';
import type { WorldName } from '../runs/worlds.ts';
import { plantingOptions } from './canaries.ts';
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

/** The task of a worker, which runs every `jobs`-th seed. */
export interface WorkerTask {
  readonly world: WorldName;
  readonly seeds: readonly number[];
  readonly times: 'once' | 'twice';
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
  await Promise.all(Array.from({ length: batch.jobs }, (_, job) => runWorker(batch, job, take, sum)));
  return sum;
}

function runWorker(
  batch: Batch,
  job: number,
  take: (report: RunReport) => void,
  sum: BatchReport,
): Promise<void> {
  const seeds: number[] = [];
  for (let seed = batch.from + job; seed < batch.from + batch.seeds; seed += batch.jobs) seeds.push(seed);
  const { world, canary } = batch;
  const task: WorkerTask = { world, seeds, times: runsPerSeed(batch) };
  const worker = new Worker(new URL('./worker.ts', import.meta.url), {
    workerData: task,
    ...(canary !== undefined && plantingOptions(canary)),
  });
  return new Promise((resolve, reject) => {
    worker.on('message', (report: RunReport) => {
      take(report);
      if (batch.untilFailure && sum.failures.length > 0) void worker.terminate();
    });
    worker.on('error', reject);
    worker.on('exit', () => resolve());
  });
}
