import { Latencies } from '@holdfast/io';
import { toDurations, MetricsText } from '@holdfast/telemetry';
import { expect, it } from 'vitest';
import { toBuckets, readMetrics } from './metrics-reader.ts';

it('reads what the processes write', () => {
  const [gets, puts] = [new Latencies(), new Latencies()];
  for (const ms of [0.2, 3]) gets.add(ms);
  for (const ms of [3, 1e6]) puts.add(ms);
  const text = new MetricsText()
    .add(
      [
        {
          kind: 'counter',
          name: 'requests_total',
          help: 'Requests.',
          labels: ['method', 'name'],
          read: () => [[3, 'GET', 'a"}\\\n'] as const],
        },
        {
          kind: 'histogram',
          name: 'took_seconds',
          help: 'Time.',
          labels: ['method'],
          read: () => [[toDurations(gets), 'GET'] as const, [toDurations(puts), 'PUT'] as const],
        },
      ],
      undefined,
    )
    .toString();
  const metrics = readMetrics(text);
  expect(metrics.get('requests_total')).toMatchObject([{ labels: { method: 'GET' }, value: 3 }]);
  const buckets = toBuckets(metrics, 'took_seconds').filter(([, count]) => count > 0);
  expect(buckets).toEqual([
    [0.25, 1],
    [4, 2],
    [1_000_000, 1],
  ]);
});
