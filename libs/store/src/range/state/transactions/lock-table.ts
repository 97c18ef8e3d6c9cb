import { BytesMap, isWithin, type KeyInterval, overlaps } from '@holdfast/io';
import { isKeyOfNextRevision } from '@holdfast/wire';
import { keyAtRevision } from '../writes/planned-write.ts';
import { type UsedKeys, widen } from './used-keys.ts';

/** The locks of one transaction, or of one group of them, in one range. */
export interface Lock extends UsedKeys {
  /** See `transaction-id.ts`. */
  readonly id: Uint8Array;
  /** The revision of the transaction will be above this one. */
  readonly offer: number;
}

/**
 * The locks of a range. Writes wait for every lock on their keys, reads only for those of writes. A lookup costs the
 * same with any number of locks; an interval is compared with all of them. Whether a write has an entry in a locked interval of an
 * index cannot be told from its key: see `index-locks.ts`.
 */
export class LockTable<L extends Lock = Lock> {
  /** By id. */
  readonly #locks = new BytesMap<L>();
  readonly #writers = new BytesMap<L>();
  readonly #readers = new BytesMap<readonly L[]>();
  /** Locks with intervals. */
  #guards: readonly L[] = [];
  #ofIndexes: readonly L[] = [];
  /**
   * Locks that will write a key with the revision of their transaction, each with the interval in which that key will be.
   * The interval is locked, because a client learns the key from the range that decides, and can ask for it before it is written here.
   */
  #appends: { readonly lock: L; readonly keys: KeyInterval }[] = [];

  get size(): number {
    return this.#locks.size;
  }

  get(id: Uint8Array): L | undefined {
    return this.#locks.get(id);
  }

  values(): readonly L[] {
    return this.#locks.values();
  }

  /** The locks with intervals of index entries. */
  get ofIndexes(): readonly L[] {
    return this.#ofIndexes;
  }

  /** Replaces an earlier lock of the transaction. The bytes of its id and keys must not change. */
  add(lock: L): void {
    this.delete(lock.id);
    this.#locks.set(lock.id, lock);
    for (const key of lock.writes) this.#writers.set(key, lock);
    for (const key of lock.reads) this.#readers.set(key, [...(this.#readers.get(key) ?? []), lock]);
    if (lock.intervals.length > 0) this.#guards = [...this.#guards, lock];
    if (lock.entries.length > 0) this.#ofIndexes = [...this.#ofIndexes, lock];
    // A lock that is only proposed has no offer yet, and nobody can know its key.
    if (!Number.isFinite(lock.offer)) return;
    for (const end of lock.writes.filter(isKeyOfNextRevision))
      this.#appends.push({ lock, keys: { start: keyAtRevision(end, lock.offer), end } });
  }

  delete(id: Uint8Array): void {
    const lock = this.#locks.delete(id);
    if (lock === undefined) return;
    for (const key of lock.writes) this.#writers.delete(key);
    for (const key of lock.reads) {
      const left = (this.#readers.get(key) ?? []).filter((other) => other !== lock);
      if (left.length === 0) this.#readers.delete(key);
      else this.#readers.set(key, left);
    }
    if (lock.intervals.length > 0) this.#guards = this.#guards.filter((other) => other !== lock);
    if (lock.entries.length > 0) this.#ofIndexes = this.#ofIndexes.filter((other) => other !== lock);
    if (this.#appends.length > 0) this.#appends = this.#appends.filter((other) => other.lock !== lock);
  }

  clear(): void {
    this.#locks.clear();
    this.#writers.clear();
    this.#readers.clear();
    this.#guards = [];
    this.#ofIndexes = [];
    this.#appends = [];
  }

  /** The transaction that writes the key. */
  findWriter(key: Uint8Array): L | undefined {
    if (this.#writers.size === 0) return undefined;
    return this.#writers.get(key) ?? this.#findAppend(({ keys }) => isWithin(keys, key));
  }

  /** A transaction that a write of the key has to wait for. */
  findHolder(key: Uint8Array): L | undefined {
    if (this.#locks.size === 0) return undefined;
    return (
      this.findWriter(key) ??
      this.#readers.get(key)?.[0] ??
      this.#guards.find(({ intervals }) => intervals.some((interval) => isWithin(interval, key)))
    );
  }

  /** A transaction that a write of the key may have to wait for, depending on the index entries of the row. */
  findIndexHolder(key: Uint8Array): L | undefined {
    if (this.#ofIndexes.length === 0) return undefined;
    return this.#ofIndexes.find(({ entries }) => entries.some(({ rows }) => isWithin(rows, key)));
  }

  /** A transaction that writes in the interval, with an offer up to `offerMax`. */
  writerIn(interval: KeyInterval, offerMax: number = Number.POSITIVE_INFINITY): L | undefined {
    for (const lock of this.#locks.values()) {
      if (lock.offer <= offerMax && lock.writes.some((key) => isWithin(interval, key))) return lock;
    }
    return this.#findAppend(({ lock, keys }) => lock.offer <= offerMax && overlaps(interval, keys));
  }

  /** A transaction that a write of any key in the interval has to wait for. */
  holderIn(interval: KeyInterval): L | undefined {
    for (const lock of this.#locks.values()) {
      const uses = (key: Uint8Array): boolean => isWithin(interval, key);
      if (lock.writes.some(uses) || lock.reads.some(uses)) return lock;
      if (widen(lock).intervals.some((other) => overlaps(interval, other))) return lock;
    }
    return this.#findAppend(({ keys }) => overlaps(interval, keys));
  }

  /**
   * A transaction that another one with these keys has to wait for.
   * @param isWide intervals of indexes count as those of the keys of all their rows. Otherwise they are left out
   */
  findBlocker(used: UsedKeys, isWide = false): L | undefined {
    if (this.#locks.size === 0) return undefined;
    const { reads, intervals, writes } = isWide ? widen(used) : used;
    for (const key of writes) {
      const holder = this.findHolder(key) ?? (isWide ? this.findIndexHolder(key) : undefined);
      if (holder !== undefined) return holder;
    }
    for (const key of reads) {
      const writer = this.findWriter(key);
      if (writer !== undefined) return writer;
    }
    for (const interval of intervals) {
      const writer = this.writerIn(interval);
      if (writer !== undefined) return writer;
    }
    return undefined;
  }

  /** The highest revision up to `revision` at or below which no lock will write. */
  closedUpTo(revision: number): number {
    let closed = revision;
    for (const { offer, writes } of this.#locks.values()) {
      if (writes.length > 0 && offer <= closed) closed = offer - 1;
    }
    return closed;
  }

  #findAppend(matches: (append: { readonly lock: L; readonly keys: KeyInterval }) => boolean): L | undefined {
    return this.#appends.find(matches)?.lock;
  }
}
