/** Migrations in a gateway. `libs/features/migrate` tests the runs themselves, and `tests/long/jobs` the killed processes. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AuditPage } from '@holdfast/audit';
import type { GatewayClient, MigrationEvent } from '@holdfast/client';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { listMigrations, migrate, resolveMigrations } from '@holdfast/migrate/node';
import { startTestCluster } from '@holdfast/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createApiKey } from '../../framework/api-keys.ts';
import { command } from '../../framework/command.ts';
import { type LaunchedCluster, sharedProcess } from '../../framework/launched-cluster.ts';
import { connectToGateway } from '../../framework/patient-client.ts';

const ROWS = 1200;

let cluster: LaunchedCluster;
let db: GatewayClient;
beforeAll(async () => {
  cluster = await sharedProcess();
  db = await cluster.connect('http://');
});
afterAll(() => db.close());

/** A keyspace of counters, and one for the records with the suffix `_records`. @returns a migration that increments them */
async function fill(name: string, rows = ROWS): Promise<Readonly<Record<string, string>>> {
  for (const one of [name, `${name}_records`]) await db.keyspaces.create(one);
  await db.keyspace(name).setMany(Array.from({ length: rows }, (_, i) => [`k${i}`, { n: 0 }] as const));
  return {
    'records-keyspace.txt': `${name}_records`,
    '1_add.sql': `UPDATE ${name} SET n = n + 1 WHERE n IS NOT NULL`,
  };
}

const countChanged = async (name: string): Promise<unknown> =>
  (await db.query(`SELECT COUNT(*) AS c FROM ${name} WHERE n = 1`))[0]['c'];

async function findAudited(query: string): Promise<AuditPage['records']> {
  return (await cluster.call<AuditPage>(cluster.gatewayUrl, 'GET', `/v1/audit?${query}`)).records;
}

it('applies files for a plain HTTP client, and lists their history', async () => {
  const path = '/v1/keyspaces/mig_plain_records/migrations';
  const call = (method: string, suffix = '', body?: object) =>
    cluster.call(cluster.gatewayUrl, method, path + suffix, body);
  const files = [
    { name: '1.sql', text: "CREATE KEYSPACE mig_plain; INSERT INTO mig_plain (_key) VALUES ('a')" },
  ];
  expect(await call('POST', '/status', { files })).toEqual({
    migrations: [{ version: 1, file: '1.sql', state: 'pending' }],
  });
  expect(await call('GET')).toEqual({ migrations: [] });
  for (const applied of [1, 0]) expect(await call('POST', '', { files })).toEqual({ applied });
  expect(await call('GET')).toMatchObject({
    migrations: [{ state: 'applied', changed: 1, applied_at: expect.any(String) as string }],
  });
});

it('runs each statement with the rights of the caller, and records it in its name', async () => {
  const files = { ...(await fill('mig_rights', 2)), '2_index.sql': '\nCREATE INDEX n ON mig_rights (n)' };
  const [writer, admin] = await Promise.all(
    ['write', 'admin'].map((role) => createApiKey(cluster, { role, keyspace: 'mig_rights*' })),
  );
  await using asWriter = await connectToGateway(cluster.gatewayUrl, { token: writer.key });
  await expect(migrate(asWriter, { ...files, 'records-keyspace.txt': 'migrations' })).rejects.toMatchObject({
    code: 'HF_KEYSPACE_NOT_FOUND',
  });
  await expect(migrate(asWriter, files)).rejects.toMatchObject({
    code: 'HF_FORBIDDEN',
    detail: expect.stringMatching(/^2_index.sql:2: /) as string,
  });
  await expect(
    migrate(asWriter, { ...files, '2_index.sql': 'DELETE FROM "default" WHERE TRUE' }),
  ).rejects.toMatchObject({
    code: 'HF_KEYSPACE_NOT_FOUND',
  });
  await using asAdmin = await connectToGateway(cluster.gatewayUrl, { token: admin.key });
  expect(await migrate(asAdmin, files)).toBe(1);
  const listActions = async ({ id }: typeof writer) =>
    (await findAudited(`actor=${id}`)).map((one) => `${one.action} ${one.resource}`);
  expect(await listActions(writer)).toContain('migration.apply 1');
  expect(await listActions(admin)).toEqual(expect.arrayContaining(['index.create n', 'migration.apply 2']));
});

