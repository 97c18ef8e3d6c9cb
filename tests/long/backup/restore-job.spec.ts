import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@holdfast/client';
import { until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { command } from '../../framework/command.ts';
import { Http } from '../../framework/http.ts';
import { WAIT_MS_MAX, LaunchedCluster, SHORT_JOB_LEASE } from '../../framework/launched-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

const ROWS = 40_000;
const TEXT = 'x'.repeat(400);

interface Job {
  readonly id: string;
  readonly state: string;
  readonly attempts: number;
  readonly result?: { readonly id: string };
}

async function rowsOf(db: Client): Promise<readonly string[]> {
  const rows: string[] = [];
  for await (const { key, revision } of db.keyspace('default').scan()) rows.push(`${key} ${revision}`);
  return rows;
}

it('everything comes back into an empty cluster by a job, while an admin process and a node are killed', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  const place = { HOLDFAST_BACKUP_TO: directory };
  const call = async (cluster: LaunchedCluster, url: string, kind: string, parameters = {}): Promise<Job> =>
    cluster.call<Job>(url, 'POST', '/v1/jobs', { kind, parameters });
  const watch = (
    cluster: LaunchedCluster,
    url: string,
    { id }: Job,
    states: readonly string[],
  ): Promise<Job> =>
    until(`the job is ${states.join(' or ')}`, 4 * WAIT_MS_MAX, async () => {
      const job = await cluster.call<Job>(url, 'GET', `/v1/jobs/${id}`);
      return states.includes(job.state) && job;
    });
  const ends = ['done', 'failed'];
  try {
    let expected: readonly string[];
    let backup: Job;
    {
      await using source = await LaunchedCluster.start();
      await using db = await connect(source.nodesUrl);
      for (let i = 0; i < ROWS; i += 1000) {
        const rows = Array.from({ length: 1000 }, (_, j) => [`row-${i + j}`, TEXT + (i + j)] as const);
        await db.keyspace('default').setMany(rows);
      }
      expected = await rowsOf(db);
      const { url } = await source.replaceAdmin(place);
      backup = await watch(source, url, await call(source, url, 'backup'), ends);
      expect(backup.state).toBe('done');
    }
    await using target = await LaunchedCluster.start();
    const first = await target.replaceAdmin({ ...SHORT_JOB_LEASE, ...place });
    const job = await call(target, first.url, 'restore', { backup: backup.result?.id });
    await watch(target, first.url, job, ['running', ...ends]);
    first.child.signal('SIGKILL');
    const second = await target.replaceAdmin(place);
    await target.end(await target.leader(), 'SIGKILL');
    expect(await watch(target, second.url, job, ends)).toMatchObject({ state: 'done' });
    await using db = await connect(target.nodesUrl, { deadlineMs: WAIT_MS_MAX });
    expect(await rowsOf(db)).toEqual(expected);
    await db.keyspace('default').set('row-0', 'writes go on');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

it('a half-applied statement returns paused, and continues with its first NOW()', async () => {
  const rows = 3000;
  await using source = await LaunchedCluster.start({ isSingle: true });
  const backups = join(source.directory, 'manual');
  const holdfast = async ({ gatewayUrl, adminUrl, rootKey }, ...args) => {
    const variables = { HOLDFAST_URL: gatewayUrl, HOLDFAST_ADMIN: adminUrl, HOLDFAST_TOKEN: rootKey };
    const { code, out, err } = await command([...args, '--json'], variables);
    expect(code, err).toBe(0);
    return JSON.parse(out);
  };
  await using before = await source.connect('http://');
  for (let i = 0; i < rows; i += 1000)
    await before.keyspace('default').setMany(Array.from({ length: 1000 }, (_, j) => [`${i + j}`, { n: 0 }]));
  // The rate limit keeps the job open.
  const { key } = await before.access.createKey({
    tenant: 'acme',
    grants: [{ keyspace: 'default', role: 'write' }],
    limits: { requestsPerSecond: 20 },
  });
  const parameters = { query: 'UPDATE default SET n = n + 1, at = NOW() WHERE TRUE', batch_size: 100 };
  const started = await new Http(source.adminUrl, key).request('POST', '/v1/jobs', {
    body: JSON.stringify({ kind: 'statement', parameters }),
    headers: { 'content-type': 'application/json' },
  });
  const { id } = JSON.parse(started.body.toString());
  const listStates = (db) => db.query('SELECT n, at FROM default GROUP BY n, at').all();
  await until('a batch is done', WAIT_MS_MAX, async () => (await listStates(before)).length > 1);
  const backup = await holdfast(source, 'backup', 'create', '--to', backups);

  await holdfast(source, 'job', 'cancel', id);
  const rolledBack = await holdfast(
    source,
    'backup',
    'restore',
    backups,
    '--keyspace',
    'default',
    '--rollback',
  );
  expect(rolledBack.attention).toMatchObject([{ command: expect.stringContaining('from=base64url:') }]);
  const inPart = await holdfast(
    source,
    'backup',
    'restore',
    backups,
    '--keyspace',
    'default',
    '--prefix',
    '1',
    '--rollback',
  );
  expect(inPart.attention).toMatchObject([{ command: `holdfast job show ${id}` }]);

  await using target = await LaunchedCluster.start({ isSingle: true });
  const { attention } = await holdfast(
    target,
    'backup',
    'restore',
    backups,
    '--from-cluster',
    backup.identity,
  );
  expect(attention).toContainEqual(expect.objectContaining({ command: `holdfast job retry ${id}` }));
  await using after = await target.connect('http://');
  const halfApplied = await listStates(after);
  expect(halfApplied.map(({ n }) => n).toSorted()).toEqual([0, 1]);
  expect(await holdfast(target, 'job', 'retry', id)).toMatchObject({
    state: 'done',
    result: { changed: rows },
  });
  expect(await listStates(after)).toEqual(halfApplied.filter(({ n }) => n === 1));
});

it('prints the schedules and feeds that a deleted keyspace has brought back without their owner', async () => {
  await using cluster = await LaunchedCluster.start({ isSingle: true });
  await using db = await cluster.connect('http://');
  const holdfast = async (token, ...args) => {
    const variables = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_ADMIN: cluster.adminUrl };
    const { code, out, err } = await command(args, { ...variables, HOLDFAST_TOKEN: token });
    expect(code, err).toBe(0);
    return out;
  };
  await db.keyspaces.create('shop');
  const { key } = await db.access.createKey({
    tenant: 'acme',
    grants: [{ keyspace: 'shop', role: 'admin' }],
  });
  await holdfast(key, 'feed', 'put', 'search', '--queue', 'changes', '-k', 'shop');
  await holdfast(key, 'schedule', 'set', 'report', '--cron', '@yearly', '--queue', 'reports', '-k', 'shop');
  await holdfast(cluster.rootKey, 'job', 'start', 'backup');
  await db.keyspaces.delete('shop');

  const out = await holdfast(cluster.rootKey, 'job', 'start', 'restore', 'keyspace=shop');
  expect(out).toContain(`# 'The schedule "report" of shop has stopped`);
  expect(out).toContain(`# 'The feed "search" of shop is paused`);
  const { feeds, schedules } = db.keyspace('shop');
  expect(await feeds.get('search')).toMatchObject({ state: 'paused' });
  expect(await feeds.restart('search')).toMatchObject({ state: 'running' });
  expect((await schedules.put('report', { cron: '@yearly', queue: 'reports' })).failure).toBeUndefined();
});
