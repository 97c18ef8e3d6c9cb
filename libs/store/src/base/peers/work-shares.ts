import type { Clock } from '@holdfast/io';
import { TICK_MS } from '../settings.ts';

/** Maximum amount of concurrent work for all tenants, in bytes of requests and expected responses. */
export const WORK_BYTES_MAX = 512 * 1024;
/** Work that a tenant can always have in progress, in the same unit. */
export const SHARE_BYTES_MIN = 32 * 1024;
/** Fixed cost of an operation in addition to its bytes. */
const OPERATION_BYTES = 256;
/** What one operation above that maximum counts as while it is in progress, so that it leaves room for small requests. */
const OVERSIZED_BYTES = (3 / 4) * WORK_BYTES_MAX;

/** A tenant is paused when its pauses add up to more than this, in milliseconds. Paused work can only resume with a tick. */
const PAUSE_MS_MIN = TICK_MS;

/** Work that begins at most once and ends once. */
export interface Work {
  readonly bytes: number;
  readonly operations: number;
  /** Bytes of its responses, and of larger states that it has rewritten. */
  readonly answerBytes: number;
  /** Ended, possibly before it began. */
  readonly finished: boolean;
  /** Set by {@link WorkShares}: the tenant of the work, and its cost while it is in progress. */
  share: Share | undefined;
  cost: number;
  /** Set by {@link WorkShares} when it begins. */
  begun: boolean;
}

/** The running and waiting work of one tenant. */
export class Share {
  readonly tenant: unknown;
  underWay = 0;
  /** Total cost of its work, on a scale that all tenants share: the tenant with the lowest value is next. */
  had: number;
  /** Average size of recent responses to one operation, in bytes. */
  answerBytes = 0;
  /** The monotonic time at which the pauses for its work so far have passed, in milliseconds. */
  pausedUntilMs = 0;
  readonly waiting: Work[] = [];

  constructor(tenant: unknown, had: number) {
    this.tenant = tenant;
    this.had = had;
  }
}

export interface WorkHost<W extends Work> {
  begin(work: W): void;
  /** How long a tenant without others must pause after this work, in milliseconds. */
  computePauseMs(work: W): number;
}

/**
 * Schedules the work of tenants on a busy node. Work begins in the order of arrival as long as little is in progress.
 * Beyond {@link WORK_BYTES_MAX} it waits, and the tenant with the least total cost goes first (start-time fair
 * queueing: Goyal, Vin and Cheng, SIGCOMM 1996). A tenant with little work therefore never waits for the queue of
 * another one.
 *
 * While writes are throttled, each tenant pauses in proportion to its own bytes, so small writes of others pass a bulk load.
 *
 * Any value can identify a tenant.
 */
export class WorkShares<W extends Work> {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #host: WorkHost<W>;
  /** Tenants with a pause, which are kept without work until it has passed. */
  readonly #paused = new Set<Share>();
  readonly #shares = new Map<unknown, Share>();
  #underWay = 0;
  /** The total cost of the tenant that was served last. A new tenant starts there, without credit for its absence. */
  #level = 0;
  #waiting = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, host: WorkHost<W>) {
    this.#clock = clock;
    this.#host = host;
  }

  /** Number of waiting pieces of work. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Starts the work now or later. The work of each tenant stays in order. */
  add(tenant: unknown, work: W): void {
    let share = this.#shares.get(tenant);
    if (share === undefined) this.#shares.set(tenant, (share = new Share(tenant, this.#level)));
    work.share = share;
    if (share.waiting.length === 0 && this.#mayBegin(share)) {
      this.#start(share, work);
    } else {
      share.waiting.push(work);
      this.#waiting++;
    }
  }

  /** The work has ended. */
  ended(work: W): void {
    const { share, cost, operations, answerBytes } = work;
    if (share === undefined || cost === 0) return;
    share.answerBytes += (answerBytes / operations - share.answerBytes) / 4;
    this.release(work);
  }

  /** The work continues but only waits for other nodes, so other work can begin. */
  release(work: W): void {
    const { share, cost } = work;
    if (share === undefined || cost === 0) return;
    work.cost = 0;
    share.underWay -= cost;
    this.#underWay -= cost;
    this.#forgetIfIdle(share);
  }

  #forgetIfIdle(share: Share): void {
    const isIdle = share.underWay === 0 && share.waiting.length === 0 && !this.#paused.has(share);
    if (isIdle) this.#shares.delete(share.tenant);
  }

  /** Starts as much waiting work as allowed. */
  startWaiting(): void {
    for (const share of this.#paused) {
      if (share.pausedUntilMs > this.#clock.monotonicMs()) continue;
      this.#paused.delete(share);
      this.#forgetIfIdle(share);
    }
    while (this.#waiting > 0) {
      let next: Share | undefined;
      for (const share of this.#shares.values()) {
        if (share.waiting.length === 0 || !this.#mayBegin(share)) continue;
        if (next === undefined || share.had < next.had) next = share;
      }
      if (next === undefined) return;
      const work = next.waiting.shift() as W;
      this.#waiting--;
      if (work.finished) this.#forgetIfIdle(next);
      else this.#start(next, work);
    }
  }

  #mayBegin({ underWay, pausedUntilMs }: Share): boolean {
    if (this.#paused.size > 0 && pausedUntilMs > this.#clock.monotonicMs() + PAUSE_MS_MIN) return false;
    return underWay < SHARE_BYTES_MIN || this.#underWay < WORK_BYTES_MAX;
  }

  #start(share: Share, work: W): void {
    // With fractions, the sums would not return to exactly 0.
    const cost = work.bytes + work.operations * (OPERATION_BYTES + Math.ceil(share.answerBytes));
    const isOversized = work.operations === 1 && work.bytes > WORK_BYTES_MAX;
    work.cost = isOversized ? cost - work.bytes + OVERSIZED_BYTES : cost;
    work.begun = true;
    share.underWay += work.cost;
    this.#underWay += work.cost;
    this.#level = Math.max(this.#level, share.had);
    share.had = this.#level + cost;
    const pauseMs = this.#host.computePauseMs(work);
    if (pauseMs > 0) {
      // The tenants that write divide the rate among themselves.
      this.#paused.add(share);
      const sinceMs = Math.max(share.pausedUntilMs, this.#clock.monotonicMs());
      share.pausedUntilMs = sinceMs + pauseMs * this.#paused.size;
    }
    this.#host.begin(work);
  }
}
