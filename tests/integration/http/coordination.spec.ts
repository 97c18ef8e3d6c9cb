import type { Client } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { OpKind, wallMsOfRevision } from '@holdfast/wire';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { WAIT_MS_MAX, sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { Http, keyPath, parseBody } from '../../framework/http.ts';
import { WITHOUT_AUTH } from '../../framework/gateway-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

const DEFAULT = '/v1/keyspaces/default';
const LONG_MS = 120_000;
const POLL = { timeout: WAIT_MS_MAX };

let cluster: LaunchedCluster;
let db: Client;
let root: Send;
beforeAll(async () => {
  cluster = await sharedProcess();
  db = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
  root = sender(cluster.http);
});
afterAll(() => db.close());

/** The members of a response, with its status. */
type Shown = Readonly<Record<string, unknown>> & { readonly status: number };
/** @param line the method and the path, which is relative to the default keyspace unless it begins with a slash */
type Send = (line: string, body?: unknown, headers?: Record<string, string>) => Promise<Shown>;

function sender(http: Http): Send {
  return async (line, body, headers = {}) => {
    const [method, path] = line.split(' ') as ['GET', string];
    const type = method === ('PATCH' as string) ? 'application/merge-patch+json' : 'application/json';
    const answer = await http.request(method, path.startsWith('/') ? path : `${DEFAULT}/${path}`, {
      ...(body !== undefined && { body: JSON.stringify(body) }),
      headers: { ...(body !== undefined && { 'content-type': type }), ...headers },
    });
    return { ...(parseBody(answer) as object), status: answer.status };
  };
}

async function createKey(tenant: string, grants: readonly object[], limits: object = {}): Promise<string> {
  return String((await root('POST /v1/api-keys', { tenant, grants, limits }))['key']);
}

async function withKey(...key: Parameters<typeof createKey>): Promise<Send> {
  const http = new Http(cluster.gatewayUrl, await createKey(...key));
  onTestFinished(() => http.close());
  return sender(http);
}

const grant = (role: string, prefix: string, keyspace = 'default'): object => ({ role, keyspace, prefix });
const named = (name: string) => ({ keyspace: 'default', name });
const waiting = (name: string) => async (): Promise<number> =>
  (await db.coordination.inspectLock(named(name))).waiting;

describe('the routes', () => {
  it('say that a request with an id stays in the queue when its wait has ended', async () => {
    await root('POST locks/kept:acquire', { ttl_ms: LONG_MS });
    const request = { ttl_ms: LONG_MS, wait_ms: 1, request_id: 'kept' };
    expect(await root('POST locks/kept:acquire', request)).toMatchObject({
      code: 'HF_LOCK_BUSY',
      detail: expect.stringContaining('keeps its place') as string,
    });
    expect(await waiting('kept')()).toBe(1);
  });

  it('grant a lock with any name to one holder, and fence every kind of write', async () => {
    const lock = 'locks/jobs/4%20%C3%A9:x';
    const { token } = await root(`POST ${lock}:acquire`, {
      ttl_ms: LONG_MS,
      value: { pid: 1 },
      holder: 'web-1',
    });
    expect(await root(`POST ${lock}:acquire`)).toMatchObject({ status: 409, code: 'HF_LOCK_BUSY' });
    expect(await root(`GET ${lock}`)).toEqual({
      status: 200,
      holders: [
        {
          token,
          mode: 'exclusive',
          value: { pid: 1 },
          holder: 'web-1',
          principal: 'root',
          requested_at_ms: wallMsOfRevision(token),
        },
      ],
      waiting: 0,
    });
    expect(await root('GET elections/jobs/4%20%C3%A9:x')).toMatchObject({ holders: [] });
    expect(await root(`POST ${lock}:renew`, { token })).toEqual({
      status: 200,
      token,
      valid_for_ms: LONG_MS,
    });
    const header = { 'holdfast-fence': `name=jobs/4%20%C3%A9:x, token=${String(token)}` };
    const fence = { name: 'jobs/4 é:x', token };
    const writeAll = async (): Promise<readonly unknown[]> => {
      const batch = await root('POST /v1/batch', {
        operations: [{ op: 'put', key: 'f/b', value: 1, fence }],
      });
      const answers = [
        await root('PUT keys/f/a', {}, header),
        await root('PATCH keys/f/a', { a: 1 }, header),
        await root('DELETE keys/f/a', undefined, header),
        await root('POST keys/f/n:increment', undefined, header),
        await root('POST /v1/transactions', { fences: [fence], then: [{ op: 'put', key: 'f/t', value: 1 }] }),
        ...(batch['results'] as readonly Shown[]),
      ];
      return [...new Set(answers.map(({ status }) => status))];
    };
    expect(await writeAll()).toEqual([200]);
    expect(await root(`POST ${lock}:release`, { token })).toEqual({ status: 200, released: true });
    await db.keyspace('default').deleteRange({ prefix: 'f/' });
    expect(await writeAll()).toEqual([412]);
    expect(await root('GET keys?prefix=f/')).toMatchObject({ count: 0 });
  });

  it('attach keys to a lease in every kind of write, and delete them with it', async () => {
    const { id } = await root('POST /v1/leases', { ttl_ms: LONG_MS });
    const header = { 'holdfast-lease': String(id) };
    await root('PUT keys/l/a', 1, header);
    await root('POST keys/l/b:increment', undefined, header);
    await root('POST /v1/batch', { operations: [{ op: 'put', key: 'l/c', value: 1, lease: id }] });
    await root('POST /v1/transactions', { then: [{ op: 'put', key: 'l/d', value: 1, lease: id }] });
    await root('PATCH keys/l/e?create=true', {}, header);
    await root('POST /v1/batch', {
      operations: [{ op: 'merge', key: 'l/f', value: {}, create: true, lease: id }],
    });
    expect(await root(`POST /v1/leases/${String(id)}:renew`)).toEqual({ status: 200, id, ttl_ms: LONG_MS });
    expect((await db.coordination.inspectLease(Number(id))).keys).toHaveLength(6);
    expect(await root(`DELETE /v1/leases/${String(id)}`)).toMatchObject({ status: 200 });
    expect(await root('GET keys?prefix=l/')).toMatchObject({ count: 0 });
    expect(await root('PUT keys/l/a', 1, header)).toMatchObject({ status: 404, code: 'HF_LEASE_NOT_FOUND' });
  });

  it.each<Parameters<Send>>([
    ['POST locks/bad', {}],
    ['POST locks/:acquire', {}],
    ['POST locks/a%00b:acquire', {}],
    [`POST locks/${'a'.repeat(256)}:acquire`, {}],
    ['POST locks/bad:acquire', { ttl: 1000 }],
    ['POST locks/bad:acquire', { mode: 'counting' }],
    ['POST locks/bad:acquire', {}, { 'idempotency-key': 'k' }],
    ['POST locks/bad:acquire', {}, { 'holdfast-lease': '1' }],
    ['POST elections/bad:campaign', { mode: 'shared' }],
    ['GET locks/bad?wait_ms=5'],
    ['GET locks/bad?known=&wait_ms=5'],
    ['GET queues/bad?limit=1'],
    ['POST queues/bad:enqueue', { messages: [{ body: 1 }, {}] }],
    ['POST queues/bad:enqueue', { messages: [{ body: 1 }] }, { 'holdfast-fence': 'name=a, token=1' }],
    ['POST queues/bad:acknowledge', { receipt: 'x' }],
    ['POST /v1/leases/0x1:renew'],
    ['PUT keys/bad', 1, { 'holdfast-fence': 'name=a' }],
    ['PUT keys/bad', 1, { 'holdfast-fence': 'name=a, token=1, name=b, token=2' }],
    ['PUT keys/bad', 1, { 'holdfast-lease': '' }],
    ['POST keys/bad:change', { add: ['a'] }, { 'holdfast-fence': 'name=a, token=1' }],
    ['POST /v1/transactions', { enqueue: [{ name: 'bad', body: 1 }], else: [{ op: 'delete', key: 'bad' }] }],
  ])('refuse %s %j %j, and change nothing', async (...request) => {
    expect(await root(...request)).toMatchObject({ status: 400, code: 'HF_BAD_REQUEST' });
    expect(await root('GET locks/bad')).toMatchObject({ holders: [] });
    expect(await root('GET queues/bad')).toMatchObject({ waiting: 0 });
    expect((await cluster.http.get('bad')).status).toBe(404);
  });

  it.each([
    ['keyspaces/retried/queues/jobs:enqueue', { messages: [{ body: 1 }] }],
    ['keyspaces/retried/queues/jobs:enqueue', { messages: [{ body: 1, deduplication_id: 'a' }] }],
    ['transactions', { enqueue: [{ keyspace: 'retried', name: 'jobs', body: 1 }] }],
  ])('do not repeat an enqueue in a keyspace that has replaced the original one: %s', async (path, body) => {
    const { revision } = await db.keyspace('default').set('before', 1);
    const headers = { 'idempotency-key': `retried-${revision}` };
    const retry = (since: number): Promise<Shown> =>
      root(`POST /v1/${path}`, body, { ...headers, 'holdfast-repeated-since': String(since) });
    const depth = async (): Promise<unknown> =>
      (await root('GET /v1/keyspaces/retried/queues/jobs'))['waiting'];
    await db.keyspaces.create('retried');
    const first = await root(`POST /v1/${path}`, body, headers);
    expect(await retry(first['revision'] as number)).toEqual(first);
    expect(await depth()).toBe(1);

    await db.keyspaces.delete('retried');
    await db.keyspaces.create('retried');
    // The gateway has looked up the queues of the former keyspace at first, and those of the new one afterwards.
    for (let i = 0; i < 2; i++) {
      expect(await retry(first['revision'] as number)).toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
      expect(await depth()).toBe(0);
    }
    await db.keyspaces.delete('retried');
  });

  it('show the depth of a queue as a metric', FULL_SCALE_ONLY, async () => {
    await root('POST /v1/transactions', { enqueue: [1, 2].map((body) => ({ name: 'measured', body })) });
    const metrics = async (): Promise<string> => String((await cluster.http.request('GET', '/metrics')).body);
    await expect
      .poll(metrics, POLL)
      .toContain('holdfast_queue_messages{keyspace="default",queue="measured",state="ready"} 2');
  });
});

describe('rights', () => {
  it('apply to names as to keys', async () => {
    const send = await withKey('acme', [grant('write', 'own/'), grant('read', 'seen/')]);
    const statuses = (request: (name: string) => Promise<Shown>): Promise<readonly number[]> =>
      Promise.all(['own/a', 'seen/a', 'other/a'].map(async (name) => (await request(name)).status));
    const changes: readonly ((name: string) => Promise<Shown>)[] = [
      (name) => send(`POST locks/${name}:acquire`),
      (name) => send(`POST elections/${name}:campaign`),
      (name) => send(`POST locks/${name}:release`, { token: 1 }),
      (name) => send(`POST queues/${name}:enqueue`, { messages: [{ body: 1 }] }),
      (name) => send(`POST queues/${name}:receive`),
      (name) => send(`POST queues/${name}:discard`),
      (name) => send(`POST rate-limits/${name}:take`, { limit: 1, period_ms: 1000 }),
      (name) => send('POST /v1/transactions', { enqueue: [{ name, body: 1 }] }),
    ];
    for (const change of changes) expect(await statuses(change)).toEqual([200, 403, 403]);
    for (const path of ['locks/*', 'elections/*', 'queues/*', 'queues/*:messages?state=dead'])
      expect(await statuses((name) => send(`GET ${path.replace('*', name)}`))).toEqual([200, 200, 403]);
    const fenced: readonly ((name: string) => Promise<Shown>)[] = [
      (name) => send('PUT keys/own/k', 1, { 'holdfast-fence': `name=${name}, token=1` }),
      (name) => send('POST /v1/transactions', { fences: [{ name, token: 1 }] }),
      async (name) => {
        const operations = [{ op: 'delete', key: 'own/k', fence: { name, token: 1 } }];
        return ((await send('POST /v1/batch', { operations }))['results'] as readonly Shown[])[0];
      },
    ];
    for (const write of fenced) expect(await statuses(write)).toEqual([412, 412, 403]);
    const acknowledge = [{ name: 'seen/a', receipt: 'r' }];
    expect(await send('POST /v1/transactions', { acknowledge })).toMatchObject({ status: 403 });
    expect(await send('GET /v1/keyspaces/other/locks/own/a')).toMatchObject({
      code: 'HF_KEYSPACE_NOT_FOUND',
    });
  });

  it('keep a lease within its tenant, and its keys within their grants', async () => {
    const owner = await withKey('acme', [grant('write', '')]);
    const colleague = await withKey('acme', [grant('write', 'mine/')]);
    const reader = await withKey('acme', [grant('read', '')]);
    const stranger = await withKey('beta', [grant('write', '')]);
    const { id } = await owner('POST /v1/leases', { ttl_ms: LONG_MS });
    const lease = `/v1/leases/${String(id)}`;
    const header = { 'holdfast-lease': String(id) };
    for (const key of ['mine/a', 'secret']) await owner(`PUT keys/${key}`, 1, header);
    const attempts: readonly Parameters<Send>[] = [
      [`GET ${lease}`],
      [`POST ${lease}:renew`],
      [`DELETE ${lease}`],
      ['PUT keys/x', 1, header],
      ['POST /v1/transactions', { then: [{ op: 'put', key: 'x', value: 1, lease: id }] }],
      ['POST locks/x:acquire', { lease: id }],
    ];
    for (const attempt of attempts)
      expect(await stranger(...attempt)).toMatchObject({ code: 'HF_LEASE_NOT_FOUND' });
    expect(await colleague(`GET ${lease}`)).toMatchObject({ keys: [{ key: 'mine/a' }] });
    expect(await colleague(`DELETE ${lease}`)).toMatchObject({ status: 403 });
    expect(await reader(`POST ${lease}:renew`)).toMatchObject({ status: 403 });
    expect(await reader('POST /v1/leases', { ttl_ms: LONG_MS })).toMatchObject({ status: 403 });
    expect(await owner(`DELETE ${lease}`)).toMatchObject({ status: 200 });
  });

  it('end with their keyspace, even if its name is reused', async () => {
    await db.keyspaces.create('reused');
    const former = await withKey('acme', [grant('write', '', 'reused')]);
    expect(await former('POST /v1/keyspaces/reused/locks/a:acquire')).toMatchObject({ status: 200 });
    await db.keyspaces.delete('reused');
    await db.keyspaces.create('reused');
    const present = await withKey('acme', [grant('write', '', 'reused')]);
    const { id } = await present('POST /v1/leases', { ttl_ms: LONG_MS });
    expect(await present('POST /v1/keyspaces/reused/locks/a:acquire', { lease: id })).toMatchObject({
      status: 200,
    });
    expect(await former('GET /v1/keyspaces/reused/locks/a')).toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
    expect(await former(`GET /v1/leases/${String(id)}`)).toMatchObject({ locks: [] });
    expect(await former(`DELETE /v1/leases/${String(id)}`)).toMatchObject({ status: 403 });
  });

  it('hide the outcome of an enqueue from callers without the right to read its queue', async () => {
    const author = await withKey('acme', [grant('write', 'a/')]);
    const colleague = await withKey('acme', [grant('write', 'b/')]);
    await author(
      'POST queues/a/jobs:enqueue',
      { messages: [{ body: 1 }] },
      { 'idempotency-key': 'enqueued' },
    );
    expect(await author('GET /v1/operations/enqueued')).toMatchObject({ outcome: 'applied' });
    expect(await colleague('GET /v1/operations/enqueued')).toMatchObject({ status: 404 });
  });

  it('let the author of a fenced write look up its outcome', async () => {
    const send = await withKey('acme', [grant('write', 'o/')]);
    const { token } = await send('POST locks/o/lock:acquire', { ttl_ms: LONG_MS });
    const key = `fenced-${String(token)}`;
    await send('PUT keys/o/k', 1, {
      'holdfast-fence': `name=o/lock, token=${String(token)}`,
      'idempotency-key': key,
    });
    expect(await send(`GET /v1/operations/${key}`)).toMatchObject({ outcome: 'applied' });
    const refused = await send('PUT keys/o/k', 2, {
      'holdfast-fence': `name=o/lock, token=${String(token)}`,
      'idempotency-key': `${key}-refused`,
      'if-none-match': '*',
    });
    expect(refused).toMatchObject({ status: 412 });
    expect(await send(`GET /v1/operations/${key}-refused`)).toMatchObject({ outcome: 'not_applied' });
  });

  it.each<Parameters<Send>>([
    ['GET /v1/keyspaces/_leases/keys/a'],
    ['PUT /v1/keyspaces/_leases/keys/a', 1],
    ['GET /v1/keyspaces/_leases/keys?prefix='],
    ['GET /v1/keyspaces/_leases/watch'],
    ['GET /v1/keyspaces/_leases?settings'],
    ['DELETE /v1/keyspaces/_leases?confirm=_leases'],
    ['PUT /v1/keyspaces/_leases/indexes/i', { fields: ['a'] }],
    ['POST /v1/keyspaces/_leases/locks/a:acquire'],
    ['POST /v1/transactions', { then: [{ op: 'get', keyspace: '_leases', key: 'a' }] }],
    ['POST /v1/query', { query: 'SELECT _key FROM "_leases"' }],
    ['POST /v1/cluster/ranges/splits', { keyspace: '_leases', key: 'a' }],
    ['POST /v1/api-keys', { tenant: 'a', grants: [grant('read', '', '_leases')] }],
  ])('do not let even the root key reach an internal keyspace: %s', async (...request) => {
    await root('POST /v1/leases', { ttl_ms: 500 });
    expect(await root(...request)).toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
  });
});

it(
  'an exhausted quota leaves renewals, acknowledgements and releases possible',
  FULL_SCALE_ONLY,
  async () => {
    const send = await withKey('frugal', [grant('write', 'quota/')], { requestsPerSecond: 10 });
    await db.queue('quota/jobs').enqueue(1);
    const { token } = await send('POST locks/quota/lock:acquire', { ttl_ms: LONG_MS });
    const { messages } = await send('POST queues/quota/jobs:receive', { visibility_ms: LONG_MS });
    const [{ receipt }] = messages as readonly Shown[];
    // Each row is charged afterwards, which leaves a debt of more than a minute.
    const batch = db.batch();
    for (let i = 0; i < 1000; i++) batch.set(db.keyspace('default'), `quota/${i}`, i);
    await batch.send();
    expect(await send('DELETE keys?prefix=quota/')).toMatchObject({ status: 200, deleted: 1000 });
    const read = (): Promise<Shown> => send('GET keys/quota/1');
    const answers = [
      await read(),
      await send('POST locks/quota/lock:renew', { token }),
      await send('POST queues/quota/jobs:extend', { receipt, visibility_ms: LONG_MS }),
      await send('POST queues/quota/jobs:acknowledge', { receipt }),
      await send('POST locks/quota/lock:release', { token }),
      await send('POST locks/quota/lock:acquire'),
    ];
    expect(answers.map(({ status }) => status)).toEqual([429, 200, 200, 200, 200, 429]);
  },
);

describe('a waiting request', () => {
  it('counts as a watch, and leaves the queue of its lock when its connection closes', async () => {
    await root('POST locks/w:acquire', { ttl_ms: LONG_MS });
    const token = await createKey('acme', [grant('write', '')], { watchers: 1 });
    await using limited = await connect(cluster.gatewayUrl, { token });
    const abort = new AbortController();
    const acquiring = limited.coordination.acquire(
      { ...named('w'), waitMs: LONG_MS, ttlMs: LONG_MS },
      { signal: abort.signal },
    );
    await expect.poll(waiting('w'), POLL).toBe(1);
    const receive = async (): Promise<number> =>
      (await root('POST queues/w:receive', { wait_ms: 1 }, { authorization: `Bearer ${token}` })).status;
    expect(await receive()).toBe(429);
    abort.abort();
    await expect(acquiring).rejects.toMatchObject({ code: 'HF_CANCELLED' });
    await expect.poll(waiting('w'), POLL).toBe(0);
    await expect.poll(receive, POLL).toBe(200);
  });

  it('ends when its gateway shuts down', FULL_SCALE_ONLY, async () => {
    await root('POST locks/s:acquire', { ttl_ms: LONG_MS });
    const gateway = await cluster.addGateway({ ...WITHOUT_AUTH, HOLDFAST_LEAVE_MS: '0' });
    const http = new Http(gateway.url);
    onTestFinished(() => http.close());
    const acquiring = sender(http)('POST locks/s:acquire', { wait_ms: LONG_MS, ttl_ms: LONG_MS });
    await expect.poll(waiting('s'), POLL).toBe(1);
    await gateway.stop();
    expect(await acquiring).toMatchObject({ status: 503, code: 'HF_UNAVAILABLE' });
    expect(await waiting('s')()).toBe(0);
  });

  it(
    'outlasts the deadline of its client, and leaves connections for other requests',
    FULL_SCALE_ONLY,
    async () => {
      const { coordination } = db;
      const election = { ...named('e'), isElection: true };
      expect(await coordination.receive({ ...named('empty'), waitMs: 1500 }, { deadlineMs: 1000 })).toEqual(
        [],
      );
      const observers = Array.from({ length: 70 }, () =>
        coordination.inspectLock({ ...election, known: 0, waitMs: LONG_MS }),
      );
      const { token } = await coordination.acquire({ ...election, value: '"a"' });
      for (const { holders } of await Promise.all(observers))
        expect(holders).toEqual([
          {
            token,
            mode: 'exclusive',
            value: '"a"',
            principal: 'root',
            requestedAtMs: wallMsOfRevision(token),
          },
        ]);
    },
  );
});

describe('the client library over HTTP', () => {
  it('leaves no message in flight when its workers close while messages arrive', async () => {
    const trial = async (_: unknown, i: number): Promise<number> => {
      const queue = db.queue(`closing/${i}`);
      const worker = queue.work(() => undefined);
      await queue.enqueue(1);
      await worker.close();
      return (await queue.stats()).inFlight;
    };
    expect(new Set(await Promise.all(Array.from({ length: 20 }, trial)))).toEqual(new Set([0]));
  });

  it('asks a function for its token, so that a lock outlives the token that has acquired it', async () => {
    const createOwn = () => root('POST /v1/api-keys', { tenant: 'acme', grants: [grant('write', '')] });
    const [first, second] = [await createOwn(), await createOwn()];
    let token = String(first['key']);
    await using client = await connect(cluster.gatewayUrl, { token: () => token });
    const lock = await client.lock('rotated', { ttlMs: LONG_MS });
    await root(`DELETE /v1/api-keys/${String(first['id'])}`);
    const renew = () => client.coordination.renewLock({ ...named('rotated'), token: lock.token });
    await expect(renew()).rejects.toMatchObject({ code: 'HF_UNAUTHENTICATED' });
    token = String(second['key']);
    expect(await renew()).toMatchObject({ token: lock.token });
    const watch = client.keyspace('default').watch({ prefix: 'rotated', from: lock.token });
    await client.keyspace('default').set('rotated', 1);
    for await (const event of watch) {
      expect(event).toMatchObject({ key: 'rotated' });
      break;
    }
    await lock.release();
  });

  it('takes a message through its whole life, digit for digit', async () => {
    const { coordination } = db;
    const queue = named('mail/../x:messages');
    const body = '{"body": 12345678901234567890.10, "a_b": [1]}';
    const message = { body, priority: 3, group: 'g', deduplicationId: 'd', maxAttempts: 1 };
    const [{ id }] = await coordination.enqueue(queue, [message]);
    expect(await coordination.enqueue(queue, [message])).toEqual([{ id, isDuplicate: true }]);
    const receive = async () => (await coordination.receive({ ...queue, waitMs: LONG_MS }))[0];
    const { receipt, ...received } = await receive();
    expect(received).toMatchObject({ id, body, priority: 3, group: 'g', attempts: 1, maxAttempts: 1 });
    await coordination.extend({ ...queue, receipt }, LONG_MS);
    expect(await coordination.queueStats(queue)).toMatchObject({ waiting: 0, inFlight: 1, dead: 0 });
    expect(await coordination.retry({ ...queue, receipt, error: 'bounced' })).toEqual({ isDead: true });
    await expect(coordination.acknowledge({ ...queue, receipt })).rejects.toMatchObject({
      code: 'HF_RECEIPT_STALE',
    });
    expect((await coordination.listMessages({ ...queue, state: 'dead', limit: 5 })).messages).toMatchObject([
      { id, body, error: 'bounced' },
    ]);
    expect(await coordination.redrive({ ...queue, ids: [id] })).toEqual({ ids: [id] });
    const acknowledge = [{ ...queue, receipt: (await receive()).receipt }];
    const transaction = {
      checks: [],
      success: [],
      failure: [],
      acknowledge,
      enqueue: [{ ...queue, body: '2' }],
    };
    await db.execute({ kind: OpKind.transaction, keyspace: 'default', key: utf8('-'), transaction });
    expect(await receive()).toMatchObject({ body: '2' });
    await expect(coordination.enqueue(queue, [{ body: '1},{"body":2' }])).rejects.toMatchObject({
      code: 'HF_BAD_REQUEST',
    });
  });

  it('sends leases and fences with single writes and in batches', async () => {
    const values = db.keyspace<number>('default');
    await using lease = await db.lease({ ttlMs: LONG_MS });
    const lock = await db.lock('a, token=1');
    await values.set('c/a', 1, { lease, fence: lock });
    expect((await cluster.http.request('GET', keyPath('c/a'))).headers['holdfast-lease']).toBe(
      String(lease.id),
    );
    await lock.release();
    const refusal = { code: 'HF_LOCK_NOT_HELD' };
    await expect(values.set('c/a', 2, { fence: lock })).rejects.toMatchObject(refusal);
    const batch = db.batch().set(values, 'c/a', 2, { fence: lock }).set(values, 'c/b', 2, { fence: lock });
    await expect(batch.send()).rejects.toThrow('HF_LOCK_NOT_HELD');
    expect(await root('GET keys?prefix=c/')).toMatchObject({ count: 1 });
    expect(await db.rateLimit('r', { limit: 2, periodMs: LONG_MS })).toMatchObject({
      allowed: true,
      remaining: 1,
    });
  });
});
