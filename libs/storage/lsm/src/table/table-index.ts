import { concatBytes } from '@holdfast/io';
import { REVISION_MAX } from '../limits.ts';
import { REVISION_BYTES, appendRevision, readRevision } from './block-writer.ts';
import { TRAILER_BYTES } from './table-format.ts';
import { ByteWriter, VarintReader } from './varint.ts';

/**
 * The positions of the data blocks of a table. Blocks are consecutive from offset 0. Each has a *separator*: a short
 * key that is greater than every key of the previous block and at most the first key of its own.
 *
 * ```
 * varint blocks | varint prefix length | prefix          what all separators but the first share
 * block*  varint suffix length | suffix | revision, 7 bytes LE | varint block length (without trailer)
 * ```
 *
 * The first separator is empty. The revision is {@link REVISION_MAX}, unless the block starts in the middle of the
 * versions of one key; then it is that of the first entry.
 */
export class TableIndexWriter {
  /** All in one buffer: an array for each block would outlive the young generation, and fill the old one with garbage. */
  readonly #separators = new ByteWriter();
  readonly #separatorEnds: number[] = [];
  readonly #revisions: number[] = [];
  readonly #lengths: number[] = [];

  get blocks(): number {
    return this.#separatorEnds.length;
  }

  /** @param previousLast the last key of the previous block; undefined for the first block. */
  begin(
    previousLast: Uint8Array | undefined,
    first: Uint8Array,
    firstStart: number,
    firstEnd: number,
    firstRevision: number,
  ): void {
    if (previousLast === undefined) {
      this.#add(new Uint8Array(0), REVISION_MAX);
      return;
    }
    let shared = 0;
    const length = firstEnd - firstStart;
    while (
      shared < previousLast.length &&
      shared < length &&
      previousLast[shared] === first[firstStart + shared]
    ) {
      shared++;
    }
    if (shared === length) this.#add(first.subarray(firstStart, firstEnd), firstRevision);
    else this.#add(first.subarray(firstStart, firstStart + shared + 1), REVISION_MAX);
  }

  /** Sets the length of the last block. */
  end(blockBytes: number): void {
    this.#lengths.push(blockBytes);
  }

  /** Awaits `breathe` regularly, because the index of a large table takes milliseconds. */
  async finish(breathe: () => Promise<void>): Promise<Uint8Array> {
    const separators = this.#separators.finish();
    const ends = this.#separatorEnds;
    const count = ends.length;
    // Separators are sorted, so a common prefix of the second and the last one is common to all between them.
    const prefix =
      count < 2
        ? new Uint8Array(0)
        : commonPrefix(separators.subarray(ends[0], ends[1]), separators.subarray(ends[count - 2]));
    const writer = new ByteWriter().varint(count).string(prefix);
    for (let i = 0; i < count; i++) {
      writer.string(separators.subarray(i === 0 ? 0 : ends[i - 1]! + prefix.length, ends[i]));
      writer.raw(appendRevision(this.#revisions[i]!)).varint(this.#lengths[i]!);
      if (i % BREATHE_BLOCKS === BREATHE_BLOCKS - 1) await breathe();
    }
    return writer.finish();
  }

  #add(separator: Uint8Array, revision: number): void {
    this.#separatorEnds.push(this.#separators.raw(separator).length);
    this.#revisions.push(revision);
  }
}

function commonPrefix(first: Uint8Array, last: Uint8Array): Uint8Array {
  let shared = 0;
  while (shared < first.length && shared < last.length && first[shared] === last[shared]) shared++;
  return first.subarray(0, shared);
}

/** Number of blocks that are encoded in about a millisecond. */
const BREATHE_BLOCKS = 2_048;

/** A decoded index: the index bytes, and 24 bytes per block. */
export class TableIndex {
  readonly blocks: number;
  readonly #bytes: Uint8Array;
  readonly #prefix: Uint8Array;
  /** Six bytes of each separator after the prefix, as a number. They decide most comparisons. */
  readonly #heads: Float64Array;
  readonly #suffixStart: Uint32Array;
  readonly #suffixEnd: Uint32Array;
  /** `offsets[i]` is the offset of block i. The last element is the end. */
  readonly #offsets: Uint32Array;

  private constructor(bytes: Uint8Array, prefix: Uint8Array, blocks: number) {
    this.#bytes = bytes;
    this.#prefix = prefix;
    this.blocks = blocks;
    this.#heads = new Float64Array(blocks);
    this.#suffixStart = new Uint32Array(blocks);
    this.#suffixEnd = new Uint32Array(blocks);
    this.#offsets = new Uint32Array(blocks + 1);
  }

