import { expect, it } from 'vitest';
import { consistencyStrength } from './heat-strength.ts';

it('shows quiet keys beside a hot one', () => {
  expect([consistencyStrength(0, 100), consistencyStrength(100, 100), consistencyStrength(5, 0)]).toEqual([
    0, 1, 0,
  ]);
  expect(consistencyStrength(12, 100)).toBeGreaterThan(0.5);
  expect(consistencyStrength(1, 100)).toBeGreaterThan(0.05);
});
