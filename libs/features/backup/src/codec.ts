import type { Kernels } from '@holdfast/io';

/** The byte operations of backups that depend on the platform. */
export interface BackupCodec {
  /** Name of the compression in the manifest. A backup is read with the same one. */
  readonly compression: 'zstd' | 'none';
  /** Can process several blocks at a time. */
  compress(bytes: Uint8Array): Promise<Uint8Array>;
  /** @param length of the result, in bytes; a result of another length is an error, so memory is bounded */
  decompress(bytes: Uint8Array, length: number): Promise<Uint8Array>;
  readonly crc32: Kernels['crc32'];
  /** A SHA-256 hash. */
  hash(): RunningHash;
}

export interface RunningHash {
  update(bytes: Uint8Array): void;
  /** The hash in hexadecimal. Must be the last call. */
  digest(): string;
}

/** Authenticated encryption with a key of the operator: AES-256-GCM. */
export interface BackupCipher {
  /** @param place identifies the position of the block; {@link open} requires the same one */
  seal(bytes: Uint8Array, place: string): Uint8Array;
  /** Undefined when the block is damaged, from another place, or encrypted with another key. */
  open(sealed: Uint8Array, place: string): Uint8Array | undefined;
  /** A checksum that needs the key, in hexadecimal. Bytes at another place have another one. */
  sign(bytes: Uint8Array, place: string): string;
  /** The operator's other keys, for backups from before a rotation. {@link open} tries them too; nothing is written with them. */
  readonly oldKeys?: readonly Pick<BackupCipher, 'sign'>[];
}
