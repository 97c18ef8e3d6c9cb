import type { Cancel, Clock } from './clock.ts';

/** A queue that has not been empty for this long is a standing one, and not a burst, in milliseconds: the interval of CoDel. */
const INTERVAL_MS = 1000;
/** The part of its deadline that new work can wait in a burst, and in a standing queue. */
const WAIT_FRACTION = { burst: 1 / 2, standing: 1 / 4 } as const;
/** The part of its deadline after which shed work is refused, whatever `refusalsPerSecond` is. */
const REFUSAL_FRACTION = 0.9;
/** The interval at which waiting work and slots are checked, in milliseconds. */
const SWEEP_MS = 25;
/** The weight of the last duration in their moving average. */
const SMOOTHING = 1 / 8;

/** Slots are reduced, to at least `slotsMin`, above this use of the thread and this average duration. They change once in an interval. */
const SATURATION = { busyFraction: 0.8, durationMs: 100, slotsMin: 8, intervalMs: 50 } as const;

/**
 * Work is held back while the backlog of its tenant exceeds this part of its deadline. Afterwards, the tenant may start one piece in each
 * sweep, and that rate grows by a factor until it no longer matters, like the slow start of TCP: a backlog shows only after a delay.
 */
const BACKPRESSURE = { fraction: 1 / 32, growth: 1.05, rateMax: 32 } as const;
/** The delay that callers of shed work are asked for, in milliseconds. */
export const SHED_RETRY_AFTER_MS = 1000;

export interface AdmissionLimits {
  /** Work in progress. Default: no limit. */
  readonly slots?: number;
  /**
   * The milliseconds for which the thread has not been idle so far. With it, there are fewer slots while the thread is saturated and
   * work takes long: more of it would not be done sooner. Latency alone would mistake an election for overload.
   */
  readonly readBusyMs?: () => number;
  /** How long admitted work of a tenant currently waits in a later queue, in milliseconds. That queue sheds nothing, so it must stay short. */
  readonly readBacklogMs?: (tenant: unknown) => number;
  /** Work gives up its slot after this many milliseconds, because it then waits for something else. Default: never. */
  readonly slotMs?: number;
  /** Work that starts in one turn of the event loop. Short turns let timers, new connections and exempt work run. */
  readonly startsPerTurn: number;
  /**
   * Further refusals are delayed, at most until shortly before their deadlines. Each refusal causes a retry, and thousands of those
   * in a second would leave no processor time for the admitted work. Default: no limit.
   */
  readonly refusalsPerSecond?: number;
}

/** Exactly one of its methods is called, once. Neither may throw. */
export interface AdmissionRequest {
  /** Any value that identifies it. */
  readonly tenant: unknown;
  /** The time that is left when it arrives, in milliseconds. */
  readonly deadlineMs: number;
  /** It continues work that has begun. It goes before the new work of its tenant, and is shed only if it could not finish in time. */
  readonly isContinuation?: boolean;
  /** With slots, {@link AdmissionQueue.release} must follow. */
  start(waitedMs: number): void;
  shed(): void;
}

interface Waiting {
  readonly request: AdmissionRequest;
  readonly sinceMs: number;
}

/** The waiting work of one tenant. It is never empty. */
interface Flow {
  readonly sinceMs: number;
  continuations: Waiting[];
  arrivals: Waiting[];
}

/**
 * Bounds work in progress so that what has started finishes, and sheds the rest by its queueing delay (ADR 0149). Tenants take turns,
 * and each has a queue of its own, as in FQ-CoDel (RFC 8290). A standing queue gets a shorter timeout, as in the variant of CoDel for
 * servers (Maurer, "Fail at scale", ACM Queue 13(8), 2015).
 */
