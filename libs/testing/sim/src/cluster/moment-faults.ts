import { type Random, randomChance, randomInteger, type RangeId } from '@holdfast/io';
import type { Ready } from '@holdfast/raft';
import type { Coverage } from '../checkers/violation.ts';
import type { Fault } from '../faults/nemesis.ts';
import { noDiskFaults } from '../world/disk-options.ts';
import { Ambush, type Moment } from './ambush.ts';
import { disconnect, isolate } from './isolation.ts';
import type { StoreCluster } from './store-cluster.ts';
import type { Server } from './server.ts';

/** Each is chosen five times as often as a usual fault, because many wait in vain. */
const WEIGHT = 5;
/** This long after a step of a node, its write has begun. */
const WRITING_US = 300;
/** After this time a healthy disk has synced that write, and the log has hardly grown since. */
const WRITTEN_US = 5_000;
/** Share of the power losses that come before that sync. */
const TORN_CHANCE = 0.7;
/** Time for a node to start and to connect to the others. */
const RECOVERY_US = 100_000;
/** A sync then takes 0.75 s. */
const HANGING_SLOWDOWN = 3_000;

/** Prepares a fault. It calls `met` at its moment. */
type Plan = (ambush: Ambush, random: Random, met: () => void) => void;

/** Faults at moments that are short and rare, so that random times seldom meet them. */
export function momentFaults(cluster: StoreCluster, coverage: Coverage): readonly Fault[] {
  // One of a kind at a time: a second one would depose the leader that the first one waits for.
  const active = new Set<string>();
  const fault = (name: string, kind: string, plan: Plan): Fault => ({
    name,
    durationMs: [1_000, 3_000],
    weight: WEIGHT,
    begin: (random) => {
      if (active.has(kind)) return undefined;
      active.add(kind);
      const ambush = new Ambush(cluster);
      ambush.atEnd(() => active.delete(kind));
      plan(ambush, random, () => coverage.hit(`moment met: ${name}`));
      return () => ambush.end();
    },
  });
  return [
    fault('entries replaced while they are written', 'election', replaceDuringWrite),
    fault('power off as entries are replaced', 'election', powerOffAtReplacement),
    fault('isolate the leader of a merge', 'merge', isolateAtMerge),
  ];
}

/** The disk of a deposed leader confirms entries that are no longer in its log. */
const replaceDuringWrite: Plan = (ambush, random, met) =>
  ambush.at(leaderAppends, (leader, range) => {
    hangDisk(ambush, leader);
    depose(ambush, random, leader, range, met);
  });

/**
 * Recovery finds the new commit index without its entries, or a new suffix that is shorter than the replaced one. Repeats until
 * the fault ends: few writes are torn at that place.
 */
const powerOffAtReplacement: Plan = (ambush, random, met) => {
  const { cluster } = ambush;
  const powerOff = (server: Server): void => {
    if (server.machine.process === undefined) return;
    met();
    cluster.kill(server, 'power');
    cluster.start(server);
    ambush.after(RECOVERY_US, () => powerOffAtReplacement(ambush, random, met));
  };
  ambush.at(leaderAppends, (leader, range) =>
    depose(ambush, random, leader, range, () => {
      const release = randomChance(random, TORN_CHANCE) ? hangDisk(ambush, leader) : undefined;
      ambush.after(randomInteger(random, WRITING_US, WRITTEN_US), () => {
        release?.();
        powerOff(leader);
      });
    }),
  );
};

const isolateAtMerge: Plan = (ambush, random, met) =>
  ambush.at(endsMerge, ({ machine }) =>
    ambush.after(randomInteger(random, 0, WRITING_US), () => {
      met();
      ambush.atEnd(isolate(ambush.cluster, machine.host, ambush.cluster.serverHosts));
    }),
  );

/**
 * The other nodes elect a leader without the newest entries of this one, which then returns. Its clients keep writing to it.
 * @param replaced called before it writes the entries that replace its own
 */
function depose(ambush: Ambush, random: Random, leader: Server, range: RangeId, replaced: () => void): void {
  const { cluster } = ambush;
  const { host } = leader.machine;
  const unsent = leader.node?.ranges.get(range)?.raft.last ?? 0;
  const appends: Moment = (server, of, { entries }) =>
    server === leader && of === range && entries.length > 0;
  // The election is usually over before the connections are open again.
  const elect = (): void => disconnect(cluster, host, cluster.serverHosts);
  if (randomChance(random, 0.5)) {
    ambush.after(0, elect);
  } else {
    // After a second entry, its suffix is longer than the one with which a successor begins.
    const heal = isolate(cluster, host, cluster.serverHosts);
    ambush.atEnd(heal);
    const electAndHeal = (): void => {
      elect();
      heal();
    };
    ambush.after(0, () => ambush.at(appends, () => ambush.after(0, electAndHeal)));
  }
  const rewrites: Moment = (server, of, ready) =>
    appends(server, of, ready) && ready.entries[0].index <= unsent && !leads(server, range);
  ambush.at(rewrites, replaced);
}

/** Leaves a disk alone that another fault has slowed down. @returns the function that releases the disk early */
function hangDisk(ambush: Ambush, { machine: { faults } }: Server): () => void {
  const { slowdown } = noDiskFaults();
  let isHanging = faults.slowdown === slowdown;
  if (isHanging) faults.slowdown = HANGING_SLOWDOWN;
  const release = (): void => {
    if (isHanging) faults.slowdown = slowdown;
    isHanging = false;
  };
  ambush.atEnd(release);
  return release;
}

function leads({ node }: Server, range: RangeId): boolean {
  return node?.ranges.get(range)?.isLeader === true;
}

/** A leader with followers has new entries, which it has neither written nor sent. */
function leaderAppends({ node }: Server, range: RangeId, { entries }: Ready): boolean {
  const replica = node?.ranges.get(range);
  return entries.length > 0 && replica?.isLeader === true && replica.descriptor.conf.voters.length > 1;
}

/** The left range takes over the frozen right one, or gives up. */
function endsMerge({ node }: Server, range: RangeId, { entries }: Ready): boolean {
  const left = node?.ranges.get(range);
  const right = left?.descriptor.merging?.right;
  if (right === undefined || entries.length === 0 || left?.isLeader !== true) return false;
  return node?.ranges.get(right)?.descriptor.frozen !== undefined;
}
