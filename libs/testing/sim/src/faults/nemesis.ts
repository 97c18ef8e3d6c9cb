import { type Cancel, type Prng, type Random, randomInteger, randomPick } from '@holdfast/io';
import type { Cluster } from '../rig/cluster.ts';
import type { FaultSource } from '../rig/test-run.ts';
import { KEEP_ALL, type Mask } from '../runs/mask.ts';

/** A kind of fault. A harness has a table of these, from which the seed chooses. */
export interface Fault {
  /** Unique. The coverage counts how often it began. */
  readonly name: string;
  /** Its duration. 0 .. 0 for faults without an end, such as a broken connection. */
  readonly durationMs: readonly [number, number];
  /** Relative frequency among the enabled faults. Default 1. */
  readonly weight?: number;
  /**
   * Begins the fault and returns the function that ends it. Undefined when it cannot happen now; it then does not
   * count.
   */
  begin(random: Random): (() => void) | undefined;
}

/** The faults of a run, and their frequency. */
export interface NemesisPlan {
  readonly enabled: readonly Fault[];
  /** Mean time between the beginnings of faults. */
  readonly intervalMs: number;
  /** Every fault is chosen once before any is chosen again, whatever its weight. For short runs that must have all of them. */
  readonly takesTurns?: boolean;
}

/** Begins enabled faults at random times and ends each after its time. */
export class Nemesis implements FaultSource {
  readonly #cluster: Pick<Cluster, 'clock' | 'coverage'>;
  readonly #random: Prng;
  readonly #mask: Mask;
  readonly #plan: NemesisPlan;
  /** Functions that end the active faults, in the order of their beginning. */
  readonly #active = new Set<() => void>();
  #cancel: Cancel | undefined;
  /** The faults that have not had their turn yet. */
  #waiting: Fault[] = [];
  /** The latest faults, for the report of a failure. */
  readonly log: string[] = [];
  /** Number of faults so far, including those that the mask omits. */
  due = 0;

  constructor(
    cluster: Pick<Cluster, 'clock' | 'coverage'>,
    random: Prng,
    plan: NemesisPlan,
    mask: Mask = KEEP_ALL,
  ) {
    this.#cluster = cluster;
    this.#random = random;
    this.#plan = plan;
    this.#mask = mask;
  }

  get enabled(): readonly Fault[] {
    return this.#plan.enabled;
  }

  start(): void {
    if (this.#plan.enabled.length === 0) return;
    const delayMs = randomInteger(this.#random, 1, this.#plan.intervalMs * 2000) / 1000;
    this.#cancel = this.#cluster.clock.schedule(delayMs, () => {
      // Each fault has its own random stream, so that omitting one does not change the others.
      const random = this.#random.fork();
      const fault = this.#pick(random);
      if (this.#mask.keepsFault(this.due++)) this.#begin(fault, random);
      this.start();
    });
  }

  /** Ends all faults, and begins no new ones. */
  heal(): void {
    this.#cancel?.();
    this.#note('heal');
    for (const end of this.#active) end();
  }

  #pick(random: Random): Fault {
    const { enabled, takesTurns = false } = this.#plan;
    if (!takesTurns) return pickWeighted(random, enabled);
    if (this.#waiting.length === 0) this.#waiting = shuffled(random, enabled);
    return this.#waiting.pop()!;
  }

  #begin(fault: Fault, random: Random): void {
    const end = fault.begin(random);
    if (end === undefined) return;
    this.#cluster.coverage.hit(`fault: ${fault.name}`);
    this.#note(fault.name);
    const [low, high] = fault.durationMs;
    let ended = false;
    const endOnce = (): void => {
      if (ended) return;
      ended = true;
      this.#active.delete(endOnce);
      this.#note(`${fault.name} ends`);
      end();
    };
    this.#active.add(endOnce);
    this.#cluster.clock.schedule(randomInteger(random, low * 1000, high * 1000) / 1000, endOnce);
  }

  #note(what: string): void {
    this.log.push(`${(this.#cluster.clock.nowMs() / 1000).toFixed(3)} s  ${what}`);
    if (this.log.length > LOG_LINES_MAX) this.log.shift();
  }
}

const LOG_LINES_MAX = 200;

export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const left = [...items];
  return items.map(() => left.splice(randomInteger(random, 0, left.length - 1), 1)[0]);
}

function pickWeighted(random: Random, faults: readonly Fault[]): Fault {
  let total = 0;
  for (const { weight = 1 } of faults) total += weight;
  let at = (random.nextU32() / 2 ** 32) * total;
  for (const fault of faults) {
    at -= fault.weight ?? 1;
    if (at < 0) return fault;
  }
  return randomPick(random, faults);
}

/**
 * Swarm testing (Groce et al. 2012): each run has only some of the faults, so that none hides the effects of others.
 * One in eight runs has none, and one in eight has all of them.
 */
export function swarm(random: Random, faults: readonly Fault[]): NemesisPlan {
  const style = randomInteger(random, 0, 7);
  const enabled =
    style === 0 ? [] : style === 1 ? [...faults] : faults.filter(() => randomInteger(random, 0, 1) === 0);
  return { enabled, intervalMs: randomPick(random, [200, 500, 1_000, 3_000]) };
}
