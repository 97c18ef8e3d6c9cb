import { type Claim, LANE } from './lane.ts';

/**
 * A few calls behind more than `calls` others are collected for `ms` milliseconds: responses arrive in parts, and pipelines would get
 * ever smaller (the silly window syndrome of RFC 813). While calls queue in the cluster, they may wait for as long instead, up to
 * `msMax`, because a busy gateway handles a large pipeline at a much lower cost for each call.
 */
const LINGER = { ms: 5, msMax: 25, calls: 8 } as const;
/** A turn sends half of the unanswered calls, or at least so many, so that the client and the cluster do not wait for each other. */
const TURN_CALLS_MIN = 32;
/** The weight of the last answer in the average latency. */
const SMOOTHING = 1 / 64;

/** The part of the window that decides which of the single calls with room leave together, and when (ADR 0156). */
export class PipelineFormer {
  #admittedSequence = 0;
  /** That of the newest call that has ended, so that a slow call stops counting when a later one has passed it. */
  #endedSequence = 0;
  /** Their difference is the time in queues, as in TCP Vegas. The least one follows a longer route slowly. */
  readonly #latencyMs = { average: 0, least: Number.POSITIVE_INFINITY };

  /** How long calls are collected, in milliseconds. */
  get lingerMs(): number {
    const { average, least } = this.#latencyMs;
    return Math.min(LINGER.msMax, Math.max(LINGER.ms, average - least));
  }

  /** Whether so many calls, which have room and have not left, wait for more. */
  lingers(readyCount: number): boolean {
    return this.#admittedSequence - this.#endedSequence - readyCount > Math.max(LINGER.calls, readyCount);
  }

  /** The most calls that leave in this turn. @param readyCount includes calls that bypass the window */
  countLeaving(readyCount: number): number {
    const unanswered = Math.max(readyCount, this.#admittedSequence - this.#endedSequence);
    return Math.max(TURN_CALLS_MIN, Math.ceil(unanswered / 2));
  }

  /** Transactions and bulk calls take room too, but are never part of a pipeline. */
  admitted(claim: Claim): void {
    claim.sequence = claim.lane <= LANE.requests ? ++this.#admittedSequence : 0;
  }

  answered({ sequence, sentAtMs }: Claim, nowMs: number): void {
    if (sequence === 0) return;
    const latency = this.#latencyMs;
    latency.average += SMOOTHING * (nowMs - sentAtMs - latency.average);
    latency.least = Math.min(nowMs - sentAtMs, latency.least + SMOOTHING ** 2);
  }

  ended({ sequence }: Claim): void {
    this.#endedSequence = Math.max(this.#endedSequence, sequence);
  }
}
