import { describe, expect, it } from 'vitest';
import { pairedRatios } from '../../../tools/bench/against/paired-ratios.ts';
import type { Measurement } from '../../../tools/bench/harness/measure.ts';

function measurement(system: string, opsPerSecond: number, more: Partial<Measurement> = {}): Measurement {
  return {
    system,
    workload: 'put',
    clients: 64,
    opsPerSecond,
    p50Ms: 1,
    p99Ms: 2,
    p999Ms: 2,
    maxMs: 3,
    errors: 0,
    error: undefined,
    cpuPerThousand: {},
    cpuPerThousandTotal: 4,
    loadCpuShare: 0.5,
    writeAmplification: 1,
    loadAverage: 1,
    ...more,
  };
}

describe('the ratios of two builds', () => {
  it('are medians over the pairs, not ratios of medians', () => {
    const speeds = [
      [100, 100],
      [300, 100],
      [20, 10],
    ];
    const pairs = speeds.map(([ours, theirs]) => ({
      ours: [measurement('holdfast', ours, { cpuPerThousandTotal: 2 })],
      theirs: [measurement('holdfast', theirs)],
    }));
    const [row] = pairedRatios(pairs);
    expect(row).toMatchObject({ workload: 'put-64', ratio: 2, ratioRange: [1, 3], cpu: 0.5, diskBytes: 1 });
  });

  it('name workloads over HTTP, and leave out what one side has not measured', () => {
    const pair = {
      ours: [
        measurement('holdfast-http', 10, { writeAmplification: undefined }),
        measurement('holdfast', 10),
      ],
      theirs: [measurement('holdfast-http', 5)],
    };
    const rows = pairedRatios([pair]);
    expect(rows).toHaveLength(1);
    expect(rows[0]).toMatchObject({ workload: 'http-put-64', ratio: 2, diskBytes: undefined });
  });
});
