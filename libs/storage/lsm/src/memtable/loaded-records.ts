import { countWhile } from '@holdfast/io';
import type { WriteBatch } from './write-batch.ts';

/** The records of a memtable that `WriteBatch.markLoaded` has marked. */
export class LoadedRecords {
  count = 0;
  bytes = 0;
  /** Where each stretch of them begins and ends in the arena, ascending. */
  readonly #bounds: number[] = [];

  /** @param address of the first record of the batch */
  add(address: number, { count, bytes }: WriteBatch['loaded']): void {
    this.#bounds.push(address, address + bytes);
    this.count += count;
    this.bytes += bytes;
  }

  /** Keeps the addresses of the marked records, or those of the others. */
  *select(order: Iterable<Uint32Array>, areLoaded: boolean): Generator<Uint32Array, void, void> {
    const bounds = this.#bounds;
    // Neighbours in the order of keys are mostly neighbours in the arena too.
    let passed = 0;
    const isSelected = (address: number): boolean => {
      if (address < (bounds[passed - 1] ?? 0) || address >= (bounds[passed] ?? Number.POSITIVE_INFINITY))
        passed = countWhile(bounds, (bound) => bound <= address);
      return (passed % 2 === 1) === areLoaded;
    };
    for (const part of order) yield part.filter(isSelected);
  }
}
