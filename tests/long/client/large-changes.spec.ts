import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import type { Client } from '@holdfast/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

/** More than the attempts of the transport for one request. */
const LOST_RESPONSES = 11;

let cluster: InProcessCluster;
let db: Client;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = await cluster.connect('http://');
  return () => db.close();
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function create(name: string, keys: readonly string[]): Promise<void> {
  await db.keyspaces.create(name);
  await db.keyspace(name).setMany(keys.map((key) => [key, { n: 0 }] as const));
}

const summarize = (name: string): Promise<unknown> =>
  db
    .query(`SELECT MIN(n) AS least, MAX(n) AS most, COUNT(DISTINCT _revision) AS commits FROM ${name}`)
    .first();

it('commits one batch for each request of concurrent callers', async () => {
  const callers = Array.from({ length: 8 }, (_, i) => i);
  await create(
    'shared',
    callers.flatMap((caller) => Array.from({ length: 510 }, (_, i) => `${caller}/${i}`)),
  );
  const results = await Promise.all(
    callers.map((caller) =>
      db.query(`UPDATE shared SET n = n + 1 WHERE _key LIKE '${caller}/%'`, [], { atomic: false }).changes(),
    ),
  );
  expect(results).toMatchObject(callers.map(() => ({ changed: 510, atomic: false })));
  expect(await summarize('shared')).toEqual({ least: 1, most: 1, commits: 2 * callers.length });
});

it('finishes a change whose first batches lose more responses than the transport retries', async () => {
  await create('lost', ['a', 'b', 'c', 'd', 'e']);
  let responses = 0;
  await using proxy = createServer((request, response) => {
    const relay = async (): Promise<void> => {
      const { 'content-length': _, connection: _connection, host: _host, ...headers } = request.headers;
      const answer = await fetch(cluster.gatewayUrl + (request.url ?? ''), {
        method: request.method ?? 'GET',
        headers: headers as Record<string, string>,
        ...(request.method === 'POST' && { body: await readText(request) }),
      });
      const body = await answer.text();
      const batch = request.url?.startsWith('/v1/query') === true ? responses++ / (LOST_RESPONSES + 1) : 2;
      const isLost = batch < 2 && responses % (LOST_RESPONSES + 1) !== 0;
      if (isLost) {
        const problem = { code: 'HF_TIMEOUT', outcome: 'unknown', retryable: true };
        response.writeHead(503, { 'content-type': 'application/problem+json' }).end(JSON.stringify(problem));
      } else response.writeHead(answer.status, Object.fromEntries(answer.headers)).end(body);
    };
    relay().catch(() => response.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  await using unlucky = await connect(url, { token: cluster.rootKey });
  const changes = await unlucky
    .query('UPDATE lost SET n = n + 1 WHERE TRUE', [], { pageSize: 2, atomic: false })
    .changes();
  expect([changes.changed, responses]).toEqual([5, 2 * LOST_RESPONSES + 3]);
  expect(await summarize('lost')).toEqual({ least: 1, most: 1, commits: 3 });
});
