import type { Disk } from '@holdfast/io';
import type { NodeHost } from '../proxy/links.ts';
import type { NodeProxy } from '../proxy/node-proxy.ts';
import type { NodeStatus } from './node-status.ts';
import type { Supervised } from './supervised.ts';

export interface ChaosNode {
  readonly id: NodeHost;
  readonly process: Supervised;
  readonly proxy: NodeProxy;
  readonly dataDirectory: string;
  /** Reads its files, with the master key if they are encrypted. */
  readonly disk: Disk;
  /** The number of faults that keep it down. It starts again when none is left. */
  faultsDown: number;
  faultsFrozen: number;
  status(): Promise<NodeStatus>;
}
