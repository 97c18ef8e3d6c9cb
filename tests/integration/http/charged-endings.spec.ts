/* oxlint-disable unicorn/no-thenable -- a member of transactions */
/** Work is charged when it is done, whichever route has caused it and however its request ends (ADR 0144). */
import type { DirectClient } from '@holdfast/client/direct';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Engine } from '../../../libs/clients/client/src/tcp/engine/engine.ts';
import { Budget } from '../../../libs/server/access/src/usage/budget.ts';
import { connectSdk, defineTable } from '../../framework/dynamodb-sdk.ts';
import { Http, parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const ROWS = 3000;
const BYTES = 50_000;
const LIMITS = { requestsPerSecond: 1e6, bytesPerSecond: 1e9 };

interface Request {
  readonly path: string;
  readonly json: object | string;
  readonly headers?: Readonly<Record<string, string>>;
}

let cluster: InProcessCluster;
let db: DirectClient;
let writer: Http;
let reader: Http;
let key: string;
let token: string;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = await cluster.connect();
  await db.keyspaces.create('k');
  await db.keyspaces.create('k-rows');
  await db.cluster.split('k-rows', '2');
  await db.keyspace('k-rows').setMany(Array.from({ length: ROWS }, (_, n) => [String(n), { n }] as const));
  await db.keyspace('k').set('large', { text: 'x'.repeat(BYTES) });
  const grants = [{ role: 'admin', keyspace: 'k*' }];
  const created = await send(cluster.http, {
    path: '/v1/api-keys',
    json: { tenant: 't', grants, limits: LIMITS },
  });
  ({ key } = parseBody(created) as { readonly key: string });
  writer = new Http(cluster.gatewayUrl, key);
  const readOnly = await send(writer, {
    path: '/v1/tokens',
    json: { grants: [{ role: 'read', keyspace: 'k*' }] },
  });
  ({ token } = parseBody(readOnly) as { readonly token: string });
  reader = new Http(cluster.gatewayUrl, token);
});
afterAll(async () => {
  await Promise.all([writer.close(), reader.close(), db.close()]);
  await cluster[Symbol.asyncDispose]();
});

function send(http: Http, { path, json, headers }: Request): ReturnType<Http['request']> {
  const body = typeof json === 'string' ? json : JSON.stringify(json);
  return http.request('POST', path, { body, headers: { 'content-type': 'application/json', ...headers } });
}

/** The response as text, and what the request has taken from one of the budgets of its caller. */
async function measure(
  budget: 'spendOperations' | 'spendWritten' | 'spendBytes',
  http: Http,
  request: Request,
) {
  using spent = vi.spyOn(Budget.prototype, budget);
  const text = (await send(http, request)).body.toString();
  await cluster.advance(10);
  return { text, charge: spent.mock.calls.reduce((sum, [, count]) => sum + count, 0) };
}

const pipelined = ({ path, json, headers }: Request): Request => ({
  path: '/v1/pipeline',
  json: { requests: [{ method: 'POST', target: path, value: json, headers }] },
});

describe('the rows that a statement reads', () => {
  const inTransaction = { transaction: { writes: [] } };
  const ROUTES: Readonly<Record<string, (query: string) => Request>> = {
    'a query': (query) => ({ path: '/v1/query', json: { query } }),
    lines: (query) => ({ path: '/v1/query', json: { query }, headers: { accept: 'application/x-ndjson' } }),
    'a transaction': (query) => ({ path: '/v1/query', json: { query, ...inTransaction } }),
    'a list': (query) => ({ path: '/v1/statements', json: { statements: [{ query }] } }),
    'a list in a transaction': (query) => ({
      path: '/v1/statements',
      json: { statements: [{ query }], ...inTransaction },
    }),
    'a pipeline': (query) => pipelined({ path: '/v1/query', json: { query } }),
  };
  // These rows have the last keys.
  const scan = 'SELECT n FROM "k-rows" WHERE n + 1 IN (999, 1000)';
  const tooLong = 'x'.repeat(5000);
  /** Each reads all rows, with what its response contains. */
  const ENDINGS: Readonly<Record<string, readonly [query: string, ending: string]>> = {
    'a result': [scan, '{"n":999}'],
    'an error after a subquery': [`SELECT (${scan})`, 'HF_QUERY_INVALID'],
    'an error in a change': [`INSERT INTO k (_key, n) SELECT 'new', (${scan})`, 'HF_QUERY_INVALID'],
    'a value of the wrong type': [
      `SELECT COUNT(*) FROM "k-rows" WHERE n + 1 IN (1000, 1999) AND n < NOW()`,
      'skips them"',
    ],
    'an error in a range': [
      `SELECT n FROM "k-rows" WHERE n = 999 AND _key LIKE (_key || '${tooLong}')`,
      'HF_QUERY_TOO_LARGE',
    ],
  };

  describe.each(Object.keys(ROUTES))('through %s', (route) => {
    it.each(Object.keys(ENDINGS))('are charged with %s', async (name) => {
      const [query, ending] = ENDINGS[name];
      const { text, charge } = await measure('spendOperations', writer, ROUTES[route](query));
      expect(text).toContain(ending);
      // A pipeline refunds its own request, and the commit of a list checks the rows again.
      expect(charge).toBeGreaterThan(ROWS / 1000 - 1);
      if (name !== 'an error in a range') expect(charge).toBeLessThan((3 * ROWS) / 1000);
    });
  });
});

