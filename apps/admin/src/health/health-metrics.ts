import type { Metric } from '@holdfast/telemetry';
import type { Verdict } from './verdict.ts';

/** The verdict for alerts. */
export const HEALTH_METRICS: readonly Metric<Verdict>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_health_findings',
    help: 'What the console and `holdfast doctor` report, by cause and by level: `note`, `warning` or `critical`. Absent without findings.',
    labels: ['kind', 'level'],
    read: ({ findings }) =>
      Array.from(Map.groupBy(findings, ({ kind, level }) => `${kind} ${level}`).values(), (same) => [
        same.length,
        same[0]?.kind ?? '',
        same[0]?.level ?? '',
      ]),
  },
];
