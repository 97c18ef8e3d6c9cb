import { Prng, type Random, randomInteger } from '@holdfast/io';
import { DATA_KEY_PREFIX_BYTES, dataKey } from '../base/tree-keys.ts';

/** Keys of one sample, unless something else is requested. */
const KEYS_MAX = 64;
/** What is kept of a longer key, in bytes: enough to see where it lies. */
export const SAMPLE_KEY_BYTES_MAX = 64;

/**
 * Some of the keys of many operations, each operation as likely as any other. When the sample is full, every second key
 * goes and half as many operations are sampled from then on: an operation costs one subtraction, however many there are.
 */
export class KeySample {
  readonly #random: Random;
  #keysMax = KEYS_MAX;
  #keys: Uint8Array[] = [];
  /** One operation in so many is sampled. */
  #stride = 1;
  /** Operations to pass over. */
  #left = 0;

  /** @param seed of the chance that keeps the sample from following a rhythm of the operations */
  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  /** Counts an operation: whether its key is owed to {@link take}. */
  isNext(): boolean {
    return this.#left-- === 0;
  }

  take(keyspace: number, key: Uint8Array): void {
    this.#keys.push(dataKey(keyspace, key.subarray(0, SAMPLE_KEY_BYTES_MAX - DATA_KEY_PREFIX_BYTES)));
    if (this.#keys.length >= this.#keysMax) {
      this.#keys = this.#keys.filter((_, i) => i % 2 === 0);
      this.#stride *= 2;
    }
    this.#left = this.#stride === 1 ? 0 : randomInteger(this.#random, 0, 2 * (this.#stride - 1));
  }

  /**
   * The tree keys of the sample so far, which begins anew.
   * @param keysMax keys of the next sample: it has between half of them and all
   */
  drain(keysMax: number = KEYS_MAX): readonly Uint8Array[] {
    this.#keysMax = keysMax;
    const keys = this.#keys;
    this.#keys = [];
    this.#stride = 1;
    this.#left = 0;
    return keys;
  }
}