describe('a request for a page that times out', () => {
  /** The charge of a statement whose only range never responds. */
  async function measureTimeout(deadlineMs: number): Promise<number> {
    const submit = Reflect.get(Engine.prototype, 'submit');
    using stalled = vi.spyOn(Engine.prototype, 'submit');
    let pages = 0;
    stalled.mockImplementation(function (this: Engine, operation, sink, tag) {
      // A request for the schema is a query too, for one key.
      if (operation.kind !== OpKind.query || operation.endKey?.at(-1) === 0)
        return submit.call(this, operation, sink, tag);
      pages++;
      // The deadline of the page is what remains of that of the request, which depends on the load of the machine.
      Object.assign(operation, { deadlineMs });
      queueMicrotask(() => sink.failed(new HoldfastError('HF_TIMEOUT'), tag));
      return undefined;
    });
    const json = { query: `SELECT n FROM "k-rows" WHERE _key < '2' AND n + 1 = 0` };
    const { text, charge } = await measure('spendOperations', writer, { path: '/v1/query', json });
    expect([text, pages]).toEqual([expect.stringContaining('HF_TIMEOUT'), 1]);
    return charge;
  }

  it('is charged for the rows that the range can have read until a short deadline', async () => {
    expect(await measureTimeout(100)).toBeCloseTo(20, 0);
    expect(await measureTimeout(400)).toBeCloseTo(80, 0);
  });

  it('is not charged for rows if it had the time for a full page, and so has waited for the cluster', async () => {
    expect(await measureTimeout(5000)).toBeLessThan(1);
  });
});

