import { expect, it, vi } from 'vitest';
import { useFakeClock } from '../testing/fake-clock.ts';
import { sleep } from './clock.ts';
import { PeriodicTask } from './periodic-task.ts';

/** Each run takes 10 ms, and the first `failing` ones fail. Each consecutive failure adds 100 ms to the interval of 100 ms. */
function create(failing = 0): { task: PeriodicTask; startsMs: number[]; errors: Error[] } {
  const clock = useFakeClock();
  const startsMs: number[] = [];
  const errors: Error[] = [];
  const task = new PeriodicTask({
    clock,
    intervalMs: (failures) => 100 * (1 + failures),
    async run() {
      startsMs.push(clock.monotonicMs());
      await sleep(clock, 10);
      if (startsMs.length <= failing) throw new Error('unavailable');
    },
    failed: (error) => void errors.push(error),
  });
  return { task, startsMs, errors };
}

it('counts the interval from the end of a run, and continues after failures', async () => {
  const { task, startsMs, errors } = create(2);
  task.start();
  await vi.advanceTimersByTimeAsync(800);
  expect(startsMs).toEqual([100, 310, 620, 730]);
  expect(errors).toHaveLength(2);
});

it('ends its pause when it is woken', async () => {
  const { task, startsMs } = create();
  task.start().wake();
  await vi.advanceTimersByTimeAsync(150);
  expect(startsMs).toEqual([0, 110]);
});

it.each([
  ['repeats a run once after any number of wake-ups during it', 0, 2],
  ['pauses after a failed run despite wake-ups during it', 1, 1],
])('%s', async (_, failing, runs) => {
  const { task, startsMs } = create(failing);
  task.startNow().wake();
  task.wake();
  await vi.advanceTimersByTimeAsync(100);
  expect(startsMs).toHaveLength(runs);
});

it.each(['start', 'startNow'] as const)(
  'leaves no timer and reports no error when it is closed after %s',
  async (start) => {
    const { task, errors } = create(1);
    task[start]().close();
    task.wake();
    await vi.advanceTimersByTimeAsync(50);
    expect(vi.getTimerCount()).toBe(0);
    expect(errors).toEqual([]);
  },
);
