import { parentPort, workerData } from 'node:worker_threads';
import type { WorkerTask } from './batch.ts';
import { runWatched } from './seed-runner.ts';

const { world, seeds, times } = workerData as WorkerTask;

for (const seed of seeds) parentPort?.postMessage(await runWatched(world, seed, {}, times));
