import { concatBytes, loadU32, storeU32 } from '@holdfast/io';
import { REVISION_MAX } from '../limits.ts';
import { REVISION_BYTES, appendRevision, readRevision } from './block-writer.ts';
import { TRAILER_BYTES } from './table-format.ts';
import { ByteWriter, VarintReader } from './varint.ts';
import { Part, PARTS } from './table-part.ts';

/** Collects the blocks of one part of a table for {@link encodeIndex}. */
export class PartIndexWriter {
  /** All in one buffer: an array for each block would outlive the young generation, and fill the old one with garbage. */
  readonly #separators = new ByteWriter();
  readonly #separatorEnds: number[] = [];
  readonly #revisions: number[] = [];
  readonly #lengths: number[] = [];
  readonly #offsets: number[] = [];
  readonly #supersededAt: number[] = [];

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
      this.#add(first.subarray(firstStart, firstEnd), REVISION_MAX);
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

  /** Ends the last block. @param supersededAt see {@link TableIndex.skipHistory}; only for blocks of history */
  end(blockBytes: number, supersededAt: number | undefined): void {
    this.#lengths.push(blockBytes);
    if (supersededAt !== undefined) this.#supersededAt.push(supersededAt);
  }

  /** Gives the blocks that have ended since the last call consecutive positions in the file, from `offset` on, and returns their lengths. */
  place(offset: number): readonly number[] {
    const lengths = this.#lengths.slice(this.#offsets.length);
    let at = offset;
    for (const length of lengths) {
      this.#offsets.push(at);
      at += length + TRAILER_BYTES;
    }
    return lengths;
  }

