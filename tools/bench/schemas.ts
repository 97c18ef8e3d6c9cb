/**
 * Puts into a keyspace with a schema of ten fields, beside puts of the same documents into one without, on three nodes: `npm run bench
 * -- schemas [--seconds 2 --rounds 5 --clients 64]`. The two sides alternate, and the ratio is the median of the rounds.
 */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { hostAndPort } from './harness/load/address.ts';
import { HttpConnection, httpRequest } from './harness/load/http-connection.ts';
import { BenchmarkCluster } from './harness/benchmark-cluster.ts';
import { median } from './harness/statistics.ts';
import { ROOT_KEY } from './harness/systems/cluster-id.ts';
import { holdfast } from './harness/systems/holdfast.ts';
import { holdfastHttp } from './harness/systems/holdfast-http.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '5' },
    clients: { type: 'string', default: '64' },
  },
});
const CLIENTS = Number(values.clients);
const KEYS = 10_000;
const KEYSPACES = ['typed', 'plain'] as const;

const SCHEMA = z.toJSONSchema(
  z.object({
    id: z.uuid(),
    title: z.string().min(1).max(200),
    status: z.enum(['open', 'pending', 'closed']),
    priority: z.int().min(1).max(5),
    reporter: z.email(),
    assignee: z.string().nullable(),
    created_at: z.iso.datetime(),
    tags: z.array(z.string()).max(10),
    estimate: z.number().nonnegative(),
    urgent: z.boolean(),
  }),
);
const documents = Array.from({ length: KEYS }, (_, i) => ({
  id: randomUUID(),
  title: `The printer on floor ${i} does not print`,
  status: 'open',
  priority: 1 + (i % 5),
  reporter: `user${i}@example.com`,
  assignee: i % 2 === 0 ? null : `agent-${i % 50}`,
  created_at: new Date(1.7e12 + 1000 * i).toISOString(),
  tags: ['hardware', 'office'],
  estimate: i / 4,
  urgent: i % 7 === 0,
}));

/** @param side the position in `KEYSPACES` */
type Put = (side: number, client: number, key: number) => Promise<unknown>;

/** Puts per second. */
async function measure(put: Put, side: number): Promise<number> {
  const sinceMs = performance.now();
  let puts = 0;
  const loop = async (_: unknown, client: number): Promise<void> => {
    while (performance.now() - sinceMs < 1000 * Number(values.seconds))
      await put(side, client, puts++ % KEYS);
  };
  await Promise.all(Array.from({ length: CLIENTS }, loop));
  return (1000 * puts) / (performance.now() - sinceMs);
}

async function compare(name: string, put: Put): Promise<void> {
  const rounds: number[][] = [];
  // The first round only warms up. Flushes and compactions must not always meet the same side.
  for (let round = 0; round <= Number(values.rounds); round++) {
    const rates = [0, 0];
    for (const side of [round % 2, 1 - (round % 2)]) rates[side] = await measure(put, side);
    if (round > 0) rounds.push(rates);
  }
  const [typed, plain] = [0, 1].map((side) => Math.round(median(rounds.map((rates) => rates[side]))));
  const ratios = rounds.map(([a, b]) => a / b);
  const all = ratios.map((ratio) => ratio.toFixed(2)).join(' ');
  console.log(
    `${name}: ${typed} with and ${plain} without a schema a second, ratio ${median(ratios).toFixed(2)} (${all})`,
  );
}

async function overHttp(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-schemas-'));
  const system = await holdfastHttp.start({ directory });
  if (system.target.kind !== 'holdfast-http') throw new Error('the system has no gateway');
  const { address } = system.target;
  const { host, port } = hostAndPort(address);
  const connections = Array.from({ length: CLIENTS }, () => new HttpConnection(host, port));
  const headers = { Authorization: `Bearer ${ROOT_KEY}`, 'Content-Type': 'application/json' };
  const request = (method: string, path: string, body: unknown): Uint8Array =>
    httpRequest(method, address, `/v1/keyspaces${path}`, headers, Buffer.from(JSON.stringify(body)));
  const send = (client: number, bytes: Uint8Array): Promise<void> =>
    new Promise((resolve, reject) => {
      connections[client].send(bytes, (status, body) =>
        status < 300 ? resolve() : reject(new Error(`status ${status}: ${body.toString()}`)),
      );
    });
  const puts = KEYSPACES.map((name) =>
    documents.map((document, key) => request('PUT', `/${name}/keys/${key}`, document)),
  );
  try {
    for (const name of KEYSPACES) await send(0, request('POST', '', { name }));
    await send(0, request('PUT', '/typed/schema', SCHEMA));
    await compare('HTTP', (side, client, key) => send(client, puts[side][key]));
  } finally {
    for (const connection of connections) connection.close();
    await system.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function withLibrary(): Promise<void> {
  await using cluster = await BenchmarkCluster.start(holdfast, true);
  const { db } = cluster;
  for (const name of KEYSPACES) await db.keyspaces.create(name);
  await db.schemas.set('typed', SCHEMA);
  const sides = KEYSPACES.map((name) => db.keyspace(name));
  await compare('library', (side, _, key) => sides[side].set(String(key), documents[key]));
}

await overHttp();
await withLibrary();
