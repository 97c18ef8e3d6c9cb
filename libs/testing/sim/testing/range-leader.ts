import { decodeUtf8, type RangeId, utf8 } from '@holdfast/io';
import { dataKey, DEFAULT_KEYSPACE, keyspaceOfPrefix, type Node, TREE_PREFIX_BYTES } from '@holdfast/store';
import type { StoreCluster } from '../src/cluster/store-cluster.ts';
import type { Server } from '../src/cluster/server.ts';

export interface RangeLeader {
  readonly server: Server;
  readonly node: Node;
  readonly range: RangeId;
}

/** The leader of the range of the default keyspace that begins with this key. */
export function leaderFrom({ servers }: StoreCluster, start: string): RangeLeader {
  for (const server of servers) {
    const { node } = server;
    for (const { isLeader, descriptor } of node?.ranges.values() ?? []) {
      const prefix = descriptor.start
        .subarray(0, TREE_PREFIX_BYTES)
        .reduce((sum, byte) => 256 * sum + byte, 0);
      const isHere =
        keyspaceOfPrefix(prefix) === DEFAULT_KEYSPACE.id &&
        decodeUtf8(descriptor.start.subarray(TREE_PREFIX_BYTES)) === start;
      if (node !== undefined && isLeader && isHere) return { server, node, range: descriptor.id };
    }
  }
  throw new Error(`no range that begins with ${JSON.stringify(start)} has a leader`);
}

/** The leader of the range that has this key of the default keyspace, and its replica. */
export function findLeader({ servers }: Pick<StoreCluster, 'servers'>, key: string) {
  for (const server of servers) {
    const replica = server.node?.ranges.at(dataKey(DEFAULT_KEYSPACE.id, utf8(key)));
    if (replica?.isLeader === true) return { server, replica };
  }
  throw new Error(`the range of ${JSON.stringify(key)} has no leader`);
}

/** Cuts the connection between two nodes, so that neither gets the clock of the other with the entries of the log. */
export function separate({ network }: StoreCluster, ...nodes: readonly Server[]): void {
  network.partition(...nodes.map(({ address }) => address.split(':').slice(0, 1)));
}
