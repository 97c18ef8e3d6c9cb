import { assert, copyBytes, type Kernels, storeU32 } from '@holdfast/io';
import { KIND_DELETE } from '../memtable/record.ts';
import { BlockChecksum } from './block-checksum.ts';
import { BlockWriter } from './block-writer.ts';
import { addToBloom, hashKey, newBloom } from './bloom.ts';
import { type BlockCodec, COMPRESSION_IDS } from './codec.ts';
import type { TableTarget } from './memory-file.ts';
import { encodeFooter, encodeProperties, FOOTER_BYTES, type Section, TRAILER_BYTES } from './table-format.ts';
import { TableIndexWriter } from './table-index.ts';
import type { TableInfo } from './table-info.ts';
import type { TableEntry } from '../read/source.ts';

export interface TableOptions {
  /** A block ends when it reaches this size. */
  readonly blockBytes: number;
  /** Entries between restart points. */
  readonly restartInterval: number;
  /** Bloom filter bits per key; 0 for no filter. */
  readonly bloomBitsPerKey: number;
  /** Undefined: no compression. */
  readonly codec: BlockCodec | undefined;
  /** Called for each data block, with its last key and its stored bytes. */
  readonly onBlock?: ((lastKey: Uint8Array, bytes: number) => void) | undefined;
}

/** A table is synced in pieces: one sync of the whole table would delay the syncs of the log, on which clients wait. */
const SYNC_BYTES = 1024 * 1024;

/** Bytes collected before they are written: about a millisecond of work between two awaits. */
const CHUNK_BYTES = 256 * 1024;
/** The first buffer of a run grows from this size, so that a small table does not pay for a whole chunk. */
const FIRST_BUFFER_BYTES = 8 * 1024;
/** Keys added to the filter in about a millisecond. */
const BREATHE_KEYS = 16_384;
/** A block is stored uncompressed when compression saves less than an eighth. */
const COMPRESSION_GAIN_MIN = 8;

/** Two buffers: one is filled while the other is written. */
export type ChunkBuffers = readonly [Uint8Array, Uint8Array];

/**
 * Writes one table from front to back. Call `add` in order; whenever {@link isChunkFull} is true, await `drain`; then
 * call `finish`. The file is durable when `finish` returns, but its name is not: sync the directory.
 *
 * @throws DiskError from `drain` and `finish`; the file is then useless.
 */
export class TableWriter {
  readonly #file: TableTarget;
  readonly #options: TableOptions;
  readonly #kernels: Kernels;
  readonly #binding: number;
  readonly #checksum: BlockChecksum;
  readonly #blocks: BlockWriter;
  readonly #index = new TableIndexWriter();
  /** File offset of `#blocks.bytes[0]`. */
  #base = 0;
  /** The file has been synced up to this offset. */
  #syncedTo = 0;
  #spare: Uint8Array = new Uint8Array(0);
  #inFlight: Promise<void> | undefined;
  #hashes = new Uint32Array(256);
  #hashCount = 0;
  #entries = 0;
  #tombstones = 0;
  #rawBytes = 0;
  #revisionMin = Number.MAX_SAFE_INTEGER;
  #revisionMax = 0;
  #smallestKey: Uint8Array | undefined;
  #blockOpen = false;
  readonly #byte = new Uint8Array(1);

