import type { Cancel } from '@holdfast/io';
import type { HoldfastError } from '@holdfast/wire';
import { type Listed, OpList } from '../op-list.ts';

export const LANE = {
  /** Single calls with an explicit deadline, whose time is already running. */
  timed: 0,
  reads: 1,
  writes: 2,
  /** Statements, and requests for queues and rate limits. */
  requests: 3,
  /** The starts of interactive transactions. */
  transactions: 4,
  bulk: 5,
} as const;
export type LaneId = (typeof LANE)[keyof typeof LANE];

/**
 * When a call returns to its lane: never, or after a refusal. The first request of an `UPDATE` or `DELETE` (`change`) and its further
 * ones (`batch`) also return after other errors, and wait longer.
 */
export type Resend = 'never' | 'refusal' | 'change' | 'batch';

/** A call that waits in its client. */
export interface Waiter extends Listed<Waiter> {
  readonly claim: Claim;
  readonly resolve: () => void;
  readonly reject: (error: HoldfastError) => void;
  /** Stop the timer of an explicit deadline, and the listener of a signal. */
  readonly cancels: Cancel[];
  /** Why the call has to be sent again. */
  readonly refusal: HoldfastError | undefined;
  /** Until this time, a refused call keeps its room and is not in its lane. */
  readonly pausedUntilMs: number;
}

/** The deadline of a call and its place in the flow control, across its attempts. Times are those of the monotonic clock. */
export class Claim {
  lane: LaneId = LANE.reads;
  /** Its cost. */
  bytes = 0;
  resend: Resend = 'never';
  /** The queue cannot have stood still for this call before this time. */
  sinceMs = 0;
  /** An explicit deadline counts from the call. The default one is infinite until the call is sent, and again while it waits. */
  deadlineAtMs = Number.POSITIVE_INFINITY;
  hasExplicitDeadline = false;
  sentAtMs = 0;
  firstSentAtMs = 0;
  /** At least half of the window was in use when it was sent. */
  isLimited = false;
  /** Its position among the calls that can be pipelined, from 1; 0 for any other. */
  sequence = 0;
  refusals = 0;
  waiter: Waiter | undefined = undefined;

  get isChange(): boolean {
    return this.resend === 'change' || this.resend === 'batch';
  }

  /** Prepares this object for a new call. */
  begin(
    lane: LaneId,
    bytes: number,
    resend: Resend,
    nowMs: number,
    deadlineMs = Number.POSITIVE_INFINITY,
  ): this {
    this.lane = lane;
    this.bytes = bytes;
    this.resend = resend;
    this.sinceMs = nowMs;
    this.deadlineAtMs = nowMs + deadlineMs;
    this.hasExplicitDeadline = Number.isFinite(deadlineMs);
    this.refusals = 0;
    return this;
  }

  /** The options for a part of the call, with what is left of an explicit deadline. */
  withRemainingDeadline<O extends { readonly deadlineMs?: number | undefined }>(
    options: O,
    nowMs: number,
  ): O {
    if (!this.hasExplicitDeadline) return options;
    const deadlineMs = Math.max(0, Math.ceil(this.deadlineAtMs - nowMs));
    return deadlineMs === options.deadlineMs ? options : { ...options, deadlineMs };
  }
}

/** The waiting calls of one kind. */
export class Lane extends OpList<Waiter> {
  /** The cost of its calls in flight. */
  usedBytes = 0;
}
