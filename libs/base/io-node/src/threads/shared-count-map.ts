import { assert, shareable, type Shareable } from '@holdfast/io';

const HEADER_WORDS = 1;
const CLAIMED = 0;
const SLOT_WORDS = 4;
const KEY_LOW = 0;
const KEY_HIGH = 1;
const COUNT_LOW = 2;
const COUNT_HIGH = 3;
/** A key has 53 bits: 27 in its low word, 26 in its high one. Both words leave room for the `+ 1`. */
const LOW_SIZE = 2 ** 27;
/** Probes stay short below this load (Knuth 6.4, linear probing: 8.5 for a miss at 0.75). */
const FILL_MAX = 0.75;

/** Memory for counts of at least `keysMax` keys. */
export function allocateCountMap(keysMax: number): Shareable<SharedArrayBuffer> {
  let capacity = 16;
  while (capacity * FILL_MAX < keysMax) capacity *= 2;
  return shareable(new SharedArrayBuffer((HEADER_WORDS + capacity * SLOT_WORDS) * 4));
}

/**
 * Counts by key that any thread adds to and any thread reads, without locks. `SharedCounters` is for counters that are
 * known beforehand; here the keys turn up during the work. A hash map with open addressing:
 *
 *     0  claimed  u32  slots that have a key
 *     4  slots: capacity x 16 bytes
 *           u32 low word of the key + 1, 0: free
 *           u32 high word of the key + 1, 0: not written yet
 *           u32 low word of the count | u32 high word
 *
 * A slot keeps its first key. Both words of the key change from 0 by compare-and-swap, the low one first. A thread that
 * finds its own low word and no high word writes its own high word there: one thread wins, the others see which key the
 * slot has. So no thread waits for another one, not even for one that died between the two steps.
 */
export class SharedCountMap {
  readonly #words: Int32Array;
  readonly #mask: number;
  readonly #claimedMax: number;

  constructor(memory: Shareable<SharedArrayBuffer>) {
    this.#words = new Int32Array(memory);
    const capacity = (this.#words.length - HEADER_WORDS) / SLOT_WORDS;
    assert((capacity & (capacity - 1)) === 0, 'the memory comes from allocateCountMap');
    this.#mask = capacity - 1;
    this.#claimedMax = Math.floor(capacity * FILL_MAX);
  }

  /**
   * Adds to the count of a key. Returns false, and counts nothing, when the key is new and the map is full.
   *
   * @param key 0 .. 2^53 - 1
   * @param amount 0 .. 2^31 - 1
   */
  add(key: number, amount: number): boolean {
    assert(Number.isSafeInteger(key) && key >= 0, 'a key is a non-negative integer');
    assert(amount >= 0 && amount < 2 ** 31, 'a count grows by less than 2^31 at a time');
    const slot = this.#claim(key);
    if (slot < 0) return false;
    const before = Atomics.add(this.#words, slot + COUNT_LOW, amount) >>> 0;
    if (before + amount >= 2 ** 32) Atomics.add(this.#words, slot + COUNT_HIGH, 1);
    return true;
  }

  /** All keys with their counts, in no order. Between the two halves of a carry, a count may be 2^32 behind. */
  *[Symbol.iterator](): Generator<readonly [key: number, count: number], void, undefined> {
    const words = this.#words;
    for (let slot = HEADER_WORDS; slot < words.length; slot += SLOT_WORDS) {
      const high = Atomics.load(words, slot + KEY_HIGH);
      if (high === 0) continue;
      const key = (high - 1) * LOW_SIZE + Atomics.load(words, slot + KEY_LOW) - 1;
      yield [key, this.#count(slot)];
    }
  }

  #count(slot: number): number {
    for (;;) {
      const high = Atomics.load(this.#words, slot + COUNT_HIGH);
      const count = (high >>> 0) * 2 ** 32 + (Atomics.load(this.#words, slot + COUNT_LOW) >>> 0);
      if (Atomics.load(this.#words, slot + COUNT_HIGH) === high) return count;
    }
  }

  /** The slot of a key, which is taken if the key has none; -1 when the map is full. */
  #claim(key: number): number {
    const words = this.#words;
    const low = (key % LOW_SIZE) + 1;
    const high = Math.floor(key / LOW_SIZE) + 1;
    for (let at = hash(low, high), probes = 0; probes <= this.#mask; at++, probes++) {
      const slot = HEADER_WORDS + (at & this.#mask) * SLOT_WORDS;
      let found = Atomics.load(words, slot + KEY_LOW);
      if (found === 0) {
        if (Atomics.load(words, CLAIMED) >= this.#claimedMax) return -1;
        found = Atomics.compareExchange(words, slot + KEY_LOW, 0, low);
        if (found === 0) {
          Atomics.add(words, CLAIMED, 1);
          found = low;
        }
      }
      if (found !== low) continue;
      const settled = Atomics.compareExchange(words, slot + KEY_HIGH, 0, high);
      if (settled === 0 || settled === high) return slot;
    }
    return -1;
  }
}

/** Two rounds of the 32-bit finalizer of Murmur3. */
function hash(low: number, high: number): number {
  let mixed = Math.imul(high ^ 0x9e3779b9, 0x85ebca6b) ^ low;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
