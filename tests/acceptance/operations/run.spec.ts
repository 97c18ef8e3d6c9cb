import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { command, startCommand } from '../../framework/command.ts';
import { ROOT, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { PageSession, run } from '../../framework/page-session.ts';

const PROGRAM = join(ROOT, 'packages/server/dist/holdfast.js');
const PATIENT = { timeout: WAIT_MS_MAX, interval: 200 };
const session = new PageSession();
const machine = join(session.directory, 'cluster/node-1');
const holdfast = (...args: string[]) =>
  command(args, {
    HOLDFAST_URL: 'https://127.0.0.9:7700,127.0.0.1:7700',
    HOLDFAST_ADMIN: 'https://127.0.0.9:7800,127.0.0.1:7800',
    HOLDFAST_CA_FILE: join(session.directory, 'cluster/ca.pem'),
    HOLDFAST_TOKEN_FILE: join(session.directory, 'cluster/root.key'),
  });

beforeAll(async () => {
  const args = ['init', 'cluster', '127.0.0.1', '--data', 'data', '--backups', 'backups'];
  expect(await startCommand(session.directory, args).ended).toMatchObject({ code: 0 });
});
afterAll(() => session.remove());

async function startMachine() {
  const running = startCommand(session.directory, ['run', machine], {}, '', PROGRAM);
  const stop = () => (running.process.kill(), running.ended);
  onTestFinished(async () => void (await stop()));
  const findPid = async (app: string): Promise<number> =>
    Number((await run('pgrep', ['-P', String(running.process.pid), '-f', `${app}\\.js`])).stdout);
  await expect.poll(async () => (await holdfast('status')).code, PATIENT).toBe(0);
  await expect.poll(async () => (await holdfast('cluster', 'status')).code, PATIENT).toBe(0);
  return { ...running, stop, findPid };
}

it('starts an admin app again that has crashed, and exits when the data node has', async () => {
  const { ended, findPid } = await startMachine();
  const [node, admin] = [await findPid('data-node'), await findPid('admin')];
  process.kill(admin, 'SIGKILL');
  await expect.poll(() => findPid('admin'), PATIENT).not.toBe(admin);
  await expect.poll(async () => (await holdfast('job', 'list')).code, PATIENT).toBe(0);
  expect(await findPid('data-node')).toBe(node);

  process.kill(node, 'SIGKILL');
  expect(await ended).toMatchObject({ code: 1, err: expect.stringContaining('data-node has ended') });
});

it('names the credentials that a backup to a place of the caller needs', async () => {
  await startMachine();
  const { code, err } = await holdfast('backup', 'create', '--to', join(session.directory, 'own-backups'));
  expect([code === 0, err]).toEqual([false, expect.stringContaining('HOLDFAST_CLIENT_TOKEN_FILE')]);
});

it('reports a schedule of backups that the admin app can no longer run', async () => {
  const before = await startMachine();
  expect(await holdfast('backup', 'schedule', '--cron', '0 1 * * *')).toMatchObject({ code: 0 });
  const { out: log } = await before.stop();
  expect(log).not.toContain('is cut');
  const settings = join(machine, 'admin.env');
  writeFileSync(settings, readFileSync(settings, 'utf8').replaceAll(/^HOLDFAST_BACKUP_(TO|LOG)=.*/gm, ''));

  await startMachine();
  const problem = expect.stringContaining('backups are off');
  expect((await holdfast('job', 'schedule', 'list')).out).toEqual(problem);
  // Without the addresses that do not respond, the schedule is the only fault.
  const doctor = await holdfast(
    'doctor',
    '--url',
    'https://127.0.0.1:7700',
    '--admin',
    'https://127.0.0.1:7800',
  );
  expect([doctor.code === 0, doctor.out]).toEqual([false, problem]);
});
