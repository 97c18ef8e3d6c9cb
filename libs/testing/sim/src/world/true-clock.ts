import type { TestClock } from '../rig/cluster.ts';
import { Phase, type Scheduler } from './scheduler.ts';

/** The virtual time of a simulation. Its timers belong to no process, so no fault delays them. */
export function trueClock(scheduler: Scheduler): TestClock {
  const schedule: TestClock['schedule'] = (delayMs, task) =>
    scheduler.schedule(delayMs * 1000, Phase.input, undefined, task);
  return {
    nowMs: () => scheduler.nowMs,
    schedule,
    sleep: (ms) => new Promise((resolve) => void schedule(ms, resolve)),
  };
}
