import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto';
import { constants, zstdCompress, zstdDecompress } from 'node:zlib';
import { promisify } from 'node:util';
import type { DirectClient } from '@holdfast/client/direct';
import { concatBytes, fromHex, Prng, utf8 } from '@holdfast/io';
import { FileDisk, nodeKernels, SystemClock, systemRandomSeed } from '@holdfast/io-node';
import type { BackupCipher, BackupCodec } from '../codec.ts';
import { DirectoryStore } from '../objects/directory-store.ts';
import type { ObjectStore } from '../objects/object-store.ts';
import type { Repository } from '../repository/lock.ts';
import type { BackupWorld } from '../task.ts';
import { type S3Place, parseS3Place } from './s3-place.ts';

const compress = promisify(zstdCompress);
const decompress = promisify(zstdDecompress);
/** The default level of `zstd`. */
const COMPRESSION_LEVEL = 3;
const CHUNK_BYTES_MIN = 1024;
const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
/** Most keys for the encryption of backups. */
export const BACKUP_KEYS_MAX = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

const codec: BackupCodec = {
  compression: 'zstd',
  // Returns one buffer. By default, the output consists of many small ones.
  compress: (bytes) =>
    compress(bytes, {
      chunkSize: Math.max(CHUNK_BYTES_MIN, bytes.length),
      params: { [constants.ZSTD_c_compressionLevel]: COMPRESSION_LEVEL },
    }),
  async decompress(bytes, length) {
    const chunkSize = Math.max(CHUNK_BYTES_MIN, length);
    const content = await decompress(bytes, { chunkSize, maxOutputLength: Math.max(1, length) });
    if (content.length !== length)
      throw new RangeError(`a block of ${content.length} bytes instead of ${length}`);
    // Not a Buffer, whose `slice` does not copy.
    return new Uint8Array(content.buffer, content.byteOffset, length);
  },
  crc32: (bytes, start, end, seed) => nodeKernels.crc32(bytes, start, end, seed),
  hash() {
    const hash = createHash('sha256');
    return { update: (bytes) => void hash.update(bytes), digest: () => hash.digest('hex') };
  },
};

/** Format: nonce, ciphertext, tag. The nonce is random, so one key can encrypt at most 2^32 blocks. */
function createCipher(key: Uint8Array): BackupCipher {
  if (key.length !== KEY_BYTES)
    throw new RangeError(`the key has ${key.length} bytes instead of ${KEY_BYTES}`);
  // One key for one purpose.
  const signingKey = createHmac('sha256', key).update('manifests of backups').digest();
  return {
    seal(bytes, place) {
      const nonce = randomBytes(NONCE_BYTES);
      const cipher = createCipheriv(CIPHER, key, nonce).setAAD(utf8(place));
      const content = cipher.update(bytes);
      return concatBytes([nonce, content, cipher.final(), cipher.getAuthTag()]);
    },
    open(sealed, place) {
      if (sealed.length < NONCE_BYTES + TAG_BYTES) return undefined;
      const end = sealed.length - TAG_BYTES;
      const cipher = createDecipheriv(CIPHER, key, sealed.subarray(0, NONCE_BYTES))
        .setAAD(utf8(place))
        .setAuthTag(sealed.subarray(end));
      const content = cipher.update(sealed.subarray(NONCE_BYTES, end));
      try {
        cipher.final();
      } catch {
        return undefined;
      }
      return content;
    },
    sign: (bytes, place) => createHmac('sha256', signingKey).update(`${place}\n`).update(bytes).digest('hex'),
  };
}

/** Writes with the first key, and reads with all. */
function createCiphers(keys: readonly Uint8Array[]): BackupCipher | undefined {
  if (keys.length === 0) return undefined;
  const ciphers = keys.map(createCipher);
  const [active, ...oldKeys] = ciphers;
  // Blocks do not name their key, but consecutive ones have the same.
  let latest = active;
  return {
    ...active,
    oldKeys,
    open(sealed, place) {
      for (const cipher of new Set([latest, ...ciphers])) {
        const content = cipher.open(sealed, place);
        if (content === undefined) continue;
        latest = cipher;
        return content;
      }
      return undefined;
    },
  };
}

/**
 * Reads keys of 64 hexadecimal digits, separated by commas or white space.
 * @returns undefined unless the text has 1 to {@link BACKUP_KEYS_MAX} keys, and nothing else
 */
export function parseBackupKeys(text: string): readonly Uint8Array[] | undefined {
  const words = text.split(/[\s,]+/).filter((word) => word !== '');
  const isValid =
    words.length > 0 &&
    words.length <= BACKUP_KEYS_MAX &&
    words.every((word) => /^[0-9a-f]{64}$/i.test(word));
  return isValid ? words.map((word) => fromHex(word.toLowerCase())) : undefined;
}

/** Where backups are stored. */
export type PlaceAddress = { readonly directory: string } | { readonly s3: S3Place };

export interface BackupPlace {
  readonly objects: ObjectStore;
  /** Closes its connections. */
  close(): void;
}

/** A scheme has at least two characters, so `C:\backups` is a path. */
const SCHEME = /^\s*([a-z][a-z0-9+.-]+):/i;

/**
 * Parses a path or `s3://bucket/prefix`. Nothing that looks like a URL is taken for a path.
 *
 * @throws Error with the problem
 */
export function parsePlace(text: string): PlaceAddress {
  const scheme = SCHEME.exec(text)?.[1].toLowerCase();
  if (scheme === 's3') return { s3: parseS3Place(text) };
  if (scheme === undefined && text !== '' && !/^s3\/\//i.test(text)) return { directory: text };
  const problem = scheme === undefined ? 'this is not a place' : `the scheme ${scheme}: is not supported`;
  throw new Error(
    `${problem}; use a directory or s3://bucket/prefix (and ./ before a directory of that name)`,
  );
}

export async function openPlace(address: PlaceAddress): Promise<BackupPlace> {
  if ('directory' in address) return { objects: openDirectory(address.directory), close: () => undefined };
  // Loaded on demand, because it is large.
  const { S3Store } = await import('./s3-store.ts');
  const objects = new S3Store(address.s3);
  return { objects, close: () => objects.close() };
}

/** A directory of this machine. */
export function openDirectory(path: string): ObjectStore {
  return new DirectoryStore(new FileDisk(), path);
}

/** The environment for listing and deleting backups, which needs no cluster. */
export function openRepository(objects: ObjectStore): Repository {
  return { objects, clock: new SystemClock(), random: new Prng(systemRandomSeed()), codec };
}

/**
 * The environment of backups on Node.js.
 *
 * @param client connected to the nodes directly, `holdfast://…`
 * @param keys of the operator, 32 bytes each. With any, only encrypted backups can be read, and the first one encrypts new ones
 */
export function backupWorld(
  client: DirectClient,
  objects: ObjectStore,
  keys: readonly Uint8Array[] = [],
): BackupWorld {
  return { ...openRepository(objects), client, cipher: createCiphers(keys) };
}
