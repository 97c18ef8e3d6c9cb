import { assert } from '@holdfast/io';
import { Doorbell, DOORBELL_BYTES } from './doorbell.ts';

/**
 * A bounded queue of byte records from one thread to another, without locks.
 *
 *     0    head    u32  bytes published so far, modulo 2^32      written by the producer
 *     4    closed  u32  1 when no more records will follow       written by the producer
 *     64   tail    u32  bytes taken so far, modulo 2^32          written by the consumer
 *     128  doorbell of the consumer
 *     192  doorbell of the producer
 *     256  records: capacity bytes, a power of two
 *            u32 length | u32 tag | payload | padding to 8 bytes
 *            length 0xffffffff: no more records up to the end of the memory
 *
 * Each side writes to its own cache line. The producer adds any number of records and publishes them once; the consumer
 * takes all of them and frees the space once. So a batch of any size costs two atomic stores, and a wake-up only when
 * the other side sleeps.
 *
 * For several producers, use one ring each and a common doorbell (second argument of `RingConsumer`). A ring with
 * several producers would need a compare-and-swap and a commit order for every record (ADR 0014).
 */
const HEADER_BYTES = 256;
const CONSUMER_BELL = 128;
const PRODUCER_BELL = CONSUMER_BELL + DOORBELL_BYTES;
const HEAD = 0;
const CLOSED = 1;
const TAIL = 16;
const SKIP = 0xffff_ffff;
const RECORD_HEADER_BYTES = 8;

/** Memory for a ring. `capacityBytes` is a power of two; a record can have up to half of it. */
export function allocateRing(capacityBytes: number): SharedArrayBuffer {
  assert(capacityBytes >= 64 && (capacityBytes & (capacityBytes - 1)) === 0, 'a capacity is a power of two');
  return new SharedArrayBuffer(HEADER_BYTES + capacityBytes);
}

/** The sending end, for one thread. */
export class RingProducer {
  /** The memory for the offsets of {@link reserve}. */
  readonly bytes: Uint8Array;
  readonly #words: Int32Array;
  readonly #records: Uint32Array;
  readonly #capacity: number;
  readonly #consumerBell: Doorbell;
  readonly #bell: Doorbell;
  /** Position of the next record, counted like `head` and ahead of it. */
  #next: number;
  #tail: number;

  /** @param bell the consumer's doorbell, when several rings share one. */
  constructor(memory: SharedArrayBuffer, bell?: Doorbell) {
    this.#capacity = memory.byteLength - HEADER_BYTES;
    this.#words = new Int32Array(memory, 0, HEADER_BYTES / 4);
    this.#records = new Uint32Array(memory, HEADER_BYTES);
    this.bytes = new Uint8Array(memory, HEADER_BYTES);
    this.#consumerBell = bell ?? new Doorbell(memory, CONSUMER_BELL);
    this.#bell = new Doorbell(memory, PRODUCER_BELL);
    this.#next = Atomics.load(this.#words, HEAD) >>> 0;
    this.#tail = Atomics.load(this.#words, TAIL) >>> 0;
  }

  /** The longest payload that fits into an empty ring at any position. */
  get payloadBytesMax(): number {
    return this.#capacity / 2 - RECORD_HEADER_BYTES;
  }

