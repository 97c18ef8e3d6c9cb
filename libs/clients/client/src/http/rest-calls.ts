import { TransientSet } from '@holdfast/io';
import { DEADLINE_MS_MAX, HoldfastError } from '@holdfast/wire';
import type { CallSender } from '../base/flow/call.ts';
import { FlowControl } from '../base/flow/flow-control.ts';
import { ATTEMPTS_MAX, RETRY_BUDGET } from '../base/limits.ts';
import { overload } from '../base/refusal.ts';
import { RetryBudget } from '../base/retry/retry-budget.ts';
import { isSafeToResend } from '../base/retry/retry-policy.ts';
import { supersedeAttempt } from '../base/retry/write-windows.ts';
import { GatewayError, NO_RESPONSE } from './gateway-error.ts';
import type { HttpAnswer, HttpFailure } from './http-exchange.ts';
import { cancelWithLast, RequestBackoff } from './request-backoff.ts';
import type { RestCall } from './rest-call.ts';
import type { RestOptions } from './rest-options.ts';
import { errorOfFailure, strangerError } from './rest-problem.ts';

/** A call that has not ended so long after its deadline has lost its timers, in milliseconds. */
const ABANDONED_MS = 60_000;

/** Sends the attempts of calls to a gateway, and ends them at their deadline. `Call.retry` decides what follows an error. */
export class RestCalls implements CallSender {
  readonly #options: RestOptions;
  readonly #flow: FlowControl | undefined;
  readonly #budget = new RetryBudget(RETRY_BUDGET);
  /** Those that have room. */
  readonly #calls = new TransientSet<RestCall>();
  /** The calls of the running code that have the default deadline. It begins when they can leave, however long that code runs. */
  readonly #untimed: RestCall[] = [];
  #pendingBytes = 0;
  #sweepAtMs = 0;
  #isClosed = false;

  constructor(options: RestOptions, flow: FlowControl | undefined) {
    this.#flow = flow;
    this.#options = options;
  }

  /** The value of `Authorization`; empty without a token. */
  get authorization(): string {
    const { token: given } = this.#options;
    const token = typeof given === 'string' ? given : given();
    return token === '' ? '' : `Bearer ${token}`;
  }

  get count(): number {
    return this.#calls.size + (this.#flow?.waitingCount ?? 0);
  }

