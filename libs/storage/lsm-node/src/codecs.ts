import { Buffer } from 'node:buffer';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { BlockCodec, Compression } from '@holdfast/lsm';
import { compressSync, uncompressSync } from 'lz4-napi';

/** lz4-napi puts a u32 (LE) with the original length in front. The table stores that length itself. */
const LZ4_HEAD_BYTES = 4;

let scratch = Buffer.alloc(64 * 1024);

/** LZ4 block format, without a frame. Compresses 4 KiB in about 8 us and decompresses it in 3 us. */
export const lz4Codec: BlockCodec = {
  name: 'lz4',

  compress(input, bytesMax) {
    const packed = compressSync(toBuffer(input)).subarray(LZ4_HEAD_BYTES);
    return packed.length < bytesMax ? packed : undefined;
  },

  decompress(input, output) {
    const length = LZ4_HEAD_BYTES + input.length;
    if (scratch.length < length) scratch = Buffer.alloc(length * 2);
    // The expected length, not one that the input contains: damaged input must not allocate memory.
    scratch.writeUInt32LE(output.length, 0);
    scratch.set(input, LZ4_HEAD_BYTES);
    return filled(output, () => uncompressSync(scratch.subarray(0, length)));
  },
};

/** On blocks of a few KiB, higher levels cost more and save one or two per cent. */
const ZSTD_LEVEL = 1;
const ZSTD_CHUNK_BYTES_MIN = 64;

/** Zstandard frames. Compresses 4 KiB in about 25 us and decompresses it in 13 us: for levels that are seldom read. */
export const zstdCodec: BlockCodec = {
  name: 'zstd',

  compress(input, bytesMax) {
    const packed = zstdCompressSync(input, {
      chunkSize: Math.max(ZSTD_CHUNK_BYTES_MIN, input.length),
      params: { [constants.ZSTD_c_compressionLevel]: ZSTD_LEVEL },
    });
    return packed.length < bytesMax ? packed : undefined;
  },

  decompress(input, output) {
    const chunkSize = Math.max(ZSTD_CHUNK_BYTES_MIN, output.length);
    return filled(output, () => zstdDecompressSync(input, { chunkSize, maxOutputLength: output.length }));
  },
};

/** All codecs on Node.js. Pass them to every tree, so that it can read all its tables after a change of settings. */
export const nodeCodecs: readonly BlockCodec[] = [lz4Codec, zstdCodec];

/**
 * Compression by level for data larger than memory. Levels 0 and 1 have the newest data: a tenth of the bytes, which
 * are rewritten and read most often, straight from the mapped file when they are not compressed. The levels in the
 * middle use LZ4, which is cheap; the deepest one, with nine of ten bytes, uses zstd.
 */
export const COMPRESSION_BY_LEVEL: readonly Compression[] = [
  'none',
  'none',
  'lz4',
  'lz4',
  'lz4',
  'lz4',
  'zstd',
];

/** Decompresses into `output`. False when the codec throws or the result has another length. */
function filled(output: Uint8Array, decompress: () => Uint8Array): boolean {
  let bytes: Uint8Array;
  try {
    bytes = decompress();
  } catch {
    return false;
  }
  if (bytes.length !== output.length) return false;
  output.set(bytes);
  return true;
}

function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
