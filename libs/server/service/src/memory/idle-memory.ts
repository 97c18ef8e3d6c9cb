import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { returnFreePages } from './free-pages.ts';

/** Interval between two looks at the processor time, in milliseconds. */
const POLL_INTERVAL_MS = 10_000;
/** A process is idle below this share of a processor. */
const IDLE_SHARE = 0.1;
/** Looks without work after which memory is released: when a data node has flushed its memtable, and when its threads have ended. */
const IDLE_POLLS: readonly number[] = [4, 9];
/** Looks until an idle process releases memory again: ten minutes. */
const REPEAT_POLLS = 60;
/**
 * Largest heap, in bytes, that is collected several times over, which also shrinks the young generation: 13 MB after a
 * start. That takes about two milliseconds per megabyte.
 */
const REPEATED_BYTES_MAX = 48 * 1024 * 1024;

/**
 * Releases the memory of a process while it is idle. V8 collects garbage when memory is needed, and the C
 * library keeps what was freed, so an idle process would otherwise keep its peak for ever.
 */
export function releaseMemoryWhenIdle(): void {
  let idlePolls = 0;
  pollIdleness(POLL_INTERVAL_MS, (isIdle) => {
    idlePolls = isIdle ? idlePolls + 1 : 0;
    if (IDLE_POLLS.includes(idlePolls % REPEAT_POLLS)) releaseMemory();
  });
}

/**
 * Releases the garbage of the start, a fifth of the memory, in the first idle second. This is not for the processes of a cluster:
 * they start together, and would all pause at the same time.
 */
export function releaseMemoryAfterStart(): void {
  const timer = pollIdleness(1000, (isIdle) => {
    if (!isIdle) return;
    clearInterval(timer);
    releaseMemory();
  });
}

/** The work of `report` does not count towards the next interval. */
function pollIdleness(intervalMs: number, report: (isIdle: boolean) => void): NodeJS.Timeout {
  let [before, beforeMs] = [process.cpuUsage(), performance.now()];
  return setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    report((user + system) / 1000 / (performance.now() - beforeMs) < IDLE_SHARE);
    [before, beforeMs] = [process.cpuUsage(), performance.now()];
  }, intervalMs).unref();
}

/** Collects all garbage, and returns free memory to the system. Takes some ten milliseconds, and at most about a hundred. */
function releaseMemory(): void {
  collectGarbage ??= globalThis.gc ?? garbageCollector();
  collectGarbage();
  if (process.memoryUsage().heapUsed <= REPEATED_BYTES_MAX) {
    collectGarbage({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  }
  returnFreePages();
}

let collectGarbage: NodeJS.GCFunction | undefined;

/** For a process without `--expose-gc`. The function exists only in contexts that are created with this flag. */
function garbageCollector(): NodeJS.GCFunction {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  setFlagsFromString('--no-expose-gc');
  return collect;
}
