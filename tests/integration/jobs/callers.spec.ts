/** Every job and every route of the admin app reaches data only as its caller (ADR 0145). */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAccess, SystemRecords } from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { freePorts } from '@holdfast/launcher';
import { readSettings, type Running } from '@holdfast/service';
import { createLogger } from '@holdfast/telemetry';
import { RequestMethod, type Type } from '@nestjs/common';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { RESOURCE_MODULES } from '../../../apps/admin/src/admin-module.ts';
import type { JobJson } from '../../../apps/admin/src/jobs/http/job-schema.ts';
import { settingsSchema } from '../../../apps/admin/src/settings.ts';
import { startAdmin } from '../../../apps/admin/src/start-admin.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const ROWS = 30;
const PATIENT = { timeout: 20_000 };
const EVERYTHING = { role: 'admin', keyspace: '*' };
const WRITER = { role: 'write', keyspace: 'vault' } as const;
const UPDATE = { query: 'UPDATE vault SET n = n + 1 WHERE TRUE', batch_size: 10 };
const log = createLogger({ app: 'admin', level: 'silent' });
const clock = new SystemClock();

let cluster: InProcessCluster;
let db: DirectClient;
let backups: string;
let adminUrl: string;

beforeAll(async () => {
  backups = mkdtempSync(join(tmpdir(), 'holdfast-callers-'));
  cluster = await InProcessCluster.start();
  db = cluster.newClient();
  for (const name of ['vault', 'copy']) await db.keyspaces.create(name);
  await Promise.all(Array.from({ length: ROWS }, (_, n) => db.keyspace('vault').set(`k${n}`, { n })));
  await db.schemas.set('vault', { type: 'object' });
  await send('PATCH /v1/audit/settings', cluster.rootKey, { data_access: { vault: 'all', copy: 'all' } });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(backups, { recursive: true });
});

/** Starts the app for one test. Stopping it stores its audit records and its usage. */
async function openAdmin(): Promise<Pick<Running, 'stop'>> {
  const [port] = await freePorts(1);
  adminUrl = `http://127.0.0.1:${port}`;
  const settings = readSettings(settingsSchema, {
    HOLDFAST_ROOT_KEY: cluster.rootKey,
    HOLDFAST_HTTP_PORT: String(port),
    HOLDFAST_BACKUP_TO: backups,
    HOLDFAST_JOB_CONCURRENCY: '1',
  });
  const admin = await startAdmin(settings, log, () => {
    const client = cluster.newClient();
    return {
      client,
      name: 'admin',
      clock,
      random: new Prng(1),
      metrics: [],
      tokens: () => [],
      close: () => client.close(),
    };
  });
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopped ??= admin.stop());
  onTestFinished(stop);
  return { stop };
}

