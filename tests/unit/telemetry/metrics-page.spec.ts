import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { METRIC_SECTIONS, metricsPage } from '../../../tools/pages/metrics-page.ts';

const path = join(dirname(dirname(dirname(import.meta.dirname))), 'docs', 'metrics.md');
const METRICS = METRIC_SECTIONS.flatMap(({ metrics }) => metrics);

it('docs/metrics.md matches the tables', () => {
  const page = metricsPage();
  if (process.env['UPDATE'] === '1') writeFileSync(path, page);
  expect(readFileSync(path, 'utf8')).toBe(page);
});

it('every metric has a name of its own, with its unit at the end', () => {
  expect(new Set(METRICS.map(({ name }) => name)).size).toBe(METRICS.length);
  for (const { name, kind, help } of METRICS) {
    expect(name).toMatch(/^[a-z][a-z0-9_]+$/);
    expect(name.endsWith('_total'), name).toBe(kind === 'counter');
    if (kind === 'histogram') expect(name).toMatch(/_seconds$/);
    expect(help, name).toMatch(/^[A-Z0-9].*\.$/);
  }
});
