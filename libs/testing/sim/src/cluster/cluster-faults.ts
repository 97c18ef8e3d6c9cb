import { type Random, randomChance, randomInteger, randomPick, rangeId } from '@holdfast/io';
import { type Fault, shuffled } from '../faults/nemesis.ts';
import type { Death } from '../world/machine.ts';
import type { Link } from '../world/network-link.ts';
import { Phase } from '../world/scheduler.ts';
import { type DiskFaults, noDiskFaults } from '../world/disk-options.ts';
import { clockFaults } from './clock-faults.ts';
import type { TableDamage } from './disk-damage.ts';
import { type StoreCluster, findZone } from './store-cluster.ts';
import type { Server } from './server.ts';

/** All faults for a cluster of real nodes. */
export function clusterFaults(cluster: StoreCluster): readonly Fault[] {
  return [
    ...processFaults(cluster),
    ...clockFaults(cluster),
    ...networkFaults(cluster),
    ...diskFaults(cluster),
    ...spaceFaults(cluster),
  ];
}

function findLeader(cluster: StoreCluster, random: Random): Server | undefined {
  const id = cluster.invariants.leader(rangeId(randomInteger(random, 2, 5)));
  return cluster.servers.find((server) => server.id === id);
}

/** Processes are killed, lose power, are paused or run slowly. */
export function processFaults(cluster: StoreCluster): readonly Fault[] {
  const down = (servers: readonly (Server | undefined)[], death: Death): (() => void) | undefined => {
    const alive = servers.flatMap((server) => (server?.machine.process === undefined ? [] : [server]));
    if (alive.length === 0) return undefined;
    for (const server of alive) {
      server.wanted = false;
      cluster.kill(server, death);
    }
    return () => alive.forEach((server) => cluster.start(server));
  };
  const any = (random: Random): Server => randomPick(random, cluster.servers);
  const pause = (server: Server | undefined): (() => void) | undefined => {
    const process = server?.machine.process;
    if (process?.state !== 'running') return undefined;
    process.pause();
    return () => process.resume();
  };
  return [
    { name: 'kill', durationMs: [10, 5_000], begin: (random) => down([any(random)], 'kill') },
    {
      name: 'power off',
      durationMs: [10, 5_000],
      weight: 2,
      begin: (random) => down([any(random)], 'power'),
    },
    {
      name: 'kill leader',
      durationMs: [10, 3_000],
      begin: (random) => down([findLeader(cluster, random)], 'kill'),
    },
    {
      name: 'power off leader',
      durationMs: [10, 3_000],
      begin: (random) => down([findLeader(cluster, random)], 'power'),
    },
    {
      name: 'zone lost',
      durationMs: [10, 10_000],
      begin: (random) => {
        const { id } = any(random);
        return down(
          cluster.servers.filter((server) => findZone(server.id) === findZone(id)),
          'power',
        );
      },
    },
    { name: 'kill all', durationMs: [10, 500], weight: 0.3, begin: () => down(cluster.servers, 'kill') },
    {
      name: 'power off all',
      durationMs: [10, 500],
      weight: 0.6,
      begin: () => down(cluster.servers, 'power'),
    },
    { name: 'pause', durationMs: [100, 5_000], begin: (random) => pause(any(random)) },
    { name: 'pause leader', durationMs: [500, 5_000], begin: (random) => pause(findLeader(cluster, random)) },
    {
      name: 'slow process',
      durationMs: [500, 5_000],
      begin: (random) => {
        const process = any(random).machine.process;
        if (process === undefined) return undefined;
        process.slow(randomInteger(random, 100, 3_000));
        return () => process.slow(0);
      },
    },
  ];
}

