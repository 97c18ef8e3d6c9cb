/** Maximum amount of concurrent work for all tenants, in bytes of requests and expected responses. */
export const WORK_BYTES_MAX = 512 * 1024;
/** Work that a tenant can always have in progress, in the same unit. */
export const SHARE_BYTES_MIN = 32 * 1024;
/** Fixed cost of an operation in addition to its bytes. */
const OPERATION_BYTES = 256;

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
  readonly waiting: Work[] = [];

  constructor(tenant: unknown, had: number) {
    this.tenant = tenant;
    this.had = had;
  }
}

/**
 * Schedules the work of tenants on a busy node. Work begins in the order of arrival as long as little is in progress.
 * Beyond {@link WORK_BYTES_MAX} it waits, and the tenant with the least total cost goes first (start-time fair
 * queueing: Goyal, Vin and Cheng, SIGCOMM 1996). A tenant with little work therefore never waits for the queue of
 * another one.
 *
 * Any value can identify a tenant.
 */
export class WorkShares<W extends Work> {
  readonly #begin: (work: W) => void;
  readonly #shares = new Map<unknown, Share>();
  #underWay = 0;
  /** The total cost of the tenant that was served last. A new tenant starts there, without credit for its absence. */
  #level = 0;
  #waiting = 0;

  constructor(begin: (work: W) => void) {
    this.#begin = begin;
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
    if (share.underWay === 0 && share.waiting.length === 0) this.#shares.delete(share.tenant);
  }

  /** Starts as much waiting work as allowed. */
  startWaiting(): void {
    while (this.#waiting > 0) {
      let next: Share | undefined;
      for (const share of this.#shares.values()) {
        if (share.waiting.length === 0 || !this.#mayBegin(share)) continue;
        if (next === undefined || share.had < next.had) next = share;
      }
      if (next === undefined) return;
      const work = next.waiting.shift() as W;
      this.#waiting--;
      if (!work.finished) this.#start(next, work);
    }
  }

  #mayBegin({ underWay }: Share): boolean {
    return underWay < SHARE_BYTES_MIN || this.#underWay < WORK_BYTES_MAX;
  }

  #start(share: Share, work: W): void {
    const cost = work.bytes + work.operations * (OPERATION_BYTES + share.answerBytes);
    work.cost = cost;
    work.begun = true;
    share.underWay += cost;
    this.#underWay += cost;
    this.#level = Math.max(this.#level, share.had);
    share.had = this.#level + cost;
    this.#begin(work);
  }
}
