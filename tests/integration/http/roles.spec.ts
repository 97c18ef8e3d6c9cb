import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { createApiKey } from '../../framework/api-keys.ts';
import { type LaunchedCluster, ROOT, sharedProcess } from '../../framework/launched-cluster.ts';

/** The callers with their grants, in ascending order. */
const GRANTS = {
  outsider: { role: 'write', keyspace: 'roles', prefix: 'other/' },
  read: { role: 'read', keyspace: 'roles*' },
  write: { role: 'write', keyspace: 'roles*' },
  admin: { role: 'admin', keyspace: 'roles*' },
  'writer of all': { role: 'write', keyspace: '*' },
  root: { role: 'admin', keyspace: '*' },
};
type Caller = keyof typeof GRANTS;
const CALLERS = Object.keys(GRANTS) as Caller[];

const receipt = { receipt: 'r' };
const files = [{ name: '1.sql', text: "DELETE FROM roles_data WHERE _key = 'y'" }];
const steps = (op: string): object[] => [{ op, keyspace: 'roles', key: 'x' }];

/** The requests by the least caller that may send them, with their bodies. `~` is the path of the keyspace, and `/admin` the admin app. */
const REQUESTS: Readonly<Record<Caller, Readonly<Record<string, object | null>>>> = {
  outsider: {
    'GET /healthz': null,
    'GET /readyz': null,
    'GET /metrics': null,
    'GET /v1/usage': null,
    'POST /v1/dynamodb-credentials': {},
    'GET /v1/dynamodb-credentials': null,
    'DELETE /v1/dynamodb-credentials/x': null,
    'GET /v1/keyspaces': null,
    'GET /v1/operations/x': null,
    'GET /v1/leases/1': null,
    'GET ~': null,
  },
  read: {
    'GET ~/keys/x': null,
    'HEAD ~/keys/x': null,
    'GET ~/keys?prefix=x': null,
    'GET ~/watch?prefix=x': null,
    'GET ~/indexes': null,
    'GET ~/indexes/x': null,
    'GET ~/schema': null,
    'GET ~/schema/violations': null,
    'GET ~/migrations': null,
    'POST ~/migrations/status': { files },
    'POST ~/migrations/comparison': { files: [], keyspaces: [{ name: 'roles' }] },
    'GET ~/replicas': null,
    'GET ~/feeds': null,
    'GET ~/feeds/x': null,
    'GET ~/locks/x': null,
    'GET ~/elections/x': null,
    'GET ~/queues': null,
    'GET ~/queues/x': null,
    'GET ~/queues/x:messages?state=dead': null,
    'GET ~/schedules': null,
    'GET ~/schedules/x': null,
    'GET ~/rate-limits/x?limit=1&period_ms=1000': null,
    'POST /v1/batch': { operations: steps('get') },
    'POST /v1/pipeline': { requests: [{ method: 'GET', target: '/v1/keyspaces/roles/keys/x' }] },
    'POST /v1/transactions': { then: steps('get') },
    'POST /v1/tokens': { grants: [{ role: 'read', keyspace: 'roles' }] },
  },
  write: {
    'PUT ~/keys/x': {},
    'POST ~/keys': { x: {} },
    'PATCH ~/keys/x': {},
    'DELETE ~/keys/x': null,
    'POST ~/keys/x:increment': null,
    'POST ~/keys/x:change': { add: ['a'] },
    'DELETE ~/keys?prefix=x': null,
    'POST /v1/batch': { operations: steps('delete') },
    'POST /v1/pipeline': { requests: [{ method: 'DELETE', target: '/v1/keyspaces/roles/keys/x' }] },
    'POST /v1/transactions': { then: steps('delete') },
    'POST /v1/query': { query: "INSERT INTO roles (_key, n) VALUES ('x', 1)" },
    'POST /v1/statements': { statements: [{ query: "INSERT INTO roles (_key, n) VALUES ('x', 1)" }] },
    'POST /v1/tokens': { grants: [{ role: 'write', keyspace: 'roles' }] },
    'POST /v1/leases': { ttl_ms: 60_000 },
    'POST /v1/leases/1:renew': null,
    'DELETE /v1/leases/1': null,
    'POST ~/locks/x:acquire': {},
    'POST ~/locks/x:renew': { token: 1 },
    'POST ~/locks/x:release': { token: 1 },
    'POST ~/elections/x:campaign': {},
    'POST ~/elections/x:renew': { token: 1 },
    'POST ~/elections/x:resign': { token: 1 },
    'POST ~/queues/x:enqueue': { messages: [{ body: 1 }] },
    'POST ~/queues/x:receive': {},
    'POST ~/queues/x:extend': { ...receipt, visibility_ms: 1000 },
    'POST ~/queues/x:acknowledge': receipt,
    'POST ~/queues/x:retry': receipt,
    'POST ~/queues/x:redrive': {},
    'POST ~/queues/x:discard': {},
    'POST ~/queues/x:cancel': { id: '1-0' },
    'POST ~/queues/x:reschedule': { id: '1-0', delay_ms: 1 },
    'POST ~/queues/x:replace': { body: 1, deduplication_id: 'd' },
    'POST ~/queues/x:purge': null,
    'DELETE ~/queues/x': null,
    'PUT ~/schedules/x': { cron: '@yearly', queue: 'x' },
    'POST ~/schedules/x:pause': null,
    'POST ~/schedules/x:resume': null,
    'POST ~/schedules/x:run': null,
    'DELETE ~/schedules/x': null,
    'POST ~/rate-limits/x:take': { limit: 1, period_ms: 1000 },
    'DELETE ~/rate-limits/x': null,
    'POST ~/migrations': { files },
    'POST ~/migrations/resolution': { files, applied: [1] },
  },
  admin: {
    'PUT ~/feeds/x': { queue: 'x' },
    'POST ~/feeds/x:restart': {},
    'DELETE ~/feeds/x': null,
    'POST /v1/query': { query: 'CREATE INDEX y ON roles (m)' },
    'POST ~/migrations': { files: [...files, { name: '2.sql', text: 'CREATE INDEX z ON roles_data (z)' }] },
    'PUT ~/indexes/x': { fields: ['n'] },
    'POST ~/indexes/x:verify': null,
    'POST ~/indexes/x:rebuild': null,
    'DELETE ~/indexes/x?confirm=x': null,
    'PUT ~/schema': { type: 'object' },
    'POST ~/schema/validation': null,
    'DELETE ~/schema?confirm=roles': null,
    'POST ~/repair': null,
    'PATCH ~': { value_bytes_max: 1000 },
  },
  'writer of all': {
    'GET /v1/cluster': null,
    'GET /v1/cluster/gateway': null,
    'GET /v1/cluster/ranges': null,
    'GET /v1/cluster/ranges/1': null,
    'GET /admin/v1/nodes': null,
  },
  root: {
    'GET /v1/usage?tenant=other': null,
    'GET /admin/v1/backups': null,
    'POST /admin/v1/backups': {},
    'PUT /admin/v1/schedules/x': { cron: '0 0 1 1 *', kind: 'backup' },
    'DELETE /admin/v1/schedules/x': null,
    'PUT ~/webhooks/x': { url: 'http://127.0.0.1:1' },
    'GET ~/webhooks': null,
    'GET ~/webhooks/x': null,
    'POST ~/webhooks/x:rotate': {},
    'DELETE ~/webhooks/x': null,
    'POST /v1/keyspaces': { name: 'other' },
    'POST /v1/secrets/rewrap': null,
    'POST /v1/api-keys/resume': null,
    'POST /v1/api-keys': { tenant: 'acme', grants: [] },
    'GET /v1/api-keys': null,
    'GET /v1/api-keys/0123456789abcdef': null,
    'POST /v1/api-keys/0123456789abcdef/rotations': {},
    'DELETE /v1/api-keys/0123456789abcdef': null,
    'GET /v1/audit': null,
    'GET /v1/audit/settings': null,
    'PATCH /v1/audit/settings': { data_access: { roles: 'off' } },
    'GET /v1/slow-queries': null,
    'POST /v1/cluster/changes': { remove: [9] },
    'DELETE /v1/cluster/changes': null,
    'POST /v1/cluster/reset': null,
    'POST /v1/cluster/ranges/splits': { keyspace: 'missing' },
    'POST /v1/cluster/ranges/merges': { keyspace: 'missing' },
    'POST /v1/cluster/ranges/999/moves': { nodes: [1] },
  },
};

