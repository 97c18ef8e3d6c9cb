import {
  type Cipheriv,
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  type KeyObject,
  randomFillSync,
} from 'node:crypto';
import { assert } from '@holdfast/io';
import { freeMemory } from '@holdfast/io-node';
import { CONTENT_BYTES, COUNTER_BYTES, SECTOR_BYTES } from './sector-layout.ts';

const CIPHER = 'aes-256-ctr';
/** The last four bytes of a counter block count, in big-endian order (NIST SP 800-38A, appendix B.1). */
const COUNT_AT = COUNTER_BYTES - 4;
const BLOCKS_PER_SECTOR = SECTOR_BYTES / 16;
/** Bytes of one write, 1 GiB: the count of its keystream, which starts below 2^31, cannot overflow. */
const WRITE_BYTES_MAX = 2 ** 30;
/** A keystream that has encrypted this many bytes serves no further write. */
const KEYSTREAM_BYTES = 1024 * 1024;

/** A cipher in counter mode, which only moves forward. */
interface Keystream {
  readonly cipher: Cipheriv;
  /** Its first counter block. */
  readonly start: Buffer;
  usedBytes: number;
}

/**
 * Encrypts the sectors of one file with AES-256 in counter mode.
 *
 * No counter block is used twice, because none depends on a position or on any state that a crash could revert: a keystream
 * starts from 122 new random bits and exists only in this object, and each sector stores where its part of it begins. The
 * sectors of one write have consecutive counters, so one call of the cipher handles all of them. Its keystream for the places
 * of the counter blocks is discarded.
 *
 * Random bits and a new cipher object cost more than the encryption of 10 KiB. Therefore a write continues the keystream of
 * the previous one.
 */
export class SectorCipher {
  readonly #key: KeyObject;
  #keystream: Keystream | undefined;

  constructor(dataKey: Uint8Array) {
    this.#key = createSecretKey(dataKey);
  }

  /**
   * Returns the sectors as they are stored, in memory of their own.
   *
   * @param sectors whole sectors with their content; the places of the counter blocks are ignored
   */
  encrypt(sectors: Uint8Array): Uint8Array {
    assert(sectors.length <= WRITE_BYTES_MAX, 'a write has at most 1 GiB');
    assert(sectors.length % SECTOR_BYTES === 0, 'a write has whole sectors');
    const keystream = this.#keystream ?? this.#newKeystream();
    // After a failure of the cipher, its position would be unknown.
    this.#keystream = undefined;
    const { cipher, start, usedBytes } = keystream;
    const stored = cipher.update(sectors);
    keystream.usedBytes += sectors.length;
    if (keystream.usedBytes < KEYSTREAM_BYTES) this.#keystream = keystream;
    // The count of a sector is odd, so its counter block is never all zeros.
    let count = start.readUInt32BE(COUNT_AT) + usedBytes / COUNTER_BYTES + 1;
    for (let at = 0; at < stored.length; at += SECTOR_BYTES, count += BLOCKS_PER_SECTOR) {
      for (let i = 0; i < COUNT_AT; i++) stored[at + i] = start[i];
      stored.writeUInt32BE(count, at + COUNT_AT);
    }
    return stored;
  }

  /**
   * Fills `target` with content. A sector whose counter block is all zeros was allocated and never written: it has zeros.
   *
   * @param sectors whole sectors as they are stored
   * @param skip bytes of the content of the first sector that are not wanted
   */
  decrypt(sectors: Uint8Array, skip: number, target: Uint8Array): void {
    let filled = 0;
    for (let start = 0; filled < target.length;) {
      let end = start + SECTOR_BYTES;
      while (end < sectors.length && continuesCounter(sectors, end)) end += SECTOR_BYTES;
      const count = (end - start) / SECTOR_BYTES;
      const length = Math.min(count * CONTENT_BYTES - skip, target.length - filled);
      if (isUnwritten(sectors, start)) target.fill(0, filled, filled + length);
      else {
        const counter = sectors.subarray(start, start + COUNTER_BYTES);
        const run = createDecipheriv(CIPHER, this.#key, counter).update(
          sectors.subarray(start + COUNTER_BYTES, end),
        );
        for (let i = 1; i < count; i++)
          run.copyWithin(i * CONTENT_BYTES, i * SECTOR_BYTES, i * SECTOR_BYTES + CONTENT_BYTES);
        run.copy(target, filled, skip, skip + length);
        freeMemory(run);
      }
      filled += length;
      skip = 0;
      start = end;
    }
  }

  #newKeystream(): Keystream {
    const start = randomFillSync(Buffer.alloc(COUNTER_BYTES));
    start.writeUInt32BE(start.readUInt32BE(COUNT_AT) & 0x7fff_ffff & -BLOCKS_PER_SECTOR, COUNT_AT);
    return { cipher: createCipheriv(CIPHER, this.#key, start), start, usedBytes: 0 };
  }
}

/** Whether the keystream of the sector at `at` follows that of the one before it. */
function continuesCounter(sectors: Uint8Array, at: number): boolean {
  const before = at - SECTOR_BYTES;
  for (let i = 0; i < COUNT_AT; i++) if (sectors[at + i] !== sectors[before + i]) return false;
  const count = readCount(sectors, before);
  return count % 2 === 1 && readCount(sectors, at) === count + BLOCKS_PER_SECTOR;
}

function readCount(sectors: Uint8Array, sector: number): number {
  const at = sector + COUNT_AT;
  return ((sectors[at] << 24) | (sectors[at + 1] << 16) | (sectors[at + 2] << 8) | sectors[at + 3]) >>> 0;
}

function isUnwritten(sectors: Uint8Array, at: number): boolean {
  for (let i = 0; i < COUNTER_BYTES; i++) if (sectors[at + i] !== 0) return false;
  return true;
}
