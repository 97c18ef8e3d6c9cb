/** A larger buffer is released by `reset`, so that one large batch does not keep its memory. */
const KEEP_BYTES_MAX = 1024 * 1024;

/**
 * A reusable buffer for appending, so that a builder allocates nothing per operation. Growing replaces `bytes` and
 * `view`: read them again after each `reserve`.
 */
export class GrowableBytes {
  bytes: Uint8Array;
  view: DataView;
  length = 0;
  readonly #capacityMin: number;

  constructor(capacityMin: number) {
    this.#capacityMin = capacityMin;
    this.bytes = new Uint8Array(capacityMin);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Appends `count` bytes with any content, which the caller overwrites. Returns their position. */
  reserve(count: number): number {
    const at = this.length;
    const length = at + count;
    if (length > this.bytes.length) this.#grow(length);
    this.length = length;
    return at;
  }

  append(source: Uint8Array): void {
    const at = this.reserve(source.length);
    // As fast as a loop even for 16 bytes (Node 26).
    this.bytes.set(source, at);
  }

  /** Removes the content. */
  reset(): void {
    this.length = 0;
    if (this.bytes.length > KEEP_BYTES_MAX && this.#capacityMin <= KEEP_BYTES_MAX) {
      this.bytes = new Uint8Array(this.#capacityMin);
      this.view = new DataView(this.bytes.buffer);
    }
  }

  #grow(length: number): void {
    const bytes = new Uint8Array(Math.max(length, this.bytes.length * 2));
    bytes.set(this.bytes.subarray(0, this.length));
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}
