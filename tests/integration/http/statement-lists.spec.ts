import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type Client, ExpectationError, OpKind, sql, type Statement, StatementError } from '@holdfast/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { type Answer, Http, parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

let cluster: InProcessCluster;
let root: Client;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  root = await cluster.connect();
  for (const name of ['stock', 'orders']) await root.keyspaces.create(name);
  await root.cluster.split('stock', 'm');
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function reset(): Promise<void> {
  await root.query('DELETE FROM orders WHERE TRUE');
  await root.keyspace('stock').setMany(['ant', 'yak'].map((key) => [key, { n: 5 }] as const));
}

const take = (key: string, n = 1): Statement =>
  sql`UPDATE stock SET n = n - ${n} WHERE _key = ${key} AND n >= ${n} RETURNING n`;
const order = (key: string): Statement => sql`INSERT INTO orders (_key, n) VALUES (${key}, 1)`;
const listStock = async (): Promise<unknown[]> =>
  (await root.query('SELECT n FROM stock ORDER BY _key')).map(({ n }) => n);

describe.each(WAYS)('over %s', (way) => {
  let db: Client;
  beforeAll(async () => void (db = await cluster.connect(way)));

  it('runs a list in order across ranges, and enqueues its messages', async () => {
    await reset();
    const queue = db.queue<string>(`mail-${way.length}`);
    const { results, revision } = await db.transact(
      [{ statement: take('ant'), expect: 1 }, take('yak', 2), order('a'), 'SELECT SUM(n) AS n FROM stock'],
      { enqueue: [queue.message('sent')] },
    );
    expect(results).toMatchObject([
      { rows: [{ n: 4 }], changed: 1 },
      { rows: [{ n: 3 }], changed: 1 },
      { rows: [], changed: 1 },
      { rows: [{ n: 7 }], changed: 0 },
    ]);
    expect((await db.keyspace('stock').get('yak'))?.revision).toBe(revision);
    expect(await queue.receive()).toMatchObject([{ id: `${revision}-0`, body: 'sent' }]);
  });

  it('applies nothing after a missed expectation, a failed row or an error, and reports the first', async () => {
    await reset();
    const enqueue = [db.queue('never').message(1)];
    const invalid = 'SELECT FROM';
    const missed = db.transact([take('ant'), { statement: take('yak', 9), expect: { min: 1 } }, invalid], {
      enqueue,
    });
    await expect(missed).rejects.toThrow(ExpectationError);
    await expect(missed).rejects.toMatchObject({ statement: 1, count: 0, outcome: 'not_applied' });
    await expect(db.transact([take('ant'), order('a'), order('a')], { enqueue })).rejects.toMatchObject({
      statement: 2,
      changes: { failed: 1, failures: [{ key: 'a' }] },
    });
    await expect(db.transact([take('ant'), invalid])).rejects.toThrow(/^HF_QUERY_INVALID: statements\.1: /);
    const large = sql`SELECT ${'x'.repeat(150_000)} AS text FROM stock`;
    await expect(db.transact([take('ant'), large])).rejects.toMatchObject({ code: 'HF_QUERY_TOO_LARGE' });
    expect((await db.transact([large])).results[0].rows).toHaveLength(2);
    expect(await listStock()).toEqual([5, 5]);
    expect(await db.queue('never').receive()).toEqual([]);
  });

  it('repeats its results, although its statements would select rows of another range', async () => {
    await reset();
    const options = {
      idempotencyKey: `once-${way}`,
      enqueue: [db.queue('once').message(1, { deduplicationId: way })],
    };
    const list = ['UPDATE stock SET n = 0 WHERE n > 0 ORDER BY _key LIMIT 1 RETURNING _key', order('a')];
    const first = await db.transact(list, options);
    expect(await db.transact(list, options)).toEqual({ ...first, replayed: true });
    await root.query('DELETE FROM orders WHERE TRUE');
    expect(await db.transact(list, options)).toEqual({ ...first, replayed: true });
    expect(await listStock()).toEqual([0, 5]);
    await expect(db.transact([take('yak')], options)).rejects.toMatchObject({
      code: 'HF_IDEMPOTENCY_MISMATCH',
    });
    expect(await db.operation(options.idempotencyKey)).toMatchObject({
      kind: OpKind.transaction,
      succeeded: true,
      revision: first.revision,
    });
  });

  it('repeats a missed expectation that would be met now', async () => {
    await reset();
    const idempotencyKey = `missed-${way}`;
    const run = (): Promise<unknown> =>
      db.transact([{ statement: take('ant', 9), expect: 1 }], { idempotencyKey });
    await expect(run()).rejects.toMatchObject({ statement: 0, count: 0 });
    await root.keyspace('stock').set('ant', { n: 9 });
    await expect(run()).rejects.toMatchObject({ statement: 0, count: 0 });
    expect(await db.operation(idempotencyKey)).toMatchObject({ refusal: 'HF_PRECONDITION_FAILED' });
  });

  it('gives each statement that is started together with others its own result', async () => {
    await reset();
    const read = sql`SELECT n FROM stock WHERE _key = 'ant'`;
    const results = await db.transaction((tx) => {
      const unstarted = tx.query(read);
      const before = [read, take('ant'), order('a'), order('a'), read].map((statement) =>
        tx.query(statement),
      );
      tx.in(db.keyspace('stock')).set('ant', { n: 9 });
      const all = Promise.all(
        [...before, tx.query(read)].map((query) => query.catch((error: unknown) => error)),
      );
      return all.then(async (rows) => [...rows, await unstarted]);
    });
    const failed: unknown = expect.any(StatementError);
    expect(results).toEqual([[{ n: 5 }], [{ n: 4 }], [], failed, [{ n: 4 }], [{ n: 9 }], [{ n: 5 }]]);

    let settled: unknown;
    const failing = db.transaction(async (tx) => {
      settled = await Promise.allSettled([tx.query(read), tx.query('SELECT FROM'), tx.query(read)]);
    });
    await expect(failing).rejects.toMatchObject({ code: 'HF_QUERY_INVALID' });
    expect(settled).toMatchObject([{ value: [{ n: 9 }] }, { status: 'rejected' }, { value: [{ n: 9 }] }]);
  });

  it('shows many pending writes to statements that are started together, and pages their results', async () => {
    await reset();
    await root
      .keyspace('orders')
      .setMany(Array.from({ length: 1000 }, (_, i) => [`old-${i}`, { n: 1 }] as const));
    const rows = await db.transaction(async (tx) => {
      await Promise.all(Array.from({ length: 120 }, (_, i) => tx.query(order(`new-${i}`))));
      const more = [order('a'), sql`SELECT n FROM orders`, order('b'), sql`SELECT n FROM orders`];
      return Promise.all(more.map((statement) => tx.query(statement)));
    });
    expect(rows.map(({ length }) => length)).toEqual([0, 1121, 0, 1122]);
  });
});

