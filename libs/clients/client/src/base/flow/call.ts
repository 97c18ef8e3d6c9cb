import type { AbortSignalLike, OpSink, Ticket } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { cancelledError, closedError, finalError, isRefusal } from '../error-classification.ts';
import { chooseRetry } from '../retry/retry-policy.ts';
import type { FlowControl } from './flow-control.ts';
import { Claim, LANE } from './lane.ts';

/** Receives the end of a call, exactly once. */
export interface CallSink<Result> extends Pick<OpSink, 'isDoneWithResults' | 'retriesRefusals'> {
  done(result: Result, tag: number): void;
  failed(error: HoldfastError, tag: number): void;
}

/** Sends the calls that have room. Both methods lead to `done` or `failed` of the call. */
export interface CallSender {
  /** See `ClientOptions.proxy`. */
  readonly isProxy?: boolean;
  send(call: Call, hasWaited: boolean): void;
  /** Absent if the attempt has the signal of the call. */
  abort?(call: Call, cause: unknown): void;
  /** The call has failed, and ends or returns to its lane. */
  release?(call: Call): void;
}

/** A short pause before the next attempt, in which a call keeps its room and its deadline. */
export interface Backoff {
  /** False if the call gets no further attempt. */
  add(call: Call, error: HoldfastError): boolean;
}

/**
 * One call to a gateway or to the nodes, from when it is made until it ends: its deadline, its outcome and its place under the window
 * (ADR 0172). It waits for room and is sent, and {@link retry} decides what follows each error.
 */
export class Call<Result = unknown> extends Claim implements Ticket {
  serial = 0;
  /** A lost response leaves its outcome unknown. */
  isWrite = true;
  /** The cluster recognizes it when it arrives again. */
  isNamed = false;
  /** An attempt has ended without a known outcome. */
  maybeApplied = false;
  /** Failed attempts since it has last got room, without redirects. */
  attempts = 0;
  /** Why it is still in progress, for the error at its deadline. */
  lastError = '';
  tag = 0;
  protected sink: CallSink<Result> | undefined = undefined;
  readonly #sender: CallSender;
  #flow: FlowControl | undefined = undefined;
  #isSent = false;
  #cancellation: HoldfastError | undefined = undefined;
  /** Ends its waits. */
  #signal: AbortSignalLike | undefined = undefined;

  constructor(sender: CallSender) {
    super();
    this.#sender = sender;
  }

  /** It is applied once, however often it is sent. */
  get idempotent(): boolean {
    return this.isNamed;
  }

  /** See `OpSink.isDoneWithResults`. */
  get isDoneWithResults(): boolean {
    return this.sink?.isDoneWithResults === true;
  }

  /** Follows {@link begin}. @param flow undefined for a call that bypasses the window */
  start(flow: FlowControl | undefined, sink: CallSink<Result>, tag = 0, signal?: AbortSignalLike): void {
    this.sink = sink;
    this.tag = tag;
    this.#flow = flow;
    this.#signal = signal;
    this.#cancellation = undefined;
    this.maybeApplied = false;
    this.lastError = '';
    // Unlike the batch of a change, an operation of a bulk call has already waited, with its group.
    if (this.lane === LANE.bulk && !this.isChange) flow?.take(this, this.sinceMs);
    else if (flow?.tryAcquire(this, this.sinceMs) === false)
      return this.#sendAfter(flow.acquire(this, signal));
    this.#send(false);
  }

