import { describe, expect, it } from 'vitest';
import { GrowthBudget } from './growth-budget.ts';

const MIB = 1024 * 1024;

/** A budget of a tree that needs 80 MiB, and a way to report its size after the writes in flight have been applied. */
function createBudget(): { readonly budget: GrowthBudget; readonly settle: (storedMib: number) => void } {
  const budget = new GrowthBudget();
  let nowMs = 0;
  const settle = (storedMib: number): void => {
    for (let i = 0; i < 2; i++) budget.measure((nowMs += 1000), storedMib * MIB, 80 * MIB, 80 * MIB);
  };
  settle(100);
  return { budget, settle };
}

describe('GrowthBudget', () => {
  it('counts writes in flight, and then only what they have stored', () => {
    const { budget, settle } = createBudget();
    expect(budget.charge('deletion', 20 * MIB)).toBe(true);
    expect(budget.charge('deletion', 1)).toBe(false);
    settle(101);
    expect(budget.charge('deletion', 1)).toBe(true);
  });

  it('refuses a class until compactions have freed its growth, and accepts the others', () => {
    const { budget, settle } = createBudget();
    budget.charge('deletion', 20 * MIB);
    settle(120);
    expect(budget.charge('deletion', 1)).toBe(false);
    expect(budget.charge('coordination', 1)).toBe(true);
    settle(110);
    expect(budget.charge('deletion', 1)).toBe(true);
  });

  it('refuses a write whose record alone could exceed the share', () => {
    expect(createBudget().budget.charge('recorded', 11 * MIB)).toBe(false);
  });
});
