/** Concurrent calls share a request, and behave as they do alone (ADR 0156). */
import { bytes } from '@holdfast/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connectToGateway, LONG_DEADLINE_MS } from '../../framework/patient-client.ts';
import { PipelineProxy } from '../../framework/pipeline-proxy.ts';

const KEYS = '/v1/keyspaces/default/keys';
/** No test lasts until the budget has a second request. */
const ONE_REQUEST = { requestsPerSecond: 0.001 };
const JSON_TYPE = { 'content-type': 'application/json' };

interface Request {
  readonly method: 'GET' | 'PUT' | 'PATCH' | 'DELETE' | 'POST';
  readonly target: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly text?: string;
}

interface Line {
  readonly index: number;
  readonly status?: number;
  readonly value?: { readonly code?: string; readonly detail?: string };
}

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
  await cluster.http.put('doc', '{"n":1}', JSON_TYPE);
});
afterAll(() => cluster[Symbol.asyncDispose]());

const times = <T>(length: number, create: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => create(i));

async function send(requests: readonly unknown[], token = cluster.rootKey): Promise<Line[]> {
  const headers = { ...JSON_TYPE, authorization: `Bearer ${token}` };
  const { body } = await cluster.http.request('POST', '/v1/pipeline', {
    body: JSON.stringify({ requests }),
    headers,
  });
  return body
    .toString()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line)
    .toSorted((a, b) => a.index - b.index);
}

async function createToken(tenant: string, limits: object = {}): Promise<string> {
  const body = JSON.stringify({
    tenant,
    grants: [{ role: 'write', keyspace: 'default', prefix: 'own/' }],
    limits,
  });
  const created = await cluster.http.request('POST', '/v1/api-keys', { body, headers: JSON_TYPE });
  expect(created.status).toBe(201);
  return (parseBody(created) as { key: string }).key;
}

