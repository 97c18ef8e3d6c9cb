import { expect, it } from 'vitest';
import type { Metric } from './metric.ts';
import { MetricsText } from './metrics-text.ts';

const linesOf = <S>(metric: Metric<S>, source: S): string[] =>
  new MetricsText().add([metric], source).toString().split('\n');

it('writes help, type and samples, with labels escaped', () => {
  const requests = {
    kind: 'counter',
    name: 'requests_total',
    help: 'Requests.',
    labels: ['method', 'status'],
    read: (count: number) => [[count, 'GET', 200] as const, [1, 'a"\\\n', 0] as const],
  } as const;
  expect(linesOf(requests, 3)).toEqual([
    '# HELP requests_total Requests.',
    '# TYPE requests_total counter',
    'requests_total{method="GET",status="200"} 3',
    'requests_total{method="a\\"\\\\\\n",status="0"} 1',
    '',
  ]);
});

it('has a line for a number, and none for what is not known', () => {
  const depth = { kind: 'gauge', name: 'depth', help: 'Depth.', read: (now?: number) => now } as const;
  expect(linesOf(depth, 0.5).slice(2)).toEqual(['depth 0.5', '']);
  expect(linesOf(depth, undefined).slice(2)).toEqual(['']);
});

it('writes durations as a histogram that counts every one of them', () => {
  const durations = {
    sumMs: 200_005.15,
    buckets: [
      [0.25, 1],
      [1, 2],
      [3.36, 1],
      [131_072, 1],
    ],
  } as const;
  const took = {
    kind: 'histogram',
    name: 'took_seconds',
    help: 'Time.',
    labels: ['kind'],
    read: () => [[durations, 'read'] as const],
  } as const;
  const lines = linesOf(took, undefined);
  expect(lines.slice(0, 6)).toEqual([
    '# HELP took_seconds Time.',
    '# TYPE took_seconds histogram',
    'took_seconds_bucket{kind="read",le="0.00025"} 1',
    'took_seconds_bucket{kind="read",le="0.0005"} 1',
    'took_seconds_bucket{kind="read",le="0.001"} 3',
    'took_seconds_bucket{kind="read",le="0.002"} 3',
  ]);
  expect(lines.slice(-4)).toEqual([
    'took_seconds_bucket{kind="read",le="+Inf"} 5',
    'took_seconds_sum{kind="read"} 200.00515',
    'took_seconds_count{kind="read"} 5',
    '',
  ]);
});

it.each([
  ['messages', 5],
  ['age_seconds', 3],
])('combines the series of %s for a reader that may not see names', (name, combined) => {
  const samples = [
    [2, 'shop', 'mail', 'ready'],
    [3, 'shop', 'bills', 'ready'],
    [1, 'lab', 'mail', 'dead'],
  ] as const;
  const metric = {
    kind: 'gauge',
    name,
    help: '',
    labels: ['keyspace', 'queue', 'state'],
    read: () => samples,
  } as const;
  expect(
    new MetricsText({ hidesNames: true }).add([metric], undefined).toString().split('\n').slice(2, -1),
  ).toEqual([
    `${name}{keyspace="other",queue="other",state="ready"} ${combined}`,
    `${name}{keyspace="other",queue="other",state="dead"} 1`,
  ]);
});