export class AdmissionQueue {
  /** Requests so far. */
  shedCount = 0;
  readonly #clock: Pick<Clock, 'monotonicMs' | 'schedule' | 'defer'>;
  readonly #limits: AdmissionLimits;
  /** In the order of their turns. */
  readonly #flows = new Map<unknown, Flow>();
  /** With the times of their starts, in that order. */
  readonly #running = new Map<AdmissionRequest, number>();
  /** Shed work whose refusal is delayed, oldest first. */
  readonly #refusals: Waiting[] = [];
  /** The tenants that have had a backlog recently: their starts in each sweep, and what is left of those. */
  readonly #throttles = new Map<unknown, { rate: number; credit: number }>();
  #slots: number;
  #sample = { atMs: 0, busyMs: 0 };
  #startsInTurn = 0;
  #averageMs = 0;
  #isStarting = false;
  #timer: Cancel | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'schedule' | 'defer'>, limits: AdmissionLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#slots = limits.slots ?? Number.POSITIVE_INFINITY;
  }

  get waitingCount(): number {
    let count = 0;
    for (const { continuations, arrivals } of this.#flows.values())
      count += continuations.length + arrivals.length;
    return count;
  }

  /** Starts the work before it returns, if nothing waits and there is capacity. */
  admit(request: AdmissionRequest): void {
    if (this.#flows.size === 0 && this.#hasCapacity && this.#takeCredit(request))
      return this.#start(request, 0);
    const sinceMs = this.#clock.monotonicMs();
    const flow = this.#flows.get(request.tenant) ?? { sinceMs, continuations: [], arrivals: [] };
    this.#flows.set(request.tenant, flow);
    (request.isContinuation === true ? flow.continuations : flow.arrivals).push({ request, sinceMs });
    this.#timer ??= this.#clock.schedule(SWEEP_MS, this.#sweep);
    // The other flows may only be held back.
    if (this.#throttles.size > 0) this.#startWaiting();
  }

  /** Frees the slot of work that has ended, or only waits from now on. Further calls have no effect. */
  release(request: AdmissionRequest): void {
    const sinceMs = this.#running.get(request);
    if (sinceMs === undefined) return;
    this.#free(request, this.#clock.monotonicMs() - sinceMs);
    this.#startWaiting();
  }

  /** Starts less work until the next turn, because something outside of this queue makes one step in each turn. */
  shortenTurn(): void {
    this.#countStarts(this.#limits.startsPerTurn / 8);
  }

  #free(request: AdmissionRequest, heldMs: number): void {
    this.#running.delete(request);
    this.#averageMs += SMOOTHING * (Math.min(heldMs, this.#limits.slotMs ?? heldMs) - this.#averageMs);
  }

  get #isIdle(): boolean {
    return this.#flows.size + this.#refusals.length + this.#throttles.size === 0;
  }

  get #hasCapacity(): boolean {
    return this.#startsInTurn < this.#limits.startsPerTurn && this.#running.size < this.#slots;
  }

  /** False if the backlog of its tenant holds the work back. */
  #takeCredit({ tenant, deadlineMs }: AdmissionRequest): boolean {
    const backlogMs = this.#limits.readBacklogMs?.(tenant) ?? 0;
    if (backlogMs > Math.max(SATURATION.durationMs, BACKPRESSURE.fraction * deadlineMs))
      this.#throttles.set(tenant, { rate: 1, credit: 0 });
    const throttle = this.#throttles.get(tenant);
    return throttle === undefined || throttle.credit-- >= 1;
  }

  #adaptSlots(): void {
    const { readBusyMs, slots } = this.#limits;
    if (readBusyMs === undefined || slots === undefined) return;
    const atMs = this.#clock.monotonicMs();
    const elapsedMs = atMs - this.#sample.atMs;
    if (elapsedMs < SATURATION.intervalMs) return;
    const busyMs = readBusyMs();
    const isBusy = busyMs - this.#sample.busyMs > SATURATION.busyFraction * elapsedMs;
    this.#sample = { atMs, busyMs };
    if (isBusy && this.#averageMs > SATURATION.durationMs)
      this.#slots = Math.max(SATURATION.slotsMin, 0.75 * Math.min(this.#slots, this.#running.size));
    else this.#slots = Math.min(slots, (isBusy ? 1.05 : 1.25) * this.#slots);
  }

  #start(request: AdmissionRequest, waitedMs: number): void {
    this.#countStarts(1);
    if (this.#limits.slots !== undefined) this.#running.set(request, this.#clock.monotonicMs());
    request.start(waitedMs);
  }

  #countStarts(count: number): void {
    if (this.#startsInTurn === 0) this.#clock.defer(this.#endTurn);
    this.#startsInTurn += count;
  }

  readonly #endTurn = (): void => {
    // What a turn has exceeded counts against the next one, but always leaves it some starts.
    const { startsPerTurn } = this.#limits;
    const excess = Math.min(this.#startsInTurn - startsPerTurn, (31 / 32) * startsPerTurn);
    this.#startsInTurn = 0;
    if (excess > 0) this.#countStarts(excess);
    this.#adaptSlots();
    this.#startWaiting();
  };

  #startWaiting(): void {
    if (this.#isStarting || this.#flows.size === 0) return;
    this.#isStarting = true;
    const nowMs = this.#clock.monotonicMs();
    try {
      // A flow that is set again is visited again, after all others.
      for (const [tenant, flow] of this.#flows) {
        if (!this.#hasCapacity) return;
        if (!this.#takeCredit((flow.continuations.at(0) ?? flow.arrivals[0]).request)) continue;
        const next = (flow.continuations.shift() ?? flow.arrivals.shift()) as Waiting;
        this.#flows.delete(tenant);
        if (!isEmpty(flow)) this.#flows.set(tenant, flow);
        if (this.#isOverdue(next, flow, nowMs)) this.#shed(next);
        else this.#start(next.request, Math.max(0, nowMs - next.sinceMs));
      }
      if (!this.#isIdle) return;
      this.#timer?.();
      this.#timer = undefined;
    } finally {
      this.#isStarting = false;
    }
  }

  readonly #sweep = (): void => {
    const nowMs = this.#clock.monotonicMs();
    for (const [request, sinceMs] of this.#running) {
      if (nowMs - sinceMs < (this.#limits.slotMs ?? Number.POSITIVE_INFINITY)) break;
      this.#free(request, nowMs - sinceMs);
    }
    const overdue: Waiting[] = [];
    for (const [tenant, flow] of this.#flows) {
      for (const name of ['continuations', 'arrivals'] as const) {
        const kept: Waiting[] = [];
        for (const waiting of flow[name])
          (this.#isOverdue(waiting, flow, nowMs) ? overdue : kept).push(waiting);
        flow[name] = kept;
      }
      if (isEmpty(flow)) this.#flows.delete(tenant);
    }
    for (const waiting of overdue) this.#shed(waiting);
    this.#sendRefusals(nowMs);
    for (const [tenant, throttle] of this.#throttles) {
      throttle.rate *= BACKPRESSURE.growth;
      throttle.credit = throttle.rate;
      if (throttle.rate > BACKPRESSURE.rateMax) this.#throttles.delete(tenant);
    }
    this.#timer = this.#isIdle ? undefined : this.#clock.schedule(SWEEP_MS, this.#sweep);
    this.#adaptSlots();
    this.#startWaiting();
  };

  #isOverdue(
    { request: { deadlineMs, isContinuation }, sinceMs }: Waiting,
    flow: Flow,
    nowMs: number,
  ): boolean {
    const waitedMs = nowMs - sinceMs;
    if (isContinuation === true)
      return waitedMs > Math.max(WAIT_FRACTION.burst * deadlineMs, deadlineMs - 2 * this.#averageMs);
    return waitedMs > WAIT_FRACTION[nowMs - flow.sinceMs > INTERVAL_MS ? 'standing' : 'burst'] * deadlineMs;
  }

  #shed(waiting: Waiting): void {
    this.shedCount++;
    if (this.#limits.refusalsPerSecond === undefined) waiting.request.shed();
    else this.#refusals.push(waiting);
  }

  #sendRefusals(nowMs: number): void {
    const count = ((this.#limits.refusalsPerSecond ?? 0) * SWEEP_MS) / 1000;
    for (const [i, waiting] of this.#refusals.splice(0).entries()) {
      const { request, sinceMs } = waiting;
      if (i < count || nowMs + SWEEP_MS - sinceMs > REFUSAL_FRACTION * request.deadlineMs) request.shed();
      else this.#refusals.push(waiting);
    }
  }
}

function isEmpty({ continuations, arrivals }: Flow): boolean {
  return continuations.length + arrivals.length === 0;
}
