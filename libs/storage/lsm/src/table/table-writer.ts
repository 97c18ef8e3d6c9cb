import { assert, copyBytes, type Kernels, storeU32 } from '@holdfast/io';

import { BlockChecksum } from './block-checksum.ts';
import { BlockWriter } from './block-writer.ts';
import { addToBloom, hashKey, newBloom } from './bloom.ts';
import { type BlockCodec, COMPRESSION_IDS } from './codec.ts';
import type { TableTarget } from './memory-file.ts';
import { encodeFooter, encodeProperties, FOOTER_BYTES, type Section, TRAILER_BYTES } from './table-format.ts';
import { encodeIndex, PartIndexWriter } from './table-index.ts';
import type { TableInfo } from './table-info.ts';
import type { TableEntry } from '../read/source.ts';
import { choosePart, Part, PARTS } from './table-part.ts';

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

/** One part of a table that is being written. Its blocks get their positions and checksums when a chunk of them is complete. */
interface PartWriter {
  readonly blocks: BlockWriter;
  readonly index: PartIndexWriter;
  entries: number;
  isBlockOpen: boolean;
  /** For history: the greatest revision that supersedes a version of the open block. */
  supersededAt: number | undefined;
}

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
  /** By {@link Part}. */
  readonly #parts: readonly PartWriter[];
  /** The buffer of the values, which also takes the end of the file. */
  readonly #blocks: BlockWriter;
  /** The part and the revision of the last entry. */
  #last: PartWriter;
  #lastRevision = 0;
  /** File offset of the next chunk. */
  #base = 0;
  /** The file has been synced up to this offset. */
  #syncedTo = 0;
  #spare: Uint8Array = new Uint8Array(0);
  #inFlight: Promise<void> | undefined;
  #hashes = new Uint32Array(256);
  #hashCount = 0;
  #entries = 0;

  #rawBytes = 0;
  #revisionMin = Number.MAX_SAFE_INTEGER;
  #revisionMax = 0;
  #smallestKey: Uint8Array | undefined;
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
    this.#parts = PARTS.map((part) => ({
      blocks:
        part === Part.values ? this.#blocks : new BlockWriter(new Uint8Array(0), options.restartInterval),
      index: new PartIndexWriter(),
      entries: 0,
      isBlockOpen: false,
      supersededAt: undefined,
    }));
    this.#last = this.#parts[Part.values]!;
    if (buffers !== undefined) this.#spare = buffers[1];
  }

  /** Bytes of the file so far. */
  get fileBytes(): number {
    let bytes = this.#base;
    for (const { blocks } of this.#parts) bytes += blocks.length;
    return bytes;
  }

  /** For the next writer, after `finish`. */
  get buffers(): ChunkBuffers {
    return [this.#spare, this.#blocks.bytes];
  }

  get isChunkFull(): boolean {
    return this.#last.blocks.length >= CHUNK_BYTES;
  }

  /** Adds an entry, which comes after all earlier ones. */
  add(source: TableEntry): void {
    const { key, keyStart, keyEnd, revision, kind } = source;
    const isSuperseded = this.#last.blocks.isLastKey(key, keyStart, keyEnd);
    const part = this.#parts[choosePart(kind, isSuperseded)]!;
    const { blocks } = part;
    if (!part.isBlockOpen) {
      part.index.begin(part.entries === 0 ? undefined : blocks.lastKey, key, keyStart, keyEnd, revision);
      blocks.begin();
      part.isBlockOpen = true;
    }
    blocks.add(key, keyStart, keyEnd, revision, kind, source.value, source.valueStart, source.valueEnd);
    if (this.#smallestKey === undefined) this.#smallestKey = key.slice(keyStart, keyEnd);
    if (isSuperseded) part.supersededAt = Math.max(part.supersededAt ?? 0, this.#lastRevision);
    else if (this.#options.bloomBitsPerKey > 0) this.#addHash(hashKey(key, keyStart, keyEnd));
    this.#entries++;
    part.entries++;
    this.#last = part;
    this.#lastRevision = revision;
    this.#rawBytes += keyEnd - keyStart + source.valueEnd - source.valueStart;
    if (revision < this.#revisionMin) this.#revisionMin = revision;
    if (revision > this.#revisionMax) this.#revisionMax = revision;
    if (blocks.blockBytes >= this.#options.blockBytes) this.#endBlock(part);
  }

  /** Starts to write the collected blocks of the part with the last entry. Waits for the previous write only. */
  async drain(): Promise<void> {
    await this.#inFlight;
    this.#seal(this.#last, this.#base);
    this.#handOver(this.#last.blocks, this.#spare.length > 0 ? this.#spare : new Uint8Array(CHUNK_BYTES * 2));
  }

  /** @param next the buffer to fill in the meantime */
  #handOver(blocks: BlockWriter, next: Uint8Array): void {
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
    const [values, tombstones, history] = this.#parts;
    this.#seal(values, this.#base);
    for (const part of [tombstones, history]) {
      this.#seal(part, this.#base + this.#blocks.length);
      this.#raw(part.blocks.bytes.subarray(0, part.blocks.length));
      part.blocks.length = 0;
    }
    const filter = this.#section(await this.#buildFilter());
    const indexes = this.#parts.map((part) => part.index);
    const index = this.#section(await encodeIndex(indexes, () => this.#breathe()));
    const info = {
      binding: this.#binding,
      entries: this.#entries,
      tombstones: tombstones.entries,
      ...(history.entries > 0 && { superseded: history.entries }),
      rawBytes: this.#rawBytes,
      revisionMin: this.#revisionMin,
      revisionMax: this.#revisionMax,
      smallestKey: this.#smallestKey,
      largestKey: copyBytes(this.#last.blocks.lastKey),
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
    this.#handOver(this.#blocks, this.#spare);
    await this.#inFlight;
    await this.#file.sync();
    assert(this.#file.size === this.#base && footer.length === FOOTER_BYTES, 'the footer ends the file');
    return { ...info, fileBytes: this.#base };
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

  #endBlock(part: PartWriter): void {
    const { blocks } = part;
    const { start } = blocks.finish();
    addTrailer(blocks, this.#compress(blocks, start));
    part.index.end(blocks.length - start - TRAILER_BYTES, part.supersededAt);
    part.isBlockOpen = false;
    part.supersededAt = undefined;
    this.#options.onBlock?.(blocks.lastKey, blocks.length - start);
  }

  /** Completes the collected blocks of a part, which will be written at `offset`. */
  #seal(part: PartWriter, offset: number): void {
    if (part.isBlockOpen) this.#endBlock(part);
    let start = 0;
    for (const length of part.index.place(offset)) {
      this.#storeChecksum(part.blocks, start, length, offset + start);
      start += length + TRAILER_BYTES;
    }
  }

  /** Compresses the last block if that saves enough. Returns the compression id. */
  #compress(blocks: BlockWriter, start: number): number {
    const { codec } = this.#options;
    if (codec === undefined) return COMPRESSION_IDS.none;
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

  #storeChecksum({ bytes }: BlockWriter, start: number, length: number, offset: number): void {
    const covered = start + length + 1;
    storeU32(bytes, covered, this.#checksum.of(bytes, start, covered, offset));
  }

  #section(bytes: Uint8Array): Section {
    const start = this.#blocks.length;
    this.#raw(bytes);
    addTrailer(this.#blocks, COMPRESSION_IDS.none);
    this.#storeChecksum(this.#blocks, start, bytes.length, this.#base + start);
    return { offset: this.#base + start, length: bytes.length };
  }

  #raw(bytes: Uint8Array): void {
    const blocks = this.#blocks;
    blocks.reserve(bytes.length);
    blocks.bytes.set(bytes, blocks.length);
    blocks.length += bytes.length;
  }

  #addHash(hash: number): void {
    if (this.#hashCount === this.#hashes.length) {
      const grown = new Uint32Array(this.#hashes.length * 2);
      grown.set(this.#hashes);
      this.#hashes = grown;
    }
    this.#hashes[this.#hashCount++] = hash;
  }
}

/** Appends a trailer without its checksum. */
function addTrailer(blocks: BlockWriter, compression: number): void {
  blocks.reserve(TRAILER_BYTES);
  blocks.bytes[blocks.length] = compression;
  blocks.length += TRAILER_BYTES;
}
