import { describe, expect, it } from 'vitest';
import { KEEP_ALL } from './mask.ts';
import type { RunOptions, RunReport } from './report.ts';
import { shrink } from './shrink.ts';

describe('shrink', () => {
  /** A run with 40 faults and 3 workers of 50 steps, which fails when fault 7 and step 20 of worker 1 are carried out. */
  function run({ mask = KEEP_ALL }: RunOptions): Promise<RunReport> {
    const fails = mask.keepsFault(7) && mask.keepsStep(1, 20);
    const decisions = { faults: 40, steps: [50, 50, 50] };
    return Promise.resolve({
      decisions,
      failure: fails ? { invariant: 'example' } : undefined,
    } as unknown as RunReport);
  }

  it('keeps only the faults and steps that the failure needs', async () => {
    expect((await shrink(run, {}, 30))?.kept).toEqual({ faults: [7], steps: [{ process: 1, step: 20 }] });
  });

  it('limits the runs of each of its three reductions', async () => {
    const shrunk = await shrink(run, {}, 2);
    expect(shrunk?.runs).toBeLessThanOrEqual(2 + 3 * 2);
    expect(shrunk?.report.failure?.invariant).toBe('example');
  });

  it('returns nothing for a run that passes', async () => {
    const runs: RunOptions[] = [];
    const passes = (options: RunOptions): Promise<RunReport> => {
      runs.push(options);
      return Promise.resolve({ failure: undefined } as RunReport);
    };
    expect([await shrink(passes, {}, 30), runs]).toEqual([undefined, [{}]]);
  });
});