  cancel(cause: unknown): void {
    if (this.#isSent) return this.#sender.abort?.(this, cause);
    this.#cancellation = cancelledError(cause);
    this.#flow?.withdraw(this, this.#cancellation);
  }

  done(result: Result): void {
    if (!this.#isSent) return;
    const { tag } = this;
    this.#isSent = false;
    this.#flow?.complete(this);
    this.end()?.done(result, tag);
  }

  /** Whether a refusal would return it to its lane. No layer below it repeats the refused attempt then. */
  get retriesRefusals(): boolean {
    return this.#flow !== undefined && this.resend !== 'never' && !this.maybeApplied;
  }

  failed(error: HoldfastError): void {
    this.retry(error, undefined);
  }

  /**
   * Follows a failed attempt. The error decides whether the call waits in its lane or in the backoff, and it ends if that wait is refused.
   *
   * @param backoff undefined at the deadline, and for a call whose parts have had their own
   */
  retry(error: HoldfastError, backoff: Backoff | undefined): void {
    if (!this.#isSent) return;
    this.maybeApplied ||= this.isWrite && error.outcome !== 'not_applied';
    const flow = this.#flow;
    const returns = flow !== undefined && this.#mayReturn(error, flow.isCongested);
    // A part of another call leaves a refusal to that one, which has the room.
    const isPassedUp = this.sink?.retriesRefusals === true && !this.maybeApplied && isRefusal(error);
    if (!returns && !isPassedUp && backoff?.add(this, error) === true) return;
    this.#isSent = false;
    this.#sender.release?.(this);
    const wait = returns ? flow.reacquire(this, error, this.#signal) : undefined;
    if (wait !== undefined) return this.#sendAfter(wait);
    flow?.complete(this, error);
    this.#reject(error);
  }

  /** Counts a failed attempt. Returns the pause before the next one, or undefined if there is none. Times are in milliseconds. */
  choosePauseMs(
    error: HoldfastError,
    attemptsMax: number,
    backoffMs: number,
    nowMs: number,
  ): number | undefined {
    const choice = chooseRetry({
      code: error.code,
      outcome: this.isWrite ? error.outcome : 'not_applied',
      write: this.isWrite,
      idempotent: this.idempotent,
      attempts: ++this.attempts,
      attemptsMax,
      remainingMs: this.deadlineAtMs - nowMs,
      backoffMs,
      retryAfterMs: error.retryAfterMs ?? 0,
    });
    return choice.kind === 'retry' ? choice.delayMs : undefined;
  }

  /** Ends it for its sender's `abort`. @param isInFlight an attempt has left, and has no response yet */
  abandon(isInFlight: boolean, cause: unknown): void {
    const outcome = this.isWrite && (isInFlight || this.maybeApplied) ? 'unknown' : 'not_applied';
    this.failed(new HoldfastError('HF_CANCELLED', { outcome, cause }));
  }

  /** Returns the sink for the result. The object can then be used for another call. */
  protected end(): CallSink<Result> | undefined {
    const { sink } = this;
    this.serial++;
    this.sink = undefined;
    return sink;
  }

  #reject(error: HoldfastError): void {
    const { tag } = this;
    const final = finalError(this, error, this.#sender.isProxy === true);
    this.end()?.failed(final, tag);
  }

  /** An `UPDATE` or `DELETE` that may have begun returns after any transient error, so that it does not stay half applied (ADR 0173). */
  #mayReturn(error: HoldfastError, isCongested: boolean): boolean {
    const { resend, maybeApplied } = this;
    if (resend === 'batch' || (resend === 'change' && maybeApplied))
      return error.retryable && error.outcome !== 'applied' && (!maybeApplied || this.idempotent);
    if (!this.retriesRefusals) return false;
    const isLate = error.code === 'HF_TIMEOUT' || error.code === 'HF_DEADLINE_EXCEEDED';
    return isRefusal(error) || (resend === 'change' && isCongested && isLate);
  }

  #send(hasWaited: boolean): void {
    const { serial } = this;
    this.#isSent = true;
    this.attempts = 0;
    try {
      this.#sender.send(this, hasWaited);
    } catch (cause) {
      if (serial !== this.serial) throw cause;
      // A callback of the application has thrown. The transport may still report to this object, so it is not reused.
      this.#isSent = false;
      this.#sender.release?.(this);
      this.#flow?.release(this);
      if (!hasWaited) throw cause;
      this.sink?.failed(new HoldfastError('HF_INTERNAL', { outcome: 'unknown', cause }), this.tag);
    }
  }

  #sendAfter(wait: Promise<void>): void {
    wait.then(
      () => {
        // It can be cancelled after it has got room, and before this runs.
        const cancellation = this.#flow?.isClosed === true ? closedError() : this.#cancellation;
        if (cancellation === undefined) return this.#send(true);
        this.#isSent = true;
        this.failed(cancellation);
      },
      (error: HoldfastError) => this.#reject(error),
    );
  }
}
