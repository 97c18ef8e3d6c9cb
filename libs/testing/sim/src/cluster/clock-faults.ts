import { type Random, randomInteger, randomPick } from '@holdfast/io';
import type { Fault } from '../faults/nemesis.ts';
import { Phase } from '../world/scheduler.ts';
import type { StoreCluster } from './store-cluster.ts';
import type { Server } from './server.ts';

const HOUR_MS = 3_600_000;

/**
 * Faults of clocks. The wall clock of one machine per run can be wrong by any amount; no value may expire early or late
 * because of it. Not with fewer than three founders, where it would be the majority's.
 */
export function clockFaults(cluster: StoreCluster): readonly Fault[] {
  let wrong: Server | undefined;
  const victim = (random: Random): Server | undefined => {
    if (cluster.founders < 3) return undefined;
    wrong ??= randomPick(random, cluster.servers);
    return wrong;
  };
  const jump = (random: Random): number => randomPick(random, [-HOUR_MS, -60_000, 60_000, HOUR_MS, 0]);
  return [
    {
      name: 'wall clock jumps',
      durationMs: [0, 0],
      weight: 2,
      begin: (random) => {
        const clock = victim(random)?.machine.clock;
        if (clock === undefined) return undefined;
        clock.wallOffsetMs = jump(random);
        return () => undefined;
      },
    },
    {
      name: 'wall clock strobes',
      durationMs: [200, 3_000],
      begin: (random) => {
        const clock = victim(random)?.machine.clock;
        if (clock === undefined) return undefined;
        const before = clock.wallOffsetMs;
        const stepUs = randomInteger(random, 1_000, 200_000);
        let cancel = (): void => undefined;
        const strobe = (): void => {
          clock.wallOffsetMs = clock.wallOffsetMs === before ? before + HOUR_MS : before;
          cancel = cluster.scheduler.schedule(stepUs, Phase.input, undefined, strobe);
        };
        strobe();
        return () => {
          cancel();
          clock.wallOffsetMs = before;
        };
      },
    },
    {
      // Its monotonic clock stops meanwhile, but its uptime does not.
      name: 'machine sleeps',
      durationMs: [200, 5_000],
      begin: (random) => {
        const { machine } = randomPick(random, cluster.servers);
        const { process } = machine;
        if (process?.state !== 'running') return undefined;
        process.pause();
        const sinceMs = process.uptimeMs();
        return () => {
          if (machine.process !== process) return;
          machine.clock.sleptMs = (machine.clock.sleptMs ?? 0) + process.uptimeMs() - sinceMs;
          process.resume();
        };
      },
    },
  ];
}
