import { onTestFinished, vi } from 'vitest';
import type { Clock } from '../src/clock.ts';

/** A clock that begins at 0 and moves only with `vi.advanceTimersByTime`, until the end of the test. */
export function useFakeClock(): Pick<Clock, 'monotonicMs' | 'schedule'> {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  return {
    monotonicMs: () => Date.now(),
    schedule(delayMs, task) {
      const timer = setTimeout(task, delayMs);
      return () => clearTimeout(timer);
    },
  };
}
