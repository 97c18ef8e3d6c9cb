import type { Node, NodeActivity, NodeStatus } from '@holdfast/store';
import type { KeyspaceBytes } from './keyspace-bytes.ts';
import type { NodeCounts } from './node-counts.ts';

/** The state of the node at a scrape. */
export interface NodeReading {
  readonly status: NodeStatus;
  readonly activity: NodeActivity;
  readonly engine: ReturnType<Node['tree']['stats']>;
  readonly leaderless: ReturnType<Node['leaderless']['activity']>;
  readonly replication: ReturnType<Node['replication']>;
  readonly peers: ReturnType<Node['peers']>;
  readonly counts: NodeCounts;
  readonly keyspaceBytes: KeyspaceBytes;
  /** Ranges that have samples of their own. */
  readonly labelled: ReadonlySet<number>;
}
