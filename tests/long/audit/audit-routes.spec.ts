import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, json } from 'node:stream/consumers';
import type { AuditPage, AuditRecord } from '@holdfast/audit';
import { writeSnapshotRead } from '@holdfast/deno-kv';
import { freePorts } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { command, startCommand } from '../../framework/command.ts';

/** Is part of every key, value and literal that the tests send. */
const MARKER = 'c0nfidential';
const POLL = { timeout: WAIT_MS_MAX };

let cluster: LaunchedCluster;
let adminUrl: string;
let folder: string;
/** Every token that the tests have seen. */
const secrets: string[] = [];
let requests = 0;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-audit-'));
  cluster = await LaunchedCluster.start();
  ({ adminUrl } = cluster);
  secrets.push(cluster.rootKey);
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

interface Sent {
  /** Of the request. */
  readonly id: string;
  readonly status: number;
  readonly body: {
    readonly id: string;
    readonly key: string;
    readonly token: string;
    readonly secret: string;
  } & Record<string, unknown>;
}

interface SendOptions {
  readonly token?: string;
  readonly url?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

async function send(line: string, body?: unknown, options: SendOptions = {}): Promise<Sent> {
  const { token = cluster.rootKey, url = cluster.gatewayUrl, headers } = options;
  const [method, path] = line.split(' ');
  const id = `${++requests}:${method}:${path.split(/[/?]/).slice(1, 3).join('/')}`;
  const response = await fetch(url + path, {
    method,
    headers: {
      'x-request-id': id,
      'holdfast-deadline-ms': String(WAIT_MS_MAX),
      ...(token !== '' && { authorization: `Bearer ${token}` }),
      ...(body !== undefined && { 'content-type': 'application/json' }),
      ...headers,
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  return {
    id,
    status: response.status,
    body: (text.startsWith('{') ? JSON.parse(text) : {}) as Sent['body'],
  };
}

const sendAdmin = (line: string, body?: unknown): Promise<Sent> => send(line, body, { url: adminUrl });

async function sendHttp2(line: string, token: string, body?: Uint8Array): Promise<{ readonly id: string }> {
  const [method, path] = line.split(' ');
  const id = `${++requests}:${method}:${path.split(/[/?]/).slice(1, 3).join('/')}`;
  const session = connectHttp2(cluster.gatewayUrl);
  const stream = session.request(
    { ':method': method, ':path': path, authorization: `Bearer ${token}`, 'x-request-id': id },
    { endStream: body === undefined },
  );
  if (body !== undefined) stream.end(body);
  await buffer(stream);
  session.close();
  return { id };
}

async function find(query: string): Promise<readonly AuditRecord[]> {
  const { body } = await whenPossible(() => send(`GET /v1/audit?limit=1000&${query}`));
  return (body as unknown as AuditPage).records;
}

const recordsOf = ({ id }: { readonly id: string }): Promise<readonly AuditRecord[]> =>
  find(`request_id=${id}`);

async function createKey(grants: readonly object[], more = {}): Promise<Sent['body']> {
  const { body } = await send('POST /v1/api-keys', { tenant: 'acme', grants, ...more });
  secrets.push(body.key);
  // From its second request on, a key is cached, and takes the fast path.
  await send('GET /v1/usage', undefined, { token: body.key });
  return body;
}

/** Repeats a request while the cluster is busy with the previous change. */
async function whenPossible(request: () => Promise<Sent>): Promise<Sent> {
  let sent = await request();
  if (sent.status >= 300)
    await expect.poll(async () => (sent = await request()).status, POLL).toBeLessThan(300);
  return sent;
}

const holdfast = (...args: readonly string[]) =>
  command(args, { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey });
const parseLines = <T = AuditRecord>(text: string): T[] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as T);
/** The Deno KV request for the key with one text part. */
function denoRead(part: string): Uint8Array {
  const start = Buffer.from(`\x02${part}\0`);
  return writeSnapshotRead([{ start, end: Buffer.concat([start, Buffer.of(0)]), limit: 1, reverse: false }]);
}

/** Operations other than GET and HEAD that change neither configuration nor rights, by the reason. */
const NOT_ADMINISTRATIVE: Readonly<Record<string, string>> = {
  'accesses data, which is audited per keyspace':
    'putKey putKeys patchKey deleteKey incrementKey changeSet deleteKeys executeBatch executePipeline executeTransaction executeStatements acquireLock renewLock releaseLock ' +
    'campaign renewLeadership resign enqueueMessages receiveMessages extendMessage acknowledgeMessage retryMessage redriveMessages ' +
    'discardMessages cancelMessage rescheduleMessage replaceMessage purgeQueue deleteQueue takeRateLimit resetRateLimit',
  'changes a record only after a recovery, whose test checks its audit record': 'resumeApiKeys',
  'changes records only during a rotation, whose test checks their audit records': 'rewrapSecrets',
  'exists only in test servers, and has a test of its own': 'resetCluster',
  'leases belong to the data of applications': 'grantLease revokeLease renewLease',
  'compares replicas, entries, rows or files':
    'repairKeyspace verifyIndex validateSchema getMigrationStatus compareDeclaration',
};

let keyId = '';
let jobId = '';
const INDEXES = '/v1/keyspaces/walk/indexes';
const WEBHOOK = '/v1/keyspaces/walk/webhooks/a';
const MIGRATIONS = [1, 2].map((i) => ({
  name: `${i}_${MARKER}.sql`,
  text: `DELETE FROM walk WHERE b = '${MARKER}'`,
}));
const BOUND = { keyspace: 'walk', key: MARKER };

/** Each administrative operation in a possible order, with the action of its record and a request that succeeds. */
const ADMINISTRATIVE: readonly (readonly [
  operation: string,
  action: string,
  request: () => Promise<Sent>,
])[] = [
  ['createKeyspace', 'keyspace.create', () => send('POST /v1/keyspaces', { name: 'walk' })],
  ['updateKeyspace', 'keyspace.update', () => send('PATCH /v1/keyspaces/walk', { default_ttl_ms: 60_000 })],
  [
    'createIndex',
    'index.create',
    () => send(`PUT ${INDEXES}/a`, { fields: ['a'], where: `b = '${MARKER}'` }),
  ],
  ['setSchema', 'schema.set', () => send('PUT /v1/keyspaces/walk/schema', { not: { const: MARKER } })],
  ['createKeyspace', 'keyspace.create', () => send('POST /v1/keyspaces', { name: 'walk_records' })],
  [
    'applyMigrations',
    'migration.apply',
    () => send('POST /v1/keyspaces/walk_records/migrations', { files: MIGRATIONS, to: 1 }),
  ],
  [
    'resolveMigrations',
    'migration.resolve',
    () => send('POST /v1/keyspaces/walk_records/migrations/resolution', { files: MIGRATIONS, applied: [2] }),
  ],
  ['deleteSchema', 'schema.delete', () => send('DELETE /v1/keyspaces/walk/schema?confirm=walk')],
  ['rebuildIndex', 'index.rebuild', () => send(`POST ${INDEXES}/a:rebuild`)],
  ['deleteIndex', 'index.delete', () => send(`DELETE ${INDEXES}/a?confirm=a`)],
  [
    'query',
    'index.create',
    () => send('POST /v1/query', { query: `CREATE INDEX b ON walk (a) WHERE b = '${MARKER}'` }),
  ],
  ['query', 'index.delete', () => send('POST /v1/query', { query: 'DROP INDEX b ON walk' })],
  [
    'createApiKey',
    'api_key.create',
    async () => {
      const sent = await send('POST /v1/api-keys', { tenant: 'acme', grants: [] });
      keyId = sent.body.id;
      secrets.push(sent.body.key);
      return sent;
    },
  ],
  [
    'setWebhook',
    'webhook.set',
    async () => {
      const sent = await send(`PUT ${WEBHOOK}`, { url: `https://hooks.invalid/${MARKER}?${MARKER}` });
      secrets.push(sent.body.secret);
      return sent;
    },
  ],
  [
    'rotateWebhookSecret',
    'webhook.set',
    async () => {
      const sent = await send(`POST ${WEBHOOK}:rotate`);
      secrets.push(sent.body.secret);
      return sent;
    },
  ],
  ['deleteWebhook', 'webhook.delete', () => send(`DELETE ${WEBHOOK}`)],
  [
    'putQueueSchedule',
    'schedule.set',
    () => send('PUT /v1/keyspaces/walk/schedules/a', { cron: '@yearly', queue: 'ticks', body: MARKER }),
  ],
  ['pauseQueueSchedule', 'schedule.pause', () => send('POST /v1/keyspaces/walk/schedules/a:pause')],
  ['resumeQueueSchedule', 'schedule.resume', () => send('POST /v1/keyspaces/walk/schedules/a:resume')],
  ['runQueueSchedule', 'schedule.run', () => send('POST /v1/keyspaces/walk/schedules/a:run')],
  ['deleteQueueSchedule', 'schedule.delete', () => send('DELETE /v1/keyspaces/walk/schedules/a')],
  [
    'putFeed',
    'feed.set',
    () => send('PUT /v1/keyspaces/walk/feeds/a', { queue: 'a', prefix: MARKER, where: `b = '${MARKER}'` }),
  ],
  [
    'restartFeed',
    'feed.restart',
    async () => {
      await using db = await cluster.connect();
      for (const feed of await db.feedRecovery.list({}, {})) await db.feedRecovery.fail(feed, {});
      return await send('POST /v1/keyspaces/walk/feeds/a:restart', {});
    },
  ],
  ['deleteFeed', 'feed.delete', () => send('DELETE /v1/keyspaces/walk/feeds/a')],
  [
    'rotateApiKey',
    'api_key.rotate',
    async () => {
      const sent = await send(`POST /v1/api-keys/${keyId}/rotations`, {});
      secrets.push(sent.body.key);
      return sent;
    },
  ],
  ['revokeApiKey', 'api_key.revoke', () => send(`DELETE /v1/api-keys/${keyId}`)],
  [
    'createToken',
    'token.create',
    async () => {
      const sent = await send('POST /v1/tokens', {
        grants: [{ role: 'read', keyspace: 'walk', prefix: MARKER }],
      });
      secrets.push(sent.body.token);
      return sent;
    },
  ],
  [
    'issueDynamoDbCredential',
    'dynamodb_credential.create',
    async () => {
      const sent = await send('POST /v1/dynamodb-credentials', { name: 'issued' });
      secrets.push(String(sent.body['secret_access_key']));
      return sent;
    },
  ],
  [
    'revokeDynamoDbCredential',
    'dynamodb_credential.revoke',
    async () => {
      const { body } = await send('POST /v1/dynamodb-credentials', { name: 'revoked' });
      return send(`DELETE /v1/dynamodb-credentials/${String(body['access_key_id'])}`);
    },
  ],
  ['updateAuditSettings', 'audit.configure', () => send('PATCH /v1/audit/settings', { retention_days: 30 })],
  ['splitRange', 'range.split', () => send('POST /v1/cluster/ranges/splits', BOUND)],
  ['mergeRange', 'range.merge', () => send('POST /v1/cluster/ranges/merges', BOUND)],
  [
    'startJob',
    'job.create',
    async () => {
      const parameters = { keyspace: 'walk', index: 'c', fields: ['a'], where: `b = '${MARKER}'` };
      const sent = await sendAdmin('POST /v1/jobs', {
        kind: 'index-build',
        parameters,
        due_at: new Date(Date.now() + 3_600_000),
      });
      jobId = sent.body.id;
      return sent;
    },
  ],
  ['cancelJob', 'job.cancel', () => sendAdmin(`POST /v1/jobs/${jobId}:cancel`)],
  ['retryJob', 'job.retry', () => sendAdmin(`POST /v1/jobs/${jobId}:retry`)],
  [
    'putSchedule',
    'schedule.set',
    () => sendAdmin('PUT /v1/schedules/s', { kind: 'purge', every_seconds: 86_400 }),
  ],
  ['deleteSchedule', 'schedule.delete', () => sendAdmin('DELETE /v1/schedules/s')],
  ['startBackup', 'job.create', () => sendAdmin('POST /v1/backups', {})],
  [
    'changeCluster',
    'members.update',
    () => send('POST /v1/cluster/changes', { add: [{ id: 9, address: '127.0.0.1:1' }] }),
  ],
  ['cancelClusterChange', 'members.update', () => send('DELETE /v1/cluster/changes')],
  // A range can move only if there are more nodes than replicas.
  ['changeCluster', 'members.update', () => send('POST /v1/cluster/changes', { replicas: 1 })],
  ['moveRange', 'range.move', () => send('POST /v1/cluster/ranges/2/moves', { nodes: [2] })],
  ['deleteKeyspace', 'keyspace.delete', () => send('DELETE /v1/keyspaces/walk?confirm=walk')],
];

describe('denials', () => {
  it('names a revoked or expired key, on every path', async () => {
    const [revoked, expired] = [await createKey([]), await createKey([], { expiresInSeconds: 1 })];
    await send(`DELETE /v1/api-keys/${revoked.id}`);
    const token = revoked.key;
    for (const sent of [
      await send(`GET /v1/keyspaces/default/keys/${MARKER}`, undefined, { token }),
      await send('DELETE /v1/keyspaces/default', undefined, { token }),
      await sendHttp2('GET /v1/keyspaces', token),
      await sendHttp2('POST /kv/default/strong/x/snapshot_read', token, denoRead(MARKER)),
    ]) {
      expect(await recordsOf(sent)).toMatchObject([
        {
          action: 'auth.authenticate',
          outcome: 'denied',
          actor: { type: 'principal', id: revoked.id },
          address: '127.0.0.1',
          details: { reason: 'revoked' },
        },
      ]);
    }
    await expect
      .poll(async () => (await send('GET /v1/usage', undefined, { token: expired.key })).status, POLL)
      .toBe(401);
    expect((await find(`actor=${expired.id}`))[0]).toMatchObject({ details: { reason: 'expired' } });
  });

  it('does not take the id in a wrong token for its owner, and records no token from any part of a request', async () => {
    const { id, key } = await createKey([]);
    const forged = `hf_${id}_${'A'.repeat(43)}`;
    secrets.push(forged);
    expect(await recordsOf(await send('GET /v1/keyspaces', undefined, { token: forged }))).toMatchObject([
      { actor: { type: 'unauthenticated', id }, details: { reason: 'invalid' } },
    ]);
    const headers = { 'x-forwarded-for': `${key}, 192.0.2.1` };
    expect(
      await recordsOf(
        await send(`GET /v1/keyspaces/${key}/watch?access_token=${key}`, undefined, { token: '', headers }),
      ),
    ).toMatchObject([{ details: { reason: 'missing' }, keyspace: '(redacted)', forwarded_for: '192.0.2.1' }]);
    const generated = '0123456789abcdef'.repeat(4);
    secrets.push(generated);
    expect(
      await recordsOf(await send(`GET /v1/keyspaces/${generated}/keys/a`, undefined, { token: key })),
    ).toMatchObject([{ keyspace: '(redacted)' }]);
    for (const keyspace of [generated, key]) {
      const sent = await send('POST /v1/cluster/ranges/splits', { keyspace, key: 'a' });
      expect(await recordsOf(sent)).toContainEqual(
        expect.objectContaining({ action: 'request.fail', code: 'HF_KEYSPACE_NOT_FOUND' }),
      );
    }
    await send('GET /v1/keyspaces', undefined, {
      token: MARKER.repeat(2),
      headers: { 'x-request-id': MARKER.repeat(2) },
    });
    expect(await find('request_id=(redacted)')).toHaveLength(1);
  });

  it('records one denial for a statement whose rows are not writable', async () => {
    await send('POST /v1/keyspaces', { name: 'shared' });
    for (const key of ['a', 'b']) await send(`PUT /v1/keyspaces/shared/keys/${key}`, { n: 1 });
    const { key: token } = await createKey([
      { role: 'read', keyspace: 'shared' },
      { role: 'write', keyspace: 'shared', prefix: 'own/' },
    ]);
    const denial = { action: 'auth.authorize', outcome: 'denied', code: 'HF_FORBIDDEN', keyspace: 'shared' };
    for (const [body, records] of [
      [{ query: "INSERT INTO shared (_key, n) VALUES ('own/a', 1)" }, []],
      [{ query: "INSERT INTO shared (_key, n) VALUES ('c', 1)" }, [denial]],
      [{ query: 'UPDATE shared SET n = 2 WHERE TRUE' }, [denial]],
      [{ query: 'DELETE FROM shared WHERE TRUE', atomic: false }, [denial]],
    ] as const) {
      const sent = await send('POST /v1/query', body, { token });
      expect(await recordsOf(sent), body.query).toMatchObject(records);
    }
  });

  it('records a missing right on every path, also where the caller is told that nothing exists', async () => {
    const { id, key: token } = await createKey([{ role: 'read', keyspace: 'default', prefix: 'own/' }]);
    const path = `/v1/keyspaces/default/keys/${MARKER}`;
    const cases = [
      [await send(`GET ${path}`, undefined, { token }), 'HF_KEY_NOT_FOUND'],
      [await send(`PUT ${path}`, MARKER, { token }), 'HF_FORBIDDEN'],
      [await sendHttp2(`GET ${path}`, token), 'HF_KEY_NOT_FOUND'],
      [
        await sendHttp2('POST /kv/default/strong/x/snapshot_read', token, denoRead(MARKER)),
        'HF_KEY_NOT_FOUND',
      ],
      [
        await sendHttp2('POST /kv/hidden/strong/x/snapshot_read', token, denoRead(MARKER)),
        'HF_KEYSPACE_NOT_FOUND',
      ],
      [
        await send(
          'POST /v1/batch',
          { operations: [{ op: 'get', keyspace: 'hidden', key: MARKER }] },
          { token },
        ),
        'HF_KEYSPACE_NOT_FOUND',
      ],
      [
        await send('POST /v1/query', { query: `SELECT * FROM hidden WHERE a = '${MARKER}'` }, { token }),
        'HF_KEYSPACE_NOT_FOUND',
      ],
      [
        await send('POST /v1/query', { query: 'DELETE FROM hidden WHERE a = 1' }, { token }),
        'HF_KEYSPACE_NOT_FOUND',
      ],
      [await send('GET /v1/keyspaces/hidden/watch', undefined, { token }), 'HF_KEYSPACE_NOT_FOUND'],
      [await send('GET /v1/keyspaces/hidden/keys?prefix=', undefined, { token }), 'HF_KEYSPACE_NOT_FOUND'],
      [await send('GET /v1/keyspaces/hidden/locks/a', undefined, { token }), 'HF_KEYSPACE_NOT_FOUND'],
      [await send('GET /v1/keyspaces/hidden', undefined, { token }), 'HF_KEYSPACE_NOT_FOUND'],
      [await send('POST /v1/backups', {}, { token, url: adminUrl }), 'HF_FORBIDDEN'],
    ] as const;
    for (const [sent, code] of cases) {
      await expect
        .poll(() => recordsOf(sent), { ...POLL, message: sent.id })
        .toMatchObject([
          { action: 'auth.authorize', outcome: 'denied', code, actor: { id }, address: '127.0.0.1' },
        ]);
    }
    expect(
      await recordsOf(await send('GET /v1/keyspaces/default/keys/own%2Fabsent', undefined, { token })),
    ).toEqual([]);
  });

  it('lets only administrators of the cluster read the log and its settings', async () => {
    const { key: token } = await createKey([
      { role: 'write', keyspace: '*' },
      { role: 'admin', keyspace: 'default' },
    ]);
    expect((await send('GET /v1/audit', undefined, { token })).status).toBe(403);
    expect((await send('GET /v1/audit/settings', undefined, { token })).status).toBe(403);
    expect((await send('PATCH /v1/audit/settings', {}, { token })).status).toBe(403);
  });

  it('summarizes a flood, and writes the summary and the uses of keys when the gateway stops', async () => {
    const { id, key: token } = (await send('POST /v1/api-keys', { tenant: 'acme', grants: [] })).body;
    expect((await send(`GET /v1/api-keys/${id}`)).body).not.toHaveProperty('last_used_at');
    const [port] = await freePorts(1);
    const { child: gateway } = await cluster.addGateway({ HOLDFAST_LEAVE_MS: '0' }, port);
    onTestFinished(() => gateway.signal('SIGKILL'));
    for (let i = 0; i < 200; i++)
      await send('GET /v1/cluster', undefined, { token, url: `http://127.0.0.1:${port}` });
    gateway.signal('SIGTERM');
    await expect
      .poll(async () => (await find(`actor=${id}`)).reduce((sum, { count = 1 }) => sum + count, 0), POLL)
      .toBe(200);
    expect((await find(`actor=${id}`)).length).toBeLessThan(100);
    await expect
      .poll(async () => (await send(`GET /v1/api-keys/${id}`)).body, POLL)
      .toMatchObject({ created_by: 'root', last_used_at: expect.any(String) as string });
  });
});

it('records the accesses to the data of a keyspace at the level that is set', async () => {
  await send('POST /v1/keyspaces', { name: 'books' });
  const { key: token } = await createKey([{ role: 'write', keyspace: '*' }]);
  const path = `/v1/keyspaces/books/keys/${MARKER}`;
  const access = async (): Promise<string[]> => {
    const get = { op: 'get', keyspace: 'books', key: MARKER };
    const all = [
      await send(`PUT ${path}`, { a: MARKER }, { token }),
      await send(`GET ${path}`, undefined, { token }),
      await send('POST /v1/batch', { operations: [get, get, { ...get, keyspace: 'default' }] }, { token }),
      await send('POST /v1/query', { query: `SELECT * FROM books WHERE a = '${MARKER}'` }, { token }),
      await sendHttp2('POST /kv/books/strong/x/snapshot_read', token, denoRead(MARKER)),
      await send('GET /v1/keyspaces/books/queues/jobs', undefined, { token }),
    ];
    const found = await Promise.all(all.map(recordsOf));
    return found.map((records) => records.map(({ action, keyspace }) => `${action} ${keyspace}`).join());
  };
  expect(await access()).toEqual(['', '', '', '', '', '']);
  await holdfast('audit', 'settings', '--data-access', 'books=writes');
  expect(await access()).toEqual(['data.write books', '', '', '', '', '']);
  expect((await holdfast('audit', 'settings', '--data-access', 'books=all')).out).toContain('books=all');
  expect(await access()).toEqual(['data.write books', ...Array<string>(5).fill('data.read books')]);
  await holdfast('audit', 'settings', '--data-access', 'books=off');
  expect(await access()).toEqual(['', '', '', '', '', '']);
});

it('records a read for every write that returns stored data, and the keys of a lease', async () => {
  await send('POST /v1/keyspaces', { name: 'notes' });
  const { key: token } = await createKey([{ role: 'write', keyspace: '*' }]);
  const base = '/v1/keyspaces/notes';
  const { id: lease } = (await send('POST /v1/leases', { ttl_ms: 600_000 }, { token })).body;
  await send(`PUT ${base}/keys/leased`, {}, { token, headers: { 'holdfast-lease': lease } });
  await send(`PUT ${base}/keys/a`, { a: 1 }, { token });
  await send('PATCH /v1/audit/settings', { data_access: { notes: 'all' } });
  const both = ['data.read', 'data.write'];
  const patch = { op: 'merge', keyspace: 'notes', key: 'a', value: { a: 3 } };
  const cases: readonly (readonly [line: string, body: unknown, actions: readonly string[]])[] = [
    ['POST /v1/query', { query: 'UPDATE notes SET a = 2 WHERE a = 1 RETURNING *' }, both],
    ['POST /v1/statements', { statements: [{ query: 'UPDATE notes SET a = 1 WHERE a = 2' }] }, both],
    ['POST /v1/batch', { operations: [patch] }, ['data.write']],
    [`POST ${base}/keys`, { b: 1 }, ['data.write']],
    ['POST /v1/batch', { operations: [{ ...patch, return: 'old' }] }, both],
    // oxlint-disable-next-line unicorn/no-thenable -- The member of the HTTP API.
    ['POST /v1/transactions', { then: [{ ...patch, return: 'new' }] }, both],
    [`POST ${base}/keys/n:increment`, undefined, both],
    [`POST ${base}/queues/q:receive`, {}, both],
    [`GET /v1/leases/${lease}`, undefined, ['data.read']],
    [`DELETE /v1/leases/${lease}`, undefined, ['data.write']],
  ];
  for (const [line, body, actions] of cases) {
    const sent = await send(line, body, { token });
    expect.soft(sent.status, JSON.stringify(sent)).toBe(200);
    expect.soft((await recordsOf(sent)).map(({ action }) => action).toSorted(), line).toEqual(actions);
  }
  const staged = await send('GET /v1/keyspaces/holdfast-restore-notes/keys/a');
  expect(await recordsOf(staged)).toMatchObject([
    { action: 'data.read', keyspace: 'holdfast-restore-notes' },
  ]);
  await send('PATCH /v1/audit/settings', { data_access: { notes: 'off' } });
});

it('records the use of the lease of another tenant as a denial', async () => {
  const { id: lease } = (await send('POST /v1/leases', { ttl_ms: 600_000 })).body;
  const { key: token } = await createKey([{ role: 'write', keyspace: '*' }]);
  for (const sent of [
    await send(`GET /v1/leases/${lease}`, undefined, { token }),
    await send(`POST /v1/leases/${lease}:renew`, {}, { token }),
    await send(`DELETE /v1/leases/${lease}`, undefined, { token }),
    await send('PUT /v1/keyspaces/default/keys/a', {}, { token, headers: { 'holdfast-lease': lease } }),
  ]) {
    expect.soft(JSON.stringify(sent.body)).not.toMatch(/forbidden/i);
    expect
      .soft(await recordsOf(sent), sent.id)
      .toMatchObject([{ action: 'auth.authorize', code: 'HF_LEASE_NOT_FOUND' }]);
  }
  await send(`DELETE /v1/leases/${lease}`);
  expect(await recordsOf(await send(`GET /v1/leases/${lease}`, undefined, { token }))).toEqual([]);
});

describe('changes', () => {
  it('records a failed statement only if it is administrative', async () => {
    const run = async (query: string) => recordsOf(await send('POST /v1/query', { query }));
    expect(await run('DROP INDEX absent ON "default"')).toMatchObject([
      { action: 'request.fail', outcome: 'failed', keyspace: 'default' },
    ]);
    expect(await run('SELECT * FROM absent')).toEqual([]);
  });

  it('records a failed administrative request, and the address behind the console', async () => {
    await send('DELETE /v1/gateway/keyspaces/absent?confirm=absent', undefined, { url: cluster.adminUrl });
    expect(await find('action=request.fail&keyspace=absent')).toMatchObject([
      {
        outcome: 'failed',
        code: 'HF_KEYSPACE_NOT_FOUND',
        route: 'DELETE /v1/keyspaces/:name',
        forwarded_for: '127.0.0.1',
      },
    ]);
  });

  it('records the changes, backups and restores of a command that is connected to the nodes', async () => {
    const direct = async (...args: readonly string[]): Promise<void> => {
      const { code, err } = await command(args, {
        ...cluster.nodesEnvironment,
        USER: 'ada',
      });
      expect(code, err).toBe(0);
    };
    const place = mkdtempSync(join(folder, 'direct-'));
    await direct('keyspace', 'create', 'direct');
    await direct('backup', 'create', '--to', place);
    await direct('backup', 'restore', place, '--keyspace', 'direct', '--rollback');
    const records = (await find('')).filter(
      ({ actor }) => actor.type === 'client' && actor.id?.startsWith('ada@') === true,
    );
    expect(records.map(({ action }) => action)).toEqual(
      expect.arrayContaining(['keyspace.create', 'backup.create', 'backup.restore', 'keyspace.replace']),
    );
    expect(records.find(({ action }) => action === 'backup.restore')).toMatchObject({
      resource: expect.any(String) as string,
      details: { rollback: true, overwrite: false },
    });
    rmSync(place, { recursive: true });
  });

  it('classifies every operation of both API documents that is not a GET or a HEAD', async () => {
    const operations: string[] = [];
    for (const url of [cluster.gatewayUrl, adminUrl]) {
      const { body } = await send('GET /openapi.json', undefined, { url });
      for (const methods of Object.values(
        body['paths'] as Record<string, Record<string, { operationId: string }>>,
      ))
        for (const [method, { operationId }] of Object.entries(methods))
          if (method !== 'get' && method !== 'head') operations.push(operationId);
    }
    const classified = [
      ...Object.values(NOT_ADMINISTRATIVE).join(' ').split(' '),
      ...ADMINISTRATIVE.map(([operation]) => operation),
    ];
    expect(new Set(operations)).toEqual(new Set(classified));
  });

  it.each(ADMINISTRATIVE)('%s is recorded as %s', async (_operation, action, request) => {
    const sent = await whenPossible(request);
    expect((await recordsOf(sent))[0]).toMatchObject({
      action,
      outcome: /^range\.(split|merge)$/.test(action) ? 'requested' : 'applied',
      actor: { type: 'principal', id: 'root' },
      address: '127.0.0.1',
      route: expect.stringContaining(' /v1/') as string,
      process: expect.stringMatching(/^holdfast-(gateway|admin)/) as string,
    });
  });

  it('attributes the work of a job to its creator, and its end to the process', async () => {
    await send('POST /v1/keyspaces', { name: 'worked' });
    const parameters = { keyspace: 'worked', index: 'by-job', fields: ['a'] };
    // A job with any text as its name would copy that text into the log.
    const misnamed = { kind: 'index-build', parameters: { ...parameters, index: 'no name' } };
    expect((await sendAdmin('POST /v1/jobs', misnamed)).status).toBe(400);
    const { id } = (await whenPossible(() => sendAdmin('POST /v1/jobs', { kind: 'index-build', parameters })))
      .body;
    await expect
      .poll(() => find(`resource=${id}&action=job.end`), POLL)
      .toMatchObject([{ actor: { type: 'system' } }]);
    const [created] = await find('resource=by-job');
    expect(created).toMatchObject({ action: 'index.create', actor: { id: 'root' }, job: id });
    expect(created).not.toHaveProperty('request_id');
  });
});

describe('the whole log', () => {
  it('has no secret, key, value or literal, and no write that it cannot describe', async () => {
    const { out } = await holdfast('audit', 'export');
    for (const secret of [MARKER, ...secrets.map((token) => token.slice(-20))])
      expect(out).not.toContain(secret);
    expect(out).not.toMatch(/"digest"|"record\./);
    expect(parseLines(out).length).toBeGreaterThan(ADMINISTRATIVE.length);
  });

  it('is read in pages, in both directions and by time', async () => {
    const all = await find('action=keyspace');
    const paged: AuditRecord[] = [];
    for (let query = '', more = true; more;) {
      const page = (await send(`GET /v1/audit?action=keyspace&order=desc&limit=3${query}`))
        .body as unknown as AuditPage;
      paged.unshift(...page.records.toReversed());
      [query, more] = [`&cursor=${page.cursor}`, page.more];
    }
    expect(paged.slice(0, all.length)).toEqual(all);
    expect(await find(`action=keyspace&since=${all[1].time}&until=${all[2].time}`)).toEqual([all[1]]);
    expect(
      parseLines((await holdfast('audit', '--action', 'api_key.revoke', '-n', '1', '--json')).out),
    ).toMatchObject([{ resource: keyId }]);
  });

  it('is verified against a pinned head, in the cluster and as an export', async () => {
    const pin = (await holdfast('audit', 'head')).out.trim();
    expect(await holdfast('audit', 'verify', '--pin', pin)).toMatchObject({
      code: 0,
      out: expect.stringContaining('intact') as string,
    });
    expect((await holdfast('audit', 'verify', '--pin', `1:${'0'.repeat(64)}`)).code).toBe(1);
    const file = join(folder, 'audit.jsonl');
    const { out } = await holdfast('audit', 'export');
    writeFileSync(file, out);
    expect((await holdfast('audit', 'verify', '--file', file, '--pin', pin)).code).toBe(0);
    writeFileSync(file, out.replace('{', '{"actor":{"type":"principal","id":"framed"},'));
    expect(await holdfast('audit', 'verify', '--file', file)).toMatchObject({
      code: 1,
      err: expect.stringContaining('duplicate member') as string,
    });
    writeFileSync(file, out.replace('keyspace.delete', 'keyspace.update'));
    expect(await holdfast('audit', 'verify', '--file', file)).toMatchObject({
      code: 1,
      out: expect.stringContaining('does not match its hash') as string,
    });
  });

  it('is sent to an OTLP receiver, whose failure is reported', async () => {
    const received: unknown[] = [];
    const receiver = createServer((request, response) => {
      void json(request).then((body) => response.writeHead(received.push(body) === 1 ? 200 : 503).end('{}'));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void receiver.close());
    await once(receiver, 'listening');
    const endpoint = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/v1/logs`;
    const args = ['audit', 'export', '--action', 'audit.configure', '--otlp-endpoint', endpoint];
    expect((await holdfast(...args)).code).toBe(0);
    const logRecords = (await find('action=audit.configure')).map((record) => ({
      timeUnixNano: String(BigInt(Date.parse(record.time)) * 1_000_000n),
      body: { stringValue: JSON.stringify(record) },
    }));
    expect(received).toMatchObject([{ resourceLogs: [{ scopeLogs: [{ logRecords }] }] }]);
    expect((await holdfast(...args)).err).toContain('status 503');
  });

  it.each([
    [302, ''],
    [307, ''],
    [200, ''],
    [200, '<html></html>'],
    [200, '[]'],
    [200, '{"error":"bad token"}'],
  ])('is not taken as delivered after the response %i %s', async (status, body) => {
    const receiver = createServer(({ url }, response) => {
      response
        .writeHead(url === '/login' ? 200 : status, { location: '/login', 'content-type': 'text/html' })
        .end(url === '/login' ? '{}' : body);
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void receiver.close());
    await once(receiver, 'listening');
    const endpoint = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/v1/logs`;
    expect((await holdfast('audit', 'export', '--otlp-endpoint', endpoint)).err).toContain(
      'continue with --after 0',
    );
  });

  it('is not exported from a position behind its end', async () => {
    expect((await holdfast('audit', 'export', '--after', '99999999')).err).toContain('the log ends at');
  });

  it('is followed', async () => {
    const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
    const { process: follower } = startCommand(folder, ['audit', '--follow', '-n', '1'], environment);
    onTestFinished(() => void follower.kill('SIGKILL'));
    let out = '';
    follower.stdout?.on('data', (chunk: Buffer) => (out += chunk.toString()));
    await expect.poll(() => out, POLL).not.toBe('');
    await send('POST /v1/keyspaces', { name: 'followed' });
    await expect
      .poll(() => out, POLL)
      .toMatch(/keyspace\.create {2}applied {2}actor=root {2}resource=followed/);
  });
});