/** @param line a method and a path, which begins with `/admin` for the admin app */
async function send<T = { readonly code?: string }>(
  line: string,
  token: string,
  body?: object,
  headers: object = {},
): Promise<T> {
  const [method, path] = line.split(' ');
  const response = await fetch(
    path.startsWith('/admin') ? path.replace('/admin', adminUrl) : cluster.gatewayUrl + path,
    {
      method,
      headers: {
        authorization: `Bearer ${token}`,
        ...(body && { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body && { body: JSON.stringify(body) }),
    },
  );
  return JSON.parse((await response.text()) || '{}') as T;
}

const createKey = (tenant: string, grant: object, limits = {}) =>
  send<{ id: string; key: string }>('POST /v1/api-keys', cluster.rootKey, {
    tenant,
    grants: [grant],
    limits,
  });
const start = (token: string, kind: string, parameters: object) =>
  send<JobJson>('POST /admin/v1/jobs', token, { kind, parameters });

function expectJob(job: JobJson) {
  expect(job).toHaveProperty('id');
  return expect.poll(() => send(`GET /admin/v1/jobs/${job.id}`, cluster.rootKey), PATIENT);
}

async function readAccesses(actor: string, job?: string): Promise<string[]> {
  const { records } = await send<{ records: { action: string; keyspace: string; job?: string }[] }>(
    `GET /v1/audit?actor=${actor}`,
    cluster.rootKey,
  );
  return records
    .filter((record) => record.action.startsWith('data.') && record.job === job)
    .map(({ action, keyspace }) => `${action.slice('data.'.length)} ${keyspace}`)
    .sort();
}

const readUsage = async (tenant: string) =>
  (await send<{ total: Record<string, number> }>(`GET /v1/usage?tenant=${tenant}`, cluster.rootKey)).total;

describe('every kind of job', () => {
  const index = { keyspace: 'vault', index: 'by-n' };
  const all = ['read copy', 'read vault'];
  /** Its parameters and its accesses to data. Later jobs use the results of earlier ones. */
  const KINDS: Readonly<Record<string, readonly [object, readonly string[]]>> = {
    statement: [{ query: 'INSERT INTO copy (_key, n) SELECT _key, n FROM vault' }, [...all, 'write copy']],
    'index-build': [{ ...index, fields: ['n'] }, []],
    'index-rebuild': [index, []],
    'index-verify': [index, ['read vault']],
    'schema-validate': [{ keyspace: 'vault' }, ['read vault']],
    backup: [{}, all],
    'backup-verify': [{}, []],
    'backup-drill': [{}, all],
    'backup-history': [{ keyspace: 'vault', key: 'k0' }, ['read vault']],
    restore: [{ keyspace: 'vault', to: 'copy', overwrite: true }, ['read vault', 'write copy']],
    'integrity-scan': [{ keyspace: 'vault' }, ['read vault']],
    compaction: [{ keyspace: 'vault' }, []],
    purge: [{}, []],
  };

  it('has a case', async () => {
    await openAdmin();
    const { kinds } = await send<{ kinds: { name: string }[] }>('GET /admin/v1/job-kinds', cluster.rootKey);
    expect(kinds.map(({ name }) => name).sort()).toEqual(Object.keys(KINDS).sort());
  });

  it.each(Object.entries(KINDS))(
    'is audited and counted for its owner: %s',
    async (kind, [parameters, accesses]) => {
      const admin = await openAdmin();
      const { id, key } = await createKey(kind, EVERYTHING);
      const job = await start(key, kind, parameters);
      await expectJob(job).toMatchObject({ state: 'done', owner: { id, tenant: kind } });
      await admin.stop();
      expect(await readAccesses(id, job.id)).toEqual(accesses);
      expect(await readUsage(kind)).toMatchObject({ requests: 1 });
    },
  );

  it('is refused to a stranger and to a temporary token, which leave no record', async () => {
    await openAdmin();
    const stranger = await createKey('stranger', { role: 'admin', keyspace: 'other*' });
    const { token } = await send<{ token: string }>('POST /v1/tokens', cluster.rootKey, {
      grants: [{ role: 'write', keyspace: '*' }],
    });
    for (const [kind, [parameters]] of Object.entries(KINDS)) {
      for (const credential of [stranger.key, token]) {
        const { code } = await send(
          'POST /admin/v1/jobs',
          credential,
          { kind, parameters },
          { 'idempotency-key': kind },
        );
        expect(['HF_FORBIDDEN', 'HF_KEYSPACE_NOT_FOUND'], kind).toContain(code);
      }
    }
    expect(await new SystemRecords(db).list('call/', undefined, 1)).toEqual([]);
  });
});

describe('a statement job', () => {
  it('is paced by the limits of its key, lets other tenants pass, and ends with the key', async () => {
    const admin = await openAdmin();
    const slow = await createKey('slow', WRITER, { requestsPerSecond: 0.1 });
    const job = await start(slow.key, 'statement', UPDATE);
    const afterOneBatch = { progress: { done: UPDATE.batch_size } };
    await expectJob(job).toMatchObject({ state: 'waiting', ...afterOneBatch });

    // It needs the same target, and the only slot.
    const fast = await createKey('fast', WRITER);
    await expectJob(await start(fast.key, 'statement', UPDATE)).toMatchObject({ result: { changed: ROWS } });

    await admin.stop();
    expect([await readUsage('slow'), await readUsage('fast')]).toMatchObject([
      { puts: UPDATE.batch_size },
      { puts: ROWS },
    ]);
    expect((await readUsage('fast'))['bytes_written']).toBeGreaterThan(ROWS * '{"n":0}'.length);
    await send(`DELETE /v1/api-keys/${slow.id}`, cluster.rootKey);
    await openAdmin();
    await expectJob(job).toMatchObject({
      state: 'cancelled',
      error: { code: 'HF_UNAUTHENTICATED' },
      ...afterOneBatch,
    });

    const retry = `POST /admin/v1/jobs/${job.id}:retry`;
    const { token } = await send<{ token: string }>('POST /v1/tokens', fast.key, { grants: [WRITER] });
    expect(await send(retry, token)).toMatchObject({ code: 'HF_FORBIDDEN' });
    await send(retry, fast.key);
    await expectJob(job).toMatchObject({ owner: { id: fast.id }, result: { changed: ROWS } });
  });

  it('is audited although it commits nothing, because its error can disclose a row', async () => {
    const admin = await openAdmin();
    const { id, key } = await createKey('failing', WRITER);
    const job = await start(key, 'statement', { query: "INSERT INTO vault (_key, n) VALUES ('k0', 0)" });
    await expectJob(job).toMatchObject({ state: 'failed' });
    await admin.stop();
    expect(await readAccesses(id, job.id)).toEqual(['read vault', 'write vault']);
  });

  it('runs for a session until it signs out', async () => {
    await openAdmin();
    const access = createAccess(
      readSettings(settingsSchema, { HOLDFAST_ROOT_KEY: cluster.rootKey }),
      db,
      clock,
      log,
    );
    onTestFinished(() => access.close());
    const { token } = await access.management.tokens.openSession(
      'ada',
      [{ ...WRITER, prefix: '' }],
      3_600_000,
    );
    await expectJob(await start(token, 'statement', UPDATE)).toMatchObject({
      state: 'done',
      owner: { id: 'oidc:ada' },
    });
    const later = await send<JobJson>('POST /admin/v1/jobs', token, {
      kind: 'statement',
      parameters: UPDATE,
      due_at: '2099-01-01T00:00:00Z',
    });
    await send('DELETE /admin/auth/session', token);
    // Any change makes the process check at once.
    await start(cluster.rootKey, 'purge', {});
    await expectJob(later).toMatchObject({ state: 'cancelled', attempts: 0 });
  });

  it('does not reach a later keyspace of the same name', async () => {
    await openAdmin();
    await db.keyspaces.create('reused');
    const job = await send<JobJson>('POST /admin/v1/jobs', cluster.rootKey, {
      kind: 'statement',
      parameters: { query: 'DELETE FROM reused WHERE TRUE' },
      due_at: '2099-01-01T00:00:00Z',
    });
    await db.keyspaces.delete('reused');
    await db.keyspaces.create('reused');
    await db.keyspace('reused').set('k', {});
    await send(`POST /admin/v1/jobs/${job.id}:retry`, cluster.rootKey);
    await expectJob(job).toMatchObject({ state: 'failed', error: { code: 'HF_KEYSPACE_NOT_FOUND' } });
    expect(await db.keyspace('reused').count()).toBe(1);
  });
});

describe('every route', () => {
  const LISTINGS = ['GET v1/dashboard/coordination', 'GET v1/dashboard/queues'];
  /** The other routes, by the reason why they have no case here. */
  const OTHERS = {
    'Their data is that of jobs.': [
      'POST v1/jobs',
      'GET v1/jobs',
      'GET v1/jobs/:id',
      'POST v1/jobs/:id',
      'GET v1/job-kinds',
      'GET v1/backups',
      'POST v1/backups',
      'GET v1/schedules',
      'PUT v1/schedules/:name',
      'DELETE v1/schedules/:name',
    ],
    'A gateway serves them, with the token of the caller.': [
      'ALL v1/gateway/*',
      'GET v1/dashboard/slow-queries',
    ],
    'It needs samples of keys, which `web-console.spec.ts` has.': ['GET v1/dashboard/heatmap'],
    'It names objects only to their readers, as `cli/health.spec.ts` shows.': ['GET v1/health'],
    'They read no rows.': [
      'GET ',
      'GET assets/:name',
      'GET v1/nodes',
      'GET v1/dashboard/caller',
      'GET v1/dashboard/keyspaces',
      'GET v1/dashboard/stream',
      'GET auth/methods',
      'GET auth/authorization-request',
      'POST auth/session',
      'DELETE auth/session',
      'GET healthz',
      'GET readyz',
      'GET metrics',
    ],
  };

  it('is known to this test', () => {
    const controllers = RESOURCE_MODULES.flatMap(
      (module) => Reflect.getMetadata('controllers', module) as Type[],
    );
    const routes = controllers.flatMap((controller) =>
      Object.values(Object.getOwnPropertyDescriptors(controller.prototype)).flatMap(({ value }) => {
        const handler = value as object;
        const method = Reflect.getMetadata('method', handler) as RequestMethod | undefined;
        const path = [controller, handler]
          .flatMap((target) => String(Reflect.getMetadata('path', target)).split('/'))
          .filter(Boolean);
        return method === undefined ? [] : `${RequestMethod[method]} ${path.join('/')}`;
      }),
    );
    expect(routes.sort()).toEqual([...LISTINGS, ...Object.values(OTHERS).flat()].sort());
  });

  it.each(['locks', 'elections', 'queues'])('that lists %s is checked, audited and counted', async (kind) => {
    const admin = await openAdmin();
    const { id, key } = await createKey(kind, WRITER);
    const list = (keyspace: string) =>
      send(`GET /admin/v1/dashboard/coordination?kind=${kind}&keyspace=${keyspace}`, key);
    expect([await list('vault'), await list('copy')]).toMatchObject([
      { items: [] },
      { code: 'HF_KEYSPACE_NOT_FOUND' },
    ]);
    await admin.stop();
    expect(await readAccesses(id)).toEqual(['read vault']);
    expect(await readUsage(kind)).toMatchObject({ scans: 1 });
  });

  it('that lists the locks of all keyspaces has only those of readable ones, page by page', async () => {
    const admin = await openAdmin();
    const names = Array.from({ length: 30 }, (_, i) => `all/${10 + i}`);
    const locks = ['copy', 'vault'].flatMap((keyspace) => names.map((name) => ({ keyspace, name })));
    await Promise.all(locks.map((lock) => db.coordination.acquire({ ...lock, ttlMs: 600_000 })));
    const list = (key: string, after = '') =>
      send<{ items: object[]; next?: string }>(
        `GET /admin/v1/dashboard/coordination?kind=locks&prefix=all&after=${after}`,
        key,
      );
    const first = await list(cluster.rootKey);
    expect(first.next).toBe('vault/all/29');
    expect([...first.items, ...(await list(cluster.rootKey, first.next)).items]).toMatchObject(locks);
    const { id, key } = await createKey('all-locks', WRITER);
    expect((await list(key)).items).toMatchObject(locks.slice(30));
    await admin.stop();
    expect(await readAccesses(id)).toEqual(['read vault']);
  });

  it('that lists all queues has only those of readable keyspaces, and is audited', async () => {
    const admin = await openAdmin();
    for (const keyspace of ['vault', 'copy'])
      await db.coordination.enqueue({ keyspace, name: 'listed' }, [{ body: '1' }]);
    const { id, key } = await send<{ id: string; key: string }>('POST /v1/api-keys', cluster.rootKey, {
      tenant: 'all-queues',
      grants: [{ role: 'monitor', keyspace: '*' }, WRITER, { role: 'read', keyspace: 'copy', prefix: 'k' }],
    });
    // The queues are measured while a page is open.
    const headers = { authorization: `Bearer ${key}` };
    const page = await fetch(`${adminUrl}/v1/dashboard/stream?last=60000`, { headers });
    await expect
      .poll(() => send('GET /admin/v1/dashboard/queues?prefix=list', key), PATIENT)
      .toMatchObject({
        queues: [{ keyspace: 'vault', name: 'listed', ready: 1 }],
        total: 1,
        isComplete: true,
      });
    await page.body?.cancel();
    await admin.stop();
    expect(new Set(await readAccesses(id))).toEqual(new Set(['read vault']));
  });
});

it('hides the record of a call from a temporary token of the same key', async () => {
  const { key } = await createKey('parent', WRITER);
  const { token } = await send<{ token: string }>('POST /v1/tokens', key, {
    grants: [{ ...WRITER, prefix: 'other' }],
  });
  const purge = (credential: string) =>
    send('POST /v1/keyspaces/vault/queues/q:purge', credential, {}, { 'idempotency-key': 'purge' });
  await purge(key);
  expect(await send('GET /v1/operations/purge', key)).toMatchObject({ outcome: 'applied' });
  expect([await purge(token), await send('GET /v1/operations/purge', token)]).toMatchObject([
    { code: 'HF_FORBIDDEN' },
    { code: 'HF_NOT_FOUND' },
  ]);
});

it('does not replay a statement to a token that may read less of its source', async () => {
  const grants = [
    { role: 'write', keyspace: 'copy' },
    { ...WRITER, prefix: 'other' },
  ];
  const { token } = await send<{ token: string }>('POST /v1/tokens', cluster.rootKey, { grants });
  const query = "INSERT INTO copy (_key, n) SELECT 'count', COUNT(*) FROM vault RETURNING n";
  const insert = (credential: string) =>
    send('POST /v1/query', credential, { query }, { 'idempotency-key': 'insert' });
  expect([await insert(cluster.rootKey), await insert(token)]).toMatchObject([
    { rows: [{ n: ROWS }] },
    { code: 'HF_IDEMPOTENCY_MISMATCH' },
  ]);
});
