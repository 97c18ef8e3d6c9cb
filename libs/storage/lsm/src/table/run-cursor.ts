import { assert, compareBytes } from '@holdfast/io';
import type { Table, TableCache } from '../cache/table-cache.ts';
import type { BlockCache } from '../cache/block-cache.ts';
import { compareRanges } from '../read/compare.ts';
import { BLOCKED, END, ENTRY, Source, type Status } from '../read/source.ts';
import { BlockCursor } from './block-cursor.ts';
import type { TableReader } from './table-reader.ts';
import { TRAILER_BYTES } from './table-format.ts';
import { countEntries, Part, PARTS } from './table-part.ts';
import { REVISION_MAX } from '../limits.ts';

/** The pending move, which continues when table and block are in memory. */
const SEEK = 1;
const SEEK_BEFORE = 2;
const FIRST = 3;
const LAST = 4;

const NO_BLOCK = -1;
/** Most scans are short, so read-ahead begins with this fraction of its limit, and doubles with each read, as in RocksDB. */
const FIRST_READ_AHEAD_SHARE = 1 / 8;

export interface RunCursorOptions {
  readonly tables: TableCache;
  readonly cache: BlockCache;
  /** Most bytes read at once when consecutive blocks are missing; 0: always one block. */
  readonly readAheadBytes: number;
  /** A scan that does not use the block cache, and reads ahead from the first missing block on. */
  readonly isBulk: boolean;
}

/** Which versions of a source a reader needs. */
export interface VersionSelection {
  /** Versions that a newer one at or below this revision supersedes may be omitted. */
  readonly revision: number;
  /** Tombstones are needed only to hide other versions. */
  readonly isPassive: boolean;
}

const ALL_VERSIONS: VersionSelection = { revision: -1, isPassive: false };

/** The sources whose merge has the selected versions of a run: at most one for each part of its tables. */
export function openRun(
  run: readonly Table[],
  options: RunCursorOptions,
  selection: VersionSelection = ALL_VERSIONS,
): Source[] {
  const sources: RunCursor[] = [];
  for (const part of PARTS) {
    const revision = part === Part.history ? selection.revision : -1;
    const tables = run.filter(({ meta }) => meta.revisionMax > revision && countEntries(meta, part) > 0);
    if (tables.length > 0) sources.push(new RunCursor(tables, part, options, selection, sources));
  }
  return sources;
}

/**
 * Iterates over one part of a run: tables in key order without overlap. The seek decides the direction: `next` after `seek` and
 * `seekFirst`, `previous` after `seekBefore` and `seekLast`.
 */
class RunCursor extends Source {
  readonly #run: readonly Table[];
  readonly #part: Part;
  readonly #revisionMax: number;
  /** The source of the values of the same run. */
  readonly #values: Source | undefined;
  readonly #selectedRevision: number;
  readonly #options: RunCursorOptions;
  readonly #block = new BlockCursor(this);
  #tableIndex = 0;
  #table: Table | undefined;
  #reader: TableReader | undefined;
  #blockIndex = NO_BLOCK;
  /** The first block of the current table that is not in the batch. */
  #batchEnd = 0;
  #move = FIRST;
  #targetKey: Uint8Array = new Uint8Array(0);
  #targetRevision = 0;
  #frame = -1;
  #isClosed = false;
  // One or several blocks from `load`, of `#reader`, from file offset `#aheadOffset` on.
  #loadedBlock = NO_BLOCK;
  #loaded: Uint8Array | undefined;
  #ahead: Uint8Array | undefined;
  #aheadOffset = 0;
  #aheadLength = 0;
  #lastMissed = -2;
  #readAheadShare = FIRST_READ_AHEAD_SHARE;

  /** @param siblings the sources of the earlier parts of the run */
  constructor(
    run: readonly Table[],
    part: Part,
    options: RunCursorOptions,
    selection: VersionSelection,
    siblings: readonly RunCursor[],
  ) {
    super();
    this.#values = siblings.find((other) => other.#part === Part.values);
    this.#revisionMax = run.reduce((most, { meta }) => Math.max(most, meta.revisionMax), 0);
    this.isPassive = selection.isPassive && part === Part.tombstones;
    this.#part = part;
    this.#selectedRevision = selection.revision;
    this.#run = run;
    this.#options = options;
  }

  override seek(key: Uint8Array, revision: number): Status {
    this.#aim(SEEK, key, revision);
    this.#goTo(this.#firstTableEndingAtOrBehind(key));
    return this.resume();
  }

