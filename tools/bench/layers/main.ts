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
const WARM_UP_ROUNDS = 2;
const VALUE = JSON.stringify({ name: 'Ada', n: 1, text: 'x'.repeat(220) });
const FLOORS = {
  http: 'node:http and the client',
  nest: 'with NestJS and Fastify',
  hooks: 'with Fastify and our hooks',
};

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
  for (const [LAYER, name] of Object.entries(FLOORS)) {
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
    await until(`${name} listens`, 30_000, () => fetch(`http://127.0.0.1:${port}/floor/k1`));
    layers.push({ name, pid: child.pid, port, prefix: '/floor' });
  }
  const gateway = { pid: cluster.getPid('gateway') ?? 0, port: cluster.ports.gateway, prefix: '/v1' };
  // A request with an origin never takes the fast path.
  layers.push({ ...gateway, name: 'the gateway', headers: { Origin: 'http://bench' } });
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
    for (const { layer, results } of sides) {
      const [us, rate] = [0, 1].map((column) =>
        median(results.slice(WARM_UP_ROUNDS).map((result) => result[column])).toFixed(0),
      );
      console.log(
        `${workload.padEnd(12)}${layer.name.padEnd(28)}${us.padStart(5)} µs${rate.padStart(7)} requests/s`,
      );
    }
  }
});
