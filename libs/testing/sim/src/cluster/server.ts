import type { Address, NodeId } from '@holdfast/io';
import type { Node } from '@holdfast/store';
import type { Machine } from '../world/machine.ts';

/** A machine for a node. */
export interface Server {
  readonly id: NodeId;
  readonly machine: Machine;
  readonly address: Address;
  /** The running node; undefined while it starts or is down. */
  node: Node | undefined;
  /** False while a fault or the test keeps it down. */
  wanted: boolean;
  /** Number of injected disk faults that may have affected this process. */
  diskFaults: number;
  /** Its log was damaged on disk: it may refuse to start, and then stays down. */
  rotten: boolean;
  /** One bit of its hard state was flipped since its last start. It must start normally. */
  rottenHardState: boolean;
  /** Tables that were damaged on disk. Another replica repairs them. */
  readonly rottenTables: Set<string>;
  /** It found damage or was removed from the cluster, and stays down for the rest of the run. */
  out: boolean;
  /** It waits to be added to the cluster instead of founding it. */
  readonly joins: boolean;
  /** Its disk was replaced by an empty one: the others must reject it. */
  wiped: boolean;
  /** Since when its tree has the disk ids of other nodes, in milliseconds. */
  readonly knownDisks: Map<NodeId, number>;
}