const CASES = [
  ...CALLERS.flatMap((least) =>
    Object.entries(REQUESTS[least]).map(([line, body]) => ({ line, least, body })),
  ),
  // Last, because the others need the keyspace.
  { line: 'DELETE ~?confirm=roles', least: 'admin', body: null } as const,
].map((one) => ({ ...one, line: one.line.replace('~', '/v1/keyspaces/roles') }));

const { paths } = JSON.parse(readFileSync(join(ROOT, 'docs', 'openapi.json'), 'utf8')) as {
  readonly paths: Readonly<
    Record<string, Record<string, { readonly parameters?: readonly { readonly name?: string }[] }>>
  >;
};
const OPERATIONS = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, { parameters = [] }]) => ({
    pattern: new RegExp(`^${method.toUpperCase()} ${path.replaceAll(/\{\w+\}/g, String.raw`\w+`)}(\\?|$)`),
    hasKey: parameters.some(({ name }) => name === 'Idempotency-Key'),
  })),
);

let cluster: LaunchedCluster;
const tokens = new Map<Caller, string>();
beforeAll(async () => {
  cluster = await sharedProcess();
  for (const name of ['roles', 'roles_data'])
    await cluster.call(cluster.gatewayUrl, 'POST', '/v1/keyspaces', { name });
  await cluster.call(cluster.gatewayUrl, 'PUT', '/v1/keyspaces/roles/keys/x', {});
  for (const caller of CALLERS) tokens.set(caller, (await createApiKey(cluster, GRANTS[caller])).key);
});

