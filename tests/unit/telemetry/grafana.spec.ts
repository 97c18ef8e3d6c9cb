import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isOpenEnded } from '@holdfast/http';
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

const QUERIES = DASHBOARDS.flatMap(({ rows }) =>
  rows.flatMap(({ panels }) => panels.flatMap(({ queries }) => queries.map(({ expr }) => expr))),
);

it('panels and alerts select the jobs of Holdfast wherever other services can export the same metric', () => {
  const rules = readFileSync(join(DIRECTORY, '..', '..', 'prometheus', 'rules.yaml'), 'utf8');
  const selectors = [...QUERIES, rules].flatMap(
    (text) => text.match(/\b(?:(?:http_server|nodejs|process)_\w+(?:\{.*?\})?|up\{.*?\})/g) ?? [],
  );
  expect(selectors.length).toBeGreaterThan(10);
  expect(selectors.filter((selector) => !selector.includes('job=~"holdfast.*"'))).toEqual([]);
});

it('panels of latencies by route leave out the routes that the servers call open-ended', () => {
  const routes = ['/v1/keyspaces/:keyspace/watch', '/v1/keyspaces/:keyspace/queues/*?wait', '/v1/batch'];
  const byRoute = QUERIES.filter((expr) => expr.includes('by (http_route, le)'));
  expect(byRoute).toHaveLength(1);
  const excluded = new RegExp(`^${/http_route!~"(.*?)"/.exec(byRoute[0])?.[1]}$`);
  expect(routes.filter((route) => excluded.test(route))).toEqual(routes.slice(0, 2));
  expect(routes.filter(isOpenEnded)).toEqual(routes.slice(0, 2));
});
