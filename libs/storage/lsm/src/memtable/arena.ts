import { RECORD_HEAD_BYTES } from './record.ts';

/** Address 0 means "no record", so the arena starts with an unused record head. */
export const ARENA_START: number = RECORD_HEAD_BYTES;

/** The capacity of an arena for at least this many bytes: whole words. */
export function arenaBytes(bytes: number): number {
  return (bytes + 3) & ~3;
}

/** Contiguous memory for records. Filled from the front and cleared as a whole. */
export class Arena {
  readonly bytes: Uint8Array;
  readonly words: Uint32Array;
  #top = ARENA_START;

  /** The same memory as {@link bytes}, if other threads may read it. */
  readonly shared: Uint8Array<SharedArrayBuffer> | undefined;

  constructor(capacity: number, isShared = false) {
    const rounded = arenaBytes(capacity);
    this.shared = isShared ? new Uint8Array(new SharedArrayBuffer(rounded)) : undefined;
    this.bytes = this.shared ?? new Uint8Array(rounded);
    this.words = new Uint32Array(this.bytes.buffer);
  }

  get capacity(): number {
    return this.bytes.length;
  }

  /** Address after the last record. */
  get top(): number {
    return this.#top;
  }

  get free(): number {
    return this.bytes.length - this.#top;
  }

  /** Copies whole records and returns their address. The caller has checked `free`. */
  append(records: Uint8Array): number {
    const address = this.#top;
    this.bytes.set(records, address);
    this.#top = address + records.length;
    return address;
  }

  reset(): void {
    this.#top = ARENA_START;
  }
}
