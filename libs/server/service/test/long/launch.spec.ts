import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const script = join(import.meta.dirname, '..', '..', 'testing', 'launch-under-test.ts');
const namespace = ['--pid', '--fork', '--kill-child'];
const mayMakeNamespaces = spawnSync('unshare', [...namespace, 'true']).status === 0;

it('the first process of a container ends on SIGTERM while its program is loaded', async ({ skip }) => {
  skip(!mayMakeNamespaces, 'needs the right to create namespaces');
  const child = spawn('unshare', [...namespace, process.execPath, script]);
  child.stdout.once('data', () => {
    const first = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8');
    process.kill(Number(first), 'SIGTERM');
  });
  expect(await new Promise((resolve) => child.once('close', resolve))).toBe(143);
});
