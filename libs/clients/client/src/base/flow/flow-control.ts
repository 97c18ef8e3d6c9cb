import { type Cancel, type Clock, equalJitterMs, type Random } from '@holdfast/io';
import type { AbortSignalLike, Transport } from '@holdfast/transport';
import { DEADLINE_MS_MAX, HoldfastError } from '@holdfast/wire';
import { cancelledError, closedError, isAnswer, isRateLimit, isRefusal } from '../error-classification.ts';
import {
  FLOW_BLOCKED_MS,
  FLOW_CHECK_MS,
  FLOW_DEADLINE_SHARE,
  FLOW_IDLE_MS,
  FLOW_LANE_RESERVE_BYTES,
  FLOW_PAUSE_MS,
  FLOW_RESEND_DEADLINES_MAX,
  FLOW_RESEND_MS_MAX,
  FLOW_WINDOW_BYTES,
} from '../limits.ts';
import type { ClientObserver } from '../observer.ts';
import { OpList } from '../op-list.ts';
import { CongestionWindow } from './congestion-window.ts';
import { type Claim, LANE, Lane, type Waiter } from './lane.ts';
import { PipelineFormer } from './pipeline-former.ts';

/**
 * Decides when the calls of a client are sent (ADR 0172). A call gets room from {@link tryAcquire}, {@link acquire} or {@link take}, and
 * returns it exactly once, with {@link complete} or {@link release}. A wait that rejects leaves the call without room.
 *
 * Waits are promises, so that a call continues in the asynchronous context of its caller, where traces are found.
 */
export class FlowControl {
  readonly pipelines = new PipelineFormer();
  readonly #lanes: readonly Lane[] = Object.values(LANE).map(() => new Lane());
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #deadlineMs: number;
  readonly #observer: ClientObserver | undefined;
  readonly #window: CongestionWindow;
  readonly #paused = new OpList<Waiter>();
  readonly #closeListeners = new Set<() => void>();
  readonly #parent: FlowControl | undefined;
  #usedBytes = 0;
  #waitingCount = 0;
  #answeredAtMs = Number.NEGATIVE_INFINITY;
  /** The end of the latest wait that a rate limit has asked for. Until then, the queue does not count as standing still. */
  #limitedUntilMs = Number.NEGATIVE_INFINITY;
  /** When the event loop has last continued after it was blocked while calls waited, usually by the code that made them. */
  #unblockedAtMs = Number.NEGATIVE_INFINITY;
  #probedAtMs = Number.NEGATIVE_INFINITY;
  /** Set while calls wait. */
  #cancelCheck: Cancel | undefined;
  #checkAtMs = 0;
  #isClosed: boolean;

  /** @param parent closes this one too, and shares nothing else with it */
  constructor(
    { clock, deadlineMs }: Pick<Transport, 'clock' | 'deadlineMs'>,
    random: Random,
    observer?: ClientObserver,
    parent?: FlowControl,
  ) {
    this.#clock = clock;
    this.#random = random;
    this.#observer = observer;
    this.#parent = parent;
    this.#isClosed = parent?.isClosed ?? false;
    this.#deadlineMs = deadlineMs;
    this.#window = new CongestionWindow(FLOW_DEADLINE_SHARE * deadlineMs);
  }

  get windowBytes(): number {
    return this.#window.bytes;
  }

