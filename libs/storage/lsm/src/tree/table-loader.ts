import type { CompactionDriver } from '../compaction/compaction-driver.ts';
import type { TableEntry } from '../read/source.ts';
import type { TurnQueue } from '../read/turn-queue.ts';
import {
  loadTable,
  packTable,
  type SortedPuts,
  type StagedTable,
  stageTable,
  visitTable,
} from './load-table.ts';
import type { MemtableQueue } from './memtable-queue.ts';
import type { IngestWorld } from './transfer.ts';

const LOADED_PER_MEMTABLE_MAX = 64;

export interface TableLoaderParts {
  readonly world: IngestWorld;
  readonly memtables: Pick<MemtableQueue, 'checkWritable' | 'retireActive'>;
  readonly compaction: Pick<CompactionDriver, 'exclusively'>;
  readonly turns: TurnQueue | undefined;
  /** @throws ClosedError */
  readonly checkOpen: () => void;
}

/**
 * Adds many sorted puts to a tree as one table, past its memtables and merges. One tree can {@link pack} the table, and
 * others {@link load} the same bytes.
 */
export class TableLoader {
  readonly #parts: TableLoaderParts;
  /** Since the last flush because of them. */
  #loadedBytes = 0;

  constructor(parts: TableLoaderParts) {
    this.#parts = parts;
  }

  /** Whether puts of this size are better loaded than applied: their table would not be too small. */
  isWorthLoading(bytes: number): boolean {
    return bytes * LOADED_PER_MEMTABLE_MAX >= this.#parts.world.options.memtableBytes;
  }

  /** Writes at least one put as a table in memory. */
  pack(puts: SortedPuts): Promise<Uint8Array> {
    const { world, turns, checkOpen } = this.#parts;
    checkOpen();
    const binding = world.versions.getBinding(world.versions.nextNumber());
    return packTable(world, binding, puts, () => turns?.next() ?? Promise.resolve());
  }

  /** Calls `visit` with every entry of a packed table. Its bytes are valid during the call. */
  visit(packed: Uint8Array, visit: (entry: TableEntry) => void): Promise<void> {
    return visitTable(this.#parts.world, packed, visit);
  }

  /**
   * Writes a packed table to the disk before it is {@link load}ed, so that the disk works while others are installed.
   * Nothing between its keys may be deleted until then. A table that is never loaded is removed at the next start.
   */
  stage(packed: Uint8Array): Promise<StagedTable> {
    this.#parts.checkOpen();
    return stageTable(this.#parts.world, packed);
  }

  /**
   * Adds a packed table to the deepest level. It replaces everything between its first and its last key. Durable and
   * visible when it resolves.
   *
   * Marks keep the order of `Tree.apply`: after a crash, the caller may have to load the same table again. Nothing else
   * may write between these keys meanwhile, and the memtables have none of them.
   *
   * @returns the number of entries
   * @throws DiskError with code `ENOSPC`: nothing has changed, and the puts can be applied; BrokenError, ClosedError.
   */
  async load(table: Uint8Array | StagedTable): Promise<number> {
    const { world, memtables, compaction, checkOpen } = this.#parts;
    checkOpen();
    memtables.checkWritable();
    const staged = table instanceof Uint8Array ? await stageTable(world, table) : table;
    await loadTable(world, staged, (install) => compaction.exclusively(install));
    const { entries, fileBytes } = staged.meta;
    // So that the marks of loaded puts become durable as often as those of applied ones.
    this.#loadedBytes += fileBytes;
    if (this.#loadedBytes >= world.options.memtableBytes) {
      this.#loadedBytes = 0;
      memtables.retireActive();
    }
    return entries;
  }
}
