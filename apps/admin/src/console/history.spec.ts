import { beforeEach, describe, expect, it } from 'vitest';
import { History } from './history.ts';
import { stepFor } from './series.ts';

const START = 1_000_000_000;
let history: History;

beforeEach(() => {
  history = new History([
    { stepMs: 1000, steps: 10 },
    { stepMs: 5000, steps: 10 },
  ]);
});

describe('the history of the console', () => {
  it('gives each second its value, and nothing where nothing was measured', () => {
    history.record(START, { reads: 1, writeP99: 5 });
    history.record(START + 1000, { reads: 2, writeP99: null });
    history.record(START + 3000, { reads: 4 });
    const { fromMs, series } = history.read(START, START + 5000, 1000);
    expect(fromMs).toBe(START);
    expect(series).toEqual({ reads: [1, 2, null, 4, null], writeP99: [5, null, null, null, null] });
  });

  it('combines rates by their mean and high quantiles by their maximum', () => {
    for (const [i, value] of [1, 2, 6].entries()) {
      history.record(START + i * 1000, { reads: value, writeP99: value });
    }
    expect(history.read(START, START + 5000, 5000).series).toEqual({ reads: [3], writeP99: [6] });
  });

  it('gives whole steps only, so that none changes after it was read', () => {
    history.record(START, { reads: 1 });
    expect(history.read(START, START + 4999, 5000).series).toEqual({ reads: [] });
    expect(history.read(START + 4000, START + 5000, 5000).series).toEqual({ reads: [1] });
  });

  it('remembers older times coarsely, and forgets in the end', () => {
    for (let i = 0; i < 60; i++) history.record(START + i * 1000, { reads: i, writeP99: i });
    const old = history.read(START + 20_000, START + 30_000, 5000);
    expect(old.series).toEqual({ reads: [22, 27], writeP99: [24, 29] });
    expect(history.read(START, START + 5000, 5000).series).toEqual({ reads: [null], writeP99: [null] });
    expect(history.read(START + 55_000, START + 57_000, 1000).series['reads']).toEqual([55, 56]);
  });

  it('has a gap where the process did not run for a while', () => {
    for (let i = 0; i < 10; i++) history.record(START + i * 1000, { reads: 7 });
    history.record(START + 14_000, { reads: 8 });
    const expected = [7, 7, 7, 7, 7, null, null, null, null, 8];
    expect(history.read(START + 5000, START + 15_000, 1000).series['reads']).toEqual(expected);
  });

  it('uses round steps', () => {
    expect(stepFor(5 * 60_000, 400)).toBe(1000);
    expect(stepFor(60 * 60_000, 400)).toBe(10_000);
    expect(stepFor(24 * 3600_000, 400)).toBe(300_000);
  });
});