async function connectWith(...grants: readonly string[]): Promise<GatewayClient> {
  const { out } = await command(
    ['api-key', 'create', '--tenant', 'migrator', ...grants.flatMap((one) => ['--grant', one])],
    {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    },
  );
  return connectToGateway(cluster.gatewayUrl, { token: out.trim() });
}

it('counts the run of a token for a prefix only for that prefix', async () => {
  const files = await fill('mig_prefix', 3);
  await db.keyspaces.create('mig_prefix_own');
  await using first = await connectWith('write:mig_prefix:k0', 'write:mig_prefix_records');
  await using second = await connectWith(
    'write:mig_prefix:k1',
    'write:mig_prefix_records',
    'write:mig_prefix_own',
  );
  expect([await migrate(first, files), await migrate(first, files)]).toEqual([1, 0]);
  const own = { ...files, 'records-keyspace.txt': 'mig_prefix_own' };
  for (const run of [() => migrate(db, files), () => migrate(db, own), () => migrate(second, files)])
    await expect(run()).rejects.toThrow('in doubt: 1_add.sql');
  expect([await migrate(second, own), await migrate(first, files)]).toEqual([1, 0]);
  expect(await countChanged('mig_prefix')).toBe(2);
});

type Row = { applied_at?: string; statements: object[] };
const withProgress = (row: Row, progress: object): Row => ({
  ...row,
  applied_at: undefined,
  statements: [
    { ...row.statements[0], state: 'begun', progress: { changed: 0, scanned: 0, total: 0, ...progress } },
  ],
});
const PINNED = Buffer.from('{"nowMs":0,"times":[]}').toString('base64url');

it.for<[string, (applied: Row) => Row]>([
  ['applied', (row) => row],
  ['time', (row) => withProgress(row, { next: '', pinned: PINNED })],
  ['key', (row) => withProgress(row, { next: 'azE' })],
])('is not steered by a caller who can write only the records: %s', async ([kind, forge]) => {
  const name = `mig_forged_${kind}`;
  const files = await fill(name, 2);
  const records = db.keyspace<Row>(`${name}_records`);
  await using forger = await connectWith(`write:${records.name}`, `read:${name}`);
  await expect(resolveMigrations(forger, files, { applied: [1] })).rejects.toMatchObject({
    code: 'HF_FORBIDDEN',
  });
  // A real record, from a run before the keyspaces were created again.
  await migrate(db, files);
  const { value: applied } = (await records.get('migration/1'))!;
  await forger.keyspace(records.name).delete('migration/1');
  await expect(migrate(db, files)).rejects.toThrow('in doubt');
  for (const one of [name, records.name]) await db.keyspaces.delete(one);
  await fill(name, 2);
  await db.keyspace(records.name).set('migration/1', forge(applied));
  await expect(migrate(db, files)).rejects.toThrow('in doubt');
  await resolveMigrations(db, files, { pending: [1] });
  await db.keyspace(records.name).set('migration/1', forge(applied));
  await expect(migrate(db, files)).rejects.toThrow('in doubt');
  expect(await countChanged(name)).toBe(0);
});

it.each(['', '"a"', '# Records\na'])(
  'refuses %j as the name of the keyspace of the records',
  async (text) => {
    const files = { 'records-keyspace.txt': text, '1.sql': 'CREATE KEYSPACE a' };
    await expect(listMigrations(db, files)).rejects.toThrow('records-keyspace.txt must contain only');
  },
);

it('lets concurrent callers share one run', async () => {
  const keyspace = 'mig_shared_records';
  const files = await fill('mig_shared');
  // Both wait for this lock, so that both have begun before either runs.
  const lock = await db.lock('migrate', { keyspace });
  await expect(migrate(db, files, { waitMs: 0 })).rejects.toMatchObject({ code: 'HF_LOCK_BUSY' });
  const events: MigrationEvent[] = [];
  const onEvent = (event: MigrationEvent): void => void (events.push(event) === 2 && void lock.release());
  expect(await Promise.all([1, 2].map(() => migrate(db, files, { onEvent })))).toEqual([1, 1]);
  const applied = { migration: { file: '1_add.sql', changed: ROWS } };
  expect(events.filter(({ kind }) => kind === 'applied')).toMatchObject([applied, applied]);
  expect(events.find(({ kind }) => kind === 'progress')).toMatchObject({ migration: { state: 'partial' } });
  expect(await countChanged('mig_shared')).toBe(ROWS);
});

