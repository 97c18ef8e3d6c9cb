import { parentPort, workerData } from 'node:worker_threads';
import type { WorkerTask } from './batch.ts';
import { runWatched } from './seed-runner.ts';

const { world, from, seeds, taken, needs, twice } = workerData as WorkerTask;

for (let i = Atomics.add(taken, 0, 1); i < seeds; i = Atomics.add(taken, 0, 1))
  parentPort?.postMessage(await runWatched(world, from + i, { needs }, i < twice ? 'twice' : 'once'));
