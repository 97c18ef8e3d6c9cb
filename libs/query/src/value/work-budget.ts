import { CostError } from './cost-error.ts';

/**
 * Most steps of work that cannot be split: parsing or planning a statement, and computing one row or one group. A step is
 * at most about ten nanoseconds, which is what it takes to decode or compare one character.
 */
export const STEPS_MAX = 2 ** 22;

/** Counts the steps of one piece of work at a time. Operations charge it before they run, by the size of their operands. */
export class WorkBudget {
  readonly #subject: string;
  #steps = 0;

  /** @param subject names the piece of work in the error, such as `one row` */
  constructor(subject: string) {
    this.#subject = subject;
  }

  /** @throws CostError beyond {@link STEPS_MAX} */
  charge(steps: number): void {
    this.#steps += steps;
    if (this.#steps <= STEPS_MAX) return;
    throw new CostError(
      `${this.#subject} needs more than the limit of ${STEPS_MAX} steps of work: use fewer operators or shorter values`,
    );
  }

  /** Ends the current piece of work, and returns its steps. */
  take(): number {
    const steps = this.#steps;
    this.#steps = 0;
    return steps;
  }
}
