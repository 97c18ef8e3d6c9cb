/**
 * Completed requests far beyond saturation: `npm run bench -- overload [<workload> …] [--seconds 5]`. Each caller has a connection of
 * its own and a deadline of one second, and pauses for a second after an error. A request counts if its whole result arrives in time.
 * The concurrency that saturates is the lowest power of two from 8 to 128 that reaches nine tenths of their peak. The time of a
 * probe in parentheses is from the phase in which the callers connect.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { DynamoDbSigner } from '../dynamodb-signer.ts';
import { withCluster } from '../temporary-cluster.ts';
import { inLoops } from './harness/benchmark-cluster.ts';
import { describeMachine } from './harness/environment.ts';
import { HttpConnection, httpRequest } from './harness/load/http-connection.ts';

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: 'string', default: '5' } },
});
const DURATION_MS = 1000 * Number(values.seconds);
const DEADLINE_MS = 1000;
const PAUSE_MS = 1000;
const BUSY_CONNECTIONS = 4000;
const CONNECTIONS_PER_MS = 2;

interface Workload {
  readonly requests: readonly Uint8Array[];
  /** For the body of a response with the status 200. Default: true. */
  readonly isComplete?: (body: Buffer) => boolean;
  /** Default: {@link DEADLINE_MS}. */
  readonly deadlineMs?: number;
}

function send(connection: HttpConnection, request: Uint8Array): Promise<[number, Buffer]> {
  return new Promise((resolve) => connection.send(request, (...response) => resolve(response)));
}

interface Measurement {
  /** Completed requests per second. */
  readonly rate: number;
  /** The longest probes, in milliseconds: until every caller has had a response, and during the measurement, which begins then. */
  readonly probesMs: readonly [connecting: number, busy: number];
}

async function measure(
  url: URL,
  workload: Workload,
  callers: number,
  durationMs: number,
): Promise<Measurement> {
  const { requests, isComplete, deadlineMs = DEADLINE_MS } = workload;
  let [startMs, connecting, sent, completed] = [Number.POSITIVE_INFINITY, callers, 0, 0];
  const load = inLoops(callers, callers, async (caller) => {
    await sleep(caller / CONNECTIONS_PER_MS);
    const connection = new HttpConnection(url.hostname, Number(url.port));
    for (let i = 0, sinceMs; (sinceMs = performance.now()) < startMs + durationMs; i++) {
      const [status, body] = await send(connection, requests[sent++ % requests.length]);
      const nowMs = performance.now();
      if (i === 0 && --connecting === 0) startMs = nowMs;
      const counts = nowMs > startMs && nowMs < startMs + durationMs && nowMs - sinceMs <= deadlineMs;
      if (status !== 200) await sleep(Math.max(0, Math.min(PAUSE_MS, startMs + durationMs - nowMs)));
      else if (counts && isComplete?.(body) !== false) completed++;
    }
    connection.close();
  });
  const probesMs: [number, number] = [0, 0];
  while (await Promise.race([load.then(() => false), sleep(250, true)])) {
    const phase = connecting > 0 ? 0 : 1;
    probesMs[phase] = Math.max(probesMs[phase], Math.round(await probe(url)));
  }
  return { rate: (1000 * completed) / durationMs, probesMs };
}

/** The time that `/healthz` takes on a new connection, in milliseconds. */
async function probe(url: URL): Promise<number> {
  const [connection, sinceMs] = [new HttpConnection(url.hostname, Number(url.port)), performance.now()];
  const [status] = await send(connection, httpRequest('GET', url.host, '/healthz', {}, Buffer.alloc(0)));
  connection.close();
  return status === 200 ? performance.now() - sinceMs : Number.POSITIVE_INFINITY;
}

