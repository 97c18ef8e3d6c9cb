import { cpus } from 'node:os';
import { performance } from 'node:perf_hooks';
import type { MachineLoad } from '@holdfast/io';
import { bootId } from './process-identity.ts';

/** Shorter intervals are inaccurate. */
const INTERVAL_MS = 5_000;

/** Measures how busy the main thread and the processors were between two calls, at least five seconds apart. */
export function machineLoad(): () => MachineLoad {
  // Containers have the boot id of their host.
  const boot = bootId();
  const place = boot === '0' ? {} : { machine: boot };
  let loop = performance.eventLoopUtilization();
  let times = processorTimes();
  let sinceMs = performance.now();
  let load: MachineLoad = { ...place, busy: 0, idle: 1 };
  return () => {
    const nowMs = performance.now();
    if (nowMs - sinceMs < INTERVAL_MS) return load;
    const [loopNow, timesNow] = [performance.eventLoopUtilization(), processorTimes()];
    const idle = (timesNow.idle - times.idle) / Math.max(1, timesNow.all - times.all);
    load = { ...place, busy: performance.eventLoopUtilization(loopNow, loop).utilization, idle };
    [loop, times, sinceMs] = [loopNow, timesNow, nowMs];
    return load;
  };
}

function processorTimes(): { readonly idle: number; readonly all: number } {
  let [idle, all] = [0, 0];
  for (const { times } of cpus()) {
    idle += times.idle;
    all += times.user + times.nice + times.sys + times.idle + times.irq;
  }
  return { idle, all };
}
