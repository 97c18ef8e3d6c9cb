import { AUDIT_METRICS, CLIENT_METRICS, TENANT_METRICS } from '@holdfast/access';
import { HTTP_METRICS, HTTPS_METRICS } from '@holdfast/http';
import { TLS_METRICS } from '@holdfast/service';
import { type MetricDescription, PROCESS_METRICS, TRACE_METRICS } from '@holdfast/telemetry';
import { BACKUP_LOG_METRICS } from '../../apps/admin/src/backups/backup-log.ts';
import { BACKUP_METRICS } from '../../apps/admin/src/backups/backup-metrics.ts';
import { HEALTH_METRICS } from '../../apps/admin/src/health/health-metrics.ts';
import { JOB_METRICS } from '../../apps/admin/src/jobs/job-metrics.ts';
import { ENCRYPTION_METRICS } from '../../apps/data-node/src/metrics/encryption-metrics.ts';
import { PRODUCER_METRICS } from '../../apps/data-node/src/metrics/producer-metrics.ts';
import { ENGINE_METRICS } from '../../apps/data-node/src/metrics/engine-metrics.ts';
import { LEADERLESS_METRICS } from '../../apps/data-node/src/metrics/leaderless-metrics.ts';
import { NODE_METRICS } from '../../apps/data-node/src/metrics/node-metrics.ts';
import { RAFT_METRICS, RANGE_METRICS } from '../../apps/data-node/src/metrics/raft-metrics.ts';
import { ADMISSION_METRICS } from '../../apps/gateway/src/core/admission.ts';
import { FAULT_METRICS } from '../../apps/gateway/src/core/faults.ts';
import { QUEUE_METRICS } from '../../apps/gateway/src/core/queue-metrics.ts';
import { WEBHOOK_METRICS } from '../../apps/gateway/src/core/webhooks.ts';

const HEAD = `# Metrics

<!-- Generated from the tables in the code by: UPDATE=1 npx vitest run tests/unit/telemetry/metrics-page.spec.ts -->

Every process serves its metrics at \`/metrics\` in the Prometheus text format. They need no token unless \`HOLDFAST_METRICS_TOKEN\` is set.

The labels \`tenant\`, \`keyspace\` and \`queue\` are shown only with that token, or to an administrator at a gateway that has none. Other readers get their total as \`other\`. The number of series is bounded.

Histograms have a bucket for each doubling from 250 µs to 65 s, so a quantile is accurate to a factor of two.
`;

interface Section {
  readonly title: string;
  /** The processes that serve these metrics. */
  readonly processes: string;
  readonly metrics: readonly MetricDescription[];
}

/** All metrics of all processes. */
export const METRIC_SECTIONS: readonly Section[] = [
  { title: 'HTTP', processes: 'gateway, admin', metrics: HTTP_METRICS },
  { title: 'Admission', processes: 'gateway', metrics: ADMISSION_METRICS },
  { title: 'Exceptions', processes: 'gateway', metrics: FAULT_METRICS },
  { title: 'Tenants', processes: 'gateway', metrics: TENANT_METRICS },
  { title: 'Audit log', processes: 'gateway, admin', metrics: AUDIT_METRICS },
  { title: 'Queues', processes: 'gateway', metrics: QUEUE_METRICS },
  { title: 'Webhooks', processes: 'gateway', metrics: WEBHOOK_METRICS },
  { title: 'Client library', processes: 'gateway, admin', metrics: CLIENT_METRICS },
  { title: 'Node', processes: 'data node', metrics: NODE_METRICS },
  { title: 'Raft and log', processes: 'data node', metrics: RAFT_METRICS },
  { title: 'Ranges', processes: 'data node', metrics: RANGE_METRICS },
  { title: 'Leaderless keyspaces', processes: 'data node', metrics: LEADERLESS_METRICS },
  { title: 'Storage engine', processes: 'data node', metrics: ENGINE_METRICS },
  { title: 'Encryption at rest', processes: 'data node', metrics: ENCRYPTION_METRICS },
  { title: 'Producers', processes: 'data node', metrics: PRODUCER_METRICS },
  { title: 'Health', processes: 'admin', metrics: HEALTH_METRICS },
  { title: 'Jobs', processes: 'admin', metrics: JOB_METRICS },
  { title: 'Backups', processes: 'admin', metrics: [...BACKUP_METRICS, ...BACKUP_LOG_METRICS] },
  { title: 'Traces', processes: 'gateway, data node', metrics: TRACE_METRICS },
  { title: 'Certificates', processes: 'all', metrics: TLS_METRICS },
  { title: 'HTTPS', processes: 'gateway, admin', metrics: HTTPS_METRICS },
  { title: 'Process', processes: 'all', metrics: PROCESS_METRICS },
];

/** `docs/metrics.md`: every metric, as its table has it. */
export function metricsPage(): string {
  return [HEAD, ...METRIC_SECTIONS.flatMap(section)].join('\n');
}

function section({ title, processes, metrics }: Section): string[] {
  const rows = metrics.map(
    ({ name, kind, labels = [], help }) =>
      `| \`${name}\` | ${kind} | ${labels.map((label) => `\`${label}\``).join(', ')} | ${help} |`,
  );
  const head = ['| metric | type | labels | description |', '| --- | --- | --- | --- |'];
  return [`## ${title}`, '', `Served by: ${processes}.`, '', ...head, ...rows, ''];
}
