import type { BackupCodec } from '@holdfast/backup';
import { concatBytes, pureKernels } from '@holdfast/io';

/** The codec of simulated backups. Compression would complete outside the simulator's scheduler. */
export const uncompressedCodec: BackupCodec = {
  compression: 'none',
  compress: (bytes) => Promise.resolve(bytes),
  decompress: (bytes) => Promise.resolve(bytes),
  crc32: (...args) => pureKernels.crc32(...args),
  hash() {
    const chunks: Uint8Array[] = [];
    return {
      update: (bytes) => void chunks.push(bytes.slice()),
      digest: () =>
        Array.from(pureKernels.sha256(concatBytes(chunks)), (byte) =>
          byte.toString(16).padStart(2, '0'),
        ).join(''),
    };
  },
};
