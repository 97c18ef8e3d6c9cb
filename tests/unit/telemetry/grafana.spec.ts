import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { buildDashboard } from '../../../infra/grafana/source/build-dashboard.ts';
import { DASHBOARDS } from '../../../infra/grafana/source/dashboards.ts';

const DIRECTORY = join(dirname(dirname(dirname(import.meta.dirname))), 'infra', 'grafana', 'dashboards');

it.each(DASHBOARDS)('the file of $name is what its source builds', (text) => {
  const path = join(DIRECTORY, `${text.name}.json`);
  const built = `${JSON.stringify(buildDashboard(text), undefined, 2)}\n`;
  if (process.env['UPDATE'] === '1') writeFileSync(path, built);
  expect(JSON.parse(readFileSync(path, 'utf8'))).toEqual(JSON.parse(built));
});

it('there is no other file', () => {
  expect(readdirSync(DIRECTORY).toSorted()).toEqual(DASHBOARDS.map(({ name }) => `${name}.json`).toSorted());
});
