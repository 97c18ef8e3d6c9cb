import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@holdfast/client';
import { until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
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