  /** The error for a further call, if too many have room or bypass the window. */
  get overload(): HoldfastError | undefined {
    return overload(this.#calls.size, this.#pendingBytes);
  }

  /** No call may be added any more. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** An isolated call gets one of its own, so that it never waits for another call or depends on its timers. */
  getFlow(): FlowControl | undefined {
    const { isolatesCalls, random, observer } = this.#options;
    return isolatesCalls === true ? new FlowControl(this.#options, random, observer, this.#flow) : this.#flow;
  }

  /** For a call that has begun, in the context of its caller. @param durationMs the length of its deadline */
  prepare(call: RestCall, durationMs = this.#options.deadlineMs): void {
    call.traceparent = this.#options.traceparent?.();
    call.durationMs = Math.min(Math.max(0, durationMs), DEADLINE_MS_MAX);
  }

  send(call: RestCall): void {
    this.#add(call);
    this.#request([call]);
  }

  /** The calls that it gets in one turn share as few requests as possible. They must have the same codec. */
  together(): CallSender {
    const gathered: RestCall[] = [];
    const send = (): void => this.#sendAll(gathered.splice(0));
    return {
      send: (call: RestCall) => {
        this.#add(call);
        if (gathered.push(call) === 1) void Promise.resolve().then(send);
      },
      abort: (call: RestCall, cause) => this.abort(call, cause),
      release: (call: RestCall) => this.release(call),
    };
  }

  abort(call: RestCall, cause: unknown): void {
    if (!this.#calls.has(call)) return;
    call.withdraw?.();
    call.abandon(call.leaveRequest !== undefined, cause);
  }

  release(call: RestCall): void {
    const { leaveRequest } = call;
    call.cancelDeadline?.();
    call.leaveBackoff?.();
    call.leaveRequest = call.withdraw = call.leaveBackoff = undefined;
    this.#forget(call);
    leaveRequest?.();
  }

  close(): void {
    this.#isClosed = true;
    // In the other order, each cancelled call would make room for a waiting one.
    this.#flow?.close();
    for (const call of this.#calls) this.abort(call, undefined);
  }

  #add(call: RestCall): void {
    const isIsolated = this.#options.isolatesCalls === true;
    if (isIsolated) this.#forgetAbandoned();
    this.#calls.add(call);
    this.#pendingBytes += call.traits.bytes ?? 0;
    call.attemptsWithoutGateway = call.expirations = 0;
    call.sinceRevision ??= call.traits.getSinceRevision?.();
    if (call.hasExplicitDeadline || isIsolated) this.#startTimer(call);
    else if (this.#untimed.push(call) === 1) void Promise.resolve().then(this.#startTimers);
  }

  /** Abandoned calls would otherwise count towards the limits of the client for ever. */
  #forgetAbandoned(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#sweepAtMs) return;
    this.#sweepAtMs = nowMs + ABANDONED_MS;
    for (const call of this.#calls) if (call.deadlineAtMs + ABANDONED_MS < nowMs) this.#forget(call);
  }

  readonly #startTimers = (): void => {
    for (const call of this.#untimed) if (this.#calls.has(call)) this.#startTimer(call);
    this.#untimed.length = 0;
  };

  #startTimer(call: RestCall): void {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const leftMs = getLeftMs(call, nowMs);
    call.deadlineAtMs = nowMs + leftMs;
    call.cancelDeadline = clock.schedule(leftMs, () => this.#expire(call));
  }

  /** Sends those that have not ended meanwhile, in as few requests as possible. @param calls with the same codec */
  #sendAll(calls: readonly RestCall[]): void {
    const open = calls.filter((call) => this.#calls.has(call));
    if (open.length === 1) this.#request(open);
    else if (open.length > 1) for (const group of open[0].codec.group(open)) this.#request(group);
  }

  #request(calls: readonly RestCall[]): void {
    const { http, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    let leftMs = Number.POSITIVE_INFINITY;
    let sinceRevision = Number.POSITIVE_INFINITY;
    for (const call of calls) {
      leftMs = Math.min(leftMs, getLeftMs(call, nowMs));
      if (call.maybeApplied) sinceRevision = Math.min(sinceRevision, call.sinceRevision ?? sinceRevision);
    }
    const request = calls[0].codec.encode(calls, leftMs);
    const headers = { ...request.headers };
    const { authorization } = this;
    if (authorization !== '') headers['authorization'] = authorization;
    if (calls[0].traceparent !== undefined) headers['traceparent'] = calls[0].traceparent;
    if (Number.isFinite(sinceRevision)) headers['holdfast-repeated-since'] = String(sinceRevision);
    const { refusals } = calls[0];
    const cancel = http.send({ ...request, headers }, (outcome) => {
      // A change can return to its lane at its deadline, before the end of its request is reported.
      if (calls[0].refusals === refusals) this.#answered(calls, outcome);
    });
    const leave = cancelWithLast(calls.length, cancel);
    const withdraw = (): void => {
      if (cancel.isUnsent?.() !== true) return;
      for (const call of calls) call.leaveRequest = call.withdraw = undefined;
      // The failure of the request makes the remaining calls try again.
      cancel();
    };
    for (const call of calls) {
      call.leaveBackoff = undefined;
      call.withdraw = withdraw;
      call.leaveRequest = leave;
    }
  }

  #answered(calls: readonly RestCall[], outcome: HttpAnswer | HttpFailure): void {
    const results = decode(calls, outcome);
    // Before any sink runs: it can cancel the other calls, whose outcomes must be right by then.
    for (const [i, call] of calls.entries()) {
      const result = results[i];
      call.leaveRequest = call.withdraw = undefined;
      call.hasResponse ||= outcome.kind === 'answer';
      const hadNoEffect =
        result === 'alone' || (result instanceof HoldfastError && result.outcome === 'not_applied');
      if (!call.isWrite || hadNoEffect) continue;
      call.maybeApplied = true;
      supersedeAttempt(call);
    }
    const expired: RestCall[] = [];
    let backoff: RequestBackoff | undefined;
    for (const [i, call] of calls.entries()) {
      const result = results[i];
      if (!this.#calls.has(call)) continue;
      if (result === 'alone') {
        this.#request([call]);
      } else if (result instanceof HoldfastError && isRenewable(call, result)) {
        call.expirations++;
        expired.push(call);
      } else if (result instanceof HoldfastError) {
        call.retry(result, (backoff ??= new RequestBackoff(this.#options, this.#budget)));
      } else {
        this.#budget.succeeded();
        this.release(call);
        call.done(result);
      }
    }
    this.#sendAll(expired);
    backoff?.start(
      (call) => this.#calls.has(call),
      (paused) => this.#sendAll(paused),
    );
  }

  #expire(call: RestCall): void {
    const before = call.lastError === '' ? '' : `; before: ${call.lastError}`;
    call.withdraw?.();
    if (call.leaveRequest === undefined && !call.maybeApplied) {
      const options = { detail: `the request was not sent in time${before}` };
      const code = 'HF_DEADLINE_EXCEEDED';
      call.failed(
        call.hasResponse ? new HoldfastError(code, options) : new GatewayError(code, NO_RESPONSE, options),
      );
      return;
    }
    const outcome = call.isWrite ? 'unknown' : 'not_applied';
    const options = { outcome, detail: `no response from the gateway in time${before}` } as const;
    // A later attempt can be too short for a response.
    const isSilent = call.attempts === 0 || !call.hasResponse;
    call.failed(
      isSilent
        ? new GatewayError('HF_TIMEOUT', NO_RESPONSE, options)
        : new HoldfastError('HF_TIMEOUT', options),
    );
  }

  #forget(call: RestCall): void {
    this.#calls.delete(call);
    this.#pendingBytes -= call.traits.bytes ?? 0;
  }
}

/** One result for each call. */
function decode(calls: readonly RestCall[], outcome: HttpAnswer | HttpFailure): readonly unknown[] {
  const [{ codec, isWrite }] = calls;
  const forAll = (error: HoldfastError): readonly HoldfastError[] => calls.map(() => error);
  if (outcome.kind === 'failure') return forAll(errorOfFailure(outcome, isWrite));
  try {
    return codec.decode(calls, outcome);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return forAll(strangerError(outcome, isWrite));
  }
}

function getLeftMs({ deadlineAtMs, durationMs }: RestCall, nowMs: number): number {
  return Math.max(0, Math.min(deadlineAtMs - nowMs, durationMs));
}

/** Whether the write only needs a new window. Like a redirect, that takes no delay and nothing from the retry budget. */
function isRenewable({ traits, expirations }: RestCall, { code, outcome }: HoldfastError): boolean {
  return (
    code === 'HF_WRITE_EXPIRED' &&
    expirations < ATTEMPTS_MAX &&
    isSafeToResend(true, outcome, traits.idempotent)
  );
}