  /** The first and the last separator, if there is a block. */
  get bounds(): readonly Uint8Array[] {
    if (this.blocks === 0) return [];
    const separators = this.#separators.finish();
    return [separators.subarray(0, this.#separatorEnds[0]), separators.subarray(this.#separatorEnds.at(-2))];
  }

  /** Appends the entries of the index, without the first `prefixLength` bytes of each separator. */
  async writeTo(writer: ByteWriter, prefixLength: number, breathe: () => Promise<void>): Promise<void> {
    const separators = this.#separators.finish();
    const ends = this.#separatorEnds;
    const offset = new Uint8Array(OFFSET_BYTES);
    for (let i = 0; i < ends.length; i++) {
      writer.string(separators.subarray((ends[i - 1] ?? 0) + prefixLength, ends[i]));
      storeU32(offset, 0, this.#offsets[i]!);
      writer.raw(appendRevision(this.#revisions[i]!)).raw(offset).varint(this.#lengths[i]!);
      if (i < this.#supersededAt.length) writer.raw(appendRevision(this.#supersededAt[i]!));
      if (i % BREATHE_BLOCKS === BREATHE_BLOCKS - 1) await breathe();
    }
  }

  #add(separator: Uint8Array, revision: number): void {
    this.#separatorEnds.push(this.#separators.raw(separator).length);
    this.#revisions.push(revision);
  }
}

/**
 * Encodes the positions of the data blocks of a table, part by part. Each block has a *separator*: a short key that is greater than
 * every key of the previous block of its part, and at most the first key of its own.
 *
 * ```
 * varint blocks of each part | varint prefix length | prefix          what all separators share
 * block*  varint suffix length | suffix | revision, 7 bytes LE | u32 offset | varint block length (without trailer)
 *         | for history: the revision from which all its versions are superseded, 7 bytes LE
 * ```
 *
 * The first revision is {@link REVISION_MAX}, unless the block starts in the middle of the versions of one key; then it is that of
 * the first entry. Awaits `breathe` regularly, because the index of a large table takes milliseconds.
 */
export async function encodeIndex(
  parts: readonly PartIndexWriter[],
  breathe: () => Promise<void>,
): Promise<Uint8Array> {
  // Separators are sorted, so a common prefix of the first and the last one is common to all between them.
  const prefix = parts.flatMap(({ bounds }) => bounds).reduce(commonPrefix);
  const writer = new ByteWriter();
  for (const { blocks } of parts) writer.varint(blocks);
  writer.string(prefix);
  for (const part of parts) await part.writeTo(writer, prefix.length, breathe);
  return writer.finish();
}

function commonPrefix(first: Uint8Array, last: Uint8Array): Uint8Array {
  let shared = 0;
  while (shared < first.length && shared < last.length && first[shared] === last[shared]) shared++;
  return first.subarray(0, shared);
}

/** Number of blocks that are encoded in about a millisecond. */
const BREATHE_BLOCKS = 2_048;
const OFFSET_BYTES = 4;

/** A decoded index: the index bytes, and 24 to 32 bytes per block. Blocks are numbered part by part. */
export class TableIndex {
  readonly blocks: number;
  readonly #bytes: Uint8Array;
  readonly #prefix: Uint8Array;
  /** Six bytes of each separator after the prefix, as a number. They decide most comparisons. */
  readonly #heads: Float64Array;
  readonly #suffixStart: Uint32Array;
  readonly #suffixEnd: Uint32Array;
  readonly #offsets: Uint32Array;
  readonly #lengths: Uint32Array;
  /** The first block of each part, and the number of all blocks. */
  readonly #starts: readonly number[];
  /** For each block of history. */
  readonly #supersededAt: Float64Array;

  private constructor(bytes: Uint8Array, prefix: Uint8Array, starts: readonly number[]) {
    const blocks = starts.at(-1)!;
    this.#starts = starts;
    this.#bytes = bytes;
    this.#prefix = prefix;
    this.blocks = blocks;
    this.#heads = new Float64Array(blocks);
    this.#suffixStart = new Uint32Array(blocks);
    this.#suffixEnd = new Uint32Array(blocks);
    this.#offsets = new Uint32Array(blocks);
    this.#lengths = new Uint32Array(blocks);
    this.#supersededAt = new Float64Array(blocks - starts[Part.history]!);
  }

  /** Undefined when the bytes are not an index of blocks with `dataBytes` bytes in total. Keeps a view of `bytes`. */
  static decode(bytes: Uint8Array, dataBytes: number): TableIndex | undefined {
    const reader = new VarintReader(bytes);
    const starts = [0];
    for (const part of PARTS) {
      const count = reader.next();
      if (count < 0) return undefined;
      starts.push(starts[part]! + count);
    }
    const blocks = starts.at(-1)!;
    // Each block has at least 9 bytes here, so a wrong count is rejected before memory is allocated for it.
    if (blocks < 1 || blocks * 9 > bytes.length) return undefined;
    const prefix = reader.take(reader.next());
    if (prefix === undefined) return undefined;
    const index = new TableIndex(bytes, prefix, starts);
    let totalBytes = 0;
    for (let i = 0; i < blocks; i++) {
      const suffixBytes = reader.next();
      if (!reader.skip(suffixBytes) || !reader.skip(REVISION_BYTES)) return undefined;
      const end = reader.offset - REVISION_BYTES;
      index.#suffixStart[i] = end - suffixBytes;
      index.#suffixEnd[i] = end;
      index.#heads[i] = readHead(bytes, end - suffixBytes, end);
      if (!reader.skip(OFFSET_BYTES)) return undefined;
      const offset = loadU32(bytes, reader.offset - OFFSET_BYTES);
      const length = reader.next();
      if (length < 0 || offset + length + TRAILER_BYTES > dataBytes) return undefined;
      index.#offsets[i] = offset;
      index.#lengths[i] = length;
      totalBytes += length + TRAILER_BYTES;
      if (i < starts[Part.history]!) continue;
      if (!reader.skip(REVISION_BYTES)) return undefined;
      index.#supersededAt[i - starts[Part.history]!] = readRevision(bytes, reader.offset - REVISION_BYTES);
    }
    return totalBytes === dataBytes && reader.offset === bytes.length ? index : undefined;
  }

  /** Bytes of memory, including the index bytes. */
  get bytes(): number {
    return this.#bytes.length + 24 * this.blocks + this.#supersededAt.byteLength;
  }

  blockOffset(block: number): number {
    return this.#offsets[block]!;
  }

  /** Without the trailer. */
  blockLength(block: number): number {
    return this.#lengths[block]!;
  }

  /** The offset after the trailer. */
  blockEnd(block: number): number {
    return this.#offsets[block]! + this.#lengths[block]! + TRAILER_BYTES;
  }

  /** The blocks of a part are `[partStart, partEnd)`. */
  partStart(part: Part): number {
    return this.#starts[part]!;
  }

  partEnd(part: Part): number {
    return this.#starts[part + 1]!;
  }

  /**
   * The first block of history from `block` on, in the direction of `step`, with a version that is not yet superseded at `revision`.
   * The result is outside of the part if there is none.
   */
  skipHistory(block: number, step: 1 | -1, revision: number): number {
    const start = this.partStart(Part.history);
    const supersededAt = this.#supersededAt;
    let i = block - start;
    while (i >= 0 && i < supersededAt.length && supersededAt[i]! <= revision) i += step;
    return start + i;
  }

  /** The block with the first entry of a part at or after (key, revision), unless that entry starts the next block. The part is not empty. */
  find(part: Part, key: Uint8Array, revision: number): number {
    const side = this.#againstPrefix(key);
    if (side !== 0) return side < 0 ? this.partStart(part) : this.partEnd(part) - 1;
    const skip = this.#prefix.length;
    const heads = this.#heads;
    const head = readHead(key, skip, key.length);
    let low = this.partStart(part) + 1;
    let high = this.partEnd(part);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = heads[middle]!;
      if (other < head || (other === head && this.#isAtOrBefore(middle, key, skip, revision)))
        low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** A key that is at most the first of this block, and greater than all keys of the previous one in its part. */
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