it('ends a request when its caller leaves, or its key is revoked', FULL_SCALE_ONLY, async () => {
  const keyspace = 'mig_ended_records';
  const files = await fill('mig_ended', 2);
  await using lock = await db.lock('migrate', { keyspace });
  const abort = new AbortController();
  await expect(
    migrate(db, files, { signal: abort.signal, onEvent: () => abort.abort() }),
  ).rejects.toMatchObject({
    code: 'HF_CANCELLED',
  });
  const { id, key } = await createApiKey(cluster, { role: 'write', keyspace: 'mig_ended*' });
  await using revoked = await connectToGateway(cluster.gatewayUrl, { token: key });
  const onEvent = (): void => void db.access.revokeKey(id);
  await expect(migrate(revoked, files, { onEvent })).rejects.toMatchObject({
    code: 'HF_UNAUTHENTICATED',
  });
  await lock.release();
  // Neither of the ended requests has taken the lock, and applied the file.
  expect(await migrate(db, files)).toBe(1);
  expect(await findAudited(`action=migration.apply&actor=${id}`)).toEqual([]);
});

it('the command reads a directory, waits for a request, and resolves a doubt', async () => {
  const folder = mkdtempSync(join(cluster.directory, 'migrations-'));
  mkdirSync(join(folder, 'schemas'));
  for (const [name, text] of Object.entries({
    '1_create.sql':
      "CREATE KEYSPACE IF NOT EXISTS mig_cli; ALTER KEYSPACE mig_cli SET SCHEMA FROM './schemas/a.json'",
    '2_fill.sql': "INSERT INTO mig_cli (_key, n) VALUES ('a', 1)",
    '3_clear.sql': '-- holdfast:on-request\nDELETE FROM mig_cli WHERE TRUE',
    'schemas/a.json': '{"required": ["n"]}',
    'records-keyspace.txt': 'mig_cli_records\n',
    '.4.sql.swp': '',
  }))
    writeFileSync(join(folder, name), text);
  const holdfast = (line: string) =>
    command([...line.split(' '), folder], {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    });
  const applied = '1_create.sql applied\n2_fill.sql applied, 1 row changed\n';
  expect(await holdfast('migrate')).toMatchObject({
    code: 0,
    out: `${applied}3_clear.sql waits for --on-request\n`,
  });
  await db.keyspaces.delete('mig_cli');
  await db.keyspaces.create('mig_cli');
  expect((await holdfast('migrate')).err).toContain('in doubt: 1_create.sql, 2_fill.sql, 3_clear.sql');
  expect((await holdfast('migrate --dry-run')).out).toMatch(/3_clear.sql +in doubt \(mig_cli\), on request/);
  expect(await holdfast('migrate resolve --pending 1-3')).toMatchObject({ code: 0 });
  expect((await holdfast('migrate --on-request')).out).toBe(`${applied}3_clear.sql applied, 1 row changed\n`);
  expect(await findAudited('action=migration.resolve&keyspace=mig_cli_records')).toMatchObject([
    { details: { pending: [1, 2, 3] } },
  ]);
});

it.each(['its client', 'its gateway'])(
  'migrates the test cluster through %s',
  FULL_SCALE_ONLY,
  async (way) => {
    await using test = await startTestCluster({ nodes: 1 });
    await using client =
      way === 'its client' ? test.connect() : await connectToGateway(await test.listen(), { token: 'any' });
    const files = {
      '1.sql': `CREATE KEYSPACE t; CREATE UNIQUE INDEX n ON t (n); INSERT INTO t (_key, n) VALUES ('a', 1);
      ALTER KEYSPACE t SET SCHEMA '{"properties": {"at": {"type": "string", "format": "date"}}}'`,
      '2.sql': 'CREATE KEYSPACE u; DROP KEYSPACE u; DROP INDEX n ON t',
    };
    expect(await migrate(client, files)).toBe(2);
    expect(await listMigrations(client, files)).toMatchObject([
      { state: 'applied', changed: 1 },
      { state: 'applied' },
    ]);
  },
);
