import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RetryBudget } from './retry-budget.ts';

describe('RetryBudget', () => {
  it('is spent, and earned again by successes', () => {
    const budget = new RetryBudget({ capacity: 2, earnedPerSuccess: 0.5 });
    expect([budget.spend(), budget.spend(), budget.spend()]).toEqual([true, true, false]);
    budget.succeeded();
    expect(budget.spend()).toBe(false);
    budget.succeeded();
    expect(budget.spend()).toBe(true);
  });

  it('has something left for others, whatever one tenant repeats', () => {
    const budget = new RetryBudget({ capacity: 100, earnedPerSuccess: 0.1 });
    const spentBy = (tenant: number): number => {
      let spent = 0;
      while (budget.spend(tenant)) spent++;
      return spent;
    };
    expect([spentBy(7), budget.spend(8), spentBy(7), budget.spend(8)]).toEqual([50, true, 25, true]);
  });

  it('gives a tenant without others its retries back with successes', () => {
    const budget = new RetryBudget({ capacity: 100, earnedPerSuccess: 0.1 });
    for (let outage = 0; outage < 5; outage++) {
      let spent = 0;
      for (let i = 0; i < 1000; i++) if (budget.spend(7)) spent++;
      expect(spent).toBe(50);
      for (let i = 0; i < 1000; i++) budget.succeeded();
    }
  });

  it('never lets through more than its capacity and what successes earned', async () => {
    await fc.assert(
      fc.property(fc.array(fc.boolean(), { maxLength: 500 }), (events) => {
        const budget = new RetryBudget({ capacity: 10, earnedPerSuccess: 0.1 });
        let successes = 0;
        let retries = 0;
        for (const success of events) {
          if (success) {
            successes++;
            budget.succeeded();
          } else if (budget.spend()) retries++;
          expect(budget.tokens).toBeLessThanOrEqual(10);
          expect(retries).toBeLessThanOrEqual(10 + successes * 0.1 + 1e-9);
        }
      }),
    );
  });
});
