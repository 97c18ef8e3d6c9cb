import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { requireOk, freePorts, until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DASHBOARDS } from '../../../infra/grafana/source/dashboards.ts';
import { WAIT_MS_MAX, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { connect } from '../../framework/patient-client.ts';
import { skipIf } from '../../framework/skip-if.ts';

const PROMETHEUS = join(dirname(dirname(dirname(import.meta.dirname))), 'infra', 'prometheus');
const hasPrometheus = spawnSync('prometheus', ['--version']).status === 0;

/** Events that a healthy cluster without TLS and backups does not have in a few seconds, so their metrics have no samples. */
const WITHOUT_SAMPLES =
  /holdfast_(client_retries|client_disconnects|node_connections_refused|node_operations_refused|webhook_requests)_total|holdfast_leaderless_hint_age_seconds|holdfast_raft_replica_stopped_entry|holdfast_health_findings|holdfast_backup_|holdfast_(tls|https)_|nodejs_gc_/;

/** The configuration of the operators' page, for the ports of this cluster, and in a hurry. */
function exampleFor({ metricsTargets: { node, gateway, admin } }: LaunchedCluster): string {
  const example = readFileSync(join(PROMETHEUS, 'prometheus.yaml'), 'utf8').replaceAll('15s', '1s');
  const targets = [...node, ...gateway, ...admin];
  expect(example.match(/127\.0\.0\.1:\d+/g)).toHaveLength(targets.length);
  return example.replaceAll(/127\.0\.0\.1:\d+/g, () => targets.shift() ?? '');
}

interface Rule {
  readonly name: string;
  readonly query: string;
  readonly health: string;
  readonly state: string;
  readonly lastError?: string;
}

describe('a real Prometheus that scrapes a live cluster', skipIf(!hasPrometheus, 'needs prometheus'), () => {
  let cluster: LaunchedCluster;
  let prometheus: ChildProcess;
  let directory: string;
  let url: string;

  async function ask<T>(path: string): Promise<T> {
    const response = await fetch(`${url}/api/v1/${path}`);
    const { status, data, error } = (await response.json()) as { status: string; data: T; error?: string };
    expect(status, error).toBe('success');
    return data;
  }

  const query = async (expr: string): Promise<readonly { readonly value: readonly [number, string] }[]> => {
    const { result } = await ask<{ result: { value: [number, string] }[] }>(
      `query?query=${encodeURIComponent(expr)}`,
    );
    return result;
  };

  beforeAll(async () => {
    cluster = await LaunchedCluster.start();
    const [port = 0] = await freePorts(1);
    url = `http://127.0.0.1:${port}`;
    directory = mkdtempSync(join(tmpdir(), 'holdfast-prometheus-'));
    copyFileSync(join(PROMETHEUS, 'rules.yaml'), join(directory, 'rules.yaml'));
    writeFileSync(join(directory, 'prometheus.yaml'), exampleFor(cluster));
    prometheus = spawn(
      'prometheus',
      [
        `--config.file=${join(directory, 'prometheus.yaml')}`,
        `--storage.tsdb.path=${join(directory, 'data')}`,
        `--web.listen-address=127.0.0.1:${port}`,
      ],
      { stdio: 'ignore' },
    );
    await until('Prometheus is ready', WAIT_MS_MAX, () => requireOk(`${url}/-/ready`));
    await using db = await connect(cluster.nodesUrl);
    await db.keyspace('default').schedules.put('yearly', { queue: 'reports', cron: '0 0 1 1 *', body: {} });
    // Rates need two scrapes with every kind of work before them.
    const work = async (): Promise<boolean> => {
      await cluster.http.put('key', 'value');
      await cluster.http.get('key');
      await cluster.http.get('missing');
      await cluster.http.request('POST', '/v1/keyspaces/default/queues/empty:receive', {
        headers: { 'content-type': 'application/json' },
        body: '{"wait_ms":1}',
      });
      await cluster.http.request('GET', '/v1/keyspaces/default/keys?prefix=k');
      const [scraped] = await query('min(count_over_time(up[1m])) > 4 and count(up == 1) == 5');
      return scraped !== undefined;
    };
    await until('every process was scraped several times', WAIT_MS_MAX, work);
  });

  afterAll(async () => {
    prometheus?.kill();
    await cluster?.[Symbol.asyncDispose]();
    if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
  });

  it.each(
    DASHBOARDS.flatMap(({ title, rows }) =>
      rows.flatMap(({ panels }) => panels.map((panel) => ({ dashboard: title, ...panel }))),
    ),
  )('$dashboard: $title', async ({ queries }) => {
    for (const { expr } of queries) {
      const asked = expr
        .replaceAll(/\$(cluster|instance|range|tenant)\b/g, '.*')
        .replaceAll('$__rate_interval', '1m');
      const result = await query(asked);
      if (!WITHOUT_SAMPLES.test(expr)) expect(result, asked).not.toEqual([]);
    }
  });

  const ofPanel = (title: string): string => {
    const panels = DASHBOARDS.flatMap(({ rows }) => rows.flatMap((row) => row.panels));
    return panels
      .find((panel) => panel.title.startsWith(title))!
      .queries[0].expr.replaceAll(/\$(cluster|instance|range)\b/g, '.*')
      .replaceAll('$__rate_interval', '1m');
  };

  it('shows no age of a backup for a cluster that has none', async () => {
    expect(await query('holdfast_backup_missing_seconds')).toHaveLength(1);
    expect(await query(ofPanel('Age of the last backup'))).toEqual([]);
  });

  it('shows long polls among the requests, but not among the latencies', async () => {
    const queues = ' and on (http_route) {http_route=~".*/queues/.*"}';
    expect(await query(ofPanel('Requests by route') + queues)).toHaveLength(1);
    expect(await query(ofPanel('Latency by route') + queues)).toEqual([]);
  });

  it('takes the lag of a range from its leader alone', async () => {
    const lag = ofPanel('Entries behind the leader');
    expect(await query(`${lag} unless holdfast_range_leader == 1`)).toEqual([]);
  });

  it('evaluates every rule, on metrics that exist, and the healthy cluster has no alert', async () => {
    const names = new Set(await ask<string[]>('label/__name__/values'));
    const { groups } = await ask<{ groups: { rules: Rule[] }[] }>('rules');
    const rules = groups.flatMap((group) => group.rules);
    expect(rules.length).toBeGreaterThan(20);
    for (const { name, query: expr, health, lastError } of rules) {
      expect(health, `${name}: ${lastError}`).toBe('ok');
      const used = expr.match(/\b(holdfast|http_server|nodejs|process)_[a-z0-9_]+/g) ?? [];
      const missing = used.filter((one) => !names.has(one) && !WITHOUT_SAMPLES.test(one));
      expect(missing, name).toEqual([]);
    }
    expect(rules.filter(({ state }) => state === 'firing').map(({ name }) => name)).toEqual([]);
  });
});