/** Links are cut or delayed, and connections break. */
export function networkFaults(cluster: StoreCluster): readonly Fault[] {
  const { network } = cluster;
  const cut = (pairs: readonly (readonly [string, string])[]): (() => void) | undefined => {
    if (pairs.length === 0) return undefined;
    const links = pairs.map(([from, to]) => network.link(from, to));
    for (const link of links) link.sever();
    return () => links.forEach((link) => link.heal());
  };
  const pairs = (apart: (a: string, b: string) => boolean): readonly (readonly [string, string])[] => {
    const hosts = cluster.serverHosts;
    return hosts.flatMap((a) => hosts.flatMap((b) => (a !== b && apart(a, b) ? [[a, b] as const] : [])));
  };
  const everyLink = (random: Random): readonly [string, string] => [
    randomPick(random, cluster.serverHosts),
    randomPick(random, cluster.serverHosts),
  ];
  return [
    {
      name: 'partition',
      durationMs: [100, 6_000],
      weight: 2,
      begin: (random) => {
        const side = new Set(cluster.serverHosts.filter(() => randomChance(random, 0.5)));
        return cut(pairs((a, b) => side.has(a) !== side.has(b)));
      },
    },
    {
      name: 'isolate leader',
      durationMs: [500, 6_000],
      weight: 2,
      begin: (random) => {
        const host = findLeader(cluster, random)?.machine.host;
        return cut(pairs((a, b) => a === host || b === host));
      },
    },
    {
      // A clean partition: each side has some clients and detects at once that the other one is gone. The others elect
      // a leader in milliseconds, while the old one continues until it misses its quorum.
      name: 'leader looks dead',
      durationMs: [500, 3_000],
      weight: 3,
      begin: (random) => {
        const host = findLeader(cluster, random)?.machine.host;
        if (host === undefined) return undefined;
        const here = new Set([host, ...cluster.clientHosts.filter(() => randomChance(random, 0.5))]);
        const all = [...cluster.serverHosts, ...cluster.clientHosts];
        network.breakConnections((from, to) => here.has(from) !== here.has(to));
        return cut(
          all.flatMap((a) => all.flatMap((b) => (here.has(a) === here.has(b) ? [] : [[a, b] as const]))),
        );
      },
    },
    {
      name: 'asymmetric cut',
      durationMs: [100, 6_000],
      begin: (random) => {
        const from = randomPick(random, cluster.serverHosts);
        const spared = randomPick(random, cluster.serverHosts);
        return cut(pairs((a, b) => a === from && b !== spared));
      },
    },
    {
      name: 'bridge',
      durationMs: [500, 6_000],
      begin: (random) => {
        const middle = randomPick(random, cluster.serverHosts);
        const left = new Set(cluster.serverHosts.filter(() => randomChance(random, 0.5)));
        return cut(pairs((a, b) => a !== middle && b !== middle && left.has(a) !== left.has(b)));
      },
    },
    {
      name: 'clog',
      durationMs: [500, 4_000],
      begin: (random) => {
        const link = network.link(...everyLink(random));
        link.clogMs = randomInteger(random, 50, 2_000);
        return () => (link.clogMs = 0);
      },
    },
    swizzleClog(cluster),
    {
      name: 'connections break',
      durationMs: [0, 0],
      begin: (random) =>
        network.breakConnections(() => randomChance(random, 0.3)) > 0 ? () => undefined : undefined,
    },
    {
      name: 'flaky links',
      durationMs: [500, 4_000],
      begin: () => {
        for (const link of network.links) link.drops = 0.01;
        return () => network.links.forEach((link) => (link.drops = 0));
      },
    },
    {
      name: 'corrupt bytes',
      durationMs: [200, 2_000],
      begin: () => {
        for (const link of network.links) link.corruption = 0.01;
        return () => network.links.forEach((link) => (link.corruption = 0));
      },
    },
  ];
}

/**
 * Disconnects some nodes one after the other, and reconnects them in another order. This fault of FoundationDB's
 * simulator found bugs that whole partitions did not ("Testing Distributed Systems w/ Deterministic Simulation", W.
 * Wilson, Strange Loop 2014).
 */
function swizzleClog(cluster: StoreCluster): Fault {
  const { network, scheduler } = cluster;
  return {
    name: 'swizzle-clog',
    durationMs: [1_000, 6_000],
    weight: 2,
    begin: (random) => {
      const hosts = cluster.serverHosts;
      const chosen = hosts.filter(() => randomChance(random, 0.6));
      if (chosen.length === 0) return undefined;
      const listLinks = (host: string): readonly Link[] =>
        hosts.flatMap((other) =>
          other === host ? [] : [network.link(host, other), network.link(other, host)],
        );
      const stepUs = randomInteger(random, 10_000, 400_000);
      const cancels = [
        ...shuffled(random, chosen).map(
          (host, i) => [i * stepUs, () => listLinks(host).forEach((link) => link.sever())] as const,
        ),
        ...shuffled(random, chosen).map(
          (host, i) =>
            [(chosen.length + i) * stepUs, () => listLinks(host).forEach((link) => link.heal())] as const,
        ),
      ].map(([delayUs, task]) => scheduler.schedule(delayUs, Phase.input, undefined, task));
      return () => {
        cancels.forEach((cancel) => cancel());
        chosen.flatMap(listLinks).forEach((link) => link.heal());
      };
    },
  };
}

