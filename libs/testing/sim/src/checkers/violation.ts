/** A violated invariant. The run stops, and its seed is reported. */
export class Violation extends Error {
  override readonly name = 'Violation';
  /** Short and stable, in kebab-case: shrinking keeps runs that violate the same invariant. */
  readonly invariant: string;

  constructor(invariant: string, detail: string) {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
  }
}

/** Receives the violations of a checker. The first one counts; the code under test must not swallow it. */
export type Report = (violation: Violation) => void;

/** Counts of events by name: the coverage of a run or of a batch. */
export class Coverage {
  readonly #counts = new Map<string, number>();

  hit(name: string, times = 1): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + times);
  }

  /** Lists an event that may never happen, with the count 0. */
  declare(name: string): void {
    this.hit(name, 0);
  }

  count(name: string): number {
    return this.#counts.get(name) ?? 0;
  }

  /** Sorted by name. */
  entries(): readonly (readonly [string, number])[] {
    return [...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  add(other: Iterable<readonly [string, number]>): void {
    for (const [name, count] of other) this.hit(name, count);
  }
}
