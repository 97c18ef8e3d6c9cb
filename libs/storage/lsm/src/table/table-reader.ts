import { type Kernels, loadU32 } from '@holdfast/io';
import { type BlockCache, type CachedTable, NOT_CACHED } from '../cache/block-cache.ts';
import { CorruptionError } from '../errors.ts';
import { isBlock } from './block-check.ts';
import { BlockChecksum } from './block-checksum.ts';
import { bloomMayHold, isBloomLength } from './bloom.ts';
import { type BlockCodec, COMPRESSION_IDS } from './codec.ts';
import type { TableSource } from './memory-file.ts';
import { decodeFooter, decodeProperties, FOOTER_BYTES, type Section, TRAILER_BYTES } from './table-format.ts';
import { TableIndex } from './table-index.ts';
import type { TableInfo } from './table-info.ts';

export interface ReaderContext {
  readonly disk: { open(path: string, create: 'never'): Promise<TableSource> };
  readonly kernels: Kernels;
  readonly cache: BlockCache;
  readonly codecs: readonly BlockCodec[];
  /** Read missing blocks on the calling thread (about 1 us from the page cache) instead of awaiting. */
  readonly syncReads: boolean;
  /** Use `DiskFile.map` where it is available: for blocks in the page cache, and with `syncReads` for all. */
  readonly mmap: boolean;
  /** Called with the damage before it is thrown. */
  readonly onCorruption?: (error: CorruptionError) => void;
}

export interface LentBlock {
  readonly block: number;
  readonly bytes: Uint8Array;
}

const BLOCK_BYTES_MAX = 2 ** 29;
const NOTHING = new Uint8Array(0);
const SCRATCH = new Uint8Array(16 * 1024);

function ownCopy(bytes: Uint8Array): Uint8Array {
  return bytes.buffer === SCRATCH.buffer ? bytes.slice() : bytes;
}

/**
 * An open table. Its index and filter are in memory; its blocks are in the mapped file, in the cache, or on the disk.
 */
export class TableReader implements CachedTable {
  readonly path: string;
  readonly info: TableInfo;
  readonly index: TableIndex;
  readonly slots: Int32Array;
  readonly #context: ReaderContext;
  readonly #file: TableSource;
  readonly #map: Uint8Array | undefined;
  readonly #checksum: BlockChecksum;
  readonly #filter: Uint8Array;
  /** Length of the common prefix of all keys. */
  readonly #prefixLength: number;
  /** For mapped tables: 1 for an uncompressed block whose checksum and format have been verified. */
  readonly #checked: Uint8Array;
  /** Blocks that a caller provides for one synchronous read. Usually empty. */
  #lent: readonly LentBlock[] = [];

  // Location of the block of the last successful `access`.
  data: Uint8Array = NOTHING;
  dataStart = 0;
  dataEnd = 0;
  /** The frame to pin while the data is used; -1 when no pin is needed. */
  frame = -1;

  private constructor(
    context: ReaderContext,
    file: TableSource,
    map: Uint8Array | undefined,
    checksum: BlockChecksum,
    info: TableInfo,
    index: TableIndex,
    filter: Uint8Array,
  ) {
    this.path = file.path;
    this.#context = context;
    this.#file = file;
    this.#map = map;
    this.#checksum = checksum;
    this.info = info;
    this.index = index;
    this.#filter = filter;
    const { smallestKey, largestKey } = info;
    let shared = 0;
    while (shared < smallestKey.length && smallestKey[shared] === largestKey[shared]) shared++;
    this.#prefixLength = shared;
    this.slots = new Int32Array(index.blocks).fill(NOT_CACHED);
    this.#checked = new Uint8Array(map === undefined ? 0 : index.blocks);
  }

  /**
   * @param binding the expected one, from the manifest; undefined: use the one in the file.
   * @throws CorruptionError, DiskError.
   */
  static async open(path: string, binding: number | undefined, context: ReaderContext): Promise<TableReader> {
    const file = await context.disk.open(path, 'never');
    try {
      return await TableReader.#read(file, binding, context);
    } catch (error) {
      await file.close();
      if (error instanceof CorruptionError) context.onCorruption?.(error);
      throw error;
    }
  }

