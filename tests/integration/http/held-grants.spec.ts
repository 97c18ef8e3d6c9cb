/** The rate limit of a key slows down new deliveries, locks and leases, and takes away none that it has granted (ADR 0144). */
import { Accounts } from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Http, parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connect as connectClient } from '../../framework/patient-client.ts';

const LONG_MS = 600_000;
const JSON_TYPE = { 'content-type': 'application/json' };

interface Answer {
  readonly status: number;
  readonly messages?: readonly { readonly body: number; readonly receipt: string }[];
}
type Post = (path: string, body: object, headers?: Record<string, string>) => Promise<Answer>;

let cluster: InProcessCluster;
let root: DirectClient;
/** The clock of all budgets, which only the tests advance. It is ahead of the real one. */
let nowMs = 1e12;
const connections: Http[] = [];

beforeAll(async () => {
  vi.spyOn(Accounts.prototype, 'monotonicMs').mockImplementation(() => nowMs);
  cluster = await InProcessCluster.start();
  root = await cluster.connect();
});
afterAll(async () => {
  for (const http of connections) await http.close();
  await root.close();
  await cluster[Symbol.asyncDispose]();
  vi.restoreAllMocks();
});

const times = <T>(length: number, create: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => create(i));

/** @param limit a number is one of requests per second */
async function createKey(limit: number | object): Promise<string> {
  const limits = typeof limit === 'number' ? { requestsPerSecond: limit } : limit;
  const grants = [{ role: 'write', keyspace: 'default' }];
  const body = JSON.stringify({ tenant: 'limited', grants, limits });
  const created = await cluster.http.request('POST', '/v1/api-keys', { body, headers: JSON_TYPE });
  return (parseBody(created) as { readonly key: string }).key;
}

/** Sends each request once. Relative paths are in the default keyspace. */
function connect(key: string, url = cluster.gatewayUrl): Post {
  const http = new Http(url, key);
  connections.push(http);
  return async (path, body, headers) => {
    const answer = await http.request('POST', path.startsWith('/') ? path : `/v1/keyspaces/default/${path}`, {
      body: JSON.stringify(body),
      headers: { ...JSON_TYPE, ...headers },
    });
    return { ...(parseBody(answer) as object), status: answer.status };
  };
}

/** Adds jobs that have a single attempt. */
async function fill(queue: string, jobs: number): Promise<void> {
  for (let first = 0; first < jobs; first += 100) {
    const messages = times(Math.min(100, jobs - first), (i) => ({ body: `${first + i}`, maxAttempts: 1 }));
    await root.coordination.enqueue({ keyspace: 'default', name: queue }, messages);
  }
}

async function receive(post: Post, queue: string): Promise<NonNullable<Answer['messages']>> {
  const { messages = [] } = await post(`queues/${queue}:receive`, {
    max_messages: 100,
    visibility_ms: LONG_MS,
  });
  return messages;
}

/** The statuses of requests that share a pipeline, and so arrive at the same moment. */
async function sendAll(
  key: string,
  requests: readonly object[],
  url = cluster.gatewayUrl,
): Promise<number[]> {
  const http = new Http(url, key);
  connections.push(http);
  const { body } = await http.request('POST', '/v1/pipeline', {
    body: JSON.stringify({ requests }),
    headers: JSON_TYPE,
  });
  return Array.from(String(body).matchAll(/^\{"index":\d+,"status":(\d+)/gm), ([, status]) => Number(status));
}

const toAcknowledgement = (queue: string, receipt: string, headers = {}): object => ({
  method: 'POST',
  target: `/v1/keyspaces/default/queues/${queue}:acknowledge`,
  headers,
  value: { receipt },
});

it('workers with a limited key finish every job once, and leave no dead letter', async () => {
  await fill('drained', 200);
  const post = connect(await createKey(100));
  const finished: number[] = [];
  for (let second = 0; second < 5; second++, nowMs += 1000) {
    const messages = (await Promise.all(times(4, () => receive(post, 'drained')))).flat();
    finished.push(...messages.map(({ body }) => body));
    await Promise.all(messages.map(({ receipt }) => post('queues/drained:acknowledge', { receipt })));
  }
  expect(finished.toSorted((a, b) => a - b)).toEqual(times(200, (i) => i));
  await cluster.advance(2 * LONG_MS);
  expect(await receive(post, 'drained')).toEqual([]);
  expect(await root.queue('drained').stats()).toMatchObject({ waiting: 0, inFlight: 0, dead: 0 });
});

it('a receive returns the messages that the budget covers together with their acknowledgements', async () => {
  await fill('covered', 30);
  const post = connect(await createKey(20));
  const [first, second, ...others] = await receive(post, 'covered');
  expect(others).toHaveLength(8);
  expect(await post('queues/covered:receive', {})).toMatchObject({ status: 429 });

  nowMs += 1000;
  const acknowledge = others.map(({ receipt }) => ({ name: 'covered', receipt }));
  const answers = [
    await post('queues/covered:acknowledge', { receipt: first.receipt }),
    await post('queues/covered:retry', { receipt: second.receipt }),
    await post('/v1/transactions', { acknowledge }),
  ];
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 200]);
  // Only the request of the transaction has cost anything.
  expect(await receive(post, 'covered')).toHaveLength(9);
});