describe('the record of an idempotency key', () => {
  const get = { op: 'get', keyspace: 'k', key: 'large' };
  const select = { query: `SELECT text FROM k WHERE _key = 'large'` };
  const failing = [{ keyspace: 'k', key: 'large', exists: false }];
  /** Each only reads, and returns about `BYTES`. */
  const READS: Readonly<Record<string, Request>> = {
    'a transaction': { path: '/v1/transactions', json: { then: [get] } },
    'a failed transaction': { path: '/v1/transactions', json: { checks: failing, else: [get] } },
    'a list': { path: '/v1/statements', json: { statements: [select] } },
    'a failed list': { path: '/v1/statements', json: { statements: [{ ...select, expect: 0 }] } },
    'a query': { path: '/v1/query', json: select },
    'a batch': { path: '/v1/batch', json: { operations: [get] } },
  };
  const withKey = (request: Request, name: string): Request => ({
    ...request,
    headers: { 'idempotency-key': name.replaceAll(' ', '-') },
  });
  const lookUp = async (name: string): Promise<number> =>
    (await writer.request('GET', `/v1/operations/${name.replaceAll(' ', '-')}`)).status;

  it.each(Object.keys(READS))('is not left by %s of a token that may only read', async (name) => {
    const request = withKey(READS[name], name);
    for (const sent of [request, pipelined(request)]) {
      const { text, charge } = await measure('spendWritten', reader, sent);
      expect(text).not.toMatch(/HF_(BAD_REQUEST|FORBIDDEN|UNAUTHENTICATED)/);
      expect([charge, await lookUp(name)]).toEqual([0, 404]);
    }
    const put = { path: '/v1/transactions', json: { then: [{ ...get, op: 'put', key: 'own', value: 1 }] } };
    expect((await send(writer, withKey(put, name))).status).toBe(200);
    expect(await lookUp(name)).toBe(200);
  });

  it('is not left by the condition checks of DynamoDB', async () => {
    const sdk = await connectSdk(cluster.gatewayUrl, key);
    await sdk.createTable(defineTable('k-table'));
    const item = { TableName: 'k-table', Key: { id: { S: 'a' } } };
    const check = { ...item, ConditionExpression: 'attribute_not_exists(id)' };
    await sdk.transactWriteItems({ ClientRequestToken: 'once', TransactItems: [{ ConditionCheck: check }] });
    const put = { TableName: item.TableName, Item: item.Key };
    await sdk.transactWriteItems({ ClientRequestToken: 'once', TransactItems: [{ Put: put }] });
    expect((await sdk.getItem(item)).Item).toEqual(item.Key);
  });

  const RECORDED: Readonly<Record<string, Request>> = {
    'a transaction': READS['a transaction'],
    'a failed transaction': READS['a failed transaction'],
    'a list': {
      path: '/v1/statements',
      json: { statements: [select, { query: `DELETE FROM k WHERE _key = 'own'` }] },
    },
  };

  it.each(Object.keys(RECORDED))('of %s is charged to a writer, once', async (name) => {
    const request = withKey(RECORDED[name], `writer ${name}`);
    expect((await measure('spendWritten', writer, request)).charge / BYTES).toBeCloseTo(1, 1);
    expect((await measure('spendWritten', writer, request)).charge).toBe(0);
  });

  it('of a list that a schema refuses is charged once, without the refused row', async () => {
    await db.keyspaces.create('k-strict');
    await db.schemas.set('k-strict', { required: ['n'] });
    const insert = {
      query: `INSERT INTO "k-strict" (_key, text) VALUES ('a', $1)`,
      parameters: ['x'.repeat(BYTES)],
    };
    const request = withKey({ path: '/v1/statements', json: { statements: [insert] } }, 'refused');
    const first = await measure('spendWritten', writer, request);
    expect(first.text).toContain('HF_SCHEMA_VIOLATION');
    expect(first.charge).toBeGreaterThan(0);
    expect(first.charge).toBeLessThan(BYTES / 10);
    await db.schemas.delete('k-strict');
    const repeated = await measure('spendWritten', writer, request);
    expect(repeated).toEqual({ text: expect.stringContaining('HF_SCHEMA_VIOLATION'), charge: 0 });
  });

  it.each<[string, Request]>([
    [
      'a list that misses its expectation',
      { path: '/v1/statements', json: { statements: [{ query: 'DELETE FROM k WHERE FALSE', expect: 1 }] } },
    ],
    ['the purge of an empty queue', { path: '/v1/keyspaces/k/queues/q:purge', json: {} }],
    ['a change without rows', { path: '/v1/query', json: { query: 'DELETE FROM k WHERE n = -1' } }],
    [
      'the release of a lock that is not held',
      { path: '/v1/keyspaces/k/locks/l:release', json: { token: 1 } },
    ],
  ])('of %s is charged', async (name, request) => {
    const { text, charge } = await measure('spendWritten', writer, withKey(request, name));
    expect([charge > 0, await lookUp(name)], text).toEqual([true, 200]);
  });
});

describe('every byte of a pipeline is charged once', () => {
  const padding = 'x'.repeat(10_000);
  const put = { method: 'PUT', target: '/v1/keyspaces/k/keys/piped' };
  const ENVELOPES: Readonly<Record<string, string>> = {
    'a body': JSON.stringify({ requests: [{ ...put, text: padding }] }),
    'white space': `${JSON.stringify({ requests: [{ ...put, text: '' }] })}${' '.repeat(padding.length)}`,
    'a header field': JSON.stringify({ requests: [{ ...put, text: '', headers: { 'x-padding': padding } }] }),
    'an invalid request': JSON.stringify({ requests: [{ padding }] }),
    'a request that must be sent alone': JSON.stringify({ requests: [{ ...put, target: `/v1/${padding}` }] }),
  };

  it.each(Object.keys(ENVELOPES))('in %s', async (name) => {
    const { charge } = await measure('spendBytes', writer, { path: '/v1/pipeline', json: ENVELOPES[name] });
    expect(charge - ENVELOPES[name].length).toSatisfy((response: number) => response >= 0 && response < 1000);
  });
});