/**
 * The leader goes down, and the first node that votes for another one loses power as the vote leaves. One bit of its
 * stored promises flips before it restarts. The vote may have counted.
 */
function hardStateRots(cluster: StoreCluster): Fault {
  return {
    name: 'hard state rots',
    durationMs: [1_000, 5_000],
    begin: (random) => {
      const leader = findLeader(cluster, random);
      if (leader?.machine.process === undefined) return undefined;
      const down: Server[] = [];
      const powerOff = (server: Server): void => {
        server.wanted = false;
        cluster.kill(server, 'power');
        down.push(server);
      };
      powerOff(leader);
      cluster.onVote = (voter) => {
        cluster.onVote = undefined;
        // Not inside the node's own turn.
        cluster.scheduler.schedule(0, Phase.input, undefined, () => {
          if (voter.machine.process === undefined) return;
          powerOff(voter);
          cluster.damage.hardState(voter, random);
        });
      };
      return () => {
        cluster.onVote = undefined;
        down.forEach((server) => cluster.start(server));
      };
    },
  };
}

/** Disks are slow, fail, or lose their content. */
export function diskFaults(cluster: StoreCluster): readonly Fault[] {
  const knob = <Name extends keyof DiskFaults>(
    name: string,
    durationMs: readonly [number, number],
    field: Name,
    value: DiskFaults[Name],
  ): Fault => ({
    name,
    durationMs,
    begin: (random) => {
      const { faults } = randomPick(random, cluster.servers).machine;
      faults[field] = value;
      return () => (faults[field] = noDiskFaults()[field]);
    },
  });
  const tableDamage = (name: string, damage: TableDamage): Fault => ({
    name,
    durationMs: [0, 0],
    begin: (random) =>
      cluster.damage.table(randomPick(random, cluster.servers), random, damage) ? () => undefined : undefined,
  });
  return [
    knob('slow disk', [500, 5_000], 'slowdown', 100),
    // A sync takes 0.75 s, and one in fifty takes 5 s.
    knob('disk hangs', [500, 3_000], 'slowdown', 3_000),
    knob('sync fails', [100, 1_000], 'syncErrors', 0.05),
    knob('write fails', [100, 1_000], 'writeErrors', 0.05),
    knob('read fails', [100, 1_000], 'readErrors', 0.05),
    {
      name: 'empty disk',
      durationMs: [10, 3_000],
      weight: 0.6,
      begin: (random) => {
        const server = randomPick(random, cluster.servers);
        return cluster.damage.disk(server) ? () => cluster.start(server) : undefined;
      },
    },
    {
      name: 'log rots',
      durationMs: [0, 0],
      begin: (random) =>
        cluster.damage.log(randomPick(random, cluster.servers), random) ? () => undefined : undefined,
    },
    hardStateRots(cluster),
    tableDamage('table rots', 'bit flip'),
    tableDamage('write of a table lost', 'lost write'),
    tableDamage('write of a table misdirected', 'misdirected write'),
  ];
}

/** Disks fill up. */
function spaceFaults(cluster: StoreCluster): readonly Fault[] {
  return [
    {
      name: 'disk full',
      durationMs: [500, 4_000],
      begin: (random) => {
        const { faults, disk } = randomPick(random, cluster.servers).machine;
        faults.capacityBytes = disk.usedBytes + randomInteger(random, 0, 64) * 1024;
        return () => (faults.capacityBytes = noDiskFaults().capacityBytes);
      },
    },
    {
      name: 'all disks full',
      durationMs: [500, 8_000],
      weight: 0.5,
      begin: (random) => {
        const machines = cluster.servers.map(({ machine }) => machine);
        for (const { faults, disk } of machines)
          faults.capacityBytes = disk.usedBytes + randomInteger(random, 0, 512) * 1024;
        return () => {
          for (const { faults } of machines) faults.capacityBytes = noDiskFaults().capacityBytes;
        };
      },
    },
  ];
}
