/**
 * Writes to a keyspace with a change feed, beside those to one without: `npm run bench -- feeds [--seconds 3 --rounds 3]`. 64 clients
 * overwrite 10,000 documents of about 100 bytes, so every event has an old value. The sides alternate after one round that warms them
 * up, and a ratio is the median of the rounds. The time of the side with the feed ends when its last event is in the queue.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { FEED_BACKLOG_MAX } from '@holdfast/coordination';
import { hostAndPort } from './harness/load/address.ts';
import { HttpConnection, httpRequest } from './harness/load/http-connection.ts';
import { inLoops, BenchmarkCluster } from './harness/benchmark-cluster.ts';
import { median } from './harness/statistics.ts';
import { ROOT_KEY } from './harness/systems/cluster-id.ts';
import { holdfast } from './harness/systems/holdfast.ts';
import { holdfastHttp } from './harness/systems/holdfast-http.ts';

const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '3' }, rounds: { type: 'string', default: '3' } },
});
const CLIENTS = 64;
const KEYS = 10_000;
const documents = Array.from({ length: KEYS }, (_, id) => ({ id, note: randomBytes(60).toString('base64') }));

type Put = (keyspace: string, key: number, client: number) => Promise<unknown>;

/** Writes per second, and the milliseconds from the last write until the feed has enqueued all. */
async function measure(db: Client, put: Put, keyspace: string): Promise<readonly [number, number]> {
  const countEvents = async (): Promise<number> =>
    (await db.keyspace(keyspace).feeds.get('all'))?.events ?? Number.POSITIVE_INFINITY;
  const before = await countEvents();
  const sinceMs = performance.now();
  let writes = 0;
  await inLoops(CLIENTS, CLIENTS, async (client) => {
    while (performance.now() - sinceMs < 1000 * Number(values.seconds))
      await put(keyspace, writes++ % KEYS, client);
  });
  const endMs = performance.now();
  while ((await countEvents()) < before + writes) await sleep(5);
  return [(1000 * writes) / (performance.now() - sinceMs), performance.now() - endMs];
}

async function compare(title: string, db: Client, put: Put): Promise<void> {
  for (const keyspace of ['fed', 'plain']) {
    await db.keyspaces.create(keyspace);
    await db.keyspace(keyspace).setMany(documents.map((document, key) => [String(key), document] as const));
  }
  // A range encodes all its changes while any of them is watched, which would slow down the other side too.
  await db.cluster.split('plain', '');
  await db.keyspace('fed').feeds.put('all', { queue: 'events', maxBacklog: FEED_BACKLOG_MAX });
  const rounds: { readonly fed: number; readonly plain: number; readonly lagMs: number }[] = [];
  for (let round = 0; round <= Number(values.rounds); round++) {
    const [[fed, lagMs], [plain]] = [await measure(db, put, 'fed'), await measure(db, put, 'plain')];
    if (round > 0) rounds.push({ fed, plain, lagMs });
  }
  const [fed, plain] = (['fed', 'plain'] as const).map((side) =>
    Math.round(median(rounds.map((round) => round[side]))),
  );
  const ratios = rounds.map((round) => round.fed / round.plain);
  const [ratio, lowest, highest] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((each) =>
    each.toFixed(2),
  );
  const lagMs = Math.round(Math.max(...rounds.map((round) => round.lagMs)));
  console.log(
    `${title}: ${fed} and ${plain} a second, ratio ${ratio} (${lowest} to ${highest}); at most ${lagMs} ms behind`,
  );
}

/** Consumes the backlog of one round, without writes. */
async function consume(db: Client, put: Put): Promise<void> {
  const fed = db.keyspace('fed');
  await fed.feeds.delete('all');
  await fed.feeds.put('all', { queue: 'consumed', maxBacklog: FEED_BACKLOG_MAX });
  await measure(db, put, 'fed');
  const events = (await fed.feeds.get('all'))?.events ?? 0;
  const { promise, resolve } = Promise.withResolvers<void>();
  const sinceMs = performance.now();
  let handled = 0;
  const handle = (): void => void (++handled === events && resolve());
  const worker = fed.queue('consumed').work(handle, { concurrency: CLIENTS });
  await promise;
  console.log(
    `a worker with ${CLIENTS} handlers: ${Math.round((1000 * events) / (performance.now() - sinceMs))} events a second`,
  );
  await worker.close();
}

async function overHttp(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-feeds-'));
  const system = await holdfastHttp.start({ directory });
  if (system.target.kind !== 'holdfast-http') throw new Error('the system has no gateway');
  const { address } = system.target;
  const { host, port } = hostAndPort(address);
  const connections = Array.from({ length: CLIENTS }, () => new HttpConnection(host, port));
  const headers = { Authorization: `Bearer ${ROOT_KEY}`, 'Content-Type': 'application/json' };
  const bodies = documents.map((document) => Buffer.from(JSON.stringify(document)));
  const put: Put = (keyspace, key, client) =>
    new Promise((resolve, reject) => {
      const request = httpRequest(
        'PUT',
        address,
        `/v1/keyspaces/${keyspace}/keys/${key}`,
        headers,
        bodies[key],
      );
      connections[client].send(request, (status, body) =>
        status === 200 ? resolve(undefined) : reject(new Error(`status ${status}: ${body.toString()}`)),
      );
    });
  try {
    await using db = await connect(`http://${address}`, { token: ROOT_KEY });
    await compare('puts over HTTP', db, put);
  } finally {
    for (const connection of connections) connection.close();
    await system.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

await overHttp();
await using cluster = await BenchmarkCluster.start(holdfast);
const keyspaces = new Map(['fed', 'plain'].map((name) => [name, cluster.db.keyspace(name)]));
const put: Put = async (keyspace, key) => keyspaces.get(keyspace)?.set(String(key), documents[key]);
await compare('puts with the client library', cluster.db, put);
await consume(cluster.db, put);
