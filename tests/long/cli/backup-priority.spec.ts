import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { command, startCommand } from '../../framework/command.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-priority-'));
afterAll(() => rmSync(folder, { recursive: true }));
/** The invalid URL ends it before it connects. */
const BACKUP = ['backup', 'create', '--to', join(folder, 'backups'), '--url', 'invalid://'];

it.each([
  [0, 10],
  [19, 19],
])('a backup that starts with the nice value %i runs with %i', async (before, after) => {
  const probe = `
    const { getPriority, setPriority } = require('node:os');
    setPriority(Math.max(getPriority(), ${before}));
    process.on('exit', () => console.log(getPriority()));`;
  writeFileSync(join(folder, 'probe.cjs'), probe);
  const { out } = await startCommand(folder, BACKUP, { NODE_OPTIONS: '--require ./probe.cjs' }).ended;
  expect(Number(out)).toBe(Math.max(getPriority(), after));
});

// Every server that a later test starts would inherit it.
it('a backup inside of a test leaves the priority of the worker as it is', async () => {
  const before = getPriority();
  await command(BACKUP, {});
  expect(getPriority()).toBe(before);
});
