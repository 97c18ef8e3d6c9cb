import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CI_SECONDS, listJobs, listSlowJobs } from '../../../tools/stages/plan.ts';
import { estimateSeconds, type Job, type Placement, select } from '../../../tools/stages/selection.ts';
import { FIXED, GROUPS, listStages, SLOW } from '../../../tools/stages/stages.ts';

const WAITING: Placement = { name: 'waiting', phase: 1, lane: 'processes', workers: 4 };
const COMPUTING: Placement = { name: 'computing', phase: 1, lane: 'compute', workers: 2, isBackground: true };
const ALONE: Placement = { name: 'alone', phase: 2, lane: 'alone', workers: 1 };

const job = (id: string, stage: Placement, seconds: number, cpuSeconds = seconds): Job => ({
  id,
  stage,
  duration: [seconds, cpuSeconds],
});
const ids = (jobs: readonly Job[]): string[] => jobs.map(({ id }) => id);
const fixed = [job('fixed', { ...ALONE, name: 'fixed', phase: 0 }, 400)];

describe('the estimate', () => {
  it('lets jobs that compute run while others wait', () => {
    const waiting = Array.from({ length: 8 }, (_, i) => job(`w${i}`, WAITING, 100, 0));
    expect(estimateSeconds(waiting)).toBe(200);
    expect(estimateSeconds([...waiting, job('c', COMPUTING, 999, 170)])).toBe(200);
    expect(estimateSeconds([...waiting, job('c', COMPUTING, 999, 680)])).toBe(400);
  });

  it('adds up phases, and is at least the longest job', () => {
    expect(estimateSeconds([job('w', WAITING, 100, 0), job('a', ALONE, 30)])).toBe(130);
  });
});

describe('the selection', () => {
  it('takes changed jobs in their order, and defers those that do not fit', () => {
    const slow = Array.from({ length: 12 }, (_, i) => job(`job-${i}`, ALONE, 100));
    const input = { fixed, slow, turn: 0, budgetSeconds: 1000 };
    const due = ids(select({ ...input, changed: [] }).rotated).slice(0, 3);
    const changed = ids(slow).filter((id) => !due.includes(id));
    const selection = select({ ...input, changed });
    expect(ids(selection.rotated)).toEqual(due);
    expect(ids(selection.changed)).toEqual(changed.slice(0, 3));
    expect(ids(selection.deferred)).toEqual(changed.slice(3));
  });

  it('keeps the budget, and gives every job a turn within the period, whatever changes', () => {
    const drawn = fc.tuple(
      fc.constantFrom(WAITING, COMPUTING, ALONE),
      fc.integer({ min: 1, max: 500 }),
      fc.boolean(),
    );
    fc.assert(
      fc.property(fc.array(drawn, { minLength: 1, maxLength: 20, size: 'max' }), fc.nat(), (jobs, first) => {
        const slow = jobs.map(([stage, seconds], i) => job(`job-${i}`, stage, seconds));
        const changed = ids(slow.filter((_, i) => jobs[i][2]));
        const input = { fixed, slow, changed, budgetSeconds: 1000 };
        const { period } = select({ ...input, turn: first });
        const runs = Array.from({ length: period }, (_, i) => select({ ...input, turn: first + i }));
        for (const run of runs)
          expect(estimateSeconds([...fixed, ...run.changed, ...run.rotated])).toBeLessThanOrEqual(1000);
        expect(new Set(runs.flatMap((run) => [...run.changed, ...run.rotated]))).toEqual(new Set(slow));
      }),
      { numRuns: 30 },
    );
  });

  it('runs a job that exceeds the budget in a turn of its own', () => {
    const slow = [job('huge', ALONE, 5000), job('small', ALONE, 1)];
    const runs = [0, 1].map((turn) => select({ fixed, slow, changed: [], turn, budgetSeconds: 1000 }));
    expect(runs.map(({ rotated }) => ids(rotated).join()).toSorted()).toEqual(['huge', 'small']);
  });
});

describe('the stages of this project', () => {
  it('are all in CI and in `all`', () => {
    const names = listStages().flatMap(({ name }) => (name === 'unit-changed' ? [] : [name]));
    expect([...FIXED, ...SLOW].toSorted()).toEqual(names.toSorted());
    const all = new Set(listJobs(GROUPS['all']).map(({ stage }) => stage.name));
    expect(names.filter((name) => !all.has(name))).toEqual(['programs']);
  });

  it('leave time in CI for each slow job, by their recorded durations', () => {
    const always = listJobs(FIXED);
    expect(ids(listSlowJobs().filter((slow) => estimateSeconds([...always, slow]) > CI_SECONDS))).toEqual([]);
  });
});
