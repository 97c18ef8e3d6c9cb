/** Brief events that widen the windows of races between ranges. No request should fail because of them. */
import { type Client, HoldfastError } from '@holdfast/client';
import {
  isWithin,
  keyspaceId,
  randomChance,
  randomInteger,
  randomPick,
  type RangeId,
  toDataView,
} from '@holdfast/io';
import { TREE_PREFIX_BYTES } from '@holdfast/store';
import { Ambush } from '../cluster/ambush.ts';
import type { StoreCluster } from '../cluster/store-cluster.ts';
import type { Server } from '../cluster/server.ts';
import type { Fault } from '../faults/nemesis.ts';
import { asDirect } from '../rig/as-direct.ts';

/**
 * Both halves of a split have the same leader, and ranges that share a leader exchange their messages without delay. So
 * races between ranges need leaders that move.
 */
export function leadershipTransfer({ servers }: StoreCluster): Fault {
  return {
    name: 'leadership transfer',
    durationMs: [20, 20],
    begin: (random) => {
      const { node, machine } = randomPick(random, servers);
      const led = [...(node?.ranges.values() ?? [])].filter(({ isLeader }) => isLeader);
      if (node === undefined || machine.process?.state !== 'running' || led.length === 0) return undefined;
      const replica = randomPick(random, led);
      replica.raft.transferLeadership(randomPick(random, servers).id);
      node.ranges.wake(replica);
      return () => undefined;
    },
  };
}

/** Delays one link between two nodes, which lengthens the time for which transactions hold their locks. */
export function briefDelay(cluster: StoreCluster): Fault {
  return {
    name: 'brief delay',
    durationMs: [100, 600],
    begin: (random) => {
      const link = cluster.network.link(
        randomPick(random, cluster.serverHosts),
        randomPick(random, cluster.serverHosts),
      );
      if (link.clogMs > 0) return undefined;
      link.clogMs = randomInteger(random, 10, 80);
      return () => (link.clogMs = 0);
    },
  };
}

/**
 * Waits until a transaction locks a key, delays the message with its decision, and meanwhile splits the range at that key
 * or merges it into its neighbour. Changes of ranges at random times rarely fall between a decision and its resolution.
 */
export function rangeChangeUnderLock(cluster: StoreCluster, client: Client): Fault {
  let isActive = false;
  return {
    name: 'range change under a lock',
    durationMs: [400, 600],
    begin: (random) => {
      if (isActive) return undefined;
      isActive = true;
      const ambush = new Ambush(cluster);
      ambush.atEnd(() => (isActive = false));
      const strike = (server: Server, range: RangeId): void => {
        const { key, start, decider } = findRemoteLock(cluster, server, range)!;
        const link = cluster.network.link(decider.machine.host, server.machine.host);
        if (link.clogMs > 0) return;
        link.clogMs = randomInteger(random, 150, 280);
        ambush.atEnd(() => (link.clogMs = 0));
        const change = randomChance(random, 0.8) ? 'split' : 'merge';
        const bound = change === 'split' ? key : start;
        ambush.after(randomInteger(random, 1_000, link.clogMs * 900), () => {
          const keyspace = keyspaceId(toDataView(bound).getUint32(1));
          asDirect(client)
            .cluster[change](keyspace, bound.subarray(TREE_PREFIX_BYTES))
            .catch((error: unknown) => {
              // The operator may be changing the same range, and other faults go on.
              if (!(error instanceof HoldfastError)) cluster.scheduler.fail(error);
            });
        });
      };
      ambush.at((server, range) => findRemoteLock(cluster, server, range) !== undefined, strike);
      return () => ambush.end();
    },
  };
}

/** The newest write lock of a range that this server leads, if another server leads the range that decides it. */
function findRemoteLock(
  { servers }: StoreCluster,
  server: Server,
  range: RangeId,
): { readonly key: Uint8Array; readonly start: Uint8Array; readonly decider: Server } | undefined {
  const replica = server.node?.ranges.get(range);
  if (replica?.isLeader !== true) return undefined;
  const lock = replica.locks.held.values().at(-1);
  const key = lock?.writes.find((written) => isWithin(replica.descriptor, written));
  if (lock === undefined || key === undefined) return undefined;
  const decider = servers.find(({ node }) => node?.ranges.at(lock.anchor)?.isLeader === true);
  if (decider === undefined || decider === server) return undefined;
  return { key: key.slice(), start: replica.descriptor.start, decider };
}
