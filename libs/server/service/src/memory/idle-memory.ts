import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { returnFreePages } from './free-pages.ts';
import { IDLE_TICK_MS, IdleSchedule, isAlone, isIdle, type Load, type Rotation } from './idle-schedule.ts';

/**
 * Largest heap, in bytes, that is collected several times over, which also shrinks the young generation: 13 MB after a
 * start. That takes about two milliseconds per megabyte.
 */
const REPEATED_BYTES_MAX = 48 * 1024 * 1024;

/** What a process knows about its work, to decide when it can pause. */
export interface Workload {
  /** The requests that it has served since its start. */
  readonly countRequests?: () => number;
  /** Undefined while the process has no data node. */
  readonly readRotation?: () => Rotation | undefined;
}

/**
 * Releases the memory of a process while it is idle. V8 collects garbage when memory is needed, and the C
 * library keeps what was freed, so an idle process would otherwise keep its peak for ever.
 */
export function releaseMemoryWhenIdle(workload: Workload = {}): void {
  const schedule = new IdleSchedule(
    () => readLoad(workload),
    () => workload.readRotation?.(),
  );
  setInterval(() => schedule.tick(releaseMemory), IDLE_TICK_MS).unref();
}

/**
 * Releases the garbage of the start, a fifth of the memory, in the first idle second. This is not for the processes of a cluster:
 * they start together, and would all pause at the same time.
 */
export function releaseMemoryAfterStart(workload: Workload): void {
  let load = readLoad(workload);
  const timer = setInterval(() => {
    const before = load;
    load = readLoad(workload);
    if (!isIdle(before, load, IDLE_TICK_MS)) return;
    clearInterval(timer);
    if (isAlone(workload.readRotation?.())) releaseMemory(true);
  }, IDLE_TICK_MS).unref();
}

function readLoad({ countRequests }: Workload): Load {
  const { user, system } = process.cpuUsage();
  return {
    atMs: performance.now(),
    requests: countRequests?.() ?? 0,
    loopMs: performance.eventLoopUtilization().active,
    processorMs: (user + system) / 1000,
  };
}

/**
 * Collects all garbage, and returns free memory to the system. With a processor of its own, this takes some ten milliseconds.
 *
 * @param isThorough also collects a small heap several times over, which takes up to about a hundred milliseconds
 */
function releaseMemory(isThorough: boolean): void {
  collectGarbage ??= globalThis.gc ?? garbageCollector();
  collectGarbage();
  if (isThorough && process.memoryUsage().heapUsed <= REPEATED_BYTES_MAX) {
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
