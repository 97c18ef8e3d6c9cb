import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { BackupInfo } from '@holdfast/backup';
import type { Client } from '@holdfast/client';
import { until } from '@holdfast/launcher';
import { afterAll, expect, it } from 'vitest';
import { WAIT_MS_MAX, ROOT, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { connectToNodes } from '../../framework/patient-client.ts';

const run = promisify(execFile);
const COMMAND = ['--disable-warning=ExperimentalWarning', join(ROOT, 'apps/cli/bin/holdfast.js')];
const ROWS = 3000;
const directory = mkdtempSync(join(tmpdir(), 'holdfast-backups-'));

afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** The `holdfast` command with the address of the nodes. */
function holdfast(cluster: LaunchedCluster, ...args: readonly string[]): ChildProcess {
  return spawn(process.execPath, [...COMMAND, ...args], { env: cluster.nodesEnvironment, stdio: 'ignore' });
}

async function json(cluster: LaunchedCluster, ...args: readonly string[]): Promise<unknown> {
  const command = [...COMMAND, ...args, '--json'];
  const { stdout } = await run(process.execPath, command, {
    env: cluster.nodesEnvironment,
    timeout: 2 * WAIT_MS_MAX,
  });
  return JSON.parse(stdout);
}

async function rowsAt(db: Client, revision?: number): Promise<readonly unknown[]> {
  const rows: unknown[] = [];
  const at = revision === undefined ? {} : { revision };
  for await (const row of db.keyspace('default').scan(at)) rows.push([row.key, row.value, row.revision]);
  return rows;
}

it('a backup survives its own death and that of a node, and comes back in a new cluster', async () => {
  await using source = await LaunchedCluster.start();
  await using db = await connectToNodes(source.nodesUrl, { deadlineMs: WAIT_MS_MAX, exactlyOnce: true });
  const rows = db.keyspace('default');
  await rows.setMany(Array.from({ length: ROWS }, (_, i) => [`${'aeiou'[i % 5]}${i}`, { i }] as const));
  let isOver = false;
  const writing = (async () => {
    for (let i = 0; !isOver; i++) await rows.set(`moving-${i % 100}`, i);
  })();

  const unfinished = join(directory, 'checkpoints', `backup-${db.topology?.cluster ?? ''}`);
  const complete = (): number => {
    const manifests = join(directory, 'manifests');
    return existsSync(manifests) ? readdirSync(manifests).length : 0;
  };
  // Killed as soon as it has begun; one that was faster than that is left as it is.
  for (let before = -1; before !== complete() || !existsSync(unfinished);) {
    before = complete();
    const killed = holdfast(source, 'backup', 'create', '--to', directory);
    const ended = once(killed, 'exit');
    await until(
      'the backup has begun',
      WAIT_MS_MAX,
      () => existsSync(unfinished) || killed.exitCode !== null,
    );
    killed.kill('SIGKILL');
    await ended;
  }
  const resumed = json(source, 'backup', 'create', '--to', directory, '--resume');
  await source.end(await source.leader(), 'SIGKILL');
  const backup = (await resumed) as BackupInfo;
  expect(existsSync(unfinished)).toBe(false);
  isOver = true;
  await writing;
  const expected = await rowsAt(db, backup.revision);
  expect(expected.length).toBeGreaterThanOrEqual(ROWS);

  await using target = await LaunchedCluster.start();
  const from = [directory, '--from-cluster', backup.identity];
  expect(await json(target, 'backup', 'verify', ...from)).toMatchObject({ problems: [], backup });
  expect(await json(target, 'backup', 'restore', ...from)).toMatchObject({ backup: { id: backup.id } });
  await using copy = await connectToNodes(target.nodesUrl);
  expect(await rowsAt(copy)).toEqual(expected);
  expect((await copy.keyspace('default').set('a0', 'new')).revision).toBeGreaterThan(backup.revision);
});
