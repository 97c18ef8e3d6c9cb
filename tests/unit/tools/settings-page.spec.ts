import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { unknownVariables } from '@holdfast/service';
import { expect, it } from 'vitest';
import { settingsPage } from '../../../tools/pages/settings-page.ts';

const path = join(dirname(dirname(dirname(import.meta.dirname))), 'docs', 'settings.md');

it('docs/settings.md matches the schemas', () => {
  const page = settingsPage();
  if (process.env['UPDATE'] === '1') writeFileSync(path, page);
  expect(readFileSync(path, 'utf8')).toBe(page);
});

it('every setting is a variable that no process refuses', () => {
  const variables = settingsPage().matchAll(/^\| `(HOLDFAST_\w+)`/gm);
  expect(unknownVariables(Object.fromEntries([...variables].map(([, name]) => [name, 'x'])))).toEqual([]);
});

it('describes every setting', () => {
  const rows = settingsPage()
    .split('\n')
    .filter((line) => line.startsWith('| `'));
  expect(rows.length).toBeGreaterThan(15);
  expect(rows.filter((row) => row.endsWith('|  |'))).toEqual([]);
});
