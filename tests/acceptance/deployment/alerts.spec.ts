import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { createProgram } from '../../../apps/cli/src/program.ts';
import { DASHBOARDS } from '../../../infra/grafana/source/dashboards.ts';
import { METRIC_SECTIONS } from '../../../tools/pages/metrics-page.ts';
import { skipIf } from '../../framework/skip-if.ts';

const ROOT = dirname(dirname(dirname(import.meta.dirname)));
const PROMETHEUS = join(ROOT, 'infra', 'prometheus');
const RUNBOOKS = join(ROOT, 'docs', 'operations', 'runbooks');
const rules = readFileSync(join(PROMETHEUS, 'rules.yaml'), 'utf8');
const matches = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, one = '']) => one);
/** A call that blocks the process escapes the limit of its test. */
const PROMTOOL_MS_MAX = 170_000;
const hasPromtool = spawnSync('promtool', ['--version']).status === 0;

/** Names of metrics without the ends that histograms add. */
function metricsIn(text: string): readonly string[] {
  const names = matches(text, /\b((?:holdfast|http_server|nodejs|process)_[a-z0-9_]+)/g);
  return [...new Set(names.map((name) => name.replace(/(?<=_seconds)_(bucket|sum|count)$/, '')))];
}

it('alerts and dashboards use metrics that exist', () => {
  const known = new Set(METRIC_SECTIONS.flatMap(({ metrics }) => metrics.map(({ name }) => name)));
  const used = metricsIn(rules + JSON.stringify(DASHBOARDS));
  expect(used.length).toBeGreaterThan(50);
  expect(used.filter((name) => !known.has(name))).toEqual([]);
});

function runPromtool(file: string): void {
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], {
    encoding: 'utf8',
    timeout: PROMTOOL_MS_MAX,
  });
  expect(status, stdout + stderr).toBe(0);
}

/** The series of another service in the same Prometheus, with every metric of the rules that is not ours alone. */
function listNeighbour(isFailing: boolean): readonly { series: string; values: string }[] {
  const labels = 'job="shop", instance="shop-1"';
  const request = `${labels}, http_route="/v1/keyspaces/:keyspace/keys/*"`;
  const requests = 'http_server_request_duration_seconds';
  const [many, none] = ['0+1000000x60', '0x60'];
  return Object.entries({
    [`up{${labels}}`]: isFailing ? none : '1x60',
    [`${requests}_count{${request}, http_response_status_code="${isFailing ? 500 : 200}"}`]: many,
    [`${requests}_bucket{${request}, le="0.001"}`]: isFailing ? none : many,
    [`${requests}_bucket{${request}, le="0.256"}`]: isFailing ? none : many,
    [`${requests}_bucket{${request}, le="0.512"}`]: many,
    [`${requests}_bucket{${request}, le="+Inf"}`]: many,
    [`nodejs_eventloop_active_seconds_total{${labels}}`]: isFailing ? '0+60x60' : none,
    [`nodejs_heap_size_used_bytes{${labels}}`]: isFailing ? '99x60' : '1x60',
    [`nodejs_heap_size_limit_bytes{${labels}}`]: '100x60',
  }).map(([series, values]) => ({ series, values }));
}

describe('alerts fire when they should (promtool)', skipIf(!hasPromtool, 'needs promtool'), () => {
  const file = join(PROMETHEUS, 'rules.test.yaml');

  it('alone', () => runPromtool(file));

  it.each([
    ['that fails in every way', true],
    ['that is busy and healthy', false],
  ])('beside a service %s', (_, isFailing) => {
    const neighbour = listNeighbour(isFailing);
    const shared = metricsIn(rules).filter((name) => !name.startsWith('holdfast_'));
    expect(metricsIn(JSON.stringify(neighbour))).toEqual(expect.arrayContaining(shared));
    const given = parse(readFileSync(file, 'utf8')) as { tests: { input_series: unknown[] }[] };
    const noAlerts = matches(rules, /alert: (\w+)/g).map((alertname) => ({ alertname, eval_time: '50m' }));
    const healthy = {
      interval: '1m',
      input_series: [{ series: 'holdfast_node_ready{job="holdfast-node"}', values: '1x60' }],
      alert_rule_test: noAlerts,
    };
    const tests = [...given.tests, healthy].map((test) => ({
      ...test,
      input_series: [...test.input_series, ...neighbour],
    }));
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-alerts-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const ruleFiles = [join(PROMETHEUS, 'rules.yaml')];
    writeFileSync(join(directory, 'test.yaml'), stringify({ ...given, rule_files: ruleFiles, tests }));
    runPromtool(join(directory, 'test.yaml'));
  });
});

it('every alert has a test', () => {
  const tests = readFileSync(join(PROMETHEUS, 'rules.test.yaml'), 'utf8');
  const tested = new Set(matches(tests, /alertname: (\w+)/g));
  expect(matches(rules, /alert: (\w+)/g).filter((alert) => !tested.has(alert))).toEqual([]);
});

describe('runbooks', () => {
  const pages = readdirSync(RUNBOOKS).filter((name) => name !== 'README.md');
  const index = readFileSync(join(RUNBOOKS, 'README.md'), 'utf8');

  it('exist for every alert, and for nothing else', () => {
    const linked = matches(rules, /runbook_url: docs\/operations\/runbooks\/(\S+)/g);
    expect(linked).toHaveLength(matches(rules, /alert: (\w+)/g).length);
    expect([...new Set(linked)].toSorted()).toEqual(pages.toSorted());
  });

  it.each(pages)('%s has steps, with commands that exist', async (name) => {
    expect(index).toContain(`(${name})`);
    const page = readFileSync(join(RUNBOOKS, name), 'utf8');
    expect(matches(page, /^## (.*)$/gm)).toEqual(['Diagnosis', 'Resolution', 'When to page']);
    const program = await createProgram({ line: () => undefined } as never);
    for (const command of matches(page, /`holdfast ([a-z -]+)/g)) {
      const [group, action] = command.trim().split(' ');
      const found = program.commands.find((one) => one.name() === group);
      expect(found, command).toBeDefined();
      if (found !== undefined && found.commands.length > 0)
        expect(found.commands.map((one) => one.name())).toContain(action);
    }
    for (const variable of matches(page, /`(HOLDFAST_[A-Z_]+)/g)) {
      expect(readFileSync(join(ROOT, 'docs', 'settings.md'), 'utf8')).toContain(
        variable.replace(/_FILE$/, ''),
      );
    }
  });
});
