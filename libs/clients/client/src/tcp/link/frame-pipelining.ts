/** With fewer operations in progress, a second frame and its quorum round cost more than they gain. */
const OPS_MIN = 128;

/**
 * Keeps a client and a node busy at the same time. Callers that begin an operation when their previous one ends form one
 * frame per turn, and each side is idle while the other one works on it. When the first half of such a frame leaves before
 * the end of the turn, the two halves alternate between both sides from then on.
 */
export class FramePipelining {
  /** Most operations in progress since the node had none. */
  #peakOps = 0;

  /** Counts a sent frame. @param inFlightOps operations without a response before it */
  sent(inFlightOps: number, ops: number): void {
    this.#peakOps = inFlightOps === 0 ? ops : Math.max(this.#peakOps, inFlightOps + ops);
  }

  /** The number of queued operations that a node without work should get at once; infinite: none. */
  get earlyOps(): number {
    return this.#peakOps < OPS_MIN ? Number.POSITIVE_INFINITY : this.#peakOps >> 1;
  }
}
