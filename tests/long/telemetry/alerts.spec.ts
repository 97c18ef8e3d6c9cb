import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createProgram } from '../../../apps/cli/src/program.ts';
import { DASHBOARDS } from '../../../infra/grafana/source/dashboards.ts';
import { METRIC_SECTIONS } from '../../../tools/pages/metrics-page.ts';

const ROOT = dirname(dirname(dirname(import.meta.dirname)));
const PROMETHEUS = join(ROOT, 'infra', 'prometheus');
const RUNBOOKS = join(ROOT, 'docs', 'operations', 'runbooks');
const rules = readFileSync(join(PROMETHEUS, 'rules.yaml'), 'utf8');
const matches = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, one = '']) => one);
/** A call that blocks the process escapes the limit of its test. */
const PROMTOOL_MS_MAX = 50_000;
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

it.skipIf(!hasPromtool)('alerts fire when they should (promtool)', () => {
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', 'rules.test.yaml'], {
    cwd: PROMETHEUS,
    encoding: 'utf8',
    timeout: PROMTOOL_MS_MAX,
  });
  expect(status, stdout + stderr).toBe(0);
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
