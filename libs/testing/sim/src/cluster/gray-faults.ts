import { type Cancel, type Random, randomInteger, randomPick } from '@holdfast/io';
import type { Fault } from '../faults/nemesis.ts';
import { Phase } from '../world/scheduler.ts';
import { isolate } from './isolation.ts';
import type { Server } from './server.ts';
import type { StoreCluster } from './store-cluster.ts';

/** A node needs five seconds to find itself slow, and eight to find its disk stalled. */
const DURATION_MS = [1_000, 10_000] as const;
const STUTTER_PERIOD_US = 500_000;
/** Retries are recognized for ten minutes. */
const CLOCK_STEPS_MINUTES = [-60, -11, 11, 60];

/** Faults that leave one node half working, or mislead the clients. Each of them alone leaves a healthy majority, which all clients reach. */
export function grayFaults(
  cluster: StoreCluster,
  pickVictim = (random: Random): Server => randomPick(random, cluster.servers),
): readonly Fault[] {
  const { network, scheduler } = cluster;
  const fault = (
    name: string,
    begin: (victim: Server, random: Random) => (() => void) | undefined,
  ): Fault => ({
    name,
    durationMs: DURATION_MS,
    begin: (random) => begin(pickVictim(random), random),
  });
  return [
    fault('clients cut from a node', ({ machine: { host } }, random) => {
      const requests = cluster.clientHosts.map((client) => network.link(client, host));
      const responses = cluster.clientHosts.map((client) => network.link(host, client));
      const links = randomPick(random, [requests, responses, [...requests, ...responses]]);
      for (const link of links) link.sever();
      return () => links.forEach((link) => link.heal());
    }),
    fault('node cut from a peer', ({ machine: { host } }, random) => {
      const peers = cluster.serverHosts.filter((peer) => peer !== host);
      return peers.length === 0 ? undefined : isolate(cluster, host, [randomPick(random, peers)]);
    }),
    fault('syncs are slow', ({ machine: { faults } }) => {
      // About 200 ms each.
      faults.slowdown = 800;
      return () => (faults.slowdown = 1);
    }),
    fault('syncs never return', ({ machine: { faults } }) => {
      faults.stalledSyncs = true;
      return () => (faults.stalledSyncs = false);
    }),
    fault('node stutters', ({ machine: { process } }, random) => {
      if (process?.state !== 'running') return undefined;
      const pauseUs = randomInteger(random, 0.5 * STUTTER_PERIOD_US, 0.9 * STUTTER_PERIOD_US);
      let cancel: Cancel;
      const pause = (): void => {
        process.pause();
        cancel = scheduler.schedule(pauseUs, Phase.input, undefined, () => {
          process.resume();
          cancel = scheduler.schedule(STUTTER_PERIOD_US - pauseUs, Phase.input, undefined, pause);
        });
      };
      pause();
      return () => {
        cancel();
        process.resume();
      };
    }),
    clientClockFault(cluster),
  ];
}

/** The wall clock of each client, and so of each gateway, steps by an amount of its own, and later back. */
function clientClockFault(cluster: StoreCluster): Fault {
  return {
    name: 'clocks of clients step',
    durationMs: DURATION_MS,
    begin: (random) => {
      const steps = cluster.clientMachines.map(({ clock }) => ({
        clock,
        ms: 60_000 * randomPick(random, CLOCK_STEPS_MINUTES),
      }));
      for (const { clock, ms } of steps) clock.wallOffsetMs += ms;
      return () => steps.forEach(({ clock, ms }) => (clock.wallOffsetMs -= ms));
    },
  };
}
