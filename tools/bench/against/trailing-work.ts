import { setTimeout } from 'node:timers/promises';
import { cpuSeconds } from '../harness/process-usage.ts';

const INTERVAL_MS = 250;
/** Processes rest when together they use less than this share of a core. A paced compaction uses more. */
const REST_SHARE = 0.1;

/**
 * Waits until the processes rest, for `waitMsMax` at most: some systems never do.
 * @returns the processor time that they used until then, in seconds, without the last, quiet interval
 */
export async function trailingCpuSeconds(pids: readonly number[], waitMsMax = 20_000): Promise<number> {
  const total = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const start = total();
  let busyUntil = start;
  for (let i = 0; i < waitMsMax / INTERVAL_MS; i++) {
    await setTimeout(INTERVAL_MS);
    const now = total();
    if (now - busyUntil < (REST_SHARE * INTERVAL_MS) / 1000) break;
    busyUntil = now;
  }
  return busyUntil - start;
}
