import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { limitsPage } from '../../../tools/pages/limits-page.ts';

const root = dirname(dirname(dirname(import.meta.dirname)));
const path = join(root, 'docs', 'limits.md');
const page = limitsPage(root);

it('docs/limits.md matches the constants', () => {
  if (process.env['UPDATE'] === '1') writeFileSync(path, page);
  expect(readFileSync(path, 'utf8')).toBe(page);
});

it('gives every limit a value, and a description that can be read without its neighbours', () => {
  const rows = page.split('\n').filter((line) => line.startsWith('| [`'));
  expect(
    rows.filter((row) => row.includes('[`VALUE_BYTES_MAX`](../libs/base/wire/src/limits.ts) | 1 MiB |')),
  ).toHaveLength(1);
  expect(rows.filter((row) => /\| NaN|\| {2}\|$|\| (Likewise|The same)/.test(row))).toEqual([]);
});
