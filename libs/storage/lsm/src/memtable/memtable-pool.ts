import { Arena, ARENA_START, arenaBytes } from './arena.ts';
import { Memtable } from './memtable.ts';

/** Reuses memtables: the first access to a page of new memory costs 1 to 7 us, more than the writes that fill it. */
export class MemtablePool {
  readonly #capacity: number;
  readonly #spareMax: number;
  readonly #isShared: boolean;
  readonly #spare: Memtable[] = [];

  /**
   * @param capacity bytes of an ordinary arena.
   * @param isShared arenas are memory that other threads may read.
   */
  constructor(capacity: number, spareMax: number, isShared: boolean) {
    // As an arena reports it, or no memtable would be recognized as an ordinary one.
    this.#capacity = arenaBytes(capacity);
    this.#spareMax = spareMax;
    this.#isShared = isShared;
  }

  /** An empty memtable with room for a batch of `bytes`, which may exceed the usual capacity. */
  take(bytes: number): Memtable {
    const capacity = Math.max(this.#capacity, bytes + ARENA_START);
    const spare = capacity === this.#capacity ? this.#spare.pop() : undefined;
    return spare ?? new Memtable(new Arena(capacity, this.#isShared));
  }

  /** Frees the memory of unused memtables. */
  clear(): void {
    this.#spare.length = 0;
  }

  /** Takes back a memtable without readers. */
  give(memtable: Memtable): void {
    if (memtable.arena.capacity !== this.#capacity || this.#spare.length >= this.#spareMax) return;
    memtable.reset();
    this.#spare.push(memtable);
  }
}
