import type { Random } from '@holdfast/io';
import type { Distribution } from '../workloads.ts';

/** The default of YCSB: the key of rank r is chosen with a probability proportional to 1 / r^0.99. */
const ZIPF_EXPONENT = 0.99;

/** Chooses the numbers of keys. Their names are random, so popular keys are spread over all ranges. */
export class KeyChooser {
  readonly #random: Random;
  readonly #capacity: number;
  /** The sums of the Zipfian weights up to each rank. */
  readonly #cumulative: Float64Array;
  /** All keys below it have been written. */
  #written: number;
  #nextInsert: number;
  readonly #insertedAhead = new Set<number>();

  /** @param loaded keys that exist at first @param capacity including those that can be inserted */
  constructor(random: Random, loaded: number, capacity: number) {
    this.#random = random;
    this.#capacity = capacity;
    this.#written = loaded;
    this.#nextInsert = loaded;
    let sum = 0;
    this.#cumulative = Float64Array.from(
      { length: loaded },
      (_, rank) => (sum += (rank + 1) ** -ZIPF_EXPONENT),
    );
  }

  /** A key that exists. */
  choose(distribution: Distribution): number {
    if (distribution === 'uniform') return this.#random.nextU32() % this.#cumulative.length;
    return distribution === 'zipfian' ? this.#zipfianRank() : this.#written - 1 - this.#zipfianRank();
  }

  /** A key that does not exist. @throws RangeError when none is left */
  beginInsert(): number {
    if (this.#nextInsert === this.#capacity) throw new RangeError('no key is left to insert: raise --keys');
    return this.#nextInsert++;
  }

  /** The insert was acknowledged. Its key can be chosen as soon as all earlier inserts are. */
  endInsert(key: number): void {
    this.#insertedAhead.add(key);
    while (this.#insertedAhead.delete(this.#written)) this.#written++;
  }

  #zipfianRank(): number {
    const sums = this.#cumulative;
    const wanted = (this.#random.nextU32() / 2 ** 32) * sums[sums.length - 1];
    let [low, high] = [0, sums.length - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle] > wanted) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
