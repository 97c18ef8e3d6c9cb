/** The processor time of a request in the gateway and in its floors, with 64 connections: `npm run bench -- layers [<rounds>]`. */
import { join } from 'node:path';
import { connect } from '@holdfast/client/node';
import { Child, freePorts, until } from '@holdfast/launcher';
import { withCluster } from '../../temporary-cluster.ts';
import { inLoops } from '../harness/benchmark-cluster.ts';
import { describeMachine } from '../harness/environment.ts';
import { HttpConnection, httpRequest } from '../harness/load/http-connection.ts';
import { cpuSeconds } from '../harness/process-usage.ts';
import { median } from '../harness/statistics.ts';

const CONNECTIONS = 64;
const KEYS = 5000;
const WARM_UP_ROUNDS = 3;
const VALUE = JSON.stringify({ name: 'Ada', n: 1, text: 'x'.repeat(220) });
/** A budget is the most processor time of a layer and all those below it, as a multiple of that of NestJS (ADR 0157). */
const FLOORS: Readonly<Record<string, Pick<Layer, 'name' | 'budget'>>> = {
  http: { name: 'node:http and the client' },
  nest: { name: 'with NestJS and Fastify' },
  hooks: { name: 'with Fastify and our hooks', budget: 1.4 },
  rights: { name: 'with the checks of grants', budget: 1.5 },
};
const GATEWAY_BUDGET = 2;

const put = (key: string): string => `{"op":"put","key":"${key}","value":${VALUE}}`;
const WORKLOADS: Readonly<
  Record<string, (key: string) => readonly [method: string, path: string, body?: string]>
> = {
  get: (key) => ['GET', `/keyspaces/default/keys/${key}`],
  listing: (key) => ['GET', `/keyspaces/default/keys?limit=50&start=${key}`],
  transaction: (key) => [
    'POST',
    '/transactions',
    `{"checks":[{"key":"${key}","exists":true}],"then":[${put(key)},${put(`${key}b`)}]}`,
  ],
};

interface Layer {
  readonly name: string;
  readonly budget?: number;
  readonly pid: number;
  readonly port: number;
  readonly prefix: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Sends each request once. @returns the microseconds of processor time for one, and the requests per second */
async function measure(
  { pid, port }: Layer,
  requests: readonly Uint8Array[],
): Promise<readonly [number, number]> {
  const [before, startMs] = [cpuSeconds(pid), performance.now()];
  let next = 0;
  await inLoops(CONNECTIONS, CONNECTIONS, async () => {
    const connection = new HttpConnection('127.0.0.1', port);
    while (next < requests.length) {
      const request = requests[next++];
      const status = await new Promise<number>((resolve) => connection.send(request, resolve));
      if (status < 200 || status > 299) throw new Error(`status ${status}`);
    }
    connection.close();
  });
  return [
    (1e6 * (cpuSeconds(pid) - before)) / requests.length,
    (1000 * requests.length) / (performance.now() - startMs),
  ];
}

console.log(describeMachine());
await withCluster(async (cluster) => {
  await using stack = new AsyncDisposableStack();
  const db = stack.use(await connect(cluster.gatewayUrl, { token: cluster.rootKey }));
  const keys = Array.from({ length: KEYS }, (_, i) => `k${i}`);
  await db.keyspace('default').setMany(keys.map((key) => [key, JSON.parse(VALUE) as unknown] as const));
  const layers: Layer[] = [];
  for (const [LAYER, floor] of Object.entries(FLOORS)) {
    const [port] = await freePorts(1);
    const seeds = cluster.ports.nodes.map(({ tcp }) => `127.0.0.1:${tcp}`).join();
    const settings = {
      LAYER,
      HOLDFAST_HTTP_PORT: String(port),
      HOLDFAST_SEEDS: seeds,
      HOLDFAST_ROOT_KEY: cluster.rootKey,
    };
    const child = new Child(
      { name: 'gateway', entry: join(import.meta.dirname, 'server.ts'), settings },
      console.error,
    );
    stack.defer(async () => void (await child.kill()));
    await until(`${floor.name} listens`, 30_000, () => fetch(`http://127.0.0.1:${port}/floor/k1`));
    layers.push({ ...floor, pid: child.pid, port, prefix: '/floor' });
  }
  const gateway = { pid: cluster.getPid('gateway') ?? 0, port: cluster.ports.gateway, prefix: '/v1' };
  // A request with an origin never takes the fast path.
  layers.push({
    ...gateway,
    name: 'the gateway',
    budget: GATEWAY_BUDGET,
    headers: { Origin: 'http://bench' },
  });
  for (const [workload, describe] of Object.entries(WORKLOADS)) {
    const sides = [...layers, ...(workload === 'get' ? [{ ...gateway, name: 'its fast path' }] : [])].map(
      (layer: Layer) => {
        const headers = {
          ...layer.headers,
          Authorization: `Bearer ${cluster.rootKey}`,
          'Content-Type': 'application/json',
        };
        const requests = keys
          .map(describe)
          .map(([method, path, body = '']) =>
            httpRequest(method, 'bench', layer.prefix + path, headers, Buffer.from(body)),
          );
        return { layer, requests, results: [] as (readonly number[])[] };
      },
    );
    for (let round = 0; round < WARM_UP_ROUNDS + Number(process.argv[2] ?? 3); round++)
      for (const { layer, requests, results } of sides) results.push(await measure(layer, requests));
    const nest = sides.find(({ layer }) => layer.name === FLOORS['nest'].name)?.results ?? [];
    for (const { layer, results } of sides) {
      const rounds = results
        .map(([us, rate], round) => [us, rate, us / nest[round][0]])
        .slice(WARM_UP_ROUNDS);
      const [us, rate, ratio] = [0, 1, 2].map((column) => median(rounds.map((round) => round[column])));
      const { name, budget } = layer;
      const verdict =
        budget === undefined ? '' : `, ${ratio > budget ? 'above' : 'within'} its budget of ${budget}`;
      console.log(
        `${workload.padEnd(12)}${name.padEnd(28)}${us.toFixed(0).padStart(5)} µs${rate.toFixed(0).padStart(7)} requests/s, ${ratio.toFixed(2)} x NestJS${verdict}`,
      );
    }
  }
});
