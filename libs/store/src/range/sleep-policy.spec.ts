import { expect, it } from 'vitest';
import { SleepPolicy } from './sleep-policy.ts';

const QUIESCE_TICKS = 10;

/** Ticks until the range may sleep. */
function ticksAwake(policy: SleepPolicy): number {
  let ticks = 1;
  while (!policy.tickAwake(QUIESCE_TICKS, false)) ticks++;
  return ticks;
}

it('lets a range sleep after the ticks without work', () => {
  const policy = new SleepPolicy();
  expect(ticksAwake(policy)).toBe(QUIESCE_TICKS);
  policy.worked();
  expect(ticksAwake(policy)).toBe(QUIESCE_TICKS);
});

it('keeps a range awake for a few ticks after a message without work', () => {
  const policy = new SleepPolicy();
  ticksAwake(policy);
  policy.tickAsleep();
  expect(ticksAwake(policy)).toBe(4);
});
