/** Bytes of a {@link FirstFingerprint}. */
export const FIRST_FINGERPRINT_BYTES = 8;

/**
 * The fingerprint in commands of version 1: 64 bits, two multiplicative hashes with different constants, mixed at the
 * end. Collisions are possible. Used while a member of the range cannot read newer commands, so that nodes of both
 * releases compute the same one.
 */
export class FirstFingerprint {
  #a = 0xdeadbeef;
  #b = 0x41c6ce57;

  number(value: number): this {
    this.#word(value % 2 ** 32);
    this.#word(Math.floor(value / 2 ** 32));
    return this;
  }

  /** The length is hashed first, so that fields with the same concatenation differ. */
  bytes(bytes: Uint8Array): this {
    this.#word(bytes.length);
    for (let i = 0; i < bytes.length; i++) this.#word(bytes[i]);
    return this;
  }

  /** @returns FIRST_FINGERPRINT_BYTES bytes, little-endian. */
  finish(): Uint8Array {
    const a =
      Math.imul(this.#a ^ (this.#a >>> 16), 2246822507) ^ Math.imul(this.#b ^ (this.#b >>> 13), 3266489909);
    const b = Math.imul(this.#b ^ (this.#b >>> 16), 2246822507) ^ Math.imul(a ^ (a >>> 13), 3266489909);
    const result = new Uint8Array(FIRST_FINGERPRINT_BYTES);
    const view = new DataView(result.buffer);
    view.setInt32(0, a, true);
    view.setInt32(4, b, true);
    return result;
  }

  #word(word: number): void {
    this.#a = Math.imul(this.#a ^ word, 2654435761);
    this.#b = Math.imul(this.#b ^ word, 1597334677);
    this.#a ^= this.#a >>> 15;
    this.#b ^= this.#b >>> 14;
  }
}
