import { Prng } from '@holdfast/io';
import { addWorkers, type Cluster, RegisterWorkload, SimulatedCluster, TestRun } from '@holdfast/sim';
import { expect, it, onTestFinished } from 'vitest';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { sharedProcess, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';

const WRITES = 20;

async function startInProcess(): Promise<Cluster> {
  const cluster = await InProcessCluster.start();
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  return cluster;
}

it.each<[string, () => Cluster | Promise<Cluster>]>([
  ['simulated machines', () => new SimulatedCluster().startAll()],
  ['a cluster in this process', startInProcess],
  ['a real process', sharedProcess],
])('one workload runs and is checked on %s', async (_, start) => {
  const cluster = await start();
  const workload = new RegisterWorkload(cluster.clock);
  const pace = { thinkMs: 1, deadlineMs: WAIT_MS_MAX };
  addWorkers([workload], 3, [cluster.newClient()], { cluster, random: new Prng(1), pace });
  const run = new TestRun({ cluster, workloads: [workload] });
  await run.start();
  await cluster.pass(WAIT_MS_MAX, () => workload.writes >= WRITES);
  await run.check();
  expect(workload.writes).toBeGreaterThanOrEqual(WRITES);
});
