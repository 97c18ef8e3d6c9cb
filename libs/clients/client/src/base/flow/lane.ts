import type { Cancel } from '@holdfast/io';
import type { HoldfastError } from '@holdfast/wire';

/** A call that waits in its client. */
export interface Waiter {
  readonly claim: Claim;
  readonly resolve: () => void;
  readonly reject: (error: HoldfastError) => void;
  /** Stop the timer of an explicit deadline, and the listener of a signal. */
  readonly cancels: Cancel[];
  /** Why the call has to be sent again. */
  readonly refusal: HoldfastError | undefined;
  /** Until this time, a refused call keeps its room and is not in its lane. Undefined while it is in its lane. */
  pausedUntilMs: number | undefined;
  previous: Waiter | undefined;
  next: Waiter | undefined;
}

/** The place of one call in the flow control, across its attempts. Times are those of the monotonic clock. */
export class Claim {
  lane: Lane;
  /** Its cost. */
  bytes = 0;
  /** The queue cannot have stood still for this call before this time. */
  sinceMs = 0;
  /** Its explicit deadline; infinite if it has the default one. */
  endsAtMs = Number.POSITIVE_INFINITY;
  sentAtMs = 0;
  firstSentAtMs = 0;
  /** At least half of the window was in use when it was sent. */
  isLimited = false;
  refusals = 0;
  /** It is a request of an `UPDATE` or `DELETE`, which waits longer than other calls so that it does not stay half applied. */
  isChange = false;
  waiter: Waiter | undefined = undefined;

  constructor(lane: Lane) {
    this.lane = lane;
  }

  /** Prepares this object for a new call. */
  begin(lane: Lane, bytes: number, nowMs: number, deadlineMs = Number.POSITIVE_INFINITY): this {
    this.lane = lane;
    this.bytes = bytes;
    this.sinceMs = nowMs;
    this.endsAtMs = nowMs + deadlineMs;
    this.refusals = 0;
    return this;
  }

  /** The options of the call after a wait, with what is left of an explicit deadline. */
  withRemainingDeadline<O extends { readonly deadlineMs?: number | undefined }>(
    options: O,
    nowMs: number,
  ): O {
    if (this.endsAtMs === Number.POSITIVE_INFINITY) return options;
    return { ...options, deadlineMs: Math.max(0, Math.ceil(this.endsAtMs - nowMs)) };
  }
}

/** The calls of one kind. Those that wait form a doubly linked list, because any of them can be aborted. */
export class Lane {
  /** The cost of its calls in flight. */
  usedBytes = 0;
  first: Waiter | undefined = undefined;
  last: Waiter | undefined = undefined;

  push(waiter: Waiter): void {
    this.#link(this.last, waiter);
    this.#link(waiter, undefined);
  }

  unshift(waiter: Waiter): void {
    this.#link(waiter, this.first);
    this.#link(undefined, waiter);
  }

  remove({ previous, next }: Waiter): void {
    this.#link(previous, next);
  }

  #link(previous: Waiter | undefined, next: Waiter | undefined): void {
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
  }
}
