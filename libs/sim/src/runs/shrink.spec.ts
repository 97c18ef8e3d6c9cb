import { describe, expect, it } from 'vitest';
import type { RunOptions, RunReport } from './report.ts';
import { shrink } from './shrink.ts';

describe('shrink', () => {
  it('returns nothing for a run that passes', async () => {
    const runs: RunOptions[] = [];
    const passes = (options: RunOptions): Promise<RunReport> => {
      runs.push(options);
      return Promise.resolve({ failure: undefined } as RunReport);
    };
    expect([await shrink(passes, {}, 30), runs]).toEqual([undefined, [{}]]);
  });
});
