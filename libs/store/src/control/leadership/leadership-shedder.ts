import type { NodeId } from '@holdfast/io';
import type { Replica } from '../../range/replica.ts';

/** Ticks between two offers of a node without space, because the receiver may be busy or run out of space as well. */
const OFFER_TICKS = 100;

/**
 * While the disk of a node is full, it accepts no writes and regularly offers the ranges that it leads to nodes with
 * space.
 */
export class LeadershipShedder {
  #ticks = 0;

  /**
   * @param hasSpace for another node. If no other voter has space, a range stays
   * @returns the offered ranges; they have messages to send
   */
  tick(
    isDiskFull: boolean,
    replicas: Iterable<Replica>,
    hasSpace?: (node: NodeId) => boolean,
  ): readonly Replica[] {
    if (!isDiskFull) {
      this.#ticks = 0;
      return [];
    }
    if (this.#ticks++ % OFFER_TICKS !== 0) return [];
    return [...replicas].filter(
      (replica) => replica.isLeader && replica.raft.transferLeadership(undefined, hasSpace).ok,
    );
  }
}
