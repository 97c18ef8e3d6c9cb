import { uptime } from 'node:os';
import type { Cancel, MachineClock } from '@holdfast/io';
import { deferToTurnEnd } from './turn.ts';

/** Longest delay of `setTimeout`. Longer delays use several timers. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** On Linux `performance.now` stops while the machine sleeps; on other systems it continues. */
const SLEEP_STOPS_CLOCK = process.platform === 'linux';

/** The clocks and timers of the machine. */
export class SystemClock implements MachineClock {
  wallMs(): number {
    return Date.now();
  }

  monotonicMs(): number {
    return performance.now();
  }

  uptimeMs(): number {
    return SLEEP_STOPS_CLOCK ? uptime() * 1000 : performance.now();
  }

  schedule(delayMs: number, task: () => void): Cancel {
    const dueMs = performance.now() + delayMs;
    let timer: NodeJS.Timeout;
    const arm = (waitMs: number): void => {
      timer = setTimeout(fire, Math.min(Math.ceil(waitMs), TIMER_MS_MAX));
    };
    // Timers use whole milliseconds of a cached time, so they can fire a fraction of a millisecond early.
    const fire = (): void => {
      const waitMs = dueMs - performance.now();
      if (waitMs > 0) arm(waitMs);
      else task();
    };
    arm(delayMs);
    return () => clearTimeout(timer);
  }

  defer(task: () => void): void {
    deferToTurnEnd(task);
  }
}
