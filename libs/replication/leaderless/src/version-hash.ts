/**
 * Two hashes of 32 bits of a key, in one pass: the multiplications of FNV-1a with different constants, and a final mix as in
 * MurmurHash3. For comparing replicas that trust each other, not against chosen keys.
 */
export class KeyHash {
  low = 0;
  high = 0;

  of(bytes: Uint8Array, start: number, end: number): void {
    let low = 0x811c9dc5;
    let high = 0x9e3779b9;
    for (let i = start; i < end; i++) {
      const byte = bytes[i]!;
      low = Math.imul(low ^ byte, 0x01000193);
      high = Math.imul(high ^ byte, 0x85ebca6b);
    }
    this.low = mix(low);
    this.high = mix(high ^ (end - start));
  }
}

/** A number below 2^53 for some bytes. Equal bytes have the same. */
export function hashBytes(bytes: Uint8Array, start: number, end: number): number {
  const hash = new KeyHash();
  hash.of(bytes, start, end);
  return (hash.high % 2 ** 21) * 2 ** 32 + hash.low;
}

/** The sum of the hashes of versions, in any order. Equal sets of versions have equal sums. */
export class VersionSum {
  low = 0;
  high = 0;
  keys = 0;

  add(key: KeyHash, revision: number): void {
    this.low = (this.low + mix(key.low ^ (revision % 2 ** 32))) >>> 0;
    this.high = (this.high + mix(key.high ^ Math.floor(revision / 2 ** 20))) >>> 0;
    this.keys++;
  }

  addSum(other: Readonly<VersionSum>): void {
    this.low = (this.low + other.low) >>> 0;
    this.high = (this.high + other.high) >>> 0;
    this.keys += other.keys;
  }

  equals({ low, high, keys }: Readonly<Pick<VersionSum, 'low' | 'high' | 'keys'>>): boolean {
    return this.low === low && this.high === high && this.keys === keys;
  }
}

function mix(value: number): number {
  let mixed = value ^ (value >>> 16);
  mixed = Math.imul(mixed, 0x85ebca6b);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
