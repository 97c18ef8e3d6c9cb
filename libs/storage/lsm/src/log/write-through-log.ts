import { type Disk, type DiskError, type DiskFile, isDiskFull, type Kernels, toDataView } from '@holdfast/io';
import { BrokenError } from '../errors.ts';
import { createLog } from './create-log.ts';
import { type LogEnd, openLogEnd } from './log-end.ts';
import {
  FLAG_UNSYNCED,
  paddingAfter,
  paddingMax,
  RECORD_HEAD_BYTES,
  recordBytes,
  recordsEnd,
  SEAL_TYPE,
  sealRecord,
  SEGMENT_HEADER_BYTES,
} from './log-format.ts';
import type { LogPlace } from './log-options.ts';
import type { LogPosition } from './log-recovery.ts';
import type { SegmentFiles } from './segment-files.ts';

/** A larger buffer is released after use, in bytes. */
const BUFFER_KEEP_BYTES = 4 * 1024 * 1024;
/**
 * Page size of the operating system. A first write into a part of a page that is not in memory reads it from the disk
 * and blocks the thread. So the rest of the page is written as well.
 */
const PAGE_BYTES = 4_096;
/**
 * Size of the first segment, in bytes. Each further one is larger by this factor, up to the usual size: many databases
 * stay small, and zeros for a whole segment cost a hundred times as much as the rest of an opening.
 */
const FIRST_SEGMENT_BYTES = 64 * 1024;
const GROWTH = 8;

/**
 * An append-only log whose records are in the page cache as soon as they are written: they survive the end of the
 * process, but a power loss takes what no sync has covered. For a process without replicas; a `SegmentedLog` is for
 * data that others rely on.
 */
export class WriteThroughLog {
  readonly #files: SegmentFiles;
  readonly #kernels: Kernels;
  readonly #segmentBytes: number;
  #file: DiskFile;
  #segment: number;
  /** Offset of the next record. */
  #offset: number;
  /** Everything before this offset is durable. */
  #durable: number;
  /** Behind the end, up to this offset, there can be remains of a failed write. */
  #remainsEnd = 0;
  /** The segment has its seal, but the next one has not begun. */
  #isSealed = false;
  #syncing: Promise<void> | undefined;
  /** The sync that follows the running one. */
  #nextSync: Promise<void> | undefined;
  #buffer = new Uint8Array(64 * 1024);
  #view = toDataView(this.#buffer);
  #failure: BrokenError | undefined;

  /** Creates an empty log in a new directory, with fewer syncs than {@link open} needs for that. Durable. */
  static create(disk: Disk, directory: string, kernels: Kernels, segmentBytes: number): Promise<void> {
    return createLog(disk, directory, kernels, Math.min(segmentBytes, FIRST_SEGMENT_BYTES));
  }

  /** @throws CorruptionError for damage other than a torn end; DiskError. */
  static async open(place: LogPlace): Promise<WriteThroughLog> {
    return new WriteThroughLog(await openLogEnd(place, FIRST_SEGMENT_BYTES));
  }

  private constructor(end: LogEnd) {
    this.#files = end.files;
    this.#kernels = end.kernels;
    this.#segmentBytes = end.segmentBytes;
    this.#file = end.file;
    this.#segment = end.segment;
    this.#offset = end.offset;
    this.#durable = end.offset;
  }

