import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { returnFreePages } from './free-pages.ts';

/** Interval between two samples of the processor time, in milliseconds. */
const POLL_INTERVAL_MS = 10_000;
/** The same until the garbage of the start has been released, which is a quarter of the memory of an idle process. */
const START_POLL_INTERVAL_MS = 1000;
/** A process is idle below this share of a processor. */
const IDLE_SHARE = 0.1;
/** Idle samples after which memory is released: when a data node has flushed its memtable, and when its threads have ended. */
const IDLE_POLLS: readonly number[] = [4, 9];
/** Samples until an idle process releases memory again: ten minutes. */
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
  let before = process.cpuUsage();
  let beforeMs = performance.now();
  let idlePolls = 0;
  let isStarting = true;
  const poll = (): void => {
    const { user, system } = process.cpuUsage(before);
    const share = (user + system) / 1000 / (performance.now() - beforeMs);
    idlePolls = share < IDLE_SHARE ? idlePolls + 1 : 0;
    if (isStarting ? idlePolls > 0 : IDLE_POLLS.includes(idlePolls % REPEAT_POLLS)) {
      releaseMemory();
      if (isStarting) idlePolls = 0;
      isStarting = false;
    }
    before = process.cpuUsage();
    beforeMs = performance.now();
    setTimeout(poll, isStarting ? START_POLL_INTERVAL_MS : POLL_INTERVAL_MS).unref();
  };
  setTimeout(poll, START_POLL_INTERVAL_MS).unref();
}

/** Collects all garbage, and returns free memory to the system. Takes some ten milliseconds, and at most about a hundred. */
function releaseMemory(): void {
  collectGarbage ??= garbageCollector();
  collectGarbage();
  if (process.memoryUsage().heapUsed <= REPEATED_BYTES_MAX) {
    collectGarbage({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  }
  returnFreePages();
}

let collectGarbage: NodeJS.GCFunction | undefined;

/** The function exists only in contexts that are created with this flag. */
function garbageCollector(): NodeJS.GCFunction {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  setFlagsFromString('--no-expose-gc');
  return collect;
}
