import { type Buggify, neverBuggify, type Prng, randomChance, randomPick } from '@holdfast/io';
import type { Coverage } from '../checkers/violation.ts';
import type { FaultSource } from '../rig/test-run.ts';

/** Share of the runs without any active point. */
const QUIET_CHANCE = 0.5;
/** Share of the points that are active in the other runs. */
const POINT_CHANCE = 0.4;
/** Possible frequencies of an active point. */
const YES_CHANCES = [0.01, 0.1, 0.5];
/**
 * Points at which each event creates and removes files. After {@link COSTLY_EVENTS_MAX} events, they continue at the lowest
 * frequency. Otherwise a few runs would take most of the time of a batch, to repeat the same steps thousands of times.
 */
const COSTLY_POINTS: readonly string[] = ['memtable-full', 'segment-full', 'compact-log-now'];
const COSTLY_EVENTS_MAX = 100;

/**
 * Decides about the buggify points of a run. As with faults, only some are active, each with its own frequency. All
 * are inactive before the start and after the heal, because progress is expected.
 */
export class SwarmBuggify<Point extends string> implements FaultSource {
  readonly #random: Prng;
  readonly #coverage: Coverage;
  readonly #chances = new Map<Point, number>();
  #isActive = false;

  constructor(points: readonly Point[], random: Prng, coverage: Coverage) {
    this.#random = random;
    this.#coverage = coverage;
    const isQuiet = randomChance(random, QUIET_CHANCE);
    for (const point of isQuiet ? [] : points) {
      if (randomChance(random, POINT_CHANCE)) this.#chances.set(point, randomPick(random, YES_CHANCES));
    }
  }

  /** The active points, for the report of a failure. */
  get log(): readonly string[] {
    return Array.from(
      this.#chances,
      ([point, chance]) => `all along  ${point} in ${chance * 100} % of the cases`,
    );
  }

  /** The function for all code in this world. */
  get ask(): Buggify<Point> {
    return this.#chances.size === 0 ? neverBuggify : (point) => this.#answer(point);
  }

  start(): void {
    this.#isActive = true;
  }

  heal(): void {
    this.#isActive = false;
  }

  #answer(point: Point): boolean {
    const chance = this.#isActive ? this.#chances.get(point) : undefined;
    if (chance === undefined || !randomChance(this.#random, chance)) return false;
    const name = `buggify: ${point}`;
    this.#coverage.hit(name);
    if (COSTLY_POINTS.includes(point) && this.#coverage.count(name) === COSTLY_EVENTS_MAX)
      this.#chances.set(point, YES_CHANCES[0]);
    return true;
  }
}
