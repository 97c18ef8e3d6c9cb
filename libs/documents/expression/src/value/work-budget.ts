import { CostError } from './cost-error.ts';

/**
 * Most steps of work to parse or plan a statement, or to compute one row or one group.
 *
 * This work cannot be split. A step is at most about ten nanoseconds, which is what it takes to decode or compare one
 * character.
 */
export const STEPS_MAX = 2 ** 22;

/** Counts the steps of one piece of work at a time. Operations charge it before they run, by the size of their operands. */
export class WorkBudget {
  readonly #subject: string;
  readonly #stepsMax: number;
  #steps = 0;

  /**
   * @param subject names the piece of work in the error, such as `one row`
   * @param stepsMax above {@link STEPS_MAX} only for work that pauses
   */
  constructor(subject: string, stepsMax = STEPS_MAX) {
    this.#subject = subject;
    this.#stepsMax = stepsMax;
  }

  /** Of the current piece of work. */
  get steps(): number {
    return this.#steps;
  }

  /** @throws CostError beyond the limit */
  charge(steps: number): void {
    this.#steps += steps;
    if (this.#steps <= this.#stepsMax) return;
    throw new CostError(
      `${this.#subject} needs more than the limit of ${this.#stepsMax} steps of work: use fewer operators or shorter values`,
    );
  }

  /** Ends the current piece of work, and returns its steps. */
  take(): number {
    const steps = this.#steps;
    this.#steps = 0;
    return steps;
  }
}