async function isRefused(caller: Caller, line: string, body: object | null, headers = {}): Promise<boolean> {
  const [method, path] = line.split(' ');
  const type = /^PATCH .*\/keys\//.test(line) ? 'application/merge-patch+json' : 'application/json';
  const response = await fetch(
    path.startsWith('/admin') ? path.replace('/admin', cluster.adminUrl) : cluster.gatewayUrl + path,
    {
      method,
      headers: {
        authorization: `Bearer ${tokens.get(caller)}`,
        ...(body && { 'content-type': type }),
        ...headers,
      },
      ...(body && { body: JSON.stringify(body) }),
    },
  );
  // These report a refusal for each operation or row.
  if (/\/(batch|pipeline|transactions|query|statements)$/.test(path))
    return /HF_FORBIDDEN|HF_KEY_NOT_FOUND/.test(await response.text());
  await response.body?.cancel();
  // A key or a schedule of jobs that the caller may not read appears to be missing.
  const exists = /^(GET|HEAD) .*\/keys\/|^DELETE \/admin/.test(line);
  return response.status === 403 || (exists && response.status === 404);
}

it.each(CASES)('$line needs the rights of $least', async ({ line, least, body }) => {
  // A lease has no name, so a writer of any prefix may use one.
  const lower = CALLERS.slice(line.includes('/v1/leases') ? 1 : 0, CALLERS.indexOf(least));
  for (const caller of lower) expect(await isRefused(caller, line, body), caller).toBe(true);
  const isRecorded = OPERATIONS.some(({ pattern, hasKey }) => hasKey && pattern.test(line));
  const headers = isRecorded ? { 'idempotency-key': randomUUID() } : {};
  expect(await isRefused(least, line, body, headers), least).toBe(false);
  // All callers have one tenant, so a route that read the record first would replay it, or report a mismatch.
  // A writer of any prefix may run a statement, whose rows then fail.
  for (const caller of isRecorded ? lower.slice(/\/v1\/(query|statements)/.test(line) ? 1 : 0) : [])
    expect(await isRefused(caller, line, body, headers), `${caller}, with a used key`).toBe(true);
});

it('has a case for every operation of the OpenAPI document', () => {
  expect(OPERATIONS.filter(({ pattern }) => !CASES.some(({ line }) => pattern.test(line)))).toEqual([]);
  expect(OPERATIONS.filter(({ hasKey }) => hasKey).length).toBeGreaterThan(30);
});
