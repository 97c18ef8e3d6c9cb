import { concatBytes, loadU32, storeU32, utf8 } from '@holdfast/io';
import type { BackupCipher, BackupCodec, RunningHash } from '../codec.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';

/**
 * A part: stored rows in blocks, see `docs/formats/backup.md`. All integers little-endian.
 *
 * ```
 * head    "HFBP" | u8 version 1 | u8 0 | u16 0                                                   8 bytes
 * block   u32 bytes | u32 bytes of the rows | u32 rows | u32 CRC-32 of these 12 bytes and the content | content
 * ```
 *
 * Content: stored rows, compressed, and then encrypted if the backup is encrypted.
 */
const HEAD = concatBytes([utf8('HFBP'), Uint8Array.of(1, 0, 0, 0)]);
const BLOCK_HEAD_BYTES = 16;
const CHECKED_BYTES = 12;
/** Greater than any block, so a damaged length is detected before memory is allocated. */
const BLOCK_BYTES_MAX = 16 * 1024 * 1024;

export interface PartCodec {
  readonly codec: BackupCodec;
  readonly cipher?: BackupCipher | undefined;
}

/** A group of stored rows. */
export interface RowBlock {
  readonly rows: Uint8Array;
  readonly count: number;
}

export function partHead(): Uint8Array {
  return HEAD;
}

/** @param name of the part; an encrypted block can be opened only there, and only at its position */
export async function encodeBlock(
  { codec, cipher }: PartCodec,
  name: string,
  index: number,
  { rows, count }: RowBlock,
): Promise<Uint8Array> {
  const compressed = await codec.compress(rows);
  const content = cipher === undefined ? compressed : cipher.seal(compressed, partPlace(name, index));
  const block = new Uint8Array(BLOCK_HEAD_BYTES + content.length);
  storeU32(block, 0, content.length);
  storeU32(block, 4, rows.length);
  storeU32(block, 8, count);
  block.set(content, BLOCK_HEAD_BYTES);
  const { crc32 } = codec;
  const crc = crc32(block, BLOCK_HEAD_BYTES, block.length, crc32(block, 0, CHECKED_BYTES, 0));
  storeU32(block, CHECKED_BYTES, crc);
  return block;
}

/**
 * Yields the blocks of a part after checking each of them. `hash` receives all bytes of the part.
 *
 * @throws DamagedObjectError
 */
export async function* readBlocks(
  parts: PartCodec,
  name: string,
  content: AsyncIterable<Uint8Array>,
  hash?: RunningHash,
): AsyncGenerator<{ readonly rows: Promise<Uint8Array>; readonly count: number }> {
  const bytes = new Gathered(content, hash);
  const head = await bytes.take(HEAD.length);
  if (head === undefined || head.some((byte, i) => byte !== HEAD[i])) {
    throw new DamagedObjectError(name, 'it does not begin as a part of a backup');
  }
  for (let index = 0; ; index++) {
    const start = bytes.position;
    const blockHead = await bytes.take(BLOCK_HEAD_BYTES);
    if (blockHead === undefined) {
      if (bytes.isWhole) return;
      throw new DamagedObjectError(name, `it ends inside the block at ${start}`);
    }
    const [length, rowBytes] = [loadU32(blockHead, 0), loadU32(blockHead, 4)];
    if (length > BLOCK_BYTES_MAX || rowBytes > BLOCK_BYTES_MAX) {
      throw new DamagedObjectError(name, `the block at ${start} is damaged`);
    }
    const stored = await bytes.take(length);
    if (stored === undefined) throw new DamagedObjectError(name, `it ends inside the block at ${start}`);
    const { crc32 } = parts.codec;
    const crc = crc32(stored, 0, stored.length, crc32(blockHead, 0, CHECKED_BYTES, 0));
    if (crc !== loadU32(blockHead, CHECKED_BYTES)) {
      throw new DamagedObjectError(name, `the block at ${start} is damaged`);
    }
    yield { rows: openBlock(parts, name, index, stored, rowBytes), count: loadU32(blockHead, 8) };
  }
}

async function openBlock(
  { codec, cipher }: PartCodec,
  name: string,
  index: number,
  stored: Uint8Array,
  rowBytes: number,
): Promise<Uint8Array> {
  const compressed = cipher === undefined ? stored : cipher.open(stored, partPlace(name, index));
  if (compressed === undefined) {
    throw new DamagedObjectError(name, `block ${index} does not open with this key`);
  }
  try {
    return await codec.decompress(compressed, rowBytes);
  } catch (error) {
    throw new DamagedObjectError(name, `block ${index} cannot be decompressed`, { cause: error });
  }
}

function partPlace(name: string, index: number): string {
  return `${name}#${index}`;
}

/** Combines and splits chunks to the requested sizes. */
class Gathered {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #hash: RunningHash | undefined;
  #rest: Uint8Array = new Uint8Array(0);
  position = 0;

  constructor(content: AsyncIterable<Uint8Array>, hash: RunningHash | undefined) {
    this.#chunks = content[Symbol.asyncIterator]();
    this.#hash = hash;
  }

  /** Whether all bytes were used. */
  get isWhole(): boolean {
    return this.#rest.length === 0;
  }

  /** Undefined when fewer bytes are left; they stay available. */
  async take(count: number): Promise<Uint8Array | undefined> {
    const pieces = [this.#rest];
    let length = this.#rest.length;
    while (length < count) {
      const next = await this.#chunks.next();
      if (next.done === true) {
        this.#rest = concatBytes(pieces);
        return undefined;
      }
      this.#hash?.update(next.value);
      pieces.push(next.value);
      length += next.value.length;
    }
    const bytes = pieces.length === 1 ? pieces[0] : concatBytes(pieces);
    this.#rest = bytes.subarray(count);
    this.position += count;
    return bytes.subarray(0, count);
  }
}
