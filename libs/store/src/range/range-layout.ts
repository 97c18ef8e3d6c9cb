import { compareBytes, type RangeId } from '@holdfast/io';
import type { Replica } from './replica.ts';
import type { LayoutListener } from './turn-output.ts';

/**
 * Where the ranges of a node lie in the order of keys. Counts the changes of their descriptors and leaders, so that whatever
 * depends on all of them is computed again only then.
 */
export class RangeLayout implements LayoutListener {
  #changes = 0;
  #moves = 0;
  #sortedAt = -1;
  /** By first key. */
  #sorted: readonly Replica[] = [];

  get changes(): number {
    return this.#changes;
  }

  changed(isMoved: boolean): void {
    this.#changes++;
    if (isMoved) this.#moves++;
  }

  /** The member replica with this tree key. */
  find(replicas: ReadonlyMap<RangeId, Replica>, key: Uint8Array): Replica | undefined {
    if (this.#sortedAt !== this.#moves) {
      this.#sorted = [...replicas.values()].sort((a, b) =>
        compareBytes(a.descriptor.start, b.descriptor.start),
      );
      this.#sortedAt = this.#moves;
    }
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#sorted[middle].descriptor.start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    // Replicas that are about to leave can have the same keys as a new one.
    for (let i = low - 1; i >= 0; i--) {
      const replica = this.#sorted[i];
      if (compareBytes(key, replica.descriptor.end) < 0 && replica.isMember) return replica;
      if (replica.isMember && replica.descriptor.generation > 0) return undefined;
    }
    return undefined;
  }
}
