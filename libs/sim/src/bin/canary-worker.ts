import { parentPort, workerData } from 'node:worker_threads';
import { type CanaryTask, findCanary, SEARCHED } from './canary-search.ts';

const { from, next } = workerData as CanaryTask;

for (let i = Atomics.add(next, 0, 1); i < SEARCHED.length; i = Atomics.add(next, 0, 1)) {
  parentPort?.postMessage(await findCanary(SEARCHED[i], from, 1));
}
