/** The console, `holdfast doctor` and the metrics show one verdict. */
import { globSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { command } from '../../framework/command.ts';
import { LaunchedCluster } from '../../framework/launched-cluster.ts';

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await LaunchedCluster.start({ isSingle: true });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const api = <T>(method: string, path: string, body?: object): Promise<T> =>
  cluster.call<T>(cluster.gatewayUrl, method, `/v1/${path}`, body);
const holdfast = (args: string, token = cluster.rootKey) =>
  command(args.split(' '), {
    HOLDFAST_URL: cluster.gatewayUrl,
    HOLDFAST_ADMIN: cluster.adminUrl,
    HOLDFAST_TOKEN: token,
  });
const listProblems = async (token?: string): Promise<readonly string[]> =>
  (await holdfast('doctor', token)).out.match(/^BAD .*/gm) ?? [];

async function listAlerting(): Promise<readonly string[]> {
  const headers = { authorization: `Bearer ${cluster.rootKey}` };
  const text = await (await fetch(`${cluster.adminUrl}/metrics`, { headers })).text();
  return text.match(/(?<=^holdfast_health_findings\{kind=")[\w-]+(?=",level="warning",.*\} 1)/gm) ?? [];
}

it('reports dead letters, and names their queue only to those who may read it', async () => {
  expect(await holdfast('doctor')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^ok +The node serves/),
  });
  await api('POST', 'keyspaces', { name: 'secret' });
  const queue = 'keyspaces/secret/queues/mails';
  await api('POST', `${queue}:enqueue`, { messages: [{ body: 1, max_attempts: 1 }] });
  const { messages } = await api<{ messages: { receipt: string }[] }>('POST', `${queue}:receive`, {});
  await api('POST', `${queue}:retry`, { receipt: messages[0].receipt });
  expect(await listProblems()).toEqual([expect.stringMatching(/1 dead letter\..*\[secret\/mails\]$/)]);
  expect(await listAlerting()).toEqual(['dead-letters']);
  const grants = [
    { role: 'monitor', keyspace: '*' },
    { role: 'write', keyspace: 'default' },
  ];
  const { key } = await api<{ key: string }>('POST', 'api-keys', { tenant: 'ops', grants });
  expect(await listProblems(key)).toEqual([expect.stringMatching(/1 dead letter\..*discard them\.$/)]);
  await api('DELETE', 'keyspaces/secret?confirm=secret');
});

it('reports lost backups, and a failed drill until one succeeds', async () => {
  expect((await holdfast('job start backup')).code).toBe(0);
  const [backups, moved] = ['backups', 'moved'].map((name) => join(cluster.directory, name));
  renameSync(backups, moved);
  expect((await holdfast('job start backup-drill')).code).not.toBe(0);
  expect(await listProblems()).toEqual([
    expect.stringContaining('The backups of this cluster cannot be found'),
    expect.stringContaining('The last restore drill has failed'),
  ]);
  expect(await listAlerting()).toEqual(['backups-lost', 'drill-failed']);
  expect(await cluster.call(cluster.adminUrl, 'GET', '/v1/backups')).toHaveProperty('failed_drill.message');
  expect((await holdfast('job start backup')).code).toBe(0);
  expect((await holdfast('job start backup-drill')).code).toBe(0);
  expect(await listProblems()).toEqual([]);
  expect(await listAlerting()).toEqual([]);
});

it('reports that the newest backup lacks a part, although an older one is sound', async () => {
  expect((await holdfast('job start backup')).code).toBe(0);
  rmSync(globSync(join(cluster.directory, 'backups/parts/*')).toSorted().at(-1) ?? '');
  expect(await listProblems()).toEqual([expect.stringContaining('The newest backup is damaged')]);
});
