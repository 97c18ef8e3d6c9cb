import { type Buggify, loadU32, storeU32 } from '@holdfast/io';
import type { BlockCodec, PendingRecord, SegmentedLog } from '@holdfast/lsm';
import { LogRecordType } from './log-records.ts';

/**
 * A compressed record has the records of one commit, so that the writes of all ranges share one dictionary. See
 * docs/formats/node-log.md.
 *
 * ```
 * compressed   u32 original bytes | LZ4 block of: (u32 type | u32 payload bytes | payload) …
 * ```
 */
const HEAD_BYTES = 4;
const INNER_HEAD_BYTES = 8;

/** A sync writes whole pages, so fewer bytes than a page cannot become cheaper. */
const ORIGINAL_BYTES_MIN = 4 * 1024;
/** Most bytes that are compressed at once, in about half a millisecond. A larger record stays as it is. */
const ORIGINAL_BYTES_MAX = 256 * 1024;
/** A result with more than this share of the original is not used. */
const SHARE_MAX = 7 / 8;
/** Attempts that are left out after one without a gain: the values of an application seldom change their kind. */
const SKIPPED_ATTEMPTS = 15;

export interface RecordContent {
  readonly type: number;
  readonly payload: Uint8Array;
}

/** Collects the records of a commit, and appends them to the log as one compressed record if that saves space. */
export class RecordCompressor {
  readonly #log: Pick<SegmentedLog, 'append'>;
  readonly #codec: BlockCodec | undefined;
  readonly #buggify: Buggify<'compress-now'>;
  #records: PendingRecord[] = [];
  #bytes = 0;
  #savedBytes = 0;
  #skips = 0;
  #buffer: Uint8Array | undefined;

  /** @param codec LZ4; undefined: nothing is compressed */
  constructor(
    log: Pick<SegmentedLog, 'append'>,
    codec: BlockCodec | undefined,
    buggify: Buggify<'compress-now'>,
  ) {
    this.#log = log;
    this.#codec = codec;
    this.#buggify = buggify;
  }

  /** At most this many bytes of the log are needed for the records that it does not have yet. */
  get heldBytes(): number {
    // The head and the padding of a record in the log have at most three times the bytes of an inner head.
    return this.#bytes + 2 * INNER_HEAD_BYTES * this.#records.length;
  }

  /** `parts` must not change until the log has written them. */
  append(type: number, parts: readonly Uint8Array[]): void {
    let bytes = INNER_HEAD_BYTES;
    for (const part of parts) bytes += part.length;
    if (this.#bytes + bytes > ORIGINAL_BYTES_MAX) this.#passOn();
    if (this.#codec === undefined || bytes > ORIGINAL_BYTES_MAX) {
      this.#log.append(type, parts);
      return;
    }
    this.#records.push({ type, parts });
    this.#bytes += bytes;
  }

  /** Appends all records to the log, in their order. Returns the bytes that were saved since the last call. */
  flush(): number {
    this.#passOn();
    const saved = this.#savedBytes;
    this.#savedBytes = 0;
    return saved;
  }

  #passOn(): void {
    if (this.#records.length === 0) return;
    const block = this.#isWorthAnAttempt() ? this.#compress() : undefined;
    if (block === undefined) {
      for (const { type, parts } of this.#records) this.#log.append(type, parts);
    } else {
      const head = new Uint8Array(HEAD_BYTES);
      storeU32(head, 0, this.#bytes);
      this.#log.append(LogRecordType.compressed, [head, block]);
      this.#savedBytes += this.#bytes - block.length;
    }
    this.#records = [];
    this.#bytes = 0;
  }

  #isWorthAnAttempt(): boolean {
    if (this.#bytes < ORIGINAL_BYTES_MIN) return this.#buggify('compress-now');
    if (this.#skips === 0) return true;
    this.#skips--;
    return false;
  }

  #compress(): Uint8Array | undefined {
    const buffer = (this.#buffer ??= new Uint8Array(ORIGINAL_BYTES_MAX));
    let at = 0;
    for (const { type, parts } of this.#records) {
      const head = at;
      at += INNER_HEAD_BYTES;
      for (const part of parts) {
        buffer.set(part, at);
        at += part.length;
      }
      storeU32(buffer, head, type);
      storeU32(buffer, head + 4, at - head - INNER_HEAD_BYTES);
    }
    const block = this.#codec?.compress(buffer.subarray(0, at), Math.floor(at * SHARE_MAX));
    if (block === undefined) this.#skips = SKIPPED_ATTEMPTS;
    return block;
  }
}

/**
 * The records that a record of the log stands for: those inside a compressed one, otherwise the record itself.
 * @throws Error without a codec, and for invalid content behind a valid checksum
 */
export function expandRecord(record: RecordContent, codec: BlockCodec | undefined): readonly RecordContent[] {
  if (record.type !== LogRecordType.compressed) return [record];
  if (codec === undefined) throw new Error('the log is compressed with LZ4, which is not among the codecs');
  const length = loadU32(record.payload, 0);
  const bytes = new Uint8Array(Math.min(length, ORIGINAL_BYTES_MAX));
  if (length !== bytes.length || !codec.decompress(record.payload.subarray(HEAD_BYTES), bytes))
    throw invalid();
  const records: RecordContent[] = [];
  for (let at = 0; at < length;) {
    const start = at + INNER_HEAD_BYTES;
    const end = start + loadU32(bytes, at + 4);
    if (end > length) throw invalid();
    records.push({ type: loadU32(bytes, at), payload: bytes.subarray(start, end) });
    at = end;
  }
  return records;
}

function invalid(): Error {
  return new Error('a compressed record of the log has a valid checksum and invalid content');
}
