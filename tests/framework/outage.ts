import { freePorts, httpUrl, until } from '@holdfast/launcher';
import { expect, onTestFinished } from 'vitest';
import { Balancer, hasBalancer } from './balancer.ts';
import { WAIT_MS_MAX, type TestCluster } from './cluster.ts';
import { Http, parseBody } from './http.ts';
import { SteadyClients } from './steady-clients.ts';

const CLIENTS = 4;

/**
 * Kills two of three nodes. Meanwhile, clients write and read a leaderless keyspace through a balancer, behind which one
 * gateway is older than the outage and one starts during it. Then the nodes come back, and all replicas have to be equal, with
 * everything that was acknowledged.
 *
 * @param during called when both gateways serve, with a client of the newer one
 * @returns what was seen, for people
 */
export async function outage(
  cluster: TestCluster,
  keyspace: string,
  token: string,
  during: (late: Http) => Promise<void>,
): Promise<string> {
  const [port = 0] = await freePorts(1);
  const older = Number(new URL(cluster.gatewayUrl).port);
  const balancer = hasBalancer ? await Balancer.start([older, port]) : undefined;
  const front = new Http(balancer?.url ?? cluster.gatewayUrl, token);
  const clients = new SteadyClients(front, keyspace, CLIENTS);
  onTestFinished(() => clients.stop());
  await works(clients);

  const [, ...others] = cluster.nodes;
  await Promise.all(others.map((name) => cluster.end(name, 'SIGKILL')));
  const { child: gateway } = await cluster.addGateway({}, port);
  onTestFinished(() => gateway.signal('SIGKILL'));
  await balancer?.hasBoth();
  const late = new Http(httpUrl(port), token);
  await during(late);
  await works(clients);
  await cluster.restart(...others);
  const backMs = performance.now();
  await works(clients);
  await clients.stop();
  await until('all replicas are equal', WAIT_MS_MAX, async () => {
    const repair = await cluster.http.request('POST', `/v1/keyspaces/${keyspace}/repair`);
    const { differences, unreachable } = parseBody(repair) as Readonly<Record<string, unknown>>;
    return differences === 0 && Array.isArray(unreachable) && unreachable.length === 0;
  });
  const equalMs = performance.now() - backMs;
  expect(clients.failures.slice(0, 10), cluster.log.slice(-10_000)).toEqual([]);
  for (const [key, value] of clients.written) {
    const read = await front.request('GET', `/v1/keyspaces/${keyspace}/keys/${key}?consistency=all`);
    expect([key, read.body.toString()]).toEqual([key, value]);
  }
  await Promise.all([front.close(), late.close()]);
  gateway.signal('SIGKILL');
  await gateway.ended;
  const { done, written, slowestMs } = clients;
  const requests = `${done} requests for ${written.size} keys, none failed, the slowest took ${Math.round(slowestMs)} ms`;
  return `${requests}; replicas equal ${Math.round(equalMs)} ms after the nodes were back`;
}

/** Resolves when every client has had some answers. */
async function works(clients: SteadyClients): Promise<void> {
  const before = clients.done;
  await until('the clients work', WAIT_MS_MAX, () => clients.done > before + 20 * CLIENTS);
}