it('sends statements that are started together in one request', async () => {
  await reset();
  const db = await cluster.connect('http://');
  const paths: string[] = [];
  const note = (event: unknown): void => void paths.push((event as { request: { url: string } }).request.url);
  const statements = [sql`SELECT n FROM stock`, take('ant'), order('a'), sql`SELECT n FROM orders`];
  subscribe('http.server.request.start', note);
  await db.transaction((tx) => Promise.all(statements.map((statement) => tx.query(statement))));
  unsubscribe('http.server.request.start', note);
  expect(paths).toEqual(['/v1/statements', '/v1/transactions']);
});

it('runs a list with the rights of its caller, and repeats the results to nobody else', async () => {
  await reset();
  const post = (http: Http, path: string, body: object, headers = {}): Promise<Answer> =>
    http.request('POST', path, {
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
    });
  const open = async (role: string, prefix: string): Promise<Http> => {
    const grants = [{ role, keyspace: 'stock', prefix }];
    const created = await post(cluster.http, '/v1/api-keys', { name: role + prefix, tenant: 'acme', grants });
    return new Http(cluster.gatewayUrl, (parseBody(created) as { readonly key: string }).key);
  };
  const [ants, yaks, reader] = [await open('write', 'a'), await open('write', 'y'), await open('read', 'a')];
  const send = (http: Http, key: string, statements: object[], more = {}): Promise<Answer> =>
    post(http, '/v1/statements', { statements, ...more }, { 'idempotency-key': key });
  const update = {
    query: 'UPDATE stock SET n = n + $1 WHERE n > 0 RETURNING _key',
    parameters: [1],
    expect: 1,
  };

  const first = await send(ants, 'a', [update]);
  expect(parseBody(first)).toMatchObject({
    results: [{ rows: [{ _key: 'ant' }], count: 1, changes: { changed: 1 } }],
  });
  const repeated = await send(ants, 'a', [update]);
  expect([repeated.headers['idempotent-replayed'], repeated.body]).toEqual(['true', first.body]);
  expect((await send(yaks, 'a', [update])).problem.code).toBe('HF_IDEMPOTENCY_MISMATCH');
  expect(parseBody(await ants.request('GET', '/v1/operations/a'))).toMatchObject({ outcome: 'applied' });
  expect((await yaks.request('GET', '/v1/operations/a')).status).toBe(404);

  const missed = await send(ants, 'b', [{ ...update, expect: 2 }]);
  expect(missed.problem).toMatchObject({ status: 412, outcome: 'not_applied', statement: 0, count: 1 });
  expect((await send(ants, 'c', [update, { query: 'SELECT * FROM orders' }])).status).toBe(404);
  const enqueue = [{ keyspace: 'stock', name: 'mail', body: 1 }];
  expect((await send(ants, 'd', [update], { enqueue })).status).toBe(403);
  expect((await send(reader, 'e', [update])).status).toBe(403);
  expect((await send(reader, 'f', [{ query: 'SELECT n FROM stock', expect: 0 }, update])).status).toBe(412);
  expect((await reader.request('GET', '/v1/operations/f')).status).toBe(404);
  expect(await listStock()).toEqual([6, 5]);
  for (const http of [ants, yaks, reader]) await http.close();
});
