import { assert } from '@holdfast/io';

/** A change for watches, encoded once for all of them. */
export interface Change {
  readonly revision: number;
  /** Tree key. */
  readonly key: Uint8Array;
  /** The encoded change. */
  readonly bytes: Uint8Array;
}

/** Approximate size of an entry besides its bytes. */
const CHANGE_OVERHEAD_BYTES = 128;

/**
 * The newest changes of a range, up to a number of bytes. Each change has a fixed number.
 *
 * Invariant: all changes with a revision above `floor` are present, and revisions never decrease.
 */
export class ChangeRing {
  readonly #bytesMax: number;
  #changes: Change[] = [];
  /** Number of `#changes[0]`. */
  #first = 0;
  /** Removed elements at the front of `#changes` that are still in the array. */
  #gone = 0;
  #bytes = 0;
  #floor: number;

  /** @param floor changes at or below this revision are missing */
  constructor(floor: number, bytesMax: number) {
    this.#floor = floor;
    this.#bytesMax = bytesMax;
  }

  /** All changes above this revision are in the ring. */
  get floor(): number {
    return this.#floor;
  }

  /** Number of the oldest change. */
  get first(): number {
    return this.#first + this.#gone;
  }

  /** Number of the next change. */
  get next(): number {
    return this.#first + this.#changes.length;
  }

  /** Drops everything. Changes up to `revision` are missing from now on. */
  skipTo(revision: number): void {
    this.#first = this.next;
    this.#changes = [];
    this.#gone = 0;
    this.#bytes = 0;
    this.#floor = Math.max(this.#floor, revision);
  }

  push(change: Change): void {
    if (change.revision <= this.#floor) return;
    assert(change.revision >= (this.#changes.at(-1)?.revision ?? 0), 'revisions never go back');
    this.#changes.push(change);
    this.#bytes += change.bytes.length + change.key.length + CHANGE_OVERHEAD_BYTES;
    while (this.#bytes > this.#bytesMax && this.#gone < this.#changes.length) this.#drop();
  }

  at(number: number): Change {
    assert(number >= this.first && number < this.next, 'the change is in the ring');
    return this.#changes[number - this.#first];
  }

  /** Number of the first change above `revision`, which must not be below the floor. */
  after(revision: number): number {
    assert(revision >= this.#floor, 'the ring knows what came after');
    let low = this.#gone;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#changes[middle].revision <= revision) low = middle + 1;
      else high = middle;
    }
    return this.#first + low;
  }

  /** Drops the oldest change and the rest of its transaction. */
  #drop(): void {
    const { revision } = this.#changes[this.#gone];
    this.#floor = revision;
    while (this.#gone < this.#changes.length && this.#changes[this.#gone].revision === revision) {
      const { key, bytes } = this.#changes[this.#gone++];
      this.#bytes -= bytes.length + key.length + CHANGE_OVERHEAD_BYTES;
    }
    if (this.#gone < 1024 || this.#gone * 2 < this.#changes.length) return;
    this.#changes = this.#changes.slice(this.#gone);
    this.#first += this.#gone;
    this.#gone = 0;
  }
}
