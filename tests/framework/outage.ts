import { Prng } from '@holdfast/io';
import { freePorts, httpUrl, until } from '@holdfast/launcher';
import { addWorkers, LatestWorker, leaderlessProblems, LeaderlessWorkload, TestRun } from '@holdfast/sim';
import { expect, onTestFinished } from 'vitest';
import { Balancer, hasBalancer } from './balancer.ts';
import { WAIT_MS_MAX, type LaunchedCluster } from './launched-cluster.ts';
import { parseBody } from './http.ts';
import { LONG_DEADLINE_MS } from './patient-client.ts';

const WORKERS = 4;

/**
 * Kills two of three nodes. Meanwhile, clients write and read a leaderless keyspace through a balancer, behind which one
 * gateway is older than the outage and one starts during it. Then the nodes come back, and all replicas have to be equal, with
 * everything that was acknowledged.
 *
 * @param during called when both gateways serve, with the address of the newer one
 */
export async function outage(
  cluster: LaunchedCluster,
  keyspace: string,
  during: (lateUrl: string) => Promise<void>,
): Promise<void> {
  const [port = 0] = await freePorts(1);
  const older = Number(new URL(cluster.gatewayUrl).port);
  const balancer = hasBalancer ? await Balancer.start([older, port]) : undefined;
  let retries = 0;
  const observer = { retried: () => retries++ };
  const client = cluster.newGatewayClient(balancer?.url ?? cluster.gatewayUrl, cluster.rootKey, { observer });
  const target = { keyspace, countRepeats: () => retries, levels: ['one'] } as const;
  const workload = new LeaderlessWorkload('leaderless', cluster.clock, LatestWorker, target);
  const pace = { thinkMs: 40, deadlineMs: LONG_DEADLINE_MS };
  addWorkers([workload], WORKERS, [client], { cluster, random: new Prng(1), pace });
  const run = new TestRun({ cluster, workloads: [workload] });
  const awaitProgress = async (): Promise<void> => {
    const { isMade } = workload.expectProgress();
    await cluster.pass(WAIT_MS_MAX, isMade);
    expect(isMade(), cluster.errors.join('\n')).toBe(true);
  };
  await run.start();
  onTestFinished(() => run.stop());
  await awaitProgress();

  const [, ...others] = cluster.nodes;
  await Promise.all(others.map((name) => cluster.end(name, 'SIGKILL')));
  const { child: gateway } = await cluster.addGateway({}, port);
  onTestFinished(() => gateway.signal('SIGKILL'));
  await balancer?.hasBoth();
  await during(httpUrl(port));
  await awaitProgress();
  await cluster.restart(...others);
  await awaitProgress();
  await run.stop();
  await until('all replicas are equal', WAIT_MS_MAX, async () => {
    const repair = await cluster.http.request('POST', `/v1/keyspaces/${keyspace}/repair`);
    const { differences, unreachable } = parseBody(repair) as Readonly<Record<string, unknown>>;
    return differences === 0 && Array.isArray(unreachable) && unreachable.length === 0;
  });
  expect([cluster.errors.slice(0, 10), retries], cluster.log.slice(-10_000)).toEqual([[], 0]);
  const { operations } = workload.history;
  const last = new Map<string, number>();
  for (const key of new Set(operations.map((operation) => operation.key))) {
    const item = await client.keyspace(keyspace).get(key, { consistency: 'all' });
    if (item !== undefined) last.set(key, item.revision);
  }
  expect(leaderlessProblems(operations, last, false)).toEqual([]);
  gateway.signal('SIGKILL');
  await gateway.ended;
}
