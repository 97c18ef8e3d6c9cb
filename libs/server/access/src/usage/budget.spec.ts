import { describe, expect, it } from 'vitest';
import { Budget } from './budget.ts';

describe('a budget', () => {
  it('admits the configured number of requests per second', () => {
    const budget = new Budget({ requestsPerSecond: 10 }, 0);
    let admitted = 0;
    for (let nowMs = 0; nowMs <= 10_000; nowMs += 7) {
      try {
        budget.admit(nowMs);
        admitted += 1;
      } catch (error) {
        expect(error).toMatchObject({
          code: 'HF_QUOTA_EXCEEDED',
          detail: 'at most "requests": 10 per second',
        });
      }
    }
    // Ten at once, and ten in each of ten seconds.
    expect(admitted).toBeGreaterThanOrEqual(109);
    expect(admitted).toBeLessThanOrEqual(110);
  });

  it('lets an answer be larger than what is left, and makes the next request wait for it', () => {
    const budget = new Budget({ bytesPerSecond: 100 }, 0);
    budget.admit(0);
    budget.spendBytes(0, 1100);
    expect(budget.state(0)).toBe('"bytes";r=0;t=11');
    expect(() => budget.admit(9000)).toThrow('HF_QUOTA_EXCEEDED');
    budget.admit(10_010);
    expect(budget.policy).toBe('"bytes";q=100;w=1;qu="content-bytes"');
  });

  it('holds open watches until they are closed', () => {
    const budget = new Budget({ watchers: 2 }, 0);
    budget.openWatch();
    budget.openWatch();
    expect(() => budget.openWatch()).toThrow('at most 2 open watches');
    budget.closeWatch();
    budget.openWatch();
    expect(budget.policy).toBe('');
  });

  it('of nothing admits nothing', () => {
    const budget = new Budget({ watchers: 0 }, 0);
    expect(() => budget.openWatch()).toThrow('at most 0');
  });
});

describe('the upkeep of grants', () => {
  it('has a limited reserve despite a debt, which ended deliveries do not use up', () => {
    const budget = new Budget({ requestsPerSecond: 10 }, 0);
    budget.spendOperations(0, 1000);
    expect(() => budget.admit(0)).toThrow('HF_QUOTA_EXCEEDED');
    budget.admitUpkeep(0, 2000);
    budget.refundDeliveries(0, 1);
    budget.admitUpkeep(0);
    expect(() => budget.admitUpkeep(0)).toThrow('HF_QUOTA_EXCEEDED');
  });

  it('holds up new grants for about ten seconds at most', () => {
    const budget = new Budget({ requestsPerSecond: 10 }, 0);
    budget.admitUpkeep(0, 2000);
    expect(() => budget.admitGrant(9000)).toThrow('at most 100 new and renewed');
    budget.admitGrant(10_100);
  });

  it.each([
    [10, 3000],
    [100, 3000],
    [100, 30_000],
    [300, 6000],
  ])('is never refused to a caller with %i requests a second that hoards terms of %i ms', (limit, ttlMs) => {
    const stepMs = 100;
    const budget = new Budget({ requestsPerSecond: limit }, 0);
    // The grants that are renewed in each step of a third of the term.
    const held = Array<number>(ttlMs / 3 / stepMs).fill(0);
    const isGranted = (nowMs: number): boolean => {
      try {
        budget.admitGrant(nowMs);
        return true;
      } catch {
        return false;
      }
    };
    for (let step = 0; step < 400; step++) {
      const [nowMs, at] = [step * stepMs, step % held.length];
      const due = held[at];
      while (isGranted(nowMs)) held[at]++;
      for (let i = 0; i < due; i++) budget.admitUpkeep(nowMs);
    }
    expect(held.reduce((sum, count) => sum + count)).toBeGreaterThanOrEqual((100 * ttlMs) / 3000);
  });
});
