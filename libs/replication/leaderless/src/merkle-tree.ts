import { compareBytes, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { KeyHash, VersionSum } from './version-hash.ts';

/** Average number of keys of a leaf: a power of two. */
const LEAF_KEYS = 1024;
/** More writes to a part while it is read make all of it outdated. */
const TOUCHED_MAX = 4096;

/** A version as {@link LeafScan} reads it. */
export interface ScannedVersion {
  readonly key: Uint8Array;
  /** Where the key is in `key`. */
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly revision: number;
  /** From this revision on, no reader sees the version: it was deleted, or has expired. Infinite: it has a value. */
  readonly deadFrom: number;
}

/** The keys from `start` to the start of the next leaf. */
interface Leaf {
  readonly start: Uint8Array;
  readonly sum: VersionSum;
  /** The first revision at which one of its versions is dead. */
  deadFrom: number;
  /** It was written since it was read. */
  isOutdated: boolean;
}

/** Reads a part of a keyspace in key order, and divides it into leaves. */
export class LeafScan {
  readonly leaves: Leaf[];
  /** Versions that are dead at or below this revision do not count: every replica has had them. */
  readonly #horizon: number;
  readonly #hash = new KeyHash();

  constructor(start: Uint8Array, horizon: number) {
    this.#horizon = horizon;
    this.leaves = [newLeaf(start)];
  }

  /** False when the version is not needed any more. */
  add({ key, keyStart, keyEnd, revision, deadFrom }: ScannedVersion): boolean {
    if (deadFrom <= this.#horizon) return false;
    const hash = this.#hash;
    hash.of(key, keyStart, keyEnd);
    let leaf = this.leaves[this.leaves.length - 1]!;
    // The key alone decides where a leaf begins, so replicas with the same keys have the same leaves.
    if (hash.low % LEAF_KEYS === 0 && leaf.sum.keys > 0) {
      leaf = newLeaf(key.slice(keyStart, keyEnd));
      this.leaves.push(leaf);
    }
    leaf.sum.add(hash, revision);
    if (deadFrom < leaf.deadFrom) leaf.deadFrom = deadFrom;
    return true;
  }
}

/**
 * Sums over all versions of a keyspace at one replica. Two replicas compare the sum of everything, then of parts, down to
 * leaves of about a thousand keys: a Merkle tree whose inner nodes are computed when they are asked for.
 *
 * A write only marks its leaf. Leaves are read again before a comparison, not with each write.
 *
 * In its intervals, an empty end is after all keys.
 */
export class MerkleTree {
  /** By start; the first one starts before all keys. */
  #leaves: Leaf[] = [{ ...newLeaf(EMPTY_BYTES), isOutdated: true }];
  /** Leaves that were not written since they were read. Without any, a write has nothing to mark. */
  #current = 0;
  /** Keys written while a part is read; undefined: none is, or too many. */
  #touched: Uint8Array[] | undefined;
  #isReading = false;

  get leaves(): number {
    return this.#leaves.length;
  }

  get keys(): number {
    return this.#leaves.reduce((sum, leaf) => sum + leaf.sum.keys, 0);
  }

  /** The key has another version. */
  touch(key: Uint8Array): void {
    if (this.#current > 0) {
      const leaf = this.#leaves[this.#find(key)]!;
      if (!leaf.isOutdated) this.#current--;
      leaf.isOutdated = true;
    }
    if (!this.#isReading || this.#touched === undefined) return;
    if (this.#touched.length < TOUCHED_MAX) this.#touched.push(key.slice());
    else this.#touched = undefined;
  }

  /** Versions have gone without {@link touch}: every part has to be read again. */
  forget(): void {
    for (const leaf of this.#leaves) leaf.isOutdated = true;
    this.#current = 0;
    if (this.#isReading) this.#touched = undefined;
  }

  /**
   * The next part to read from a key on: up to `leavesMax` neighbours that were written, or have versions that died, since
   * they were read. Undefined: there is none. Call {@link replace} afterwards, with no other part between.
   */
  outdated(from: Uint8Array, horizon: number, leavesMax: number): KeyInterval | undefined {
    const leaves = this.#leaves;
    const isOld = ({ isOutdated, deadFrom }: Leaf): boolean => isOutdated || deadFrom <= horizon;
    let first = this.#find(from);
    while (first < leaves.length && !isOld(leaves[first]!)) first++;
    if (first === leaves.length) return undefined;
    let next = first + 1;
    while (next < leaves.length && next - first < leavesMax && isOld(leaves[next]!)) next++;
    this.#isReading = true;
    this.#touched = [];
    return { start: leaves[first]!.start, end: leaves[next]?.start ?? EMPTY_BYTES };
  }

  /** Takes over the leaves of a part that was read. */
  replace({ start, end }: KeyInterval, { leaves }: LeafScan): void {
    const from = this.#find(start);
    const to = end.length === 0 ? this.#leaves.length : this.#find(end);
    const touched = this.#touched;
    this.#isReading = false;
    this.#touched = undefined;
    if (touched === undefined) for (const leaf of leaves) leaf.isOutdated = true;
    this.#leaves.splice(from, to - from, ...leaves);
    this.#current = this.#leaves.filter(({ isOutdated }) => !isOutdated).length;
    for (const key of touched ?? []) this.touch(key);
  }

  /** Undefined when the interval does not begin and end at leaves of this replica. */
  sumInterval({ start, end }: KeyInterval): VersionSum | undefined {
    const from = this.#find(start);
    const to = end.length === 0 ? this.#leaves.length : this.#find(end);
    const isWhole =
      compareBytes(this.#leaves[from]!.start, start) === 0 &&
      (end.length === 0 || compareBytes(this.#leaves[to]!.start, end) === 0);
    if (!isWhole) return undefined;
    const sum = new VersionSum();
    for (let i = from; i < to; i++) sum.addSum(this.#leaves[i]!.sum);
    return sum;
  }

  /** Divides an interval into at most `count` parts at leaves. One part: it is a single leaf. */
  divide({ start, end }: KeyInterval, count: number): readonly KeyInterval[] {
    const from = this.#find(start);
    const to = end.length === 0 ? this.#leaves.length : this.#find(end);
    const step = Math.max(1, Math.ceil((to - from) / count));
    const parts: KeyInterval[] = [];
    for (let i = from; i < to; i += step) {
      const isLast = i + step >= to;
      parts.push({
        start: i === from ? start : this.#leaves[i]!.start,
        end: isLast ? end : this.#leaves[i + step]!.start,
      });
    }
    return parts;
  }

  /** The leaf with the key. */
  #find(key: Uint8Array): number {
    const leaves = this.#leaves;
    let low = 1;
    let high = leaves.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(leaves[middle]!.start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

function newLeaf(start: Uint8Array): Leaf {
  return { start, sum: new VersionSum(), deadFrom: Number.POSITIVE_INFINITY, isOutdated: false };
}
