import { concatBytes, loadU32, pureKernels, storeU16, storeU32, storeU53 } from '@holdfast/io';
import { ProtocolError } from './holdfast-error.ts';
import { KEY_BYTES_MAX } from './limits.ts';

/** Rows that one check can compare. */
export const SEEN_ROWS_MAX = 1000;

const DIGEST_BYTES = 16;
const HEAD_BYTES = 4 + DIGEST_BYTES;
const ROW_BYTES = 10;

/**
 * What a reader has seen in an interval of keys: the value of a check with `Condition.sameRows`, whose key is the first
 * one. All replicas compare it with the current rows, so it does not depend on old versions.
 *
 * ```
 * u32 rows | 16 bytes of a SHA-256 | key after the last one; empty = the end of the keyspace
 * hashed, of each row in the order of keys: u16 key length | u64 revision | key
 * ```
 */
export interface SeenRows {
  readonly count: number;
  readonly digest: Uint8Array;
  readonly endKey: Uint8Array;
}

/** Collects rows in the order of their keys. */
export class SeenRowsBuilder {
  readonly #parts: Uint8Array[] = [];

  get count(): number {
    return this.#parts.length / 2;
  }

  /** @param key user key, copied */
  add(key: Uint8Array, revision: number): void {
    const head = new Uint8Array(ROW_BYTES);
    storeU16(head, 0, key.length);
    storeU53(head, 2, revision);
    this.#parts.push(head, key.slice());
  }

  digest(): Uint8Array {
    return pureKernels.sha256(concatBytes(this.#parts)).subarray(0, DIGEST_BYTES);
  }

  encode(endKey: Uint8Array): Uint8Array {
    const count = new Uint8Array(4);
    storeU32(count, 0, this.count);
    return concatBytes([count, this.digest(), endKey]);
  }
}

/** Its byte fields are views. @throws ProtocolError */
export function readSeenRows(bytes: Uint8Array): SeenRows {
  if (bytes.length < HEAD_BYTES || bytes.length > HEAD_BYTES + KEY_BYTES_MAX + 1) {
    throw new ProtocolError('malformed', 'the rows of a check');
  }
  const count = loadU32(bytes, 0);
  if (count > SEEN_ROWS_MAX) throw new ProtocolError('limit', `a check of ${count} rows`);
  return { count, digest: bytes.subarray(4, HEAD_BYTES), endKey: bytes.subarray(HEAD_BYTES) };
}
