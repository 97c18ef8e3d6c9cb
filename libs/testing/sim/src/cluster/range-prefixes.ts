import { utf8 } from '@holdfast/io';
import { dataKey, DEFAULT_KEYSPACE, type Node } from '@holdfast/store';
import type { Server } from './server.ts';
import type { StoreCluster } from './store-cluster.ts';

/** For each data range of a new cluster, a prefix of its keys that no workload uses. */
export const RANGE_PREFIXES: readonly string[] = ['ash-', 'dusk-', 'pine-', 'zest-'];

interface KeyLeader {
  readonly server: Server;
  readonly node: Node;
  readonly replica: NonNullable<ReturnType<Node['ranges']['at']>>;
}

/**
 * The leader of the range that has this key of the default keyspace now, with its node and its replica. Splits and merges end the
 * ranges of a new cluster, so their ids cannot be relied on.
 */
export function findKeyLeader(cluster: StoreCluster, key: string): KeyLeader | undefined {
  for (const server of cluster.members) {
    const { node } = server;
    const replica = node?.ranges.at(dataKey(DEFAULT_KEYSPACE.id, utf8(key)));
    if (node !== undefined && replica?.isLeader === true && cluster.findLeader(replica.id) === server)
      return { server, node, replica };
  }
  return undefined;
}
