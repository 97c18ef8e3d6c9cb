import { until } from '@holdfast/launcher';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { Http, parseBody } from '../../framework/http.ts';

const HEADERS = { 'content-type': 'application/json' };

let cluster: InProcessCluster;
/** With a token that may write `acme/` and nothing else. */
let acme: Http;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  await writeRows('acme/', 30);
  await writeRows('beta/', 30);
  await createIndex('by-pay', ['pay']);
  await createIndex('by-team', ['team', 'pay']);
  const grants = [{ role: 'write', keyspace: 'default', prefix: 'acme/' }];
  const body = JSON.stringify({ name: 'query', tenant: 'acme', grants });
  const made = await cluster.http.request('POST', '/v1/api-keys', { headers: HEADERS, body });
  acme = new Http(cluster.gatewayUrl, (parseBody(made) as { readonly key: string }).key);
});
afterAll(async () => {
  await acme.close();
  await cluster[Symbol.asyncDispose]();
});

async function writeRows(prefix: string, count: number): Promise<void> {
  const operations = Array.from({ length: count }, (_, i) => ({
    op: 'put',
    keyspace: 'default',
    key: `${prefix}${i}`,
    value: { team: `t${i % 3}`, pay: 1000 + (i % 10), owner: prefix, tags: [`g${i % 4}`] },
  }));
  const answer = await cluster.http.request('POST', '/v1/batch', {
    headers: HEADERS,
    body: JSON.stringify({ operations }),
  });
  expect(answer.status).toBe(200);
}

async function createIndex(name: string, fields: readonly string[]): Promise<void> {
  const path = `/v1/keyspaces/default/indexes/${name}`;
  await cluster.http.request('PUT', path, { headers: HEADERS, body: JSON.stringify({ fields }) });
  await until(`the index ${name}`, WAIT_MS_MAX, async () => {
    const index = parseBody(await cluster.http.request('GET', `${path}?settings`));
    return (index as { readonly state: string }).state === 'ready';
  });
}

async function query(http: Http, text: string, more: object = {}): Promise<Record<string, unknown>> {
  const body = JSON.stringify({ query: text, ...more });
  return parseBody(await http.request('POST', '/v1/query', { headers: HEADERS, body })) as Record<
    string,
    unknown
  >;
}

const STATEMENTS = [
  'SELECT _key, owner, pay FROM default ORDER BY _key',
  'SELECT owner, pay FROM default WHERE pay = 1003 ORDER BY _key',
  'SELECT _key FROM default ORDER BY pay DESC, _key LIMIT 5',
  'SELECT _key, pay FROM default ORDER BY pay LIMIT 3 OFFSET 2',
  "SELECT _key FROM default WHERE _key >= 'b'",
  'SELECT COUNT(*) AS n, MAX(pay) AS most, COUNT(DISTINCT owner) AS owners FROM default',
  "SELECT COUNT(*) AS n FROM default WHERE team = 't1' OR pay > 1007",
  'SELECT owner, COUNT(*) AS n, SUM(pay) AS pay FROM default GROUP BY owner HAVING COUNT(*) > 0',
  'SELECT DISTINCT owner FROM default',
  "SELECT _key FROM default WHERE 'g1' IN tags ORDER BY _key",
  'SELECT _key FROM default WHERE pay = (SELECT MAX(pay) FROM default)',
  'SELECT a._key, b.owner FROM default a JOIN default b ON b.pay = a.pay',
  "SELECT b.owner FROM default a LEFT JOIN default b ON b._key = 'a' || CAST(a.pay - 1000 AS TEXT)",
];
const EXPLAINED = STATEMENTS.flatMap((text) => [`EXPLAIN ${text}`, `EXPLAIN ANALYZE ${text}`]);

/** Without what differs from run to run: revisions, times, and cursors, which hold revisions. */
function comparable(answer: Record<string, unknown>): string {
  return JSON.stringify(answer).replaceAll(/"(revision|ms)":[^,}]+/g, '"$1":0');
}

it('a token for a prefix sees nothing else, whatever others write', async () => {
  const before = new Map<string, string>();
  for (const text of [...STATEMENTS, ...EXPLAINED]) before.set(text, comparable(await query(acme, text)));
  expect(JSON.parse(before.get(STATEMENTS[0]) ?? '')).toMatchObject({ count: 30 });
  expect(before.get(STATEMENTS[5])).toContain('[{"n":30,"most":1009,"owners":1}]');
  expect(before.get(`EXPLAIN ${STATEMENTS[1]}`)).toContain('by-pay');
  await writeRows('beta/', 400);
  await writeRows('a', 50);
  // Statistics of the nodes are taken anew when an index comes.
  await createIndex('by-owner', ['owner', 'team', 'pay']);
  for (const [text, answer] of before) {
    expect(answer, text).not.toContain('beta');
    expect(answer, text).not.toContain('estimatedRows');
    expect(comparable(await query(acme, text)), text).toBe(answer);
  }
});

it('EXPLAIN ANALYZE shows skipped versions only to a caller that may read the whole keyspace', async () => {
  const text = 'EXPLAIN ANALYZE SELECT _key FROM default ORDER BY pay';
  expect(JSON.stringify(await query(cluster.http, text))).toMatch(/"skipped":\d/);
  const own = JSON.stringify(await query(acme, text));
  expect(own).toContain('"actual"');
  expect(own).not.toContain('skipped');
});

