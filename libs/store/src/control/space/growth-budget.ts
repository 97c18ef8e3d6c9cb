/**
 * Writes that are accepted on a full disk, by what they leave behind.
 *
 * - `recorded`: its outcome is kept for a day, or can contain values. No compaction frees that.
 * - `deletion`: tombstones, and outcomes that are kept for minutes.
 * - `move`: see `SpaceUse`.
 * - `coordination`: renewals, releases and acknowledgements.
 */
export type WriteClass = 'recorded' | 'deletion' | 'move' | 'coordination';

/** A class is refused when the tree has grown by this part of the needed space. The rest is for flushes and compactions. */
const SHARES: Readonly<Record<WriteClass, number>> = {
  recorded: 1 / 8,
  deletion: 1 / 4,
  move: 1 / 3,
  coordination: 1 / 2,
};
/** The shares are taken of at least this many bytes. */
const ROOM_BYTES_MIN = 1024 * 1024;
/** A charge counts as growth for one to two of these periods, because its write is not in the tree at once. */
const PENDING_MS = 500;

/** Bytes that a class has been charged: ever, in this period, and in the one before. */
interface Charges {
  total: number;
  current: number;
  previous: number;
}

/**
 * Bounds how much the tree grows while disks are full. Even a write that deletes stores something first.
 *
 * The growth is measured, so it includes whatever writes store, and what compactions free is available again. The charges are
 * estimates from above. They cover the writes in flight, and keep a class from being refused for the growth that others cause.
 */
export class GrowthBudget {
  readonly #charges = new Map<WriteClass, Charges>();
  #storedBytes = 0;
  /** The smallest size of the tree since the first charge. */
  #baseBytes = 0;
  /** The needed space at the first charge. Later it grows with the tree. */
  #neededBytes = 0;
  #freeBytes = Number.POSITIVE_INFINITY;
  #periodMs = Number.NEGATIVE_INFINITY;

  /** Takes the size of the tree, the free space that it needs, and the free space of the disk. */
  measure(nowMs: number, storedBytes: number, neededBytes: number, freeBytes: number): void {
    const isUnused = this.#charges.size === 0;
    this.#storedBytes = storedBytes;
    this.#freeBytes = freeBytes;
    this.#baseBytes = isUnused ? storedBytes : Math.min(this.#baseBytes, storedBytes);
    if (isUnused) this.#neededBytes = neededBytes;
    if (nowMs - this.#periodMs < PENDING_MS) return;
    this.#periodMs = nowMs;
    for (const charges of this.#charges.values()) {
      charges.previous = charges.current;
      charges.current = 0;
    }
  }

  /** Charges a write that stores at most `bytes`. False when it must be refused. */
  charge(kind: WriteClass, bytes: number): boolean {
    const charges = this.#charges.get(kind) ?? { total: 0, current: 0, previous: 0 };
    const grownBytes = this.#storedBytes - this.#baseBytes;
    const usedBytes = Math.min(charges.total, grownBytes + charges.current + charges.previous);
    // Other files can have taken the needed space. Holders of locks go on regardless.
    const leftBytes = kind === 'coordination' ? this.#neededBytes : this.#freeBytes + grownBytes;
    const shareBytes = SHARES[kind] * Math.max(ROOM_BYTES_MIN, Math.min(this.#neededBytes, leftBytes));
    // Other writes are bounded by their requests, and one of any size must be possible.
    if (usedBytes + (kind === 'recorded' ? bytes : 0) >= shareBytes) return false;
    charges.total += bytes;
    charges.current += bytes;
    this.#charges.set(kind, charges);
    return true;
  }

  /** All disks have space again. */
  reset(): void {
    this.#charges.clear();
  }
}