describe('POST /v1/pipeline', () => {
  const post = (target: string, body: object): Request => ({
    method: 'POST',
    target,
    headers: JSON_TYPE,
    text: JSON.stringify(body),
  });
  const valid = {
    method: 'GET',
    target: `${KEYS}/doc`,
    headers: { 'holdfast-deadline-ms': String(LONG_DEADLINE_MS) },
  } as const;

  it.each<Request>([
    { method: 'GET', target: `${KEYS}/absent` },
    { method: 'GET', target: `${KEYS}/doc?consistency=nearly` },
    { method: 'GET', target: '/v1/keyspaces/absent/keys/doc' },
    { method: 'GET', target: KEYS },
    { method: 'GET', target: `${KEYS}?prefx=d` },
    { method: 'GET', target: `${KEYS}?prefix=d&cursor=forged` },
    { method: 'GET', target: '/v1/keyspaces/absent/keys?prefix=' },
    { method: 'PUT', target: `${KEYS}/doc?tll=5`, text: '' },
    { method: 'PUT', target: `${KEYS}/doc`, headers: { 'holdfast-ttl-ms': '5' }, text: '' },
    { method: 'PUT', target: `${KEYS}/doc`, headers: { 'if-none-match': '*' }, text: '' },
    { method: 'PUT', target: `${KEYS}/doc`, headers: JSON_TYPE, text: '{' },
    { method: 'PUT', target: `${KEYS}/doc`, headers: { 'holdfast-deadline-ms': '0' }, text: '' },
    { method: 'PATCH', target: `${KEYS}/doc`, headers: JSON_TYPE, text: '{}' },
    { method: 'DELETE', target: `${KEYS}/doc`, headers: JSON_TYPE, text: '{}' },
    post(`${KEYS}/doc:increment`, { delta: 1 }),
    post('/v1/transactions', { checks: [{ key: 'doc', exists: false }] }),
    post('/v1/transactions', { checks: [{ key: 'doc' }] }),
    post('/v1/query', { query: 'SELECT FROM' }),
    post('/v1/keyspaces/default/queues/q:enqueue', { messages: [] }),
    post('/v1/keyspaces/default/queues/q:acknowledge', { receipt: 'none' }),
  ])('$method $target fails as it does alone, and by itself (%#)', async (request) => {
    const { method, target, text } = request;
    const headers = { ...valid.headers, ...request.headers };
    const { status, problem } = await cluster.http.request(method, target, {
      headers,
      ...(text !== undefined && { body: text }),
    });
    const [failed, other] = await send([{ ...request, headers }, valid]);
    expect(status).toBeGreaterThanOrEqual(400);
    expect([failed.status, failed.value?.code, failed.value?.detail]).toEqual([
      status,
      problem.code,
      problem.detail,
    ]);
    expect(other).toMatchObject({ status: 200, value: { n: 1 } });
  });

  it('lists and counts only the keys that the caller may read', async () => {
    await cluster.http.put('own/listed', '1', JSON_TYPE);
    const queries = ['prefix=own/listed', 'prefix=own/listed&count_only&limit=10', 'prefix=doc'];
    const requests = queries.map((query) => ({ ...valid, target: `${KEYS}?${query}` }));
    expect(await send(requests, await createToken('lister'))).toMatchObject([
      { status: 200, value: { rows: [{ key: 'own/listed', value: 1 }], count: 1 } },
      { status: 200, value: { count: 1 } },
      { status: 403 },
    ]);
  });

  it('labels its lines as text for a client that accepts nothing else', async () => {
    const request = {
      body: JSON.stringify({ requests: [valid] }),
      headers: { ...JSON_TYPE, accept: 'text/plain' },
    };
    const answer = await cluster.http.request('POST', '/v1/pipeline', request);
    expect([answer.headers['content-type'], parseBody(answer)]).toMatchObject([
      'text/plain; charset=utf-8',
      { status: 200 },
    ]);
  });

  it('refuses malformed requests, and returns those of other routes without an effect', async () => {
    const lines = await send([
      null,
      { ...valid, headers: { authorization: 'Bearer other' } },
      { ...valid, headers: { 'If-None-Match': '*' } },
      { ...valid, text: '', base64: '' },
      post('/v1/keyspaces/default/queues/q:receive', { wait_ms: 1000 }),
      {
        ...post('/v1/query', { query: 'SELECT * FROM "default"' }),
        headers: { ...JSON_TYPE, accept: 'application/x-ndjson' },
      },
      { ...valid, target: `${KEYS}?prefix=`, headers: { accept: 'application/x-ndjson' } },
      post('/v1/pipeline', { requests: [valid] }),
    ]);
    expect(lines).toMatchObject([
      ...times(4, () => ({ status: 400 })),
      ...times(4, () => ({ send_alone: true })),
    ]);
  });

  it('checks the rights of each request, and charges it as if it were alone', async () => {
    const requests = ['own/a', 'other', 'own/b'].map((key) => ({
      ...valid,
      method: 'PUT',
      target: `${KEYS}/${key}`,
      text: 'value',
    }));
    const lines = await send(requests, await createToken('together'));
    expect(lines.map(({ status }) => status)).toEqual([200, 403, 200]);
    expect(parseBody(await cluster.http.request('GET', '/v1/usage?tenant=together'))).toMatchObject({
      total: { requests: 3, bytes_in: JSON.stringify({ requests }).length },
    });
  });

  it('refuses the requests beyond the limit of their caller', async () => {
    const token = await createToken('limited', { requestsPerSecond: 1 });
    const lines = await send(
      times(100, () => ({ ...valid, target: `${KEYS}/own/absent` })),
      token,
    );
    expect(new Set(lines.map(({ status }) => status))).toEqual(new Set([404, 429]));
  });

  it.each(['{', '{"requests":[]}'])(
    'charges the malformed pipeline %s, and reads no further one beyond the limit',
    async (body) => {
      const token = await createToken('malformed', ONE_REQUEST);
      const options = { body, headers: { ...JSON_TYPE, authorization: `Bearer ${token}` } };
      expect((await cluster.http.request('POST', '/v1/pipeline', options)).status).toBe(400);
      expect((await cluster.http.request('POST', '/v1/pipeline', options)).status).toBe(429);
    },
  );

  it('refuses an idempotency key for the whole pipeline, which would protect none of its writes', async () => {
    const options = {
      body: JSON.stringify({ requests: [valid] }),
      headers: { ...JSON_TYPE, 'idempotency-key': 'all' },
    };
    expect((await cluster.http.request('POST', '/v1/pipeline', options)).status).toBe(400);
  });

  it('records a failed change of an index in the audit log', async () => {
    await cluster.http.request('POST', '/v1/query', {
      body: '{"query":"CREATE INDEX a ON \\"default\\" (a)"}',
      headers: JSON_TYPE,
    });
    const [{ value }] = await send([post('/v1/query', { query: 'CREATE INDEX a ON "default" (b)' })]);
    await expect
      .poll(async () => (await cluster.http.request('GET', '/v1/audit')).body.toString())
      .toContain(value?.code);
  });
});