  /** @param buffers those of a finished writer, see {@link buffers}. */
  constructor(
    file: TableTarget,
    binding: number,
    options: TableOptions,
    kernels: Kernels,
    buffers?: ChunkBuffers,
  ) {
    this.#file = file;
    this.#binding = binding;
    this.#options = options;
    this.#kernels = kernels;
    this.#checksum = new BlockChecksum(kernels, binding);
    this.#blocks = new BlockWriter(
      buffers?.[0] ?? new Uint8Array(FIRST_BUFFER_BYTES),
      options.restartInterval,
    );
    if (buffers !== undefined) this.#spare = buffers[1];
  }

  /** Bytes of the file so far. */
  get fileBytes(): number {
    return this.#base + this.#blocks.length;
  }

  /** For the next writer, after `finish`. */
  get buffers(): ChunkBuffers {
    return [this.#spare, this.#blocks.bytes];
  }

  get isChunkFull(): boolean {
    return this.#blocks.length >= CHUNK_BYTES;
  }

  /** Adds an entry, which comes after all earlier ones. */
  add(source: TableEntry): void {
    const { key, keyStart, keyEnd, revision, kind } = source;
    const blocks = this.#blocks;
    if (!this.#blockOpen) {
      const previous = this.#entries === 0 ? undefined : blocks.lastKey;
      this.#index.begin(previous, key, keyStart, keyEnd, revision);
      blocks.begin();
      this.#blockOpen = true;
    }
    blocks.add(key, keyStart, keyEnd, revision, kind, source.value, source.valueStart, source.valueEnd);
    if (this.#smallestKey === undefined) this.#smallestKey = key.slice(keyStart, keyEnd);
    if (this.#options.bloomBitsPerKey > 0) this.#addHash(hashKey(key, keyStart, keyEnd));
    this.#entries++;
    if (kind === KIND_DELETE) this.#tombstones++;
    this.#rawBytes += keyEnd - keyStart + source.valueEnd - source.valueStart;
    if (revision < this.#revisionMin) this.#revisionMin = revision;
    if (revision > this.#revisionMax) this.#revisionMax = revision;
    if (blocks.blockBytes >= this.#options.blockBytes) this.#endBlock();
  }

  /** Ends the open block and starts to write the collected bytes. Waits for the previous write only. */
  async drain(): Promise<void> {
    await this.#inFlight;
    this.#handOver(this.#spare.length > 0 ? this.#spare : new Uint8Array(CHUNK_BYTES * 2));
  }

  /** @param next the buffer to fill in the meantime */
  #handOver(next: Uint8Array): void {
    const blocks = this.#blocks;
    if (this.#blockOpen) this.#endBlock();
    const full = blocks.bytes;
    const length = blocks.length;
    blocks.bytes = next;
    blocks.length = 0;
    this.#spare = full;
    const offset = this.#base;
    this.#base += length;
    const sync = this.#base - this.#syncedTo >= SYNC_BYTES;
    if (sync) this.#syncedTo = this.#base;
    this.#inFlight = this.#write(full.subarray(0, length), offset, sync);
    // The next drain or `finish` awaits it. This handler only prevents an unhandled rejection.
    this.#inFlight.catch(() => undefined);
  }

  /** Writes the rest and makes the file durable. The table must have an entry. */
  async finish(): Promise<TableInfo> {
    assert(this.#entries > 0 && this.#smallestKey !== undefined, 'a table has an entry');
    if (this.#blockOpen) this.#endBlock();
    const filter = this.#section(await this.#buildFilter());
    const index = this.#section(await this.#index.finish(() => this.#breathe()));
    const info = {
      binding: this.#binding,
      entries: this.#entries,
      tombstones: this.#tombstones,
      rawBytes: this.#rawBytes,
      revisionMin: this.#revisionMin,
      revisionMax: this.#revisionMax,
      smallestKey: this.#smallestKey,
      largestKey: copyBytes(this.#blocks.lastKey),
    };
    const properties = this.#section(encodeProperties(info));
    const footer = encodeFooter(
      { binding: this.#binding, filter, index, properties },
      this.#kernels,
      this.fileBytes,
    );
    this.#raw(footer);
    await this.#inFlight;
    // No more data will follow, so a small table needs only one buffer.
    this.#handOver(this.#spare);
    await this.#inFlight;
    await this.#file.sync();
    assert(this.#file.size === this.#base && footer.length === FOOTER_BYTES, 'the footer ends the file');
    const superseded = this.#hashCount === 0 ? 0 : this.#entries - this.#hashCount;
    return { ...info, fileBytes: this.#base, ...(superseded > 0 ? { superseded } : {}) };
  }

  async #buildFilter(): Promise<Uint8Array> {
    const { bloomBitsPerKey } = this.#options;
    if (bloomBitsPerKey === 0) return new Uint8Array(0);
    const filter = newBloom(this.#hashCount, bloomBitsPerKey);
    for (let start = 0; start < this.#hashCount; start += BREATHE_KEYS) {
      if (start > 0) await this.#breathe();
      addToBloom(filter, this.#hashes, start, Math.min(start + BREATHE_KEYS, this.#hashCount), this.#kernels);
    }
    return filter;
  }

  /** Yields to the event loop. A core has no timer, but any asynchronous disk operation does this. */
  async #breathe(): Promise<void> {
    await this.#file.read(this.#byte, 0);
  }

  /** Written and synced separately: a `write` with `sync` can use a path that is reserved for the log (ADR 0014). */
  async #write(bytes: Uint8Array, offset: number, sync: boolean): Promise<void> {
    await this.#file.write([bytes], offset, false);
    if (sync) await this.#file.sync();
  }

  #endBlock(): void {
    const blocks = this.#blocks;
    const { start } = blocks.finish();
    this.#blockOpen = false;
    const stored = this.#compress(start);
    this.#trailer(start, stored);
    this.#index.end(blocks.length - start - TRAILER_BYTES);
    this.#options.onBlock?.(blocks.lastKey, blocks.length - start);
  }

  /** Compresses the last block if that saves enough. Returns the compression id. */
  #compress(start: number): number {
    const { codec } = this.#options;
    if (codec === undefined) return COMPRESSION_IDS.none;
    const blocks = this.#blocks;
    const length = blocks.length - start;
    const bytesMax = length - Math.floor(length / COMPRESSION_GAIN_MIN) - 4;
    const packed = codec.compress(blocks.bytes.subarray(start, blocks.length), bytesMax);
    if (packed === undefined || packed.length > bytesMax) return COMPRESSION_IDS.none;
    // u32 original length | compressed bytes
    storeU32(blocks.bytes, start, length);
    blocks.bytes.set(packed, start + 4);
    blocks.length = start + 4 + packed.length;
    return COMPRESSION_IDS[codec.name];
  }

  #trailer(start: number, compression: number): void {
    const blocks = this.#blocks;
    blocks.reserve(TRAILER_BYTES);
    blocks.bytes[blocks.length] = compression;
    const covered = blocks.length + 1;
    storeU32(blocks.bytes, covered, this.#checksum.of(blocks.bytes, start, covered, this.#base + start));
    blocks.length += TRAILER_BYTES;
  }

  #section(bytes: Uint8Array): Section {
    const start = this.#blocks.length;
    this.#raw(bytes);
    this.#trailer(start, COMPRESSION_IDS.none);
    return { offset: this.#base + start, length: bytes.length };
  }

  #raw(bytes: Uint8Array): void {
    const blocks = this.#blocks;
    blocks.reserve(bytes.length);
    blocks.bytes.set(bytes, blocks.length);
    blocks.length += bytes.length;
  }

  /** Versions of one key are consecutive and have the same hash. */
  #addHash(hash: number): void {
    if (this.#hashCount > 0 && this.#hashes[this.#hashCount - 1] === hash) return;
    if (this.#hashCount === this.#hashes.length) {
      const grown = new Uint32Array(this.#hashes.length * 2);
      grown.set(this.#hashes);
      this.#hashes = grown;
    }
    this.#hashes[this.#hashCount++] = hash;
  }
}
