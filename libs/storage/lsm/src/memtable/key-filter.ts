/** One 32-bit word for this many bytes of records: 16 bits per key with values of 100 B. */
const ARENA_BYTES_PER_WORD = 256;
const WORDS_MIN = 16;

/**
 * Rules out most keys that a memtable does not contain, so that a read skips the search.
 *
 * A bloom filter of fixed size with all three bits of a key in one word: adding and testing touch one cache line. About
 * 2 % false positives at 16 bits per key. Many small records fill it, and it then returns true for every key.
 */
export class KeyFilter {
  readonly #words: Uint32Array;
  readonly #shift: number;

  /** @param arenaBytes largest size of all records of the memtable. */
  constructor(arenaBytes: number) {
    let bits = Math.log2(WORDS_MIN);
    while (2 ** bits * ARENA_BYTES_PER_WORD < arenaBytes && bits < 31) bits++;
    this.#words = new Uint32Array(2 ** bits);
    this.#shift = 32 - bits;
  }

  add(hash: number): void {
    this.#words[hash >>> this.#shift]! |= countBits(hash);
  }

  /** False only when no key with this hash was added. */
  mayHold(hash: number): boolean {
    const bits = countBits(hash);
    return (this.#words[hash >>> this.#shift]! & bits) === bits;
  }

  clear(): void {
    this.#words.fill(0);
  }
}

/** Three bits of a word, from other parts of the hash than the index of the word. */
function countBits(hash: number): number {
  const mixed = Math.imul(hash, 0x9e37_79b1);
  return (1 << (mixed >>> 27)) | (1 << ((mixed >>> 22) & 31)) | (1 << ((mixed >>> 17) & 31));
}