  /** Bytes of records that the consumer has not taken yet. */
  get usedBytes(): number {
    return (this.#next - (Atomics.load(this.#words, TAIL) >>> 0)) >>> 0;
  }

  /**
   * Reserves a record and returns the offset of its payload in {@link bytes}, a multiple of 8, or -1 when the ring is
   * full. The consumer sees the record after {@link publish}.
   */
  reserve(length: number, tag = 0): number {
    assert(length <= this.payloadBytesMax, 'a record fits into half of the ring');
    const size = recordSize(length);
    let position = this.#next & (this.#capacity - 1);
    const untilEnd = this.#capacity - position;
    const skipped = size > untilEnd ? untilEnd : 0;
    if (!this.#hasSpace(size + skipped)) return -1;
    if (skipped > 0) {
      this.#records[position / 4] = SKIP;
      position = 0;
    }
    this.#records[position / 4] = length;
    this.#records[position / 4 + 1] = tag;
    this.#next = (this.#next + skipped + size) >>> 0;
    return position + RECORD_HEADER_BYTES;
  }

  /** Adds a copy of a record. False when the ring is full. */
  push(payload: Uint8Array, tag = 0): boolean {
    const offset = this.reserve(payload.length, tag);
    if (offset < 0) return false;
    this.bytes.set(payload, offset);
    return true;
  }

  /** Publishes all records since the last call, and wakes the consumer if it sleeps. */
  publish(): void {
    if (this.#words[HEAD] === (this.#next | 0)) return; // Only the producer writes this word.
    Atomics.store(this.#words, HEAD, this.#next | 0);
    this.#consumerBell.ring();
  }

  /** Blocks this thread until there is room for a record of `length`. Publishes first. Not for the main thread. */
  waitForRoom(length: number): void {
    this.publish();
    this.#bell.wait(() => this.#fits(length));
  }

  /** {@link waitForRoom} without blocking. */
  waitForRoomAsync(length: number): Promise<void> {
    this.publish();
    return this.#bell.waitAsync(() => this.#fits(length));
  }

  /** Publishes, and marks the end of the ring. */
  close(): void {
    this.publish();
    Atomics.store(this.#words, CLOSED, 1);
    this.#consumerBell.ring();
  }

  #fits(length: number): boolean {
    const size = recordSize(length);
    const untilEnd = this.#capacity - (this.#next & (this.#capacity - 1));
    return this.#hasSpace(size > untilEnd ? size + untilEnd : size);
  }

  /** Reads the consumer's word only when the last known value does not suffice. */
  #hasSpace(bytes: number): boolean {
    if (((this.#next - this.#tail) >>> 0) + bytes <= this.#capacity) return true;
    this.#tail = Atomics.load(this.#words, TAIL) >>> 0;
    return ((this.#next - this.#tail) >>> 0) + bytes <= this.#capacity;
  }
}

/** The receiving end, for one thread. */
export class RingConsumer {
  /** The memory of the records. */
  readonly bytes: Uint8Array;
  readonly #words: Int32Array;
  readonly #records: Uint32Array;
  readonly #capacity: number;
  readonly #bell: Doorbell;
  readonly #producerBell: Doorbell;
  readonly #somethingToDo = (): boolean => this.ready || Atomics.load(this.#words, CLOSED) === 1;
  #tail: number;

  constructor(memory: SharedArrayBuffer, bell?: Doorbell) {
    this.#capacity = memory.byteLength - HEADER_BYTES;
    this.#words = new Int32Array(memory, 0, HEADER_BYTES / 4);
    this.#records = new Uint32Array(memory, HEADER_BYTES);
    this.bytes = new Uint8Array(memory, HEADER_BYTES);
    this.#bell = bell ?? new Doorbell(memory, CONSUMER_BELL);
    this.#producerBell = new Doorbell(memory, PRODUCER_BELL);
    this.#tail = Atomics.load(this.#words, TAIL) >>> 0;
  }

  /** True when there are published records. */
  get ready(): boolean {
    return Atomics.load(this.#words, HEAD) >>> 0 !== this.#tail;
  }

  /** True when all records were taken and no more will follow. */
  get ended(): boolean {
    return Atomics.load(this.#words, CLOSED) === 1 && !this.ready;
  }

  /**
   * Calls `take` for every published record, then frees their space. Returns the number of records. A record lies at
   * `start .. end` of {@link bytes} until this method returns.
   */
  takeAll(take: (start: number, end: number, tag: number) => void): number {
    const head = Atomics.load(this.#words, HEAD) >>> 0;
    let count = 0;
    let at = this.#tail;
    while (at !== head) {
      const position = at & (this.#capacity - 1);
      const length = this.#records[position / 4];
      if (length === SKIP) {
        at = (at + this.#capacity - position) >>> 0;
        continue;
      }
      const start = position + RECORD_HEADER_BYTES;
      take(start, start + length, this.#records[position / 4 + 1]);
      at = (at + recordSize(length)) >>> 0;
      count++;
    }
    if (at !== this.#tail) {
      this.#tail = at;
      Atomics.store(this.#words, TAIL, at | 0);
      this.#producerBell.ring();
    }
    return count;
  }

  /** Blocks this thread until there is a record or the ring has ended. Not for the main thread. */
  wait(timeoutMs?: number): void {
    this.#bell.wait(this.#somethingToDo, timeoutMs);
  }

  /** {@link wait} without blocking. */
  waitAsync(): Promise<void> {
    return this.#bell.waitAsync(this.#somethingToDo);
  }
}

function recordSize(length: number): number {
  return (RECORD_HEADER_BYTES + length + 7) & -8;
}
