import type { NodeId } from '@holdfast/io';
import type { ClockHealth } from '@holdfast/wire';

/** The time of a peer. */
export interface TimeOpinion {
  /** Milliseconds since 1970. */
  readonly ms: number;
  readonly clockHealth: ClockHealth;
}

/** The time of a peer relative to the elapsed time of this node. The exact value is between the two bounds. */
interface PeerTime {
  readonly earliestMs: number;
  readonly latestMs: number;
  readonly clockHealth: ClockHealth;
}

/**
 * The times of the peers, each with the precision of a round trip: the peer responded at some moment between request
 * and response (as in NTP, RFC 5905, section 8, but without the assumption that both directions take equally long).
 *
 * All times here are differences to {@link ElapsedTime}.
 */
export class PeerTimes {
  readonly #peers = new Map<NodeId, PeerTime>();

  /** Connected peers that have sent their time. */
  get count(): number {
    return this.#peers.size;
  }

  /** @param requestedMs elapsed time of the request @param heardMs elapsed time of the response */
  heard(peer: NodeId, { ms, clockHealth }: TimeOpinion, requestedMs: number, heardMs: number): void {
    this.#peers.set(peer, { earliestMs: ms - heardMs, latestMs: ms - requestedMs, clockHealth });
  }

  /** The peer is disconnected. */
  lost(peer: NodeId): void {
    this.#peers.delete(peer);
  }

  /**
   * How far each peer is ahead of `ownMs` at least; 0 while both can be equal.
   * @param standings of which peers
   */
  ahead(ownMs: number, ...clockHealths: readonly ClockHealth[]): readonly number[] {
    const differences: number[] = [];
    for (const time of this.#peers.values()) {
      if (!clockHealths.includes(time.clockHealth)) continue;
      differences.push(Math.max(0, time.earliestMs - ownMs) + Math.min(0, time.latestMs - ownMs));
    }
    return differences;
  }
}

/** For an even number of values, the smaller of the middle two. */
export function lowerMedian(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[(values.length - 1) >> 1];
}

/** The middle of the first `count` values within `spread` of each other; undefined if there are fewer. */
export function agreement(values: readonly number[], count: number, spread: number): number | undefined {
  const sorted = [...values].sort((a, b) => a - b);
  const first = sorted.findIndex((value, i) => sorted[i + count - 1] - value <= spread);
  return first < 0 ? undefined : lowerMedian(sorted.slice(first, first + count));
}
