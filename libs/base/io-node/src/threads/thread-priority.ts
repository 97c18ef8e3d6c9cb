import { constants, getPriority, setPriority } from 'node:os';
import { platform } from 'node:process';

/**
 * Lowers the priority of the calling thread, for work that can wait. When all processors are busy, a thread that is
 * nicer by 5 gets a quarter of one beside a busy thread, by 10 a tenth. Cannot be undone; call it once per thread.
 *
 * On Linux a priority belongs to a thread, and 0 is the calling one (setpriority(2), "C library/kernel differences").
 * On other systems it belongs to the process, so this function does nothing there.
 *
 * @param by nice levels, 1 .. 19
 */
export function yieldToOtherThreads(by: number): void {
  if (platform !== 'linux') return;
  setPriority(0, Math.min(getPriority(0) + by, constants.priority.PRIORITY_LOW));
}
