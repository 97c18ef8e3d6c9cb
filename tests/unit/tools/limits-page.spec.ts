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
