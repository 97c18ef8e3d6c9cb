import { joinPath } from '@holdfast/io';
import type { CorruptionError } from '../errors.ts';
import { type ReaderContext, TableReader } from '../table/table-reader.ts';
import { tableFileName, type TableMeta } from '../table/table-info.ts';

/** A table of a tree, shared by all versions that contain it. */
export class Table {
  readonly meta: TableMeta;
  /** Number of versions that contain it. */
  versions = 0;
  /** Number of cursors that read it. While there are any, its reader stays open. */
  pins = 0;
  reader: TableReader | undefined;
  opening: Promise<TableReader> | undefined;
  /** Order of last use among open tables. */
  usedAt = 0;
  /** A compaction is reading it, or has found it damaged. */
  isCompacting = false;
  /** What scans have spent on hiding older versions with this table, in versions read. A compaction would have saved it. */
  shadowedReads = 0;
  /** It has only puts of keys without an older version in the tree: see `WriteBatch.markLoaded`. Not stored. */
  isLoaded = false;
  /** Its damage, once a read has found any. */
  damage: CorruptionError | undefined;

  constructor(meta: TableMeta) {
    this.meta = meta;
  }
}

/** Limits for open tables. Pinned tables can exceed them. */
export interface OpenTablesLimits {
  readonly tables: number;
  /** Bytes of indexes and filters in memory. */
  readonly bytes: number;
}

/** Keeps the readers of tables open, within limits. */
export class TableCache {
  readonly #context: ReaderContext;
  readonly #directory: string;
  readonly #limits: OpenTablesLimits;
  readonly #open = new Set<Table>();
  #uses = 0;
  #bytes = 0;

  constructor(directory: string, context: ReaderContext, limits: OpenTablesLimits) {
    this.#directory = directory;
    this.#context = context;
    this.#limits = limits;
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Bytes of indexes and filters in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The reader if it is open. */
  reader(table: Table): TableReader | undefined {
    table.usedAt = ++this.#uses;
    return table.reader;
  }

  /** @throws CorruptionError, DiskError. */
  async open(table: Table): Promise<TableReader> {
    if (table.reader !== undefined) return table.reader;
    table.opening ??= this.#openNow(table).finally(() => (table.opening = undefined));
    return table.opening;
  }

  /** Closes the reader of a table without readers. */
  async close(table: Table): Promise<void> {
    // Otherwise an open in progress would register its reader afterwards.
    await table.opening?.catch(() => undefined);
    await this.#evict(table);
  }

  /** Removes the reader before the first await, so that nobody can pin it after the caller has found it unused. */
  async #evict(table: Table): Promise<void> {
    const { reader } = table;
    table.reader = undefined;
    if (this.#open.delete(table)) this.#bytes -= reader?.bytes ?? 0;
    await reader?.close();
  }

  async closeAll(): Promise<void> {
    // `close` removes the table from the set, which is allowed during the iteration.
    for (const table of this.#open) await this.close(table);
  }

  async #openNow(table: Table): Promise<TableReader> {
    const path = joinPath(this.#directory, tableFileName(table.meta.number));
    const reader = await TableReader.open(path, table.meta.binding, this.#context);
    table.reader = reader;
    table.usedAt = ++this.#uses;
    this.#open.add(table);
    this.#bytes += reader.bytes;
    while (this.#open.size > this.#limits.tables || this.#bytes > this.#limits.bytes) {
      if (!(await this.#closeLeastRecent())) break;
    }
    return reader;
  }

  /** False when all tables are in use or still being opened. */
  async #closeLeastRecent(): Promise<boolean> {
    let oldest: Table | undefined;
    for (const table of this.#open) {
      if (table.opening !== undefined || table.pins > 0) continue;
      if (oldest === undefined || table.usedAt < oldest.usedAt) oldest = table;
    }
    if (oldest === undefined) return false;
    await this.#evict(oldest);
    return true;
  }
}
