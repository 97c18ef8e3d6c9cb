import type { Metric } from '@holdfast/telemetry';
import type { Verdict } from './verdict.ts';

/** The verdict for alerts. */
export const HEALTH_METRICS: readonly Metric<Verdict & { readonly ageMs: number }>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_health_findings',
    help: 'What the console and `holdfast doctor` report, by cause, by level (`note`, `warning` or `critical`), and by process if it is about one. Absent without findings.',
    labels: ['kind', 'level', 'process'],
    read: ({ findings }) =>
      Array.from(
        Map.groupBy(findings, ({ kind, level, process }) => `${kind} ${level} ${process}`).values(),
        (same) => [same.length, same[0]?.kind ?? '', same[0]?.level ?? '', same[0]?.process ?? ''],
      ),
  },
  {
    kind: 'gauge',
    name: 'holdfast_health_age_seconds',
    help: 'Time since the health was last checked. Usually at most five seconds.',
    read: ({ ageMs }) => ageMs / 1000,
  },
];
