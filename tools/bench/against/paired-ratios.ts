import type { Measurement } from '../harness/measure.ts';
import { median } from '../harness/statistics.ts';

/** Both builds, measured one right after the other: the machine was as fast for the one as for the other. */
export interface Pair {
  readonly ours: readonly Measurement[];
  readonly theirs: readonly Measurement[];
}

/** One workload of this build over the same of the other: the median of the ratios of all pairs. */
export interface RatioRow {
  /** `put-256`, `http-get-64`: operation and logical clients. */
  readonly workload: string;
  /** Operations per second: more is better. */
  readonly ratio: number;
  /** The least and the greatest ratio of a pair: far apart, the machine was busy. */
  readonly ratioRange: readonly [least: number, most: number];
  /** CPU time per operation, of servers and load generator: less is better, as in all that follow. */
  readonly cpu: number;
  readonly p50: number;
  readonly p99: number;
  /** Bytes that the device wrote per put; undefined for reads, and where the system does not say. */
  readonly diskBytes: number | undefined;
}

/**
 * A row per workload that both builds have measured in every pair, in the order of the first.
 *
 * @param otherSystem the system of the other side, if it is not the same
 */
export function pairedRatios(pairs: readonly Pair[], otherSystem?: string): readonly RatioRow[] {
  const rows: RatioRow[] = [];
  for (const { system, workload, clients } of pairs[0]?.ours ?? []) {
    const find = (side: readonly Measurement[], name = system): Measurement | undefined =>
      side.find((m) => m.system === name && m.workload === workload && m.clients === clients);
    const both = pairs
      .map(({ ours, theirs }) => [find(ours), find(theirs, otherSystem)] as const)
      .filter((sides): sides is [Measurement, Measurement] => !sides.includes(undefined));
    if (both.length < pairs.length) continue;
    const ratios = (value: (measurement: Measurement) => number | undefined): readonly number[] =>
      both
        .map(([mine, other]) => [value(mine), value(other)] as const)
        .filter((sides): sides is [number, number] => !sides.includes(undefined))
        .map(([mine, other]) => mine / other);
    const throughput = ratios(({ opsPerSecond }) => opsPerSecond);
    const disk = ratios(({ writeAmplification }) => writeAmplification);
    rows.push({
      workload: `${system.includes('http') ? 'http-' : ''}${workload}-${clients}`,
      ratio: median(throughput),
      ratioRange: [Math.min(...throughput), Math.max(...throughput)],
      cpu: median(ratios(({ cpuPerThousandTotal }) => cpuPerThousandTotal)),
      p50: median(ratios(({ p50Ms }) => p50Ms)),
      p99: median(ratios(({ p99Ms }) => p99Ms)),
      diskBytes: disk.length === 0 ? undefined : median(disk),
    });
  }
  return rows;
}

/** One line for each turn in which operations have failed. */
export function listErrors(pairs: readonly Pair[]): readonly string[] {
  return pairs
    .flatMap(({ ours, theirs }) => [...ours, ...theirs])
    .filter(({ errors }) => errors > 0)
    .map(
      ({ system, workload, clients, error }) =>
        `${system} ${workload} at ${clients} had errors, the first: ${error}`,
    );
}

export function ratioLines(rows: readonly RatioRow[]): string {
  const number = (value: number | undefined): string => (value?.toFixed(2) ?? '-').padStart(9);
  const head =
    'workload'.padEnd(16) +
    ['ops/s', 'least', 'most', 'CPU/op', 'p50', 'p99', 'disk/put'].map((name) => name.padStart(9)).join('');
  const lines = rows.map(
    ({ workload, ratio, ratioRange: [least, most], cpu, p50, p99, diskBytes }) =>
      workload.padEnd(16) + [ratio, least, most, cpu, p50, p99, diskBytes].map(number).join(''),
  );
  return [head, ...lines].join('\n');
}