describe('the client', () => {
  it.each([true, false])('sends calls of every kind with pipelining: %s', async (pipelining) => {
    await using proxy = await PipelineProxy.start(cluster.gatewayUrl);
    await using db = await connectToGateway(proxy.url, { token: cluster.rootKey, pipelining });
    const keys = db.keyspace('default');
    const calls = times(10, (i) => [
      keys.get('doc'),
      keys.set(`set/${i}`, i),
      keys.atomic().set(`atomic/${i}`, i).commit(),
      db.query(`SELECT n FROM "default" WHERE _key = 'doc'`).all(),
      db.queue('kinds').enqueue(i),
      Array.fromAsync(keys.scan({ prefix: 'doc' })),
      keys.count({ prefix: 'doc' }),
    ]);
    const expected = [
      { value: { n: 1 } },
      { replayed: false },
      { committed: true },
      [{ n: 1 }],
      { isDuplicate: false },
      [{ key: 'doc', value: { n: 1 } }],
      1,
    ];
    expect(await Promise.all(calls.flat())).toMatchObject(times(10, () => expected).flat());
    expect([proxy.targets.includes('/v1/pipeline'), proxy.targets.length < 10]).toEqual([
      pipelining,
      pipelining,
    ]);
  });

  it('keeps every byte of a value', async () => {
    await using db = await cluster.connect('http://');
    const keys = db.keyspace('default', bytes);
    const texts = [
      ' 1',
      '1 ',
      '{\n}',
      '{ "a": 1.10 }',
      '{"a":1,"a":2}',
      '"\u2028é"',
      '"\\ud800"',
      '{"a":{},"value":12345678901234567890123}',
      'null',
    ];
    const values = [
      ...texts.map((text) => [Buffer.from(text), 'application/json'] as const),
      ...['', '\ufeff},"value":\r\n\u0085'].map((text) => [Buffer.from(text), 'text/plain'] as const),
      [Buffer.of(0, 255), 'image/png'] as const,
      ...times(4, (i) => [Buffer.alloc(400_000, 200 + i), 'image/png'] as const),
    ];
    await Promise.all(
      values.map(([value, contentType], i) => keys.set(`exact/${i}`, value, { contentType })),
    );
    const items = await Promise.all(values.map((_, i) => keys.get(`exact/${i}`)));
    expect(items.map((item, i) => item !== undefined && values[i][0].equals(item.value))).toEqual(
      values.map(() => true),
    );
  });

  it('applies each write once when a response breaks off', async () => {
    await using proxy = await PipelineProxy.start(cluster.gatewayUrl);
    await using db = await connectToGateway(proxy.url, { token: cluster.rootKey });
    let lines = 0;
    proxy.breaksOff = () => ++lines === 5;
    const counts = await Promise.all(times(30, () => db.keyspace<number>('default').increment('once')));
    expect([new Set(counts.map(({ value }) => value)), proxy.brokenOff]).toEqual([
      new Set(times(30, (i) => i + 1)),
      1,
    ]);
  });

  it('acknowledges and returns messages although the budget of its token is exhausted', async () => {
    await using root = await cluster.connect('http://');
    await root.queue('own/limited').enqueueMany([1, 2, 3]);
    await using db = await connectToGateway(cluster.gatewayUrl, {
      token: await createToken('exhausted', ONE_REQUEST),
    });
    const messages = await root.queue('own/limited').receive({ maxMessages: 3, visibilityMs: 3_600_000 });
    await db.keyspace('default').get('own/absent');
    await Promise.all(
      messages.map(({ keyspace, name, receipt }, i) =>
        db.coordination[i === 0 ? 'retry' : 'acknowledge']({ keyspace, name, receipt }),
      ),
    );
    expect(await root.queue('own/limited').stats()).toMatchObject({ waiting: 1, inFlight: 0 });
  });

  it('acknowledges the messages of a worker together, and one by one if a receipt is stale', async () => {
    await using proxy = await PipelineProxy.start(cluster.gatewayUrl);
    await using db = await connectToGateway(proxy.url, { token: cluster.rootKey });
    const queue = db.queue<number>('batched');
    await queue.enqueueMany(times(10, (i) => i));
    const stale = Promise.withResolvers<void>();
    const failed: unknown[] = [];
    const worker = queue.work(
      ({ body, keyspace, name, receipt }) => {
        if (body === 3) stale.resolve(db.coordination.acknowledge({ keyspace, name, receipt }));
        return stale.promise;
      },
      { concurrency: 10, visibilityMs: 3_600_000, onError: (_, message) => failed.push(message?.body) },
    );
    await stale.promise;
    await worker.close();
    expect(proxy.targets).toContain('/v1/transactions');
    expect(failed.filter((body) => body !== 3)).toEqual([]);
    expect(await queue.stats()).toMatchObject({ waiting: 0, inFlight: 0 });
  });
});
