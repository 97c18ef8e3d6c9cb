import { execFile } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SystemRecords } from '@holdfast/access';
import { until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAIT_MS_MAX, ROOT, LaunchedCluster, SHORT_JOB_LEASE } from '../../framework/launched-cluster.ts';
import { mayMount, mountSmallDisks } from '../../framework/small-disks.ts';
import { S3Server } from '../../framework/s3-server.ts';
import { connect } from '../../framework/patient-client.ts';

const ROWS = 2000;

interface Job {
  readonly id: string;
  readonly state: string;
  readonly attempts: number;
  readonly error?: object;
  readonly result?: object;
}

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await LaunchedCluster.start();
  const db = await connect(cluster.nodesUrl);
  await db
    .keyspace('default')
    .setMany(Array.from({ length: ROWS }, (_, i) => [`order/${i}`, { item: `tea ${i}` }] as const));
  await db.close();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

function ended(url: string, { id }: Job): Promise<Job> {
  return until(`the job ${id} ends`, WAIT_MS_MAX, async () => {
    const job = await cluster.call<Job>(url, 'GET', `/v1/jobs/${id}`);
    return !['waiting', 'running'].includes(job.state) && job;
  });
}

describe('backups as jobs', () => {
  it('are made, proven, listed and restored', async () => {
    const { adminUrl } = cluster;
    const backup = await ended(adminUrl, await cluster.call<Job>(adminUrl, 'POST', '/v1/backups', {}));
    expect(backup).toMatchObject({ state: 'done', attempts: 1 });
    const drill = await ended(
      adminUrl,
      await cluster.call<Job>(adminUrl, 'POST', '/v1/jobs', { kind: 'backup-drill' }),
    );
    expect(drill).toMatchObject({ state: 'done', result: { problems: [], depth: 'restored' } });
    const { keyspaces } = await cluster.call<{ readonly keyspaces: readonly { readonly name: string }[] }>(
      cluster.gatewayUrl,
      'GET',
      '/v1/keyspaces',
    );
    expect(keyspaces.map(({ name }) => name)).toEqual(['default']);
    const { backups, last_proven: proven } = await cluster.call<{
      readonly backups: readonly { readonly id: string }[];
      readonly last_proven: { readonly backup: string; readonly rows: number };
    }>(adminUrl, 'GET', '/v1/backups');
    expect(backups).toHaveLength(1);
    expect(proven.backup).toBe(backups[0].id);
    expect(proven.rows).toBeGreaterThanOrEqual(ROWS);
    const parameters = { keyspace: 'default', prefix: 'order/1', to: 'again' };
    const restore = await ended(
      adminUrl,
      await cluster.call<Job>(adminUrl, 'POST', '/v1/jobs', { kind: 'restore', parameters }),
    );
    expect(restore).toMatchObject({ state: 'done', result: { rows: 1111 } });
    const metrics = await until('a scrape that knows the proof', WAIT_MS_MAX, async () => {
      const text = await (await fetch(`${adminUrl}/metrics`)).text();
      return /^holdfast_backup_proven_age_seconds \d/m.test(text) && text;
    });
    expect(metrics).toMatch(/^holdfast_backup_age_seconds \d/m);
    expect(metrics).toMatch(/^holdfast_backup_restore_duration_seconds \d/m);
  });

  it('include a continuous log, with which one command undoes a deletion', async () => {
    const s3 = await S3Server.start();
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-log-'));
    const place = typeof s3 === 'string' ? directory : s3.place('log');
    const admin = await cluster.replaceAdmin({ HOLDFAST_BACKUP_TO: place, HOLDFAST_BACKUP_LOG: 'true' });
    const backup = async (...args: readonly string[]): Promise<string> => {
      const program = [join(ROOT, 'apps/cli/bin/holdfast.js'), 'backup', ...args];
      const { stdout, stderr } = await promisify(execFile)(process.execPath, program, {
        env: { ...process.env, ...cluster.nodesEnvironment },
      });
      return stdout + stderr;
    };
    try {
      await using db = await connect(cluster.nodesUrl);
      const rows = db.keyspace('default');
      const records = new SystemRecords(db);
      const shippedAfter = (ms: number): Promise<unknown> =>
        until('the log has caught up', WAIT_MS_MAX, async () => {
          const shipped = (await records.get('backup-state/log-shipped'))?.json as
            | { shippedMs: number }
            | undefined;
          return (shipped?.shippedMs ?? 0) > ms;
        });
      await shippedAfter(0);
      await rows.set('undo/1', 'tea');
      const at = new Date();
      await shippedAfter(at.getTime());
      await rows.delete('undo/1');
      const part = ['--keyspace', 'default', '--prefix', 'undo/', '--overwrite'];
      expect(await backup('restore', place, ...part, '--at', at.toISOString())).toContain('using backup');
      expect((await rows.get('undo/1'))?.value).toBe('tea');
      expect(await (await fetch(`${admin.url}/metrics`)).text()).toMatch(
        /^holdfast_backup_log_lag_seconds \d/m,
      );
      expect(await backup('create', '--to', place, '--incremental')).toContain('changes since');
    } finally {
      admin.child.signal('SIGKILL');
      if (typeof s3 !== 'string') await s3.stop();
      rmSync(directory, { recursive: true, force: true });
    }
  });

  it('wait for space in their directory, and report that', async ({ skip }) => {
    skip(!mayMount(), 'needs the right to mount: run it as root, or under `unshare -rm`');
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-full-'));
    const unmount = mountSmallDisks(directory, ['place'], 1);
    try {
      const place = join(directory, 'place');
      const filler = join(place, 'filler');
      expect(() => {
        for (;;) appendFileSync(filler, Buffer.alloc(4096));
      }).toThrow('ENOSPC');
      const { url } = await cluster.replaceAdmin({ HOLDFAST_BACKUP_TO: place });
      const job = await cluster.call<Job>(url, 'POST', '/v1/backups', {});
      const waiting = await until('the job has found no space', WAIT_MS_MAX, async () => {
        const found = await cluster.call<Job>(url, 'GET', `/v1/jobs/${job.id}`);
        return found.error !== undefined && found;
      });
      expect(waiting).toMatchObject({ state: 'waiting', error: { code: 'HF_DISK_FULL' } });
      rmSync(filler);
      await cluster.call(url, 'POST', `/v1/jobs/${job.id}:retry`, {});
      expect(await ended(url, job)).toMatchObject({ state: 'done', attempts: 2 });
    } finally {
      unmount();
      rmSync(directory, { recursive: true, force: true });
    }
  });

  it('go on in another process when the first is killed while it writes to S3', async ({ skip }) => {
    const s3 = await S3Server.start();
    if (typeof s3 === 'string') return skip(s3);
    try {
      const held = Promise.withResolvers<void>();
      const writes = Promise.withResolvers<void>();
      s3.fault = ({ method, url = '' }) => {
        if (method !== 'PUT' || !url.includes('/parts/')) return undefined;
        writes.resolve();
        return { until: held.promise };
      };
      const first = await cluster.replaceAdmin({
        ...SHORT_JOB_LEASE,
        HOLDFAST_BACKUP_TO: s3.place('cluster'),
      });
      const job = await cluster.call<Job>(first.url, 'POST', '/v1/backups', {});
      await writes.promise;
      first.child.signal('SIGKILL');
      const second = await cluster.replaceAdmin({ HOLDFAST_BACKUP_TO: s3.place('cluster') });
      held.resolve();
      // A third attempt means that a process was paused for most of its lease, or that an attempt failed. The log says which.
      expect(await ended(second.url, job)).toMatchObject({ state: 'done', attempts: 2 });
      const verify = await cluster.call<Job>(second.url, 'POST', '/v1/jobs', { kind: 'backup-verify' });
      expect(await ended(second.url, verify)).toMatchObject({ state: 'done', result: { problems: [] } });
    } finally {
      await s3.stop();
    }
  });
});