  /** The next record is at this position or behind it. */
  get position(): LogPosition {
    return { segment: this.#segment, offset: this.#offset };
  }

  /** Everything before this position is durable. */
  get durablePosition(): LogPosition {
    return { segment: this.#segment, offset: this.#durable };
  }

  /** Size of the current segment. */
  get fileBytes(): number {
    return this.#file.size;
  }

  /** Bytes that a power loss would take. */
  get unsyncedBytes(): number {
    return this.#offset - this.#durable;
  }

  /** No write waits for a sync, and no failure has left the files different from what the disk has. */
  get isDurable(): boolean {
    const hasRemains = this.#remainsEnd > this.#offset;
    return this.#failure === undefined && this.unsyncedBytes === 0 && !this.#isSealed && !hasRemains;
  }

  /** Whether a record with this payload fits into the segment. If not, call {@link nextSegment}. */
  fits(payloadBytes: number): boolean {
    return !this.#isSealed && this.#offset + recordBytes(payloadBytes) <= recordsEnd(this.#file);
  }

  /**
   * Writes a record that {@link fits}. When this returns, the operating system has it. `type` is 1 .. 255.
   *
   * @throws DiskError with code `ENOSPC` on file systems that need new space for every write: the record is then not in
   * the log. BrokenError after any other failure, now and for all later writes.
   */
  write(type: number, payload: Uint8Array): void {
    if (this.#failure !== undefined) throw this.#failure;
    const recordEnd = this.#offset + recordBytes(payload.length);
    const padding = type === SEAL_TYPE ? 0 : paddingAfter(recordEnd, this.#file);
    const end = recordEnd + padding;
    const bytes = this.#encode(type, payload, padding);
    try {
      this.#file.writeSync(bytes, this.#offset);
    } catch (error) {
      this.#remainsEnd = Math.max(this.#remainsEnd, this.#offset + bytes.length);
      throw isDiskFull(error) ? this.#takenBack(error) : this.#break(error);
    }
    this.#offset = end;
    if (end > this.#file.size / 2) this.#files.prepareNext(this.#nextBytes);
  }

  /** Resolves when everything written before the call is durable. @throws BrokenError */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.unsyncedBytes === 0) return Promise.resolve();
    if (this.#syncing === undefined && this.#nextSync === undefined) return this.#beginSync();
    // The running sync may have begun before the last write.
    this.#nextSync ??= this.#syncing!.then(() => this.#beginSync());
    return this.#nextSync;
  }

  /**
   * Continues in a new segment with room for a record with this payload. Everything earlier is durable then. The caller
   * must not write until this ends.
   *
   * @throws DiskError with code `ENOSPC`: smaller records may still fit into the segment; BrokenError.
   */
  async nextSegment(payloadBytes: number): Promise<void> {
    const needed = SEGMENT_HEADER_BYTES + recordBytes(payloadBytes) + paddingMax(this.#file) + recordBytes(0);
    await this.#continueIn(Math.max(this.#nextBytes, needed));
  }

  /**
   * Before the log is closed: continues in a segment of the first size, if the current one is larger. An opening reads
   * whole segments, also their unused parts. Otherwise as {@link nextSegment}.
   */
  async shrink(): Promise<void> {
    if (this.#file.size <= FIRST_SEGMENT_BYTES) return;
    await this.#files.removeSpares();
    await this.#continueIn(Math.min(this.#segmentBytes, FIRST_SEGMENT_BYTES));
  }

  async #continueIn(segmentBytes: number): Promise<void> {
    try {
      await this.#files.reserve(segmentBytes);
      if (!this.#isSealed) this.write(SEAL_TYPE, new Uint8Array(0));
      this.#isSealed = true;
      // The file of a segment gets its name only after the seal of the previous one is durable.
      await this.sync();
      const file = await this.#files.begin(this.#segment + 1, segmentBytes);
      await this.#file.close();
      this.#file = file;
    } catch (error) {
      throw isDiskFull(error) ? error : this.#break(error);
    }
    this.#isSealed = false;
    this.#segment++;
    this.#offset = SEGMENT_HEADER_BYTES;
    this.#durable = SEGMENT_HEADER_BYTES;
    this.#remainsEnd = 0;
  }

  get #nextBytes(): number {
    return Math.min(this.#segmentBytes, GROWTH * this.#file.size);
  }

  /** Drops segments before `segment` and reuses their files. Never the current one. A failure breaks the log. */
  async truncateBefore(segment: number): Promise<void> {
    try {
      await this.#files.dropBefore(Math.min(segment, this.#segment));
    } catch (error) {
      this.#break(error);
      throw error;
    }
  }

  /** Waits for running operations. No write may follow. */
  async close(): Promise<void> {
    await Promise.allSettled([this.#syncing, this.#nextSync]);
    await this.#files.close();
    await this.#file.close();
  }

  #beginSync(): Promise<void> {
    this.#nextSync = undefined;
    const syncing = this.#sync();
    this.#syncing = syncing;
    return syncing;
  }

  async #sync(): Promise<void> {
    const end = this.#offset;
    try {
      // An empty write, so that the disk's thread for logs performs the sync, if there is one.
      await this.#file.write([], end, true);
    } catch (error) {
      throw this.#break(error);
    } finally {
      this.#syncing = undefined;
    }
    this.#durable = end;
  }

  /** The record, followed by zeros that cover {@link #remainsEnd remains} and fill a page that it begins. */
  #encode(type: number, payload: Uint8Array, paddingBytes: number): Uint8Array {
    const offset = this.#offset;
    const length = recordBytes(payload.length);
    const end = offset + length + paddingBytes;
    const pageEnd = Math.ceil(end / PAGE_BYTES) * PAGE_BYTES;
    // Offsets in a file with write units are not those in its pages.
    const isNewPage =
      this.#file.writeUnitBytes === undefined && pageEnd > Math.ceil(offset / PAGE_BYTES) * PAGE_BYTES;
    const zerosEnd = Math.max(end, this.#remainsEnd, isNewPage ? Math.min(pageEnd, this.#file.size) : 0);
    const total = zerosEnd - offset;
    const buffer = this.#reserveBuffer(total);
    buffer.set(payload, RECORD_HEAD_BYTES);
    buffer.fill(0, RECORD_HEAD_BYTES + payload.length, total);
    const head = {
      type,
      group: this.#durable,
      flags: FLAG_UNSYNCED,
      payloadBytes: payload.length,
      paddingBytes,
    };
    sealRecord(this.#kernels, buffer, this.#view, 0, this.#segment, offset, head);
    return buffer.subarray(0, total);
  }

  #reserveBuffer(bytes: number): Uint8Array {
    const isTooLarge = this.#buffer.length > BUFFER_KEEP_BYTES && bytes <= BUFFER_KEEP_BYTES;
    if (bytes > this.#buffer.length || isTooLarge) {
      this.#buffer = new Uint8Array(Math.max(bytes, 64 * 1024));
      this.#view = toDataView(this.#buffer);
    }
    return this.#buffer;
  }

  /** A part of the record may have been written. Without a valid head, recovery ignores it. */
  #takenBack(error: DiskError): Error {
    try {
      this.#file.writeSync(new Uint8Array(RECORD_HEAD_BYTES), this.#offset);
      return error;
    } catch (failure) {
      return isDiskFull(failure) ? error : this.#break(failure);
    }
  }

  #break(error: unknown): BrokenError {
    if (error instanceof BrokenError) return error;
    this.#failure ??= new BrokenError('the log', error);
    this.#files.keepAll();
    return this.#failure;
  }
}
