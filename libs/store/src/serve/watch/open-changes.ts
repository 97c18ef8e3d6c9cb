import type { Change } from './change-ring.ts';

/**
 * Changes of a range above its closed revision, in the order of the log. A transaction over several ranges can still
 * write at a revision below them, so they wait.
 */
export class OpenChanges {
  readonly #bytesMax: number;
  #changes: Change[] = [];
  #bytes = 0;
  #revisionMax = 0;
  #isSorted = true;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The changes need more memory than they may. */
  get isFull(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** The highest revision so far. */
  get revisionMax(): number {
    return this.#revisionMax;
  }

  add(change: Change): void {
    if (change.revision < this.#revisionMax) this.#isSorted = false;
    else this.#revisionMax = change.revision;
    this.#changes.push(change);
    this.#bytes += change.bytes.length + change.key.length;
  }

  /** Removes the changes up to this revision. In the order of revisions, and those of one in the order of the log. */
  take(revision: number): readonly Change[] {
    const changes = this.#changes;
    if (changes.length === 0) return changes;
    if (!this.#isSorted) changes.sort((a, b) => a.revision - b.revision);
    const isAll = changes[changes.length - 1].revision <= revision;
    const end = isAll ? changes.length : changes.findIndex((change) => change.revision > revision);
    this.#changes = isAll ? [] : changes.splice(end);
    this.#isSorted = true;
    this.#bytes = this.#changes.reduce((sum, { bytes, key }) => sum + bytes.length + key.length, 0);
    return changes;
  }

  clear(): void {
    this.#changes = [];
    this.#bytes = 0;
    this.#isSorted = true;
  }
}