it('a cursor names no row of others', async () => {
  let cursor: string | undefined;
  let rows = 0;
  do {
    const page = await query(acme, 'SELECT _key FROM default WHERE pay > 0 ORDER BY pay', {
      limit: 7,
      cursor,
    });
    rows += (page['rows'] as readonly unknown[]).length;
    cursor = page['cursor'] as string | undefined;
    // It is encrypted, so not even the names of its members appear.
    expect(Buffer.from(cursor ?? '', 'base64url').toString('latin1')).not.toMatch(/beta\/|revision/);
  } while (cursor !== undefined);
  expect(rows).toBe(30);
});

it('a token for a prefix changes nothing else', async () => {
  const count = async (condition: string): Promise<unknown> =>
    (await query(cluster.http, `SELECT COUNT(*) AS n FROM default WHERE ${condition}`))['rows'];
  const others = await count("_key NOT LIKE 'acme/%'");
  const plan = await query(acme, 'EXPLAIN DELETE FROM default WHERE TRUE');
  expect(JSON.stringify(plan)).not.toContain('estimatedRows');
  expect(await query(acme, 'UPDATE default SET seen = TRUE WHERE pay > 0')).toMatchObject({
    changes: { changed: 30, failed: 0 },
  });
  expect(await count('seen')).toEqual([{ n: 30 }]);
  expect(await query(acme, "DELETE FROM default WHERE owner = 'beta/'")).toMatchObject({
    changes: { changed: 0 },
  });
  expect(await query(acme, 'DELETE FROM default WHERE TRUE')).toMatchObject({ changes: { changed: 30 } });
  expect(await count('TRUE')).toEqual(others);
});

it('a token that may only read changes nothing', async () => {
  const grants = [{ role: 'read', keyspace: 'default', prefix: 'beta/' }];
  const body = JSON.stringify({ name: 'reader', tenant: 'beta', grants });
  const made = await cluster.http.request('POST', '/v1/api-keys', { headers: HEADERS, body });
  const reader = new Http(cluster.gatewayUrl, (parseBody(made) as { readonly key: string }).key);
  try {
    const all = "SELECT COUNT(*) AS n FROM default WHERE _key LIKE 'beta/%'";
    const { rows } = await query(cluster.http, all);
    expect(await query(reader, 'SELECT COUNT(*) AS n FROM default')).toMatchObject({ rows });
    expect(await query(reader, 'DELETE FROM default WHERE TRUE')).toMatchObject({ code: 'HF_FORBIDDEN' });
    expect(await query(reader, 'SELECT _key FROM other')).toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
    await cluster.http.request('POST', '/v1/keyspaces', { headers: HEADERS, body: '{"name": "hidden"}' });
    for (const text of [
      'SELECT (SELECT COUNT(*) FROM hidden)',
      'SELECT h._key FROM default d JOIN hidden h ON h._key = d._key',
    ]) {
      expect(await query(cluster.http, text)).toHaveProperty('rows');
      expect(await query(reader, text)).toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
    }
    expect(await query(reader, 'SELECT 1 AS n')).toMatchObject({ rows: [{ n: 1 }], revision: 0 });
  } finally {
    await reader.close();
  }
});

it('only administrators of a keyspace create and drop its indexes by statements', async () => {
  const statements = ['CREATE INDEX by_sql ON default (LOWER(owner))', 'DROP INDEX by_sql ON default'];
  for (const [role, results] of [
    ['write', [{ code: 'HF_FORBIDDEN' }, { code: 'HF_FORBIDDEN' }]],
    ['admin', [{ rows: [{ name: 'by_sql' }] }, { rows: [{ name: 'by_sql', state: 'dropping' }] }]],
  ] as const) {
    const body = JSON.stringify({ name: role, tenant: 'acme', grants: [{ role, keyspace: 'default' }] });
    const made = await cluster.http.request('POST', '/v1/api-keys', { headers: HEADERS, body });
    const http = new Http(cluster.gatewayUrl, (parseBody(made) as { readonly key: string }).key);
    try {
      for (const [i, text] of statements.entries()) expect(await query(http, text)).toMatchObject(results[i]);
      expect(await query(http, 'DROP INDEX IF EXISTS x ON other')).toMatchObject({
        code: 'HF_KEYSPACE_NOT_FOUND',
      });
    } finally {
      await http.close();
    }
  }
});

it('validates the reads of a transaction among the rows of its token only', async () => {
  const read = async (text: string): Promise<string> => {
    const { transaction } = await query(acme, text, { transaction: {} });
    return (transaction as { readonly reads: string }).reads;
  };
  const commit = async (http: Http, ...checks: readonly object[]): Promise<unknown> => {
    const body = JSON.stringify({ checks, else: [] });
    return parseBody(await http.request('POST', '/v1/transactions', { headers: HEADERS, body }));
  };
  const put = (key: string): Promise<unknown> => cluster.http.put(key, '{"pay":7}', HEADERS);
  const other = await read('SELECT _key FROM default WHERE pay = 8');
  const reads = await read('SELECT _key FROM default WHERE pay = 7');
  await put('beta/phantom');
  expect(await commit(acme, { reads: other }, { reads })).toMatchObject({ succeeded: true });
  await put('acme/phantom');
  expect(await commit(acme, { reads: other }, { reads })).toMatchObject({
    succeeded: false,
    failed_check: 1,
  });
  for (const [http, check] of [
    [cluster.http, { reads }],
    [acme, { reads: reads.slice(0, -4) }],
    [acme, { reads, key: 'acme/0' }],
  ] as const)
    expect(await commit(http, check)).toMatchObject({ code: 'HF_BAD_REQUEST' });
  const writes = ['acme/own', 'beta/own'].map((key) => ({ op: 'put', key, value: { pay: 8 } }));
  expect(
    await query(acme, 'SELECT _key FROM default WHERE pay = 8', { transaction: { writes } }),
  ).toMatchObject({
    rows: [{ _key: 'acme/own' }],
  });
});
