const NOTHING = new Uint8Array(0);

/** The pieces of a body as one. It copies them, because a view would keep everything that arrived together. */
export class BodyBuffer {
  #memory: Uint8Array = NOTHING;
  /** Bytes of the body. */
  length = 0;

  append(bytes: Uint8Array): void {
    const wanted = this.length + bytes.length;
    if (wanted > this.#memory.length) {
      const larger = new Uint8Array(Math.max(wanted, 2 * this.#memory.length));
      larger.set(this.#memory.subarray(0, this.length));
      this.#memory = larger;
    }
    this.#memory.set(bytes, this.length);
    this.length = wanted;
  }

  /** Everything so far. The buffer is empty afterwards. */
  take(): Uint8Array {
    const bytes = this.#memory.subarray(0, this.length);
    this.#memory = NOTHING;
    this.length = 0;
    return bytes;
  }
}