  override seekBefore(key: Uint8Array, revision: number): Status {
    this.#aim(SEEK_BEFORE, key, revision);
    let index = this.#firstTableEndingAtOrBehind(key);
    if (index === this.#run.length || compareBytes(this.#run[index]!.meta.smallestKey, key) > 0) {
      index--;
      this.#move = LAST;
    }
    this.#goTo(index);
    return this.resume();
  }

  override seekFirst(): Status {
    this.#move = FIRST;
    this.#goTo(0);
    return this.resume();
  }

  override seekLast(): Status {
    this.#move = LAST;
    this.#goTo(this.#run.length - 1);
    return this.resume();
  }

  override next(): Status {
    if (this.#block.next()) return ENTRY;
    this.#stepBlock(1);
    return this.resume();
  }

  /** The values and the tombstones of one run have different keys. */
  override mayHide(other: Source): boolean {
    return other.revision <= this.#revisionMax && other !== this.#values;
  }

  override beginBatch(limit: Uint8Array | undefined): void {
    if (this.#part !== Part.values) return;
    const { index } = this.#reader!;
    this.#batchEnd =
      limit === undefined ? index.partEnd(Part.values) : index.find(Part.values, limit, REVISION_MAX);
    this.isInBatch = this.#blockIndex < this.#batchEnd;
  }

  override previous(): Status {
    if (this.#block.previous()) return ENTRY;
    this.#stepBlock(-1);
    return this.resume();
  }

  override resume(): Status {
    for (;;) {
      if (this.#tableIndex < 0 || this.#tableIndex >= this.#run.length) {
        this.#leaveBlock();
        return END;
      }
      const reader = this.#openTable();
      if (reader === undefined) return BLOCKED;
      if (this.#blockIndex === NO_BLOCK) this.#blockIndex = this.#chooseBlock(reader);
      if (this.#part === Part.history) {
        const block = reader.index.skipHistory(this.#blockIndex, this.#step, this.#selectedRevision);
        if (block !== this.#blockIndex) {
          this.#stepBlock(this.#step, block);
          continue;
        }
      }
      if (!this.#enterBlock(reader, this.#blockIndex)) return BLOCKED;
      this.isInBatch = this.#blockIndex < this.#batchEnd;
      switch (this.#move) {
        case SEEK:
          if (this.#block.seek(this.#targetKey, this.#targetRevision)) return ENTRY;
          this.#stepBlock(1);
          break;
        case SEEK_BEFORE:
          if (this.#block.seekBefore(this.#targetKey, this.#targetRevision)) return ENTRY;
          this.#stepBlock(-1);
          break;
        case FIRST:
          return this.#block.seekFirst() ? ENTRY : END;
        default:
          return this.#block.seekLast() ? ENTRY : END;
      }
    }
  }

  override async load(): Promise<void> {
    const table = this.#run[this.#tableIndex];
    assert(table !== undefined, 'a blocked cursor waits for a table');
    const reader = this.#reader ?? (await this.#openAndPin(table));
    if (this.#isClosed || reader === undefined) return;
    if (this.#reader === undefined) {
      this.#table = table;
      this.#reader = reader;
      return;
    }
    const block = this.#blockIndex;
    const { readAheadBytes, isBulk } = this.#options;
    const step = this.#step;
    const isSequential = isBulk || this.#lastMissed === block - step;
    this.#lastMissed = block;
    if (isSequential && readAheadBytes > 0) {
      await this.#loadAhead(
        reader,
        block,
        step,
        isBulk ? readAheadBytes : readAheadBytes * this.#readAheadShare,
      );
      this.#readAheadShare = Math.min(1, 2 * this.#readAheadShare);
    } else {
      this.#loaded = await reader.load(block);
      this.#loadedBlock = block;
    }
  }

  override close(): void {
    this.#isClosed = true;
    this.#leaveTable();
  }

  /** Pinned before the await: the table cache can close an unpinned table in the turn in which it was opened. */
  async #openAndPin(table: Table): Promise<TableReader | undefined> {
    let isKept = false;
    table.pins++;
    try {
      const reader = await this.#options.tables.open(table);
      isKept = !this.#isClosed;
      return isKept ? reader : undefined;
    } finally {
      if (!isKept) table.pins--;
    }
  }

  get #step(): 1 | -1 {
    return this.#move === LAST || this.#move === SEEK_BEFORE ? -1 : 1;
  }

  #aim(move: number, key: Uint8Array, revision: number): void {
    this.#move = move;
    this.#targetKey = key;
    this.#targetRevision = revision;
  }

  #goTo(tableIndex: number): void {
    if (tableIndex !== this.#tableIndex) this.#leaveTable();
    this.#tableIndex = tableIndex;
    this.#batchEnd = 0;
    this.#blockIndex = NO_BLOCK;
  }

  /** Moves to the next or previous block, in the neighbouring table if necessary. */
  #stepBlock(step: 1 | -1, block = this.#blockIndex + step): void {
    const reader = this.#reader;
    assert(reader !== undefined, 'a cursor steps from a block it stands in');
    this.#move = step === 1 ? FIRST : LAST;
    if (block >= reader.index.partStart(this.#part) && block < reader.index.partEnd(this.#part))
      this.#blockIndex = block;
    else this.#goTo(this.#tableIndex + step);
  }

  #chooseBlock(reader: TableReader): number {
    switch (this.#move) {
      case SEEK:
      case SEEK_BEFORE:
        return reader.index.find(this.#part, this.#targetKey, this.#targetRevision);
      case FIRST:
        return reader.index.partStart(this.#part);
      default:
        return reader.index.partEnd(this.#part) - 1;
    }
  }

  #firstTableEndingAtOrBehind(key: Uint8Array): number {
    let low = 0;
    let high = this.#run.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const largest = this.#run[middle]!.meta.largestKey;
      if (compareRanges(largest, 0, largest.length, key, 0, key.length) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #openTable(): TableReader | undefined {
    if (this.#reader !== undefined) return this.#reader;
    const table = this.#run[this.#tableIndex]!;
    const reader = this.#options.tables.reader(table);
    if (reader !== undefined) this.#pinTable(table, reader);
    return reader;
  }

  #pinTable(table: Table, reader: TableReader): void {
    table.pins++;
    this.#table = table;
    this.#reader = reader;
  }

  #leaveTable(): void {
    this.#leaveBlock();
    if (this.#table !== undefined) {
      this.#table.pins--;
      this.#table.shadowedReads += this.shadowedReads;
    }
    this.shadowedReads = 0;
    this.#table = undefined;
    this.#reader = undefined;
    this.#loadedBlock = NO_BLOCK;
    this.#loaded = undefined;
    this.#aheadLength = 0;
    this.#lastMissed = -2;
  }

  #leaveBlock(): void {
    if (this.#frame >= 0) this.#options.cache.unpin(this.#frame);
    this.#frame = -1;
  }

  #enterBlock(reader: TableReader, block: number): boolean {
    this.#leaveBlock();
    const offset = reader.index.blockOffset(block) - this.#aheadOffset;
    const length = reader.index.blockLength(block);
    if (this.#ahead !== undefined && offset >= 0 && offset + length + TRAILER_BYTES <= this.#aheadLength) {
      const bytes = reader.decode(this.#ahead, offset, block);
      // The view can be anywhere in the buffer.
      this.#block.open(bytes, 0, bytes.length);
      return true;
    }
    if (block === this.#loadedBlock && this.#loaded !== undefined) {
      this.#block.open(this.#loaded, 0, this.#loaded.length);
      return true;
    }
    if (!reader.access(block)) return false;
    this.#frame = reader.frame;
    if (this.#frame >= 0) this.#options.cache.pin(this.#frame);
    this.#block.open(reader.data, reader.dataStart, reader.dataEnd);
    return true;
  }

  /** Reads about `bytesMax` bytes of whole blocks, from `block` on in the direction of `step`, and at least that one. */
  async #loadAhead(reader: TableReader, block: number, step: 1 | -1, bytesMax: number): Promise<void> {
    const { index } = reader;
    const [partStart, partEnd] = [index.partStart(this.#part), index.partEnd(this.#part)];
    // Chunks of other parts can lie between two blocks.
    const adjoins = (next: number): boolean =>
      next > partStart && next < partEnd && index.blockOffset(next) === index.blockEnd(next - 1);
    const countBytes = (from: number, to: number): number => index.blockEnd(to - 1) - index.blockOffset(from);
    let [first, end] = [block, block + 1];
    if (step === 1) while (adjoins(end) && countBytes(first, end + 1) <= bytesMax) end++;
    else while (adjoins(first) && countBytes(first - 1, end) <= bytesMax) first--;
    const start = index.blockOffset(first);
    const length = countBytes(first, end);
    if (this.#ahead === undefined || this.#ahead.length < length) {
      // A chunk that ends here may be small, and so may the others of its run.
      this.#ahead = new Uint8Array(adjoins(end) ? Math.max(length, bytesMax) : length);
    }
    this.#aheadLength = 0;
    const got = await reader.readRaw(this.#ahead.subarray(0, length), start);
    this.#aheadOffset = start;
    this.#aheadLength = got;
    if (got < length) {
      // The file is truncated. Reading the single block reports the right offset.
      this.#loaded = await reader.load(block);
      this.#loadedBlock = block;
    }
    this.#lastMissed = step === 1 ? end - 1 : first;
  }
}