  /** The window has shrunk, so the other calls of this client are the likely cause of a timeout. */
  get isCongested(): boolean {
    return this.#window.bytes < FLOW_WINDOW_BYTES.initial;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  /** The end of the latest wait that a rate limit has asked for, on the monotonic clock. */
  get limitedUntilMs(): number {
    return this.#limitedUntilMs;
  }

  get isClosed(): boolean {
    return this.#isClosed || this.#parent?.isClosed === true;
  }

  /** For a call that waits for something other than room. */
  onClose(listener: () => void): Cancel {
    if (this.#parent !== undefined) return this.#parent.onClose(listener);
    this.#closeListeners.add(listener);
    return () => void this.#closeListeners.delete(listener);
  }

  /** Takes room if the call need not wait. */
  tryAcquire(claim: Claim, nowMs: number): boolean {
    if (this.#usedBytes === 0 && nowMs - this.#answeredAtMs > FLOW_IDLE_MS) this.#window.reset();
    const lane = this.#lanes[claim.lane];
    if (this.#isClosed || lane.first !== undefined || !this.#hasRoom(lane)) return false;
    this.take(claim, nowMs);
    return true;
  }

  /**
   * Waits for room, after {@link tryAcquire} has failed.
   * @throws HoldfastError `HF_DEADLINE_EXCEEDED` or `HF_CANCELLED`, with the outcome `not_applied`
   */
  acquire(claim: Claim, signal?: AbortSignalLike): Promise<void> {
    return this.#wait(claim, signal);
  }

  /** Takes room even if there is none, for an operation whose group has already waited. */
  take(claim: Claim, nowMs: number): void {
    this.#usedBytes += claim.bytes;
    this.#lanes[claim.lane].usedBytes += claim.bytes;
    this.pipelines.admitted(claim);
    claim.sentAtMs = nowMs;
    if (claim.refusals === 0) claim.firstSentAtMs = nowMs;
    claim.isLimited = 2 * this.#usedBytes >= this.#window.bytes;
  }

  /** Returns the room of a call that has ended, and learns from it. @param error undefined after a success */
  complete(claim: Claim, error?: HoldfastError): void {
    const nowMs = this.#clock.monotonicMs();
    if (error === undefined || isAnswer(error)) {
      this.#answeredAtMs = nowMs;
      this.pipelines.answered(claim, nowMs);
      if (claim.isLimited) this.#window.answered(claim.bytes, claim.sentAtMs, nowMs);
    } else if (isRefusal(error)) {
      this.#window.refused(claim.sentAtMs, nowMs);
    }
    this.release(claim);
  }

  release(claim: Claim): void {
    this.#free(claim);
    if (this.#waitingCount > 0) this.#admit();
  }

  /**
   * In place of {@link complete}: waits until a call may be sent again. The caller decides whether its error allows that.
   * @returns undefined if there is no time for it, and the call still has its room
   */
  reacquire(claim: Claim, error: HoldfastError, signal?: AbortSignalLike): Promise<void> | undefined {
    if (this.#isClosed || signal?.aborted === true) return undefined;
    if (!claim.hasExplicitDeadline) claim.deadlineAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#clock.monotonicMs();
    const untilMs =
      nowMs + (error.retryAfterMs ?? 0) + equalJitterMs(FLOW_PAUSE_MS, claim.refusals, this.#random);
    if (untilMs >= Math.min(claim.deadlineAtMs, claim.firstSentAtMs + getResendMsMax(claim)))
      return undefined;
    if (isRateLimit(error)) this.#limitedUntilMs = Math.max(this.#limitedUntilMs, untilMs);
    // The answers to other calls must not keep this one alive for ever.
    const givesUpAtMs =
      Math.max(claim.firstSentAtMs, this.#limitedUntilMs) + FLOW_RESEND_DEADLINES_MAX * this.#deadlineMs;
    if (!claim.hasExplicitDeadline && untilMs >= Math.min(givesUpAtMs, this.#expiresAtMs(claim)))
      return undefined;
    claim.refusals++;
    this.#observer?.retried?.(error.code, untilMs - nowMs);
    if (isRefusal(error)) this.#window.refused(claim.sentAtMs, nowMs);
    return this.#wait(claim, signal, error, untilMs);
  }

  /** Rejects the wait of a call, if it has one. */
  withdraw({ waiter }: Claim, error: HoldfastError): void {
    if (waiter === undefined) return;
    const hasRoom = waiter.list === this.#paused;
    this.#remove(waiter);
    waiter.reject(error);
    if (hasRoom) this.release(waiter.claim);
  }

  close(): void {
    this.#isClosed = true;
    for (const list of [...this.#lanes, this.#paused])
      while (list.first !== undefined) this.withdraw(list.first.claim, closedError());
    for (const listener of this.#closeListeners) listener();
  }

  #hasRoom(lane: Lane): boolean {
    return this.#usedBytes < this.#window.bytes || lane.usedBytes < FLOW_LANE_RESERVE_BYTES;
  }

  #free(claim: Claim): void {
    this.#usedBytes -= claim.bytes;
    this.#lanes[claim.lane].usedBytes -= claim.bytes;
    this.pipelines.ended(claim);
  }

  /** When a waiting call fails, unless an answer moves the queue first. */
  #expiresAtMs(claim: Claim): number {
    if (claim.hasExplicitDeadline) return claim.deadlineAtMs;
    const movedAtMs = Math.max(claim.sinceMs, this.#answeredAtMs, this.#unblockedAtMs);
    const limitedUntilMs = Math.min(this.#limitedUntilMs, movedAtMs + getResendMsMax(claim));
    const deadlines = claim.isChange ? FLOW_RESEND_DEADLINES_MAX : 1;
    return Math.max(movedAtMs, limitedUntilMs) + deadlines * this.#deadlineMs;
  }

  #wait(claim: Claim, signal?: AbortSignalLike, refusal?: HoldfastError, pausedUntilMs = 0): Promise<void> {
    if (this.#isClosed) return Promise.reject(closedError());
    if (signal?.aborted === true) return Promise.reject(cancelledError(signal.reason));
    return new Promise((resolve, reject) => {
      const cancels: Cancel[] = [];
      const waiter: Waiter = {
        claim,
        resolve,
        reject,
        cancels,
        refusal,
        pausedUntilMs,
        list: undefined,
        listPrevious: undefined,
        listNext: undefined,
      };
      claim.waiter = waiter;
      (refusal === undefined ? this.#lanes[claim.lane] : this.#paused).push(waiter);
      this.#waitingCount++;
      if (this.#cancelCheck === undefined) this.#scheduleCheck();
      if (claim.hasExplicitDeadline) {
        const leftMs = Math.min(Math.max(0, claim.deadlineAtMs - this.#clock.monotonicMs()), DEADLINE_MS_MAX);
        cancels.push(this.#clock.schedule(leftMs, () => this.#expire(waiter)));
      }
      if (this.#parent !== undefined) cancels.push(this.onClose(() => this.close()));
      if (signal === undefined) return;
      const abort = (): void => this.withdraw(claim, cancelledError(signal.reason));
      signal.addEventListener('abort', abort);
      cancels.push(() => signal.removeEventListener('abort', abort));
    });
  }

  #remove(waiter: Waiter): void {
    waiter.list?.remove(waiter);
    waiter.claim.waiter = undefined;
    for (const cancel of waiter.cancels) cancel();
    if (--this.#waitingCount > 0) return;
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
  }

  #expire({ claim, refusal }: Waiter): void {
    const detail = claim.hasExplicitDeadline
      ? 'the call was not sent in time, because it waited behind other calls of its client'
      : `the call was not sent, because no earlier call of its client has been answered for ${this.#deadlineMs} ms`;
    this.withdraw(claim, refusal ?? new HoldfastError('HF_DEADLINE_EXCEEDED', { detail }));
  }

  /** Fills the window, always from the lane that has the least of it. */
  #admit(): void {
    for (;;) {
      let next: Lane | undefined;
      for (const lane of this.#lanes)
        if (lane.first !== undefined && (next === undefined || lane.usedBytes < next.usedBytes)) next = lane;
      if (next?.first === undefined || !this.#hasRoom(next)) return;
      this.#grant(next.first, this.#clock.monotonicMs());
    }
  }

  #grant(waiter: Waiter, nowMs: number): void {
    this.#noticeBlock(nowMs);
    if (nowMs >= this.#expiresAtMs(waiter.claim)) return this.#expire(waiter);
    this.#remove(waiter);
    this.take(waiter.claim, nowMs);
    waiter.resolve();
  }

  #noticeBlock(nowMs: number): void {
    if (nowMs - this.#checkAtMs > FLOW_BLOCKED_MS) this.#unblockedAtMs = nowMs;
  }

  #scheduleCheck(): void {
    this.#checkAtMs = this.#clock.monotonicMs() + FLOW_CHECK_MS;
    this.#cancelCheck = this.#clock.schedule(FLOW_CHECK_MS, this.#check);
  }

  /** One timer serves all waiting calls. Those whose pause ends in the same interval can then share a request again. */
  readonly #check = (): void => {
    const nowMs = this.#clock.monotonicMs();
    this.#noticeBlock(nowMs);
    this.#scheduleCheck();
    for (const waiter of this.#paused) {
      if (waiter.pausedUntilMs > nowMs) continue;
      this.#paused.remove(waiter);
      this.#free(waiter.claim);
      this.#lanes[waiter.claim.lane].unshift(waiter);
    }
    this.#admit();
    const silenceMs = nowMs - this.#answeredAtMs;
    if (silenceMs >= FLOW_CHECK_MS) this.#probe(nowMs);
    if (silenceMs < this.#deadlineMs) return;
    for (const lane of this.#lanes)
      for (const waiter of lane) if (nowMs >= this.#expiresAtMs(waiter.claim)) this.#expire(waiter);
  };

  /** The window can be full of calls for an unavailable range. A call that is newer than the last probe may be for another one. */
  #probe(nowMs: number): void {
    for (const { last } of this.#lanes.slice(LANE.timed, LANE.requests + 1)) {
      if (last !== undefined && last.refusal === undefined && last.claim.sinceMs >= this.#probedAtMs)
        this.#grant(last, nowMs);
    }
    this.#probedAtMs = nowMs;
  }
}

function getResendMsMax({ isChange }: Claim): number {
  return isChange ? FLOW_RESEND_MS_MAX.change : FLOW_RESEND_MS_MAX.call;
}
