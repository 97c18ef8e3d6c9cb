import type { NodeId } from '@holdfast/io';
import type { NodeView, RangeView } from './cluster-view.ts';

/** Each replica counts at least this, so that empty ranges are spread too. */
const REPLICA_BYTES_MIN = 2 ** 20;

/** What a replica of the range counts on a node, in bytes. */
export function rangeWeight({ bytes }: Pick<RangeView, 'bytes'>): number {
  return bytes + REPLICA_BYTES_MIN;
}

/** How full each node is, including what is on its way. */
export class NodeLoads {
  readonly #nodes: ReadonlyMap<NodeId, NodeView>;
  readonly #bytes = new Map<NodeId, number>();
  /** Where a node does not report the size of its disk, all count as equal. */
  readonly #knowsCapacity: boolean;

  constructor(nodes: ReadonlyMap<NodeId, NodeView>) {
    this.#nodes = nodes;
    this.#knowsCapacity = [...nodes.values()].every(({ capacityBytes }) => capacityBytes > 0);
  }

  add(node: NodeId, bytes: number): void {
    this.#bytes.set(node, (this.#bytes.get(node) ?? 0) + bytes);
  }

  /** The used share of the disk, or a number that is comparable between nodes. */
  fullness(node: NodeId, moreBytes = 0): number {
    const bytes = (this.#bytes.get(node) ?? 0) + moreBytes;
    return this.#knowsCapacity ? bytes / this.#nodes.get(node)!.capacityBytes : bytes;
  }
}
