import type { Tree } from '@holdfast/lsm';
import type { Pacing } from '@holdfast/expression';
import { IndexCosts } from './index-costs.ts';
import type { RangeIndex } from './state/indexes/range-index.ts';

/**
 * Steps of work in indexes that a range has proposed and not yet applied: about 80 milliseconds. Tenants share them equally, and
 * each can exceed its share by one write. It is also the most work in one step of a range deletion, an expiry sweep or a build.
 */
export const UNAPPLIED_INDEX_STEPS_MAX = 2 ** 23;

/**
 * While the tree is near a stall, charges are released only once in this many ticks. Entries can have hundreds of times the
 * bytes of their request, and a stall would reject the writes of all tenants of the node.
 */
const THROTTLED_TICKS = 4;

/** A write that changes indexed rows. */
export interface IndexedWrite {
  /** False: it is dropped without a call of the other methods. Default: true. */
  isWanted?(): boolean;
  /** Called when it is the next of its tenant, so that the tree shows all earlier writes except those that are still charged. */
  estimate(costs: IndexCosts): number | Promise<number>;
  /**
   * Adds the write to the next command or rejects it, and wakes the range in either case. Must not throw.
   * @param steps the estimate; 0 if this node does not lead the range any more
   */
  start(steps: number): void;
}

interface Waiting {
  readonly write: IndexedWrite;
  next: Waiting | undefined;
}

/** The waiting and the unapplied writes of one tenant. */
interface Lane {
  readonly tenant: unknown;
  first: Waiting | undefined;
  last: Waiting | undefined;
  /** The first write is being estimated or started. */
  isBusy: boolean;
  steps: number;
  /** Number of its charges. */
  charges: number;
}

interface Charge {
  readonly lane: Lane;
  readonly steps: number;
  /** The write is applied when the log is applied up to here. */
  index: number;
}

export interface AdmissionParts {
  readonly tree: Pick<Tree, 'get' | 'isNearStall'>;
  readonly pacing: Pacing;
}

/**
 * Admission control for the index work of one range, on its leader. A range applies its log in order, so every write waits for
 * all work that was proposed before it. Writes to indexed rows therefore wait here, in one queue per tenant, and not in the
 * log. Other writes never enter these queues.
 *
 * A write stays charged until its entry is applied, whatever happens to its request: a short deadline buys nothing.
 */
export class IndexAdmission {
  readonly #parts: AdmissionParts;
  readonly #range: {
    readonly isLeader: boolean;
    readonly descriptor: { readonly indexes: readonly RangeIndex[] };
  };
  readonly #lanes = new Map<unknown, Lane>();
  /** Of writes that are not proposed yet. */
  #open: Charge[] = [];
  /** In the order of the log. */
  readonly #proposed: Charge[] = [];
  /** Of the write whose `start` is running, unless it is held. */
  #starting: Charge | undefined;
  #ticksSinceRelease = 0;
  #known: { readonly indexes: readonly RangeIndex[]; readonly costs: IndexCosts } | undefined;

  constructor(
    parts: AdmissionParts,
    range: { readonly isLeader: boolean; readonly descriptor: { readonly indexes: readonly RangeIndex[] } },
  ) {
    this.#parts = parts;
    this.#range = range;
  }

  /** For the current indexes of the range. */
  get costs(): IndexCosts {
    const { indexes } = this.#range.descriptor;
    if (this.#known?.indexes !== indexes) this.#known = { indexes, costs: this.getCosts(indexes) };
    return this.#known.costs;
  }

  /** For some of them. */
  getCosts(indexes: readonly RangeIndex[]): IndexCosts {
    return new IndexCosts(this.#parts.tree, this.#parts.pacing, indexes);
  }

  /**
   * Starts the write now or later. The writes of each tenant stay in order.
   * @param tenant any value; work without a request has one of its own
   */
  add(tenant: unknown, write: IndexedWrite): void {
    let lane = this.#lanes.get(tenant);
    if (lane === undefined) {
      lane = { tenant, first: undefined, last: undefined, isBusy: false, steps: 0, charges: 0 };
      this.#lanes.set(tenant, lane);
    }
    const waiting = { write, next: undefined };
    if (lane.last === undefined) lane.first = waiting;
    else lane.last.next = waiting;
    lane.last = waiting;
    this.#drain(lane);
  }

  /**
   * Called during `start` by a write that is proposed in a later turn. It stays charged until the returned function is
   * called, once, and the range has been woken. Undefined: no write is being started.
   */
  hold(): (() => void) | undefined {
    const charge = this.#starting;
    this.#starting = undefined;
    return charge && (() => void this.#open.push(charge));
  }

  /** Everything that was started is in the log up to `index`, or was rejected. */
  proposed(index: number): void {
    if (this.#open.length === 0) return;
    for (const charge of this.#open) {
      charge.index = index;
      this.#proposed.push(charge);
    }
    this.#open = [];
  }

  /** Advances the time by one unit. Returns whether the range needs a turn. */
  tick(): boolean {
    this.#ticksSinceRelease++;
    return this.#lanes.size > 0;
  }

  /** The log is applied up to `index`. Also call it when the range has lost its leader, so that waiting writes are rejected. */
  applied(index: number): void {
    if (this.#lanes.size === 0) return;
    const { isLeader } = this.#range;
    if (isLeader && this.#parts.tree.isNearStall && this.#ticksSinceRelease < THROTTLED_TICKS) return;
    const firstKept = isLeader ? this.#proposed.findIndex((charge) => charge.index > index) : -1;
    for (const { lane, steps } of this.#proposed.splice(0, firstKept === -1 ? Infinity : firstKept)) {
      this.#ticksSinceRelease = 0;
      lane.steps -= steps;
      lane.charges--;
    }
    for (const lane of this.#lanes.values()) this.#drain(lane);
  }

  #drain(lane: Lane): void {
    if (lane.isBusy) return;
    lane.isBusy = true;
    while (lane.first !== undefined) {
      const { write, next } = lane.first;
      const isWanted = write.isWanted?.() !== false;
      const { isLeader } = this.#range;
      if (isWanted && isLeader && lane.steps >= UNAPPLIED_INDEX_STEPS_MAX / this.#lanes.size) break;
      lane.first = next;
      if (next === undefined) lane.last = undefined;
      if (!isWanted) continue;
      const steps = isLeader ? this.#estimate(write) : 0;
      if (steps instanceof Promise) {
        void steps.then((late) => {
          this.#start(lane, write, late);
          lane.isBusy = false;
          this.#drain(lane);
        });
        return;
      }
      this.#start(lane, write, steps);
    }
    lane.isBusy = false;
    if (lane.first === undefined && lane.charges === 0) this.#lanes.delete(lane.tenant);
  }

  /** A row that cannot be read counts as expensive. The damage is reported where the write is applied. */
  #estimate(write: IndexedWrite): number | Promise<number> {
    try {
      const steps = write.estimate(this.costs);
      return steps instanceof Promise ? steps.catch(() => UNAPPLIED_INDEX_STEPS_MAX) : steps;
    } catch {
      return UNAPPLIED_INDEX_STEPS_MAX;
    }
  }

  #start(lane: Lane, write: IndexedWrite, steps: number): void {
    const charge = { lane, steps, index: 0 };
    lane.steps += steps;
    lane.charges++;
    // A write can start others, such as the parts of a transaction.
    const outer = this.#starting;
    this.#starting = charge;
    write.start(steps);
    if (this.#starting === charge) this.#open.push(charge);
    this.#starting = outer;
  }
}
