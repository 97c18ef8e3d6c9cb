import { parentPort, workerData } from 'node:worker_threads';
import { CANARIES } from '../runs/canaries.ts';
import { type CanaryTask, findCanary } from './canary-search.ts';

const { from, next } = workerData as CanaryTask;

for (let i = Atomics.add(next, 0, 1); i < CANARIES.length; i = Atomics.add(next, 0, 1)) {
  parentPort?.postMessage(await findCanary(CANARIES[i], from, 1));
}
