import { type Cancel, fullJitterMs } from '@holdfast/io';
import type { HoldfastError } from '@holdfast/wire';
import type { Backoff } from '../base/flow/call.ts';
import { ATTEMPTS_MAX, RETRY_MS } from '../base/limits.ts';
import type { RetryBudget } from '../base/retry/retry-budget.ts';
import { GatewayError } from './gateway-error.ts';
import type { RestCall } from './rest-call.ts';
import type { RestOptions } from './rest-options.ts';

type World = Pick<RestOptions, 'clock' | 'random' | 'observer'>;

/** The failed calls of one request pause together, so that they share the next request. That counts as one retry. */
export class RequestBackoff implements Backoff {
  readonly #world: World;
  readonly #budget: RetryBudget;
  readonly #calls: RestCall[] = [];
  #backoffMs: number | undefined;
  #delayMs = 0;
  #isPaid = false;

  constructor(world: World, budget: RetryBudget) {
    this.#world = world;
    this.#budget = budget;
  }

  add(call: RestCall, error: HoldfastError): boolean {
    const { clock, random, observer } = this.#world;
    // Giving up would leave the outcome unknown, so only the deadline ends this wait, as it does for a node over TCP.
    const awaitsGateway = call.maybeApplied && error instanceof GatewayError && error.problem === undefined;
    if (awaitsGateway) call.attemptsWithoutGateway++;
    const { finalCode, isExemptFromBudget = false } = call.traits;
    this.#backoffMs ??= fullJitterMs(RETRY_MS, call.attempts, random);
    const attemptsMax = ATTEMPTS_MAX + call.attemptsWithoutGateway;
    const pauseMs = call.choosePauseMs(error, attemptsMax, this.#backoffMs, clock.monotonicMs());
    if (pauseMs === undefined || !error.retryable || error.code === finalCode) return false;
    if (!awaitsGateway && !isExemptFromBudget && !(this.#isPaid ||= this.#budget.spend())) return false;
    call.lastError = error.message;
    observer.retried?.(error.code, pauseMs);
    this.#delayMs = Math.max(this.#delayMs, pauseMs);
    this.#calls.push(call);
    return true;
  }

  /** Follows the last {@link add}. @param isOpen false for a call that the sink of another one has cancelled */
  start(isOpen: (call: RestCall) => boolean, send: (calls: readonly RestCall[]) => void): void {
    const calls = this.#calls.filter(isOpen);
    if (calls.length === 0) return;
    const cancel = this.#world.clock.schedule(this.#delayMs, () => send(calls));
    const leave = cancelWithLast(calls.length, cancel);
    for (const call of calls) call.leaveBackoff = leave;
  }
}

/** Cancels when each of `count` calls has called the result, once. */
export function cancelWithLast(count: number, cancel: Cancel): Cancel {
  if (count === 1) return cancel;
  let left = count;
  return () => {
    if (--left === 0) cancel();
  };
}
