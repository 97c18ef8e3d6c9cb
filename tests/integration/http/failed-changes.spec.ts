import type { DirectClient } from '@holdfast/client/direct';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

let cluster: InProcessCluster;
let db: DirectClient;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = await cluster.connect();
  await db.keyspaces.create('t');
  await db.keyspace('t').setMany(Object.entries({ a: { n: 1 }, b: { n: 2 }, c: { n: 'three' } }));
});
afterAll(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

async function post(json: object, headers = {}) {
  const response = await cluster.http.request('POST', '/v1/query', {
    body: JSON.stringify(json),
    headers: { 'content-type': 'application/json', ...headers },
  });
  return { status: response.status, body: JSON.parse(response.body.toString().trim().split('\n').at(-1)) };
}

it.each([{}, { accept: 'application/x-ndjson' }, { 'idempotency-key': 'once' }])(
  'a failed row is a problem document: %j',
  async (headers) => {
    expect(
      await post({ query: "INSERT INTO t (_key, n) VALUES ('new', 0), ('a', 0)" }, headers),
    ).toMatchObject({
      status: 412,
      body: { outcome: 'not_applied', retryable: false, changes: { changed: 0, failures: [{ key: 'a' }] } },
    });
    expect(await db.keyspace('t').count()).toBe(3);
  },
);

it('a lookup says that such a statement was not applied', async () => {
  const { body } = await cluster.http.request('GET', '/v1/operations/once');
  expect(JSON.parse(body.toString())).toMatchObject({
    outcome: 'not_applied',
    code: 'HF_PRECONDITION_FAILED',
  });
});

it('a change in batches continues at the one that has failed', async () => {
  const statement = { query: 'UPDATE t SET n = n + 1 WHERE TRUE', limit: 2 };
  expect(await post(statement)).toMatchObject({
    status: 400,
    body: { changes: { changed: 0, atomic: true } },
  });
  const first = await post({ ...statement, atomic: false });
  const failed = await post({ ...statement, cursor: first.body.cursor });
  expect(failed).toMatchObject({ status: 400, body: { changes: { failures: [{ key: 'c' }] } } });
  await db.keyspace('t').set('c', { n: 3 });
  expect((await post({ ...statement, cursor: failed.body.cursor })).status).toBe(200);
  expect(await db.query('SELECT n FROM t')).toEqual([{ n: 2 }, { n: 3 }, { n: 4 }]);
});
