import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createApiKey } from '../../framework/api-keys.ts';
import { command } from '../../framework/command.ts';
import { type LaunchedCluster, sharedProcess } from '../../framework/launched-cluster.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-generated-'));
const directory = join(folder, 'migrations');
let cluster: LaunchedCluster;
let modules = 0;
beforeAll(async () => {
  cluster = await sharedProcess();
});
afterAll(() => rmSync(folder, { recursive: true }));

const holdfast = (args: readonly string[], token = cluster.rootKey) =>
  command(args, { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: token });

/** Returns `migrate new` and `migrate check` for a keyspace with these required fields. */
function declare(fields: readonly string[], more = {}) {
  const properties = Object.fromEntries(fields.map((name) => [name, { type: 'string' }]));
  const indexes = { by_mail: { fields: ['LOWER(mail)'], where: "mail<>''" } };
  const users = {
    schema: { type: 'object', properties, required: fields },
    indexes,
    settings: { keyBytesMax: 99 },
    ...more,
  };
  const file = join(folder, `keyspaces-${++modules}.mjs`);
  writeFileSync(file, `export const keyspaces = ${JSON.stringify({ users })};`);
  return (name: string, args: readonly string[] = [], token?: string) =>
    holdfast(['migrate', name, directory, '--declaration', file, ...args], token);
}

it('writes the first migration, and nothing more while it is pending or applied', async () => {
  const run = declare(['mail', 'nick']);
  expect(await run('check')).toMatchObject({
    code: 1,
    out: expect.stringContaining('keyspace users') as string,
  });
  expect(await run('new')).toMatchObject({ code: 0 });
  expect(await run('new')).toMatchObject({
    code: 1,
    out: 'The migration 0001_create_users.sql is not applied.\n',
  });
  expect(await holdfast(['migrate', directory])).toMatchObject({ code: 0 });
  expect(await run('new')).toMatchObject({ code: 0, out: 'nothing differs\n' });
  expect(await run('check')).toMatchObject({ code: 0 });
  expect(readdirSync(directory)).toEqual(['0001_create_users.sql', '0001_users.json']);
});

it('needs read on each keyspace to check, and admin to count its rows', async () => {
  const run = declare(['mail']);
  const grants = ['migrations', 'users'].map((keyspace) => ({ role: 'read', keyspace }));
  const [outsider, reader] = await Promise.all([
    createApiKey(cluster, grants[0]),
    createApiKey(cluster, ...grants),
  ]);
  expect((await run('check', [], outsider.key)).err).toContain('HF_KEYSPACE_NOT_FOUND');
  expect((await run('check', [], reader.key)).out).toBe('The declaration differs in the schema of users.\n');
  expect((await run('new', [], reader.key)).err).toContain('HF_FORBIDDEN');
});

it.each([
  { index: {} },
  { settings: { ttl: 1 } },
  { schema: { typo: 1 } },
  { indexes: { i: { fields: ['$.a'] } } },
  { indexes: { i: { fields: ['mail'], unique: true, global: true } } },
])('refuses a keyspace with %j', async (more) => {
  expect((await declare(['mail', 'nick'], more)('new')).err).toMatch(
    /HF_(BAD_REQUEST|SCHEMA_INVALID|INDEX_INVALID)/,
  );
});

it('reports a change by hand', async () => {
  await holdfast(['query', 'CREATE INDEX by_nick ON users (nick)']);
  expect(await declare(['mail', 'nick'])('check')).toMatchObject({
    code: 1,
    out: expect.stringContaining('index by_nick') as string,
  });
  await holdfast(['query', 'DROP INDEX by_nick ON users']);
});

it('counts the violating rows, and renames a field only on the word of the user', async () => {
  const rows = Array.from({ length: 250 }, (_, i) => `('${i}', 'm', 'n${i}')`);
  await holdfast(['query', `INSERT INTO users (_key, mail, nick) VALUES ${rows.join()}`]);
  const run = declare(['mail', 'handle']);
  expect(await run('new')).toMatchObject({
    code: 2,
    out: 'users: 250 of 250 rows violate the new schema\n',
    err: expect.stringContaining('--drop users.nick, or --rename users.nick=handle') as string,
  });
  expect(await run('new', ['--rename', 'users.nick=handle'])).toMatchObject({
    code: 0,
    err: expect.stringContaining('needs downtime') as string,
  });
  expect(await holdfast(['migrate', directory])).toMatchObject({
    code: 1,
    err: expect.stringContaining('0002_rename_in_users.sql, which only --on-request applies') as string,
  });
  expect(await run('check')).toMatchObject({ code: 1 });
  await holdfast(['migrate', directory, '--on-request']);
  expect(await run('check')).toMatchObject({ code: 0 });
  expect(JSON.parse((await holdfast(['get', '7', '-k', 'users'])).out)).toEqual({ mail: 'm', handle: 'n7' });
});

it('takes several decisions, but only one for each subject', async () => {
  const run = declare(['a', 'b'], { indexes: {} });
  const twice = ['--rename', 'users.mail=a', '--rename', 'users.mail=b'];
  expect((await run('new', twice)).err).toContain('two new names');
  const { err } = await run('new', ['--drop', 'users.mail', '--drop', 'users.handle']);
  expect(err).toMatch(/option:\n {2}--drop index:users.by_mail\n/);
});

it('leaves a gap that migrate refuses to run', async () => {
  expect((await declare(['mail', 'handle', 'owner'])('new')).err).toContain('holdfast:todo');
  expect((await holdfast(['migrate', directory])).err).toContain('Give users.owner a value');
});

it('removes a field with a token for a prefix, which cannot list feeds', async () => {
  await holdfast(['keyspace', 'create', 'own_records']);
  const { key } = await createApiKey(
    cluster,
    { role: 'write', keyspace: 'own_records' },
    { role: 'write', keyspace: 'users', prefix: '249' },
  );
  await holdfast(['query', "UPDATE users SET _value.own = 1 WHERE _key = '249'"]);
  const own = mkdtempSync(join(folder, 'own-'));
  writeFileSync(join(own, '1.sql'), 'UPDATE users REMOVE _value.own WHERE _value.own IS NOT MISSING');
  writeFileSync(join(own, 'records-keyspace.txt'), 'own_records\n');
  // Another history governs the keyspace, and continues to.
  expect((await holdfast(['migrate', own], key)).err).toContain('in doubt');
  await holdfast(['migrate', 'resolve', '--pending', '1', own], key);
  expect(await holdfast(['migrate', own], key)).toMatchObject({
    code: 0,
    out: '1.sql applied, 1 row changed\n',
  });
  expect(await holdfast(['migrate', '--dry-run', directory])).toMatchObject({
    code: 0,
    out: expect.not.stringContaining('in doubt') as string,
  });
});

it('does not reset a server that has not allowed it', async () => {
  const headers = { authorization: `Bearer ${cluster.rootKey}` };
  const response = await fetch(`${cluster.gatewayUrl}/v1/cluster/reset`, { method: 'POST', headers });
  expect(await response.json()).toMatchObject({
    status: 404,
    detail: expect.stringContaining('HOLDFAST_ALLOW_RESET') as string,
  });
});