  /** Undefined when the bytes are not an index of blocks with `dataBytes` bytes in total. Keeps a view of `bytes`. */
  static decode(bytes: Uint8Array, dataBytes: number): TableIndex | undefined {
    const reader = new VarintReader(bytes);
    const blocks = reader.next();
    // Each block has at least 9 bytes here, so a wrong count is rejected before memory is allocated for it.
    if (blocks < 1 || blocks * 9 > bytes.length) return undefined;
    const prefix = reader.take(reader.next());
    if (prefix === undefined) return undefined;
    const index = new TableIndex(bytes, prefix, blocks);
    let offset = 0;
    for (let i = 0; i < blocks; i++) {
      const suffixBytes = reader.next();
      if (!reader.skip(suffixBytes) || !reader.skip(REVISION_BYTES)) return undefined;
      const end = reader.offset - REVISION_BYTES;
      index.#suffixStart[i] = end - suffixBytes;
      index.#suffixEnd[i] = end;
      index.#heads[i] = readHead(bytes, end - suffixBytes, end);
      index.#offsets[i] = offset;
      const length = reader.next();
      if (length < 0) return undefined;
      offset += length + TRAILER_BYTES;
      if (offset > dataBytes) return undefined;
    }
    index.#offsets[blocks] = offset;
    return offset === dataBytes && reader.offset === bytes.length ? index : undefined;
  }

  /** Bytes of memory, including the index bytes. */
  get bytes(): number {
    return this.#bytes.length + 24 * this.blocks;
  }

  blockOffset(block: number): number {
    return this.#offsets[block]!;
  }

  /** Without the trailer. */
  blockLength(block: number): number {
    return this.#offsets[block + 1]! - this.#offsets[block]! - TRAILER_BYTES;
  }

  /** The block with the first entry at or after (key, revision), unless that entry starts the next block. */
  find(key: Uint8Array, revision: number): number {
    const side = this.#againstPrefix(key);
    if (side !== 0) return side < 0 ? 0 : this.blocks - 1;
    const skip = this.#prefix.length;
    const heads = this.#heads;
    const head = readHead(key, skip, key.length);
    let low = 1;
    let high = this.blocks;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = heads[middle]!;
      if (other < head || (other === head && this.#isAtOrBefore(middle, key, skip, revision)))
        low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** A key that is at most the first of this block, and greater than all keys of the previous one. */
  separator(block: number): Uint8Array {
    const suffix = this.#bytes.subarray(this.#suffixStart[block], this.#suffixEnd[block]);
    return concatBytes([this.#prefix, suffix]);
  }

  /** Whether the block starts with a later version of this key. */
  startsWith(block: number, key: Uint8Array): boolean {
    const start = this.#suffixStart[block]!;
    const end = this.#suffixEnd[block]!;
    const skip = this.#prefix.length;
    if (skip + end - start !== key.length || this.#againstPrefix(key) !== 0) return false;
    for (let i = start; i < end; i++) if (this.#bytes[i] !== key[skip + i - start]) return false;
    return readRevision(this.#bytes, end) !== REVISION_MAX;
  }

  #againstPrefix(key: Uint8Array): number {
    const prefix = this.#prefix;
    for (let i = 0; i < prefix.length; i++) {
      if (i >= key.length) return -1;
      const difference = key[i]! - prefix[i]!;
      if (difference !== 0) return difference;
    }
    return 0;
  }

  #isAtOrBefore(block: number, key: Uint8Array, skip: number, revision: number): boolean {
    const bytes = this.#bytes;
    const start = this.#suffixStart[block]!;
    const mine = this.#suffixEnd[block]! - start;
    const theirs = key.length - skip;
    const length = mine < theirs ? mine : theirs;
    for (let i = 0; i < length; i++) {
      const difference = bytes[start + i]! - key[skip + i]!;
      if (difference !== 0) return difference < 0;
    }
    if (mine !== theirs) return mine < theirs;
    return readRevision(bytes, start + mine) >= revision;
  }
}

/** Six bytes from `start` as a big-endian number. Bytes after `end` count as zero. */
function readHead(bytes: Uint8Array, start: number, end: number): number {
  let high = 0;
  let low = 0;
  for (let i = start; i < start + 2; i++) high = high * 256 + (i < end ? bytes[i]! : 0);
  for (let i = start + 2; i < start + 6; i++) low = low * 256 + (i < end ? bytes[i]! : 0);
  return high * 2 ** 32 + low;
}
