import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';

/** The choices that determine a case, by name. Each is a number in `[0, 1]`. */
export type Genome = Readonly<Record<string, number>>;

const PRECISION = 1000;

/** The extremes are far more likely than other values, because limits are reached there. */
function draw(random: Random): number {
  if (randomChance(random, 0.25)) return randomChance(random, 0.8) ? 1 : 0;
  return drawEvenly(random);
}

function drawEvenly(random: Random): number {
  return randomInteger(random, 0, PRECISION) / PRECISION;
}

/** Reads the choices of a genome, and draws those that it lacks. A mutation of one choice leaves all others as they are. */
export class Genes {
  /** The choices that were read. */
  readonly genome: Record<string, number>;
  readonly #prefix: string;
  readonly #inherited: Genome;
  readonly #random: Random;

  constructor(inherited: Genome, random: Random, prefix = '', genome: Record<string, number> = {}) {
    this.genome = genome;
    this.#prefix = prefix;
    this.#inherited = inherited;
    this.#random = random;
  }

  /** The genes of one part of a case, whose names are independent of those of other parts. */
  part(name: string): Genes {
    return new Genes(this.#inherited, this.#random, `${this.#prefix}${name}.`, this.genome);
  }

  /** An integer from 1 to `max`. All orders of magnitude are equally likely. */
  size(name: string, max: number): number {
    return Math.max(1, Math.round(Math.max(1, max) ** this.#read(name, draw)));
  }

  pick<T>(name: string, items: readonly T[]): T {
    return items[Math.min(items.length - 1, Math.floor(this.#read(name, drawEvenly) * items.length))];
  }

  #read(own: string, drawNew: (random: Random) => number): number {
    const name = this.#prefix + own;
    return (this.genome[name] ??= this.#inherited[name] ?? drawNew(this.#random));
  }

  flag(name: string): boolean {
    return this.pick(name, [false, true]);
  }
}

/** A copy in which a few choices are drawn again or increased. */
export function mutate(genome: Genome, random: Random): Genome {
  const mutated = { ...genome };
  for (
    let changes = randomInteger(random, 1, 2 + (Object.keys(genome).length >> 3));
    changes > 0;
    changes--
  ) {
    const name = randomPick(random, Object.keys(genome));
    const increased = Math.min(1, mutated[name] + randomInteger(random, 1, 3) / 10);
    mutated[name] = randomChance(random, 0.3) ? increased : draw(random);
  }
  return mutated;
}
