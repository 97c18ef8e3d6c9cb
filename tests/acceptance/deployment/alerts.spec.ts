import { spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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
const verdictSource = globSync(
  ['apps/admin/src/health/*.ts', 'libs/server/service/src/status/find-faults.ts'],
  {
    cwd: ROOT,
    exclude: ['**/*.spec.ts'],
  },
)
  .map((file) => readFileSync(join(ROOT, file), 'utf8'))
  .join('');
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

it('the verdict, alerts and dashboards use metrics that exist', () => {
  const known = new Set(METRIC_SECTIONS.flatMap(({ metrics }) => metrics.map(({ name }) => name)));
  const used = metricsIn(verdictSource + rules + JSON.stringify(DASHBOARDS));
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

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: object;
  readonly annotations: { readonly summary: string };
}

const RULES = (parse(rules) as { groups: { rules: Rule[] }[] }).groups.flatMap((group) => group.rules);
/** They have tests in `rules.test.yaml`. */
const WITHOUT_KIND = ['HoldfastMetricsMissing', 'HoldfastProcessDown', 'HoldfastUnhealthy'];
const FOLLOWING = RULES.filter(({ alert }) => !WITHOUT_KIND.includes(alert));
const listKinds = ({ expr }: Rule): readonly string[] => /kind=~?"(.*?)"/.exec(expr)?.[1].split('|') ?? [];

it.each(FOLLOWING)('$alert fires only for findings that make the verdict unhealthy', (rule) => {
  expect(rule.expr).toMatch(/^max by \(cluster(, process)?\) \(holdfast_health_findings\{kind[^{}]+\}\)$/);
  const ofProducers = /^(feed|schedule)-(failed|paused|behind)$/;
  for (const kind of listKinds(rule).filter((one) => !ofProducers.test(one))) {
    expect(verdictSource).toContain(`'${kind}'`);
    expect(verdictSource).not.toMatch(new RegExp(`'${kind}',\\s+level: 'note'`));
  }
});

describe('alerts fire when they should (promtool)', skipIf(!hasPromtool, 'needs promtool'), () => {
  it('without findings of their own', () => runPromtool(join(PROMETHEUS, 'rules.test.yaml')));

  it('for each of their findings, and once for several admin apps', () => {
    const tests = FOLLOWING.flatMap((rule) =>
      listKinds(rule).map((kind) => {
        const { alert: alertname, expr, labels, annotations } = rule;
        const process = expr.includes('process!~') ? 'gateway a:7700' : 'node 1';
        const alert = {
          exp_labels: { ...labels, ...(expr.includes('process') && { process }) },
          exp_annotations: {
            ...annotations,
            summary: annotations.summary.replace('{{ $labels.process }}', process),
          },
        };
        return {
          interval: '1h',
          input_series: ['a1', 'a2'].map((instance) => ({
            series: `holdfast_health_findings{instance="${instance}", kind="${kind}", process="${process}"}`,
            values: '1x7 stale',
          })),
          alert_rule_test: [
            { alertname, eval_time: '7h', exp_alerts: [alert] },
            { alertname, eval_time: '8h', exp_alerts: [] },
          ],
        };
      }),
    );
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-alerts-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = { rule_files: [join(PROMETHEUS, 'rules.yaml')], evaluation_interval: '1h', tests };
    writeFileSync(join(directory, 'test.yaml'), stringify(file));
    runPromtool(join(directory, 'test.yaml'));
  });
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
