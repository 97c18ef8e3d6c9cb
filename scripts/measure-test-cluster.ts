/**
 * How long `startTestCluster` takes, the first time in a process and later: `npm run measure:test-cluster`. Medians of
 * several processes, without the import. The processor time is that of the main thread, and depends less on other load.
 */
import { execFileSync } from 'node:child_process';
import { startTestCluster } from '@holdfast/testing';
import { median } from './cluster/statistics.ts';

const PROCESSES = 5;
const STARTS = 8;

interface Start {
  readonly elapsedMs: number;
  readonly processorMs: number;
}

async function start(): Promise<Start> {
  const [beganMs, used] = [performance.now(), process.threadCpuUsage()];
  await using _ = await startTestCluster();
  const { user, system } = process.threadCpuUsage(used);
  return { elapsedMs: performance.now() - beganMs, processorMs: (user + system) / 1000 };
}

function startsOfNewProcess(): readonly Start[] {
  const args = [...process.execArgv, import.meta.filename, 'child'];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as Start[];
}

function rowOf(starts: readonly Start[]): Readonly<Record<string, number>> {
  return {
    'elapsed, ms': Math.round(median(starts.map(({ elapsedMs }) => elapsedMs))),
    'processor, ms': Math.round(median(starts.map(({ processorMs }) => processorMs))),
  };
}

if (process.argv[2] === 'child') {
  const starts: Start[] = [];
  while (starts.length < STARTS) starts.push(await start());
  console.log(JSON.stringify(starts));
} else {
  const runs = Array.from({ length: PROCESSES }, startsOfNewProcess);
  console.table({
    'first start': rowOf(runs.flatMap((starts) => starts.slice(0, 1))),
    'later starts': rowOf(runs.flatMap((starts) => starts.slice(1))),
  });
}