  static async #read(
    file: TableSource,
    binding: number | undefined,
    context: ReaderContext,
  ): Promise<TableReader> {
    const { kernels } = context;
    const map = context.mmap ? file.map() : undefined;
    const read = async (offset: number, length: number): Promise<Uint8Array> => {
      // The system can evict mapped pages, and a lookup in the index or the filter would then block on the disk.
      if (context.syncReads && map !== undefined && offset >= 0 && offset + length <= map.length)
        return map.subarray(offset, offset + length);
      const bytes = new Uint8Array(length);
      const got = offset < 0 ? 0 : await file.read(bytes, offset);
      if (got !== length)
        throw new CorruptionError('table', file.path, Math.max(0, offset), 'the file is cut off');
      return bytes;
    };
    const footerOffset = file.size - FOOTER_BYTES;
    const footer = decodeFooter(await read(footerOffset, FOOTER_BYTES), kernels, footerOffset, binding);
    if (typeof footer === 'string') throw new CorruptionError('table', file.path, footerOffset, footer);
    const checksum = new BlockChecksum(kernels, footer.binding);
    const section = async ({ offset, length }: Section): Promise<Uint8Array> => {
      const bytes = await read(offset, length + TRAILER_BYTES);
      if (bytes[length] !== 0 || checksum.of(bytes, 0, length + 1, offset) !== loadU32(bytes, length + 1)) {
        throw new CorruptionError('table', file.path, offset, 'checksum of a section');
      }
      return bytes.subarray(0, length);
    };
    const properties = await section(footer.properties);
    const info = decodeProperties(properties, file.size);
    if (info === undefined || info.binding !== footer.binding) {
      throw new CorruptionError('table', file.path, footer.properties.offset, 'properties');
    }
    const index = TableIndex.decode(await section(footer.index), footer.filter.offset);
    if (index === undefined) throw new CorruptionError('table', file.path, footer.index.offset, 'index');
    const filter = await section(footer.filter);
    if (filter.length > 0 && !isBloomLength(filter.length)) {
      throw new CorruptionError('table', file.path, footer.filter.offset, 'length of the filter');
    }
    return new TableReader(context, file, map, checksum, info, index, filter);
  }

  /** Bytes of memory without cached blocks. */
  get bytes(): number {
    const isFilterMapped = this.#filter.buffer === this.#map?.buffer;
    return (
      this.index.bytes +
      this.slots.byteLength +
      this.#checked.length +
      (isFilterMapped ? 0 : this.#filter.length)
    );
  }

  /** How many bytes of the common prefix `key` has. */
  sharedWithAll(key: Uint8Array): number {
    const { smallestKey } = this.info;
    const length = this.#prefixLength < key.length ? this.#prefixLength : key.length;
    let shared = 0;
    while (shared < length && smallestKey[shared] === key[shared]) shared++;
    return shared;
  }

  get hasFilter(): boolean {
    return this.#filter.length > 0;
  }

  /** False only when no version of the key with this hash is in the table. */
  mayHold(hash: number): boolean {
    return this.#filter.length === 0 || bloomMayHold(this.#filter, 0, this.#filter.length, hash);
  }

  /**
   * Sets `data[dataStart .. dataEnd)` to the bytes of a block, if that is possible without waiting. They are valid
   * until the next `access` or `load` of any table; longer if `frame` is pinned, but not after this reader is closed.
   *
   * @throws CorruptionError; DiskError for a file without a mapping.
   */
  access(block: number): boolean {
    const lent = this.#lent;
    for (let i = 0; i < lent.length; i++) {
      if (lent[i]!.block === block) return this.#show(lent[i]!.bytes, 0, lent[i]!.bytes.length, -1);
    }
    const map = this.#map;
    const { cache, syncReads } = this.#context;
    const isChecked = map !== undefined && this.#checked[block] !== 0;
    const frame = isChecked ? NOT_CACHED : this.slots[block]!;
    if (frame >= 0) {
      cache.touch(frame);
      return this.#show(cache.buffer(frame), 0, cache.length(frame), frame);
    }
    if (map !== undefined) {
      const start = this.index.blockOffset(block);
      const end = start + this.index.blockLength(block);
      if (!syncReads && !this.#file.isResident(start, end + TRAILER_BYTES)) return false;
      if (!isChecked) {
        const bytes = this.decode(map, start, block);
        if (map[end] !== COMPRESSION_IDS.none) return this.#keep(block, bytes);
        this.#checked[block] = 1;
      }
      cache.countMapped(true);
      return this.#show(map, start, end, -1);
    }
    const offset = this.index.blockOffset(block);
    const length = this.index.blockLength(block) + TRAILER_BYTES;
    if (!syncReads && !this.#file.isResident(offset, offset + length)) return false;
    // The cache copies the block, so one buffer serves all reads of the usual size.
    const raw = length <= SCRATCH.length ? SCRATCH.subarray(0, length) : new Uint8Array(length);
    const got = this.#file.readSync(raw, offset);
    if (got !== raw.length) throw this.#damage(block, 'the file is cut off');
    return this.#keep(block, this.decode(raw, 0, block));
  }

  /** Reads a block from the disk, and returns a copy of its own. A later {@link access} probably finds it in memory. */
  async load(block: number): Promise<Uint8Array> {
    const raw = await this.#readStored(block);
    const bytes = this.decode(raw, 0, block);
    // The mapping of an uncompressed block is now in the page cache, so a copy would only take memory.
    const isMapped = this.#map !== undefined && raw[raw.length - TRAILER_BYTES] === COMPRESSION_IDS.none;
    if (isMapped) this.#context.cache.countMapped(false);
    else this.#context.cache.put(this, block, bytes, 0, bytes.length);
    return bytes;
  }

  /** Reads a block from the disk, without the cache. */
  async loadAside(block: number): Promise<Uint8Array> {
    return this.decode(await this.#readStored(block), 0, block);
  }

  /** Reads raw bytes of the file. Returns fewer at its end. */
  readRaw(target: Uint8Array, offset: number): Promise<number> {
    return this.#file.read(target, offset);
  }

  /** Until the next call, `access` succeeds for these blocks. */
  lend(blocks: readonly LentBlock[]): void {
    this.#lent = blocks;
  }

  /**
   * Verifies and decompresses the stored block at `raw[start ..)`. Returns a view of `raw` for an uncompressed block.
   */
  decode(raw: Uint8Array, start: number, block: number): Uint8Array {
    const end = start + this.index.blockLength(block);
    this.#verify(raw, start, end, this.index.blockOffset(block));
    const compression = raw[end]!;
    if (compression === COMPRESSION_IDS.none) {
      this.#checkForm(raw, start, end, block);
      return raw.subarray(start, end);
    }
    const codec = this.#context.codecs.find(({ name }) => COMPRESSION_IDS[name] === compression);
    if (codec === undefined) throw this.#damage(block, `no codec for compression ${compression}`);
    const length = end - start < 4 ? -1 : loadU32(raw, start);
    if (length < 0 || length > BLOCK_BYTES_MAX) throw this.#damage(block, 'length before compression');
    const bytes = new Uint8Array(length);
    if (!codec.decompress(raw.subarray(start + 4, end), bytes)) throw this.#damage(block, codec.name);
    this.#checkForm(bytes, 0, length, block);
    return bytes;
  }

  /** Closes the file and removes its blocks from the cache. */
  async close(): Promise<void> {
    this.#context.cache.drop(this);
    this.data = NOTHING;
    this.#lent = [];
    await this.#file.close();
  }

  #readStored(block: number): Promise<Uint8Array> {
    return this.#context.cache.loads.run(async () => {
      const raw = new Uint8Array(this.index.blockLength(block) + TRAILER_BYTES);
      const got = await this.#file.read(raw, this.index.blockOffset(block));
      if (got !== raw.length) throw this.#damage(block, 'the file is cut off');
      return raw;
    });
  }

  #keep(block: number, bytes: Uint8Array): boolean {
    const { cache } = this.#context;
    const frame = cache.put(this, block, bytes, 0, bytes.length);
    return this.#show(frame < 0 ? ownCopy(bytes) : cache.buffer(frame), 0, bytes.length, frame);
  }

  #show(data: Uint8Array, start: number, end: number, frame: number): true {
    this.data = data;
    this.dataStart = start;
    this.dataEnd = end;
    this.frame = frame;
    return true;
  }

  #verify(bytes: Uint8Array, start: number, end: number, fileOffset: number): void {
    const expected = loadU32(bytes, end + 1);
    if (this.#checksum.of(bytes, start, end + 1, fileOffset) !== expected) {
      throw this.#report(fileOffset, 'checksum of a block');
    }
  }

  #checkForm(bytes: Uint8Array, start: number, end: number, block: number): void {
    if (!isBlock(bytes, start, end)) throw this.#damage(block, 'not a block behind a right checksum');
  }

  #damage(block: number, detail: string): CorruptionError {
    return this.#report(this.index.blockOffset(block), detail);
  }

  #report(offset: number, detail: string): CorruptionError {
    const error = new CorruptionError('table', this.path, offset, detail);
    this.#context.onCorruption?.(error);
    return error;
  }
}
