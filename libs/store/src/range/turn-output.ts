import type { NodeId, RangeId } from '@holdfast/io';
import type { Message, Ready } from '@holdfast/raft';
import type { RangeDescriptor } from './state/descriptor.ts';
import type { TransactionState } from './state/transactions/range-transactions.ts';

/** The results of one turn of a replica, for its node. */
export interface TurnOutput<Replica> {
  send(message: Message): void;
  /** The replica has work for another turn. */
  wake(replica: Replica): void;
  /** The node cannot continue. */
  fail(error: unknown): void;
  /** Appends to the node log. `Replica.persisted` must be called after the sync. */
  persist(replica: Replica, ready: Ready): void;
  /**
   * Followers of `replica` wait for a commit index: `raft.announceCommit` must be called unless entries are sent soon.
   */
  commitUnannounced(replica: Replica): void;
  /** A split of `left` was applied: `right` begins in the tree of this node. */
  divided(left: Replica, right: RangeDescriptor, given: TransactionState): void;
  /** A step of a merge was applied. */
  merging(replica: Replica): void;
  /** Whether `left` can take over the range, whose log must be applied here up to this position. */
  findEnd(left: Replica, right: RangeId, index: number, term: number): 'reached' | 'ahead' | 'unreachable';
  /** `left` has taken over the range. */
  absorbed(left: Replica, right: RangeId): void;
  /** The peer needs a snapshot of the range; `raft.reportSnapshot` must be called. */
  sendSnapshot(replica: Replica, to: NodeId): void;
}

/** Learns of changes to the descriptor or the leader of a range. */
export interface LayoutListener {
  /** @param isMoved bounds have changed, or a range was created or removed */
  changed(isMoved: boolean): void;
}
