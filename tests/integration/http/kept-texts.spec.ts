/* oxlint-disable unicorn/no-thenable -- a member of transactions */
/**
 * A text that a caller keeps across a change of its rights grants nothing (ADR 0117). Each seed plays one story in two worlds, which
 * differ only in the rows that the caller loses, and the caller must not be able to tell them apart afterwards.
 */
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, randomPick } from '@holdfast/io';
import { IS_FULL_SCALE } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Budget } from '../../../libs/server/access/src/usage/budget.ts';
import type { Grant } from '../../framework/api-keys.ts';
import { Http, parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const PREFIXES = ['a/', 'b/', 'c/', 'd/', 'e/'];
const KEYS = '/v1/keyspaces/staff/keys';

interface Request {
  readonly method?: string;
  readonly path: string;
  readonly json?: object;
  readonly idempotencyKey?: string;
}

interface Body {
  readonly key?: string;
  readonly token?: string;
  readonly cursor?: string;
  readonly revision?: number;
  readonly transaction?: { readonly reads?: string; readonly writes: readonly object[] };
}

let cluster: InProcessCluster;
let db: DirectClient;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = await cluster.connect();
  await db.keyspaces.create('staff');
  await db.query('CREATE INDEX pay ON staff (pay)');
  await db.cluster.split('staff', 'd/');
});
afterAll(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

async function send(http: Http, { path, json, method = json ? 'POST' : 'GET', idempotencyKey }: Request) {
  const response = await http.request(method, path, {
    headers: {
      ...(json && { 'content-type': 'application/json' }),
      ...(idempotencyKey !== undefined && { 'idempotency-key': idempotencyKey }),
    },
    ...(json && { body: JSON.stringify(json) }),
  });
  return { status: response.status, body: parseBody(response) as Body };
}

async function putRows(prefixes: readonly string[], toValue: (i: number) => object): Promise<void> {
  const operations = prefixes.flatMap((prefix) =>
    [0, 1, 2].map((i) => ({ op: 'put', keyspace: 'staff', key: prefix + i, value: toValue(i) })),
  );
  expect(await send(cluster.http, { path: '/v1/batch', json: { operations } })).toMatchObject({
    status: 200,
  });
}

const commit = (json: object): Request => ({ path: '/v1/transactions', json });

/** Requests that bring back the sealed checks and steps of statements, and their cursors. */
async function keepFromStatements(wide: Http, random: Prng, hidden: string): Promise<readonly Request[]> {
  const kept: Request[] = [];
  const pay = random.nextU32() % 3;
  const conditions = [
    'TRUE',
    `pay = ${pay}`,
    `pay > 5`,
    `_key >= 'a/1'`,
    `_key >= 'a/' AND _key < 'a0'`,
    `_key < 'd/' AND pay >= ${pay}`,
    `_key IN ('a/1', '${hidden}1')`,
    `_key < 'a0' AND pay = (SELECT MAX(pay) FROM staff)`,
  ];
  const { revision } = (
    await send(wide, { path: '/v1/query', json: { query: 'SELECT COUNT(*) FROM staff' } })
  ).body;
  const inTransaction = async (query: string, writes: readonly object[] = []) =>
    (await send(wide, { path: `/v1/query?revision=${revision}`, json: { query, transaction: { writes } } }))
      .body.transaction;
  for (const where of conditions) {
    const { reads } = (await inTransaction(`SELECT COUNT(*) FROM staff WHERE ${where}`))!;
    kept.push(commit({ checks: [{ reads }] }), commit({ checks: [{ reads }], else: [] }));
    const order = randomPick(random, ['', 'ORDER BY pay DESC', 'ORDER BY pay + 1']);
    const page = { query: `SELECT * FROM staff WHERE ${where} ${order}`, limit: 1 };
    const { cursor } = (await send(wide, { path: '/v1/query', json: page })).body;
    kept.push({ path: '/v1/query', json: { ...page, cursor, limit: 100 } });
  }
  for (const key of ['a/1', `${hidden}1`]) {
    const { writes } = (await inTransaction(`UPDATE staff SET n = 1 / (pay - 9) WHERE _key = '${key}'`))!;
    expect(writes).toMatchObject([{ op: 'evaluate' }]);
    const json = { query: 'SELECT * FROM staff', transaction: { writes } };
    kept.push({ path: `/v1/query?revision=${revision}`, json }, commit({ then: writes }));
  }
  for (const prefix of ['', 'a/', hidden]) {
    const path = `${KEYS}?prefix=${prefix}&limit=1`;
    kept.push({ path: `${path}&cursor=${(await send(wide, { path })).body.cursor}` });
  }
  return kept;
}

/** Repetitions of writes whose records have what they have read, and the lookups of those records. */
async function keepFromWrites(wide: Http, hidden: string): Promise<readonly Request[]> {
  const [own, other] = ['a/2', `${hidden}2`].map((key) => ({ keyspace: 'staff', key }));
  const touch = { op: 'merge', ...own, value: { n: 1 } };
  const update = `UPDATE staff SET n = 1 WHERE _key IN ('a/2', '${other.key}')`;
  const writes: readonly Request[] = [
    commit({ then: [touch, { op: 'get', ...other }] }),
    commit({ checks: [{ ...other, where: 'secret = 0' }], then: [touch] }),
    { path: '/v1/query', json: { query: `${update} RETURNING secret` } },
    { path: '/v1/query', json: { query: 'UPDATE staff SET n = 1 WHERE pay = 0 RETURNING secret' } },
    { path: '/v1/query', json: { query: `DELETE FROM staff WHERE _key > 'a0' AND 1 / secret = 7` } },
    {
      path: '/v1/statements',
      json: { statements: [{ query: 'SELECT SUM(secret) FROM staff' }, { query: update }] },
    },
    {
      path: '/v1/statements',
      json: {
        statements: [{ query: 'SELECT _key FROM staff WHERE secret = 1', expect: 0 }, { query: update }],
      },
    },
    {
      path: '/v1/statements',
      json: { statements: [{ query: 'SELECT _key FROM staff WHERE secret = 1', expect: 0 }] },
    },
    { method: 'DELETE', path: `${KEYS}?prefix=${hidden}x` },
  ];
  const kept: Request[] = [];
  for (const [i, write] of writes.entries()) {
    const request = { ...write, idempotencyKey: `kept-${i}` };
    expect([200, 412], JSON.stringify(request)).toContain((await send(wide, request)).status);
    kept.push({ path: `/v1/operations/kept-${i}` }, request);
  }
  return kept;
}

/** What differs between two runs on equal rows. The length of an encrypted text stays visible. */
function normalize(name: string, value: unknown): unknown {
  if (['revision', 'request_id', 'instance', 'pinned', 'expires_at'].includes(name)) return 0;
  return ['reads', 'cursor'].includes(name) && typeof value === 'string' ? value.length : value;
}

/** @returns all that the caller learns with its texts after it has lost some rows */
async function play(seed: number, world: 0 | 1): Promise<readonly { status: number; seen: string }[]> {
  const random = new Prng(seed);
  // The first key of the first range stays visible, so only the rest of an interval can refuse a check.
  const visible = ['a/', ...PREFIXES.slice(2).filter(() => random.nextU32() % 2 === 0)];
  const hidden = PREFIXES.filter((prefix) => !visible.includes(prefix));
  const role = seed % 3 === 0 ? 'read' : 'write';
  const grants: readonly Grant[] = visible.map((prefix) => ({ role, keyspace: 'staff', prefix }));
  const createKey = async (granted: readonly Grant[]): Promise<Http> => {
    const json = { tenant: `t${seed}-${world}`, grants: granted, limits: { requestsPerSecond: 1e9 } };
    return new Http(cluster.gatewayUrl, (await send(cluster.http, { path: '/v1/api-keys', json })).body.key);
  };
  const wide = await createKey([{ role: 'write', keyspace: 'staff' }]);
  const narrow =
    seed % 2 === 0
      ? new Http(cluster.gatewayUrl, (await send(wide, { path: '/v1/tokens', json: { grants } })).body.token)
      : await createKey(grants);
  await using _ = {
    [Symbol.asyncDispose]: async () => void (await Promise.all([wide.close(), narrow.close()])),
  };

  await db.query('DELETE FROM staff WHERE TRUE');
  await putRows(visible, (pay) => ({ pay, secret: 2 }));
  // A cursor has the position of a row that its caller has seen, so the worlds agree on the keys and the order until then.
  await putRows(hidden, (pay) => ({ pay, secret: world }));
  const one = randomPick(random, hidden);
  const writes = await keepFromWrites(wide, one);
  const kept = [...(await keepFromStatements(wide, random, one)), ...writes];
  if (world === 1) await putRows(hidden, () => ({ pay: 9, secret: world }));

  using spent = vi.spyOn(Budget.prototype, 'spendOperations');
  const responses = [];
  for (const request of kept) {
    spent.mockClear();
    const { status, body } = await send(narrow, request);
    const charge = spent.mock.calls.reduce((sum, [, operations]) => sum + operations, 0);
    const name = [request.path.split('?')[0], request.idempotencyKey];
    responses.push({ status, seen: JSON.stringify({ name, body, charge }, normalize) });
  }
  return responses;
}

it.each(IS_FULL_SCALE ? [1, 2, 3, 4, 5, 6] : [1, 2])(
  'cursors, checks, steps and idempotency keys disclose nothing about rows that their caller has lost: seed %i',
  async (seed) => {
    const first = await play(seed, 0);
    expect(await play(seed, 1)).toEqual(first);
    // The texts still work for the rows that are left.
    expect(
      first.filter(({ status, seen }) => status === 200 && seen.includes('"succeeded":true')),
    ).not.toEqual([]);
    expect(first.map(({ status }) => status)).toContain(403);
    expect(first.map(({ status }) => status)).not.toContain(400);
  },
);
