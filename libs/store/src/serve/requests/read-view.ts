import type { Consistency } from '@holdfast/wire';
import type { Replica } from '../../range/replica.ts';
import type { DataCall } from '../../base/peers/data-call.ts';

/** The state that a read returns. */
export interface ReadView {
  readonly served: Consistency;
  readonly stalenessMs: number;
  /** Values that have expired by this time are hidden: milliseconds since 1970. */
  readonly nowMs: number;
  /** Revision to read at; 0 = the latest state. */
  readonly revision: number;
  /** {@link AnswerFlag}s: `leader` when this replica leads its range. */
  readonly flags: number;
  /** The read has waited for transactions up to this revision; 0: for none. */
  readonly settledTo?: number;
  /** The read has waited for its turn among large values. */
  readonly hasTurn?: boolean;
}

/** Serves the reads that have waited for a quorum. */
export interface ReadServer {
  /**
   * A quorum has confirmed a read at a revision above this node's clock. The quorum has also returned its clocks, so
   * every revision that was ever stamped and answered is known now. A revision that was never stamped does not advance
   * a clock.
   */
  readAgain(call: DataCall, op: number, replica: Replica): void;
  /** The time for the expiry of values in a read at this revision; 0 = the latest state. Milliseconds since 1970. */
  revisionTimeMs(revision: number): number;
  /** Never throws: an exception ends the read. */
  serve(call: DataCall, op: number, replica: Replica, view: ReadView): void;
  /** A round has ended after which the replica has every write up to this revision, and no leader can add one. */
  closed(replica: Replica, revision: number): void;
  monotonicMs(): number;
}
