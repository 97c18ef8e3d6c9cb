import type { Replica } from './replica.ts';

/** Calls after which every range was visited, for a check with one call per tick: 5 seconds. */
const ROUND_CALLS = 100;

/**
 * The ranges that a periodic check visits: those that are awake at each call, the sleeping ones in turns. So thousands of
 * sleeping ranges cost little, and a check needs no list of the events that could concern one of them.
 */
export class RangeScanner {
  readonly #replicas: ReadonlyMap<unknown, Replica>;
  readonly #awake: ReadonlySet<Replica>;
  readonly #visitsMin: number;
  readonly #calls: number;
  /** Stays valid while replicas come and go. */
  #rest: Iterator<Replica, undefined>;

  /**
   * @param visitsMin fewest ranges of one call; a node with fewer visits all of them every time
   * @param calls after which every range was visited
   */
  constructor(
    replicas: ReadonlyMap<unknown, Replica>,
    awake: ReadonlySet<Replica>,
    visitsMin: number,
    calls: number = ROUND_CALLS,
  ) {
    this.#replicas = replicas;
    this.#awake = awake;
    this.#visitsMin = visitsMin;
    this.#calls = calls;
    this.#rest = replicas.values();
  }

  next(): readonly Replica[] {
    const { size } = this.#replicas;
    const visits = Math.max(this.#visitsMin, Math.ceil(size / this.#calls));
    if (size <= visits) return [...this.#replicas.values()];
    const due = [...this.#awake];
    for (let i = 0; i < visits; i++) {
      const replica = this.#rest.next().value ?? this.#restart();
      if (replica !== undefined && !this.#awake.has(replica)) due.push(replica);
    }
    return due;
  }

  #restart(): Replica | undefined {
    this.#rest = this.#replicas.values();
    return this.#rest.next().value;
  }
}