it.each([
  ['requests', { requestsPerSecond: 2 }],
  ['bytes', { bytesPerSecond: 1000 }],
])('a transaction acknowledges a message although its key has no %s left', async (name, limits) => {
  await fill(name, 1);
  const token = await createKey(limits);
  await using db = await connectClient(cluster.gatewayUrl, { token });
  const [post, keys] = [connect(token), db.keyspace('default')];
  const [message] = await db.queue(name).receive({ visibilityMs: LONG_MS });
  if (name === 'bytes') await keys.set('large', 'x'.repeat(100_000));
  expect(await post(`queues/${name}:receive`, {})).toMatchObject({ status: 429 });
  const atomic = keys.atomic().acknowledge(message);
  for (let i = 0; i < 10; i++) atomic.set(`${name}/${i}`, i);
  await atomic.commit();
  expect(await root.queue(name).stats()).toMatchObject({ waiting: 0, inFlight: 0, dead: 0 });
  // The steps are a debt now.
  nowMs += 4000;
  expect(await post(`queues/${name}:receive`, {})).toMatchObject({ status: 429 });
});

it('a transaction cannot evade a limit by declaring an acknowledgement', async () => {
  await fill('evaded', 1);
  const post = connect(await createKey(2));
  const [{ receipt }] = await receive(post, 'evaded');
  const acknowledge = [{ name: 'evaded', receipt: receipt.replace(/\.\w{16}\./, `.${'0'.repeat(16)}.`) }];
  const reads = times(100, (i) => ({ op: 'get', key: `k${i}` }));
  // oxlint-disable-next-line unicorn/no-thenable -- a member of the request
  const steps = { then: reads };
  const send = async (body: object): Promise<number> =>
    (await post('/v1/transactions', body, { 'holdfast-acknowledges': 'true' })).status;
  expect([await send(steps), await send({ acknowledge, else: reads })]).toEqual([400, 400]);
  const statuses: number[] = [];
  for (let i = 0; i < 20; i++) statuses.push(await send({ acknowledge, ...steps }));
  expect(statuses).toEqual([...times(19, () => 412), 429]);
});

it('only the first acknowledgement of a real delivery is prepaid', FULL_SCALE_ONLY, async () => {
  await fill('reused', 1);
  const key = await createKey(100);
  const post = connect(key);
  const [{ receipt }] = await receive(post, 'reused');
  const repeated = toAcknowledgement('reused', receipt, { 'idempotency-key': 'once' });
  const forged = toAcknowledgement('reused', receipt.replace(/\.\w{16}\./, `.${'0'.repeat(16)}.`));
  expect(await sendAll(key, [repeated])).toEqual([200]);
  for (const [request, status] of [
    [repeated, 200],
    [forged, 412],
  ] as const) {
    nowMs += 60_000;
    expect(new Set(await sendAll(key, Array(100).fill(request)))).toEqual(new Set([status]));
    expect(await post('queues/reused:receive', {})).toMatchObject({ status: 429 });
  }
});

it(
  'another gateway accepts the acknowledgements, and charges nothing for them',
  FULL_SCALE_ONLY,
  async () => {
    await fill('elsewhere', 300);
    const key = await createKey(100);
    const [post, other] = [connect(key), await cluster.addGateway()];
    const receipts: string[] = [];
    for (let second = 0; second < 5; second++, nowMs += 1000)
      receipts.push(...(await receive(post, 'elsewhere')).map(({ receipt }) => receipt));
    const postThere = connect(key, other.url);
    const answers = await Promise.all(
      receipts.map((receipt) => postThere('queues/elsewhere:acknowledge', { receipt })),
    );
    expect(answers.map(({ status }) => status)).toEqual(Array(250).fill(200));
    expect(await receive(postThere, 'elsewhere')).toHaveLength(50);
  },
);

it(
  'frequent renewals stop new grants, and neither other renewals nor other requests',
  FULL_SCALE_ONLY,
  async () => {
    const post = connect(await createKey(10));
    const { id } = (await post('/v1/leases', { ttl_ms: LONG_MS })) as Answer & { readonly id: number };
    const renewals = await Promise.all(times(120, () => post(`/v1/leases/${id}:renew`, {})));
    expect(new Set(renewals.map(({ status }) => status))).toEqual(new Set([200]));
    const askAll = async (): Promise<number[]> =>
      [
        await post('/v1/leases', { ttl_ms: LONG_MS }),
        await post('locks/new:acquire', {}),
        await post('elections/new:campaign', { value: 1 }),
        await post('queues/empty:receive', {}),
        await post('queues/other:enqueue', { messages: [{ body: 1 }] }),
      ].map(({ status }) => status);
    expect(await askAll()).toEqual([429, 429, 429, 429, 200]);
    nowMs += 1000;
    expect(await askAll()).toEqual([200, 200, 200, 200, 200]);
  },
);
