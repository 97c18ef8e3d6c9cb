/** Whatever the rows that a token may not read are, it gets the same statuses, bodies and charges (ADR 0117). */
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, randomPick, toHex } from '@holdfast/io';
import { IS_FULL_SCALE } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Http, parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { Budget } from '../../../libs/server/access/src/usage/budget.ts';
import { SealedReads } from '../../../apps/gateway/src/rest/transactions/sealed-reads.ts';

const PREFIXES = Array.from('abcdefghi', (letter) => `${letter}/`);

const below = (random: Prng, bound: number): number => random.nextU32() % bound;

let cluster: InProcessCluster;
let db: DirectClient;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = await cluster.connect();
  // The default keyspace is already divided between the first prefixes.
  await db.keyspaces.create('staff');
  for (const index of [
    'INDEX pay ON staff (pay)',
    'INDEX team ON staff (team, pay DESC)',
    'INDEX tags ON staff (tags)',
    'INDEX city ON staff (city) GLOBAL',
    'UNIQUE INDEX mail ON staff (mail)',
  ])
    await db.query(`CREATE ${index}`);
  for (const bound of ['d/', 'e/3', 'f/', 'g/', 'h/3']) await db.cluster.split('staff', bound);
});
afterAll(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

interface Body {
  readonly key?: string;
  readonly revision?: number;
  readonly transaction?: { readonly reads?: string };
}

async function send(http: Http, path: string, json?: object): Promise<{ status: number; body: Body }> {
  const response = await (json === undefined
    ? http.request('GET', path)
    : http.request('POST', path, {
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(json),
      }));
  return { status: response.status, body: parseBody(response) as Body };
}

/** @param payMax hidden rows also have values that no visible row has */
async function writeRows(
  random: Prng,
  prefixes: readonly string[],
  count: number,
  payMax: number,
): Promise<void> {
  const keys = prefixes.flatMap((prefix) => Array.from({ length: count }, (_, i) => `${prefix}${i}`));
  const operations = keys.map((key, i) => {
    const [team, pay, city] = [below(random, 3), below(random, payMax), below(random, payMax)];
    const value = { team, pay, city, tags: [team, pay], ...(i % count === 0 && { mail: key }) };
    return { op: 'put', keyspace: 'staff', key, value };
  });
  expect(await send(cluster.http, '/v1/batch', { operations })).toMatchObject({ status: 200 });
}

function generateStatements(random: Prng, hidden: string): readonly string[] {
  const pay = (): number => below(random, 20);
  const conditions = [
    'TRUE',
    `pay = ${pay()}`,
    `pay > ${pay()}`,
    'pay BETWEEN 12 AND 18',
    `team = 1 AND pay < ${pay()}`,
    `team IN (0, 2)`,
    `pay > ${pay()} OR team = 2`,
    `${pay()} IN tags`,
    `city = ${pay()}`,
    `mail = '${hidden}0'`,
    `pay >= 0 AND _key > '${hidden}'`,
    'pay = (SELECT MAX(pay) FROM staff)',
  ];
  return conditions.flatMap((where) => [
    `SELECT COUNT(*) FROM staff WHERE ${where}`,
    randomPick(random, [
      `SELECT _key FROM staff WHERE ${where}`,
      `SELECT _key, pay FROM staff WHERE ${where} ORDER BY pay DESC LIMIT 2`,
      `SELECT MAX(pay) FROM staff WHERE ${where}`,
      `EXPLAIN ANALYZE SELECT _key FROM staff WHERE ${where} ORDER BY pay`,
    ]),
  ]);
}

/** Each names a visible key or unique value, and a hidden one. The changes only run inside a transaction, which is never committed. */
function listKeyStatements(hidden: string): readonly string[] {
  const named = `_key IN ('a/1', '${hidden}1')`;
  return [
    `SELECT pay FROM staff WHERE _key = '${hidden}1'`,
    `SELECT * FROM staff WHERE ${named}`,
    `SELECT team FROM staff WHERE ${named} AND pay >= 0 ORDER BY pay DESC LIMIT 1`,
    `UPDATE staff SET pay = pay + 1 WHERE ${named} RETURNING pay`,
    `UPDATE staff SET pay = pay + 1 WHERE _key = '${hidden}1'`,
    `DELETE FROM staff WHERE ${named} AND pay >= 0`,
    `INSERT INTO staff (_key, pay) VALUES ('${hidden}1', 0) ON CONFLICT DO UPDATE SET pay = pay + 1 WHERE pay > 5`,
    `INSERT INTO staff (_key, mail) VALUES ('a/new', '${hidden}0'), ('c/new', 'a/0') ON CONFLICT (mail) DO UPDATE SET pay = pay + 1 RETURNING _key, pay`,
    `INSERT INTO staff (_key, mail) VALUES ('a/new', '${hidden}0') ON CONFLICT DO NOTHING`,
  ];
}

/** What differs between two runs on equal rows. The length of an encrypted text stays visible. */
function normalize(name: string, value: unknown): unknown {
  if (['revision', 'ms', 'request_id', 'instance', 'pinned'].includes(name)) return 0;
  return ['reads', 'cursor', 'base64'].includes(name) && typeof value === 'string' ? value.length : value;
}

/** @returns the checks of the statements, and all that the caller can learn from each request */
async function observe(http: Http, statements: readonly string[], paths: readonly string[]) {
  using spent = vi.spyOn(Budget.prototype, 'spendOperations');
  using sealed = vi.spyOn(SealedReads.prototype, 'seal');
  const seen: Record<string, unknown> = {};
  const ask = async (name: string, path: string, json?: object): Promise<Body> => {
    spent.mockClear();
    sealed.mockClear();
    const response = await send(http, path, json);
    const charge = spent.mock.calls.reduce((sum, [, operations]) => sum + operations, 0);
    // The limits of a commit disclose the counts in the checks.
    const checks = sealed.mock.calls.flatMap(([all]) => all.map(({ value }) => toHex(value!))).sort();
    seen[name] = { response: JSON.stringify(response, normalize), charge, checks };
    expect(json === undefined ? [200, 403, 404] : [200], JSON.stringify([name, response])).toContain(
      response.status,
    );
    return response.body;
  };
  for (const path of paths) await ask(path, path);
  const checks: { reads: string }[] = [];
  // A statement that evaluated this step would fail as soon as the hidden row exists.
  const writes = [{ op: 'increment', keyspace: 'staff', key: 'b/1' }];
  const { revision } = (await send(cluster.http, '/v1/query', { query: 'SELECT COUNT(*) FROM staff' })).body;
  for (const query of statements) {
    if (/^(SELECT|EXPLAIN)/.test(query)) await ask(query, '/v1/query', { query });
    if (query.startsWith('EXPLAIN')) continue;
    const { transaction } = await ask(`BEGIN; ${query}`, `/v1/query?revision=${revision}`, {
      query,
      transaction: { writes },
    });
    if (transaction?.reads !== undefined) checks.push({ reads: transaction.reads });
  }
  return { seen, checks };
}

it.each(IS_FULL_SCALE ? [1, 2, 3] : [1])(
  'hidden rows change no status, body, count or charge: seed %i',
  async (seed) => {
    const random = new Prng(seed);
    // The first range always has hidden rows between visible ones.
    const granted = ['a/', 'c/', ...PREFIXES.slice(3).filter(() => below(random, 3) > 0)];
    const hidden = PREFIXES.filter((prefix) => !granted.includes(prefix));
    const grants = granted.map((prefix) => ({ role: 'write', keyspace: 'staff', prefix }));
    const limits = { requestsPerSecond: 1e9 };
    const { body } = await send(cluster.http, '/v1/api-keys', { tenant: `t${seed}`, grants, limits });
    const http = new Http(cluster.gatewayUrl, body.key);
    await using _ = { [Symbol.asyncDispose]: () => http.close() };
    await db.query('DELETE FROM staff WHERE TRUE');
    await writeRows(random, granted, 5, 10);

    const statements = [
      ...generateStatements(random, randomPick(random, hidden)),
      ...listKeyStatements('b/'),
    ];
    const paths = [
      '?settings&sizes=true',
      '/indexes',
      '/schema',
      '/keys?prefix=',
      '/keys?prefix=a/',
      '/keys?prefix=c/&count_only=true',
      '/keys/b%2F0',
    ].map((rest) => `/v1/keyspaces/staff${rest}`);
    const before = await observe(http, statements, paths);
    // With few hidden entries, a range steps over them. With many, it computes the visible ones from their rows.
    for (const [prefixes, count] of [
      [hidden, 8],
      [['b/'], 400],
    ] as const) {
      await writeRows(random, prefixes, count, 20);
      expect((await observe(http, statements, paths)).seen).toEqual(before.seen);
    }

    const write = { op: 'delete', keyspace: 'staff', key: 'a/absent' };
    const commit = async (checks: readonly object[]): Promise<unknown> =>
      // oxlint-disable-next-line unicorn/no-thenable -- a member of the request
      (await send(http, '/v1/transactions', { checks, then: [write] })).body;
    expect(await commit(before.checks)).toMatchObject({ succeeded: true });
    const { checks } = await observe(http, ['SELECT COUNT(*) FROM staff WHERE pay > 1'], []);
    await db.query(`INSERT INTO staff (_key, pay) VALUES ('c/phantom', 19)`);
    expect(await commit(checks)).toMatchObject({ code: 'HF_PRECONDITION_FAILED' });
  },
);