function defineWorkloads(
  url: URL,
  token: string,
  db: Client,
): Record<string, () => Promise<Workload> | Workload> {
  const rest = (method: string, path: string, json?: object): Uint8Array => {
    const headers = {
      Authorization: `Bearer ${token}`,
      'Holdfast-Deadline-Ms': String(DEADLINE_MS),
      ...(json && { 'Content-Type': 'application/json' }),
    };
    return httpRequest(
      method,
      url.host,
      `/v1/${path}`,
      headers,
      Buffer.from(json ? JSON.stringify(json) : ''),
    );
  };
  const forEachKey = (create: (i: number) => Uint8Array): Workload => ({
    requests: Array.from({ length: 10_000 }, (_, i) => create(i)),
  });
  return {
    statements: () => ({
      requests: [rest('POST', 'query', { query: 'SELECT SUM(n) FROM numbers' })],
      isComplete: (body) => !body.includes('"cursor"'),
    }),
    listings: () => ({ requests: [rest('GET', 'keyspaces/numbers/keys?prefix=&limit=1000')] }),
    transactions: () =>
      forEachKey((i) =>
        rest('POST', 'transactions', {
          // oxlint-disable-next-line unicorn/no-thenable -- a member of the request
          then: [`a${i}`, `b${i}`].map((key) => ({ op: 'increment', key, delta: 1 })),
        }),
      ),
    puts: () => forEachKey((i) => rest('PUT', `keyspaces/default/keys/p${i}`, { i })),
    async receives() {
      const bodies = Array.from({ length: 100 }, (_, i) => i);
      await inLoops(8, DURATION_MS / 2, () => db.keyspace('default').queue('work').enqueueMany(bodies));
      return {
        requests: [rest('POST', 'keyspaces/default/queues/work:receive', { visibility_ms: 3_600_000 })],
        isComplete: (body) => body.includes('"receipt"'),
      };
    },
    async dynamodb() {
      const signer = await DynamoDbSigner.create(url.origin, token);
      const sign = (operation: string, input: object): Uint8Array => {
        const body = Buffer.from(JSON.stringify({ TableName: 'items', ...input }));
        return httpRequest(
          'POST',
          url.host,
          '/dynamodb',
          signer.sign({ 'x-amz-target': `DynamoDB_20120810.${operation}` }, body),
          body,
        );
      };
      const connection = new HttpConnection(url.hostname, Number(url.port));
      await send(
        connection,
        sign('CreateTable', {
          KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
          AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
          BillingMode: 'PAY_PER_REQUEST',
        }),
      );
      for (let i = 0; i < 500; i++)
        await send(connection, sign('PutItem', { Item: { id: { S: `k${i}` }, n: { N: String(i) } } }));
      connection.close();
      // This API has no header for a deadline.
      return {
        requests: [sign('Scan', {})],
        isComplete: (body) => body.includes('"Count":500'),
        deadlineMs: 5000,
      };
    },
  };
}

async function report(name: string, url: URL, db: Client, workload: Workload): Promise<void> {
  await measure(url, workload, 32, DURATION_MS / 2);
  const rates = new Map<number, number>();
  for (const callers of [8, 16, 32, 64, 128])
    rates.set(callers, (await measure(url, workload, callers, DURATION_MS / 4)).rate);
  const peak = Math.max(...rates.values());
  const [saturating] = [...rates].find(([, rate]) => rate >= 0.9 * peak) as [number, number];
  const readLeaders = async (): Promise<string> => JSON.stringify((await db.cluster.status()).ranges);
  const leaders = await readLeaders();
  await using lock = await db.lock(name, { ttlMs: 3000 });
  const columns = [`${Math.round(peak)}/s at ${saturating}`];
  for (const callers of [10 * saturating, 50 * saturating, BUSY_CONNECTIONS]) {
    const { rate, probesMs } = await measure(url, workload, callers, DURATION_MS);
    columns.push(`${callers}: ${(rate / peak).toFixed(2)} x, probe ${probesMs[1]} (${probesMs[0]}) ms`);
  }
  columns.push(
    `the second after: ${((await measure(url, workload, saturating, 1000)).rate / peak).toFixed(2)} x`,
  );
  columns.push(
    lock.signal.aborted ? 'lock LOST' : 'lock held',
    (await readLeaders()) === leaders ? 'same leaders' : 'OTHER leaders',
  );
  console.log(`${name.padEnd(13)}${columns.join(' | ')}`);
}

console.log(describeMachine());
await withCluster(async ({ gatewayUrl, rootKey }) => {
  await using db = await connect(gatewayUrl, { token: rootKey, deadlineMs: 30_000 });
  await db.keyspaces.create('numbers');
  await db.keyspace('numbers').setMany(Array.from({ length: 10_000 }, (_, n) => [`k${n}`, { n }] as const));
  const url = new URL(gatewayUrl);
  for (const [name, prepare] of Object.entries(defineWorkloads(url, rootKey, db)))
    if (positionals.length === 0 || positionals.includes(name)) await report(name, url, db, await prepare());
});
