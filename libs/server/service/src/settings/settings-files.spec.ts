import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { SettingsFiles } from './settings-files.ts';
import { type Environment, listSetting } from './settings.ts';

let file: string;
let logged: unknown[];

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-settings-'));
  file = join(folder, 'token');
  logged = [];
  return () => rmSync(folder, { recursive: true });
});

function follow(environment: Environment = {}) {
  const record = (...line: unknown[]): void => void logged.push(line);
  const files = new SettingsFiles({
    shape: { nodeToken: listSetting(z.string().min(3)).optional() },
    settings: { nodeToken: ['old'] },
    log: { info: record, warn: record },
    environment: { HOLDFAST_NODE_TOKEN_FILE: file, ...environment },
  });
  onTestFinished(() => files.close());
  return files;
}

it('begins with the content that the file has now', () => {
  writeFileSync(file, 'new\nold\n');
  expect(follow().current.nodeToken).toEqual(['new', 'old']);
});

it('logs the names of settings that have changed, without their values', async () => {
  writeFileSync(file, 'old');
  const files = follow();
  writeFileSync(file, 'secret');
  expect([await files.poll(), await files.poll()]).toEqual([true, true]);
  expect(files.current.nodeToken).toEqual(['secret']);
  expect(logged).toEqual([[{ settings: ['HOLDFAST_NODE_TOKEN'] }, 'settings reloaded']]);
});

it.each([
  ['empty', () => writeFileSync(file, '')],
  ['invalid', () => writeFileSync(file, 'new,x')],
  ['missing', () => rmSync(file)],
])('keeps the value while the file is %s, and warns once', async (_state, damage) => {
  writeFileSync(file, 'old');
  const files = follow();
  damage();
  expect([await files.poll(), await files.poll()]).toEqual([false, false]);
  expect([files.current.nodeToken, logged.length]).toEqual([['old'], 1]);
});

it('ignores the file when the variable has a value', async () => {
  writeFileSync(file, 'new');
  const files = follow({ HOLDFAST_NODE_TOKEN: 'old' });
  await files.poll();
  expect(files.current.nodeToken).toEqual(['old']);
});
