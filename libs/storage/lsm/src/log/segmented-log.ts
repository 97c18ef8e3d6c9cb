import {
  assert,
  type Buggify,
  isDiskFull,
  type DiskFile,
  type Kernels,
  neverBuggify,
  toDataView,
} from '@holdfast/io';
import type { LsmBuggifyPoint } from '../buggify.ts';
import { BrokenError, ClosedError } from '../errors.ts';
import { type LogEnd, openLogEnd } from './log-end.ts';
import {
  FLAG_GROUP_END,
  paddingAfter,
  paddingMax,
  RECORD_HEAD_BYTES,
  recordBytes,
  recordsEnd,
  SEAL_TYPE,
  sealRecord,
  SEGMENT_HEADER_BYTES,
} from './log-format.ts';
import type { CommitCallback, CommittedGroup, PendingRecord, SegmentedLogOptions } from './log-options.ts';
import type { LogPosition } from './log-recovery.ts';
import type { SegmentFiles } from './segment-files.ts';

/** Largest payload of a record, in bytes. */
export const LOG_RECORD_BYTES_MAX = 64 * 1024 * 1024;
/** Commits above this wait for the next group: a group is encoded in one turn, and smaller groups finish earlier. */
const GROUP_BYTES_MAX = 1024 * 1024;
/** A larger buffer of a group is released after use, in bytes. */
const GROUP_BUFFER_KEEP_BYTES = 4 * 1024 * 1024;

/** A waiting commit, and the records appended before it since the log was opened. */
interface Waiting {
  readonly done: CommitCallback;
  readonly records: number;
  readonly bytes: number;
}

/**
 * An append-only log of records in zero-filled segments of fixed size, with group commit: while one group is written
 * and synced, the next one collects. Each group costs one write and one sync.
 *
 * A failed write or sync breaks the log for good (ADR 0008). It is never retried, and all waiting and later commits get
 * the error.
 */
export class SegmentedLog {
  readonly #files: SegmentFiles;
  readonly #kernels: Kernels;
  readonly #checkpoint: () => readonly PendingRecord[];
  readonly #segmentBytes: number;
  readonly #onFull: SegmentedLogOptions['onFull'];
  readonly #buggify: Buggify<LsmBuggifyPoint>;
  #file: DiskFile;
  #segment: number;
  /** The first segment of the group that is being written. */
  #groupSegment: number | undefined;
  /** Offset of the next record in the current segment. */
  #offset: number;
  /** The segment continues an earlier one and has no checkpoint yet. The next group writes it first. */
  #checkpointDue: boolean;
  /** The segment that should get no further records; 0: none. */
  #ended = 0;
  #group: number;
  #queue: PendingRecord[] = [];
  /** The commits of the group that is being written, and those of the group that collects. */
  #served: Waiting[] = [];
  #waiting: Waiting[] = [];
  /** Records and bytes appended since the log was opened, and those that are part of a group. */
  #appended = 0;
  #appendedBytes = 0;
  #taken = 0;
  #takenBytes = 0;
  /** Bytes of all records that are not on disk. */
  #openBytes = 0;
  #writing: Promise<void> | undefined;
  #buffer: Uint8Array = new Uint8Array(64 * 1024);
  #view: DataView = toDataView(this.#buffer);
  #failure: Error | undefined;
  #closed = false;
  /** Resumes operations that wait for space. */
  #retry: (() => void) | undefined;

  /** Called when a new segment has begun, in the middle of a group. */
  onSegment: (() => void) | undefined;

  /**
   * Recovers the log and prepares it for appending.
   * @throws CorruptionError for damage other than a torn end; DiskError.
   */
  static async open(options: SegmentedLogOptions): Promise<SegmentedLog> {
    return new SegmentedLog(options, await openLogEnd(options));
  }

  private constructor(options: SegmentedLogOptions, end: LogEnd) {
    this.#checkpointDue = end.isContinuation;
    this.#files = end.files;
    this.#kernels = end.kernels;
    this.#checkpoint = options.checkpoint ?? (() => []);
    this.#segmentBytes = end.segmentBytes;
    this.#onFull = options.onFull;
    this.#buggify = options.buggify ?? neverBuggify;
    this.#file = end.file;
    this.#segment = end.segment;
    this.#offset = end.offset;
    this.#group = end.group;
  }

  /** The segment that is being written. */
  get segment(): number {
    return this.#segment;
  }

  /**
   * Segments before this one get no more records except those whose commits have been reported. Less than `segment`
   * while a group that spans several segments is being written.
   */
  get settledSegment(): number {
    return this.#groupSegment ?? this.#segment;
  }

  /** Later records are at this position or behind it. Everything before it is durable. */
  get position(): LogPosition {
    return { segment: this.#segment, offset: this.#offset };
  }

  /**
   * Whether a record of this size still fits, even on a full disk: into allocated space, together with everything
   * appended before it.
   */
  canHold(payload: number): boolean {
    // Each waiting commit can become a group, and so can those that are being written and collected.
    const padding = (this.#waiting.length + 2) * paddingMax(this.#file);
    const bytes = this.#openBytes + recordBytes(payload) + padding;
    if (bytes <= this.#freeBytes) return true;
    const [next = 0] = this.#files.ready;
    return bytes <= next - SEGMENT_HEADER_BYTES - recordBytes(0);
  }

  /** The disk is full: writes into the current segment succeed, but there will be no next one. */
  get isShort(): boolean {
    return this.#files.isShort || this.#retry !== undefined;
  }

  /** Tries again to allocate the next segment. */
  makeRoom(): void {
    this.#files.prepareNext();
    this.#retry?.();
  }

  /** Removes files that are kept for later segments, except for the next one. */
  releaseSpares(): void {
    this.#files.releaseSpares();
  }

  /** Bytes of the files that are kept for later segments. */
  get spareBytes(): number {
    return this.#files.spareBytes;
  }

  /** The oldest segment on disk. */
  get firstSegment(): number {
    return this.#files.firstSegment;
  }

  /** Adds a record to the open group. `commit` writes it. */
  append(type: number, parts: readonly Uint8Array[]): void {
    assert(type > SEAL_TYPE && type < 256, 'a record type is 1 .. 255');
    const record = { type, parts };
    const bytes = recordBytes(payloadBytes(record));
    this.#openBytes += bytes;
    this.#appendedBytes += bytes;
    this.#appended++;
    this.#queue.push(record);
  }

  /** Makes everything appended so far durable, then calls `done`. Calls happen in the order of the commits. */
  commit(done: CommitCallback): void {
    if (this.#failure !== undefined || this.#closed) {
      done(this.#failure ?? new ClosedError('the log'), undefined);
      return;
    }
    this.#waiting.push({ done, records: this.#appended, bytes: this.#appendedBytes });
    // Not immediately: records appended later in this turn belong to the same group.
    this.#writing ??= Promise.resolve().then(() => this.#writeGroups());
  }

  /** Continues in the next segment, as soon as that needs no further space. No effect unless `segment` is the current one. */
  endSegment(segment: number): void {
    this.#ended = segment;
  }

  /** Drops segments before `segment` and reuses their files. Never the current one. */
  truncateBefore(segment: number): Promise<void> {
    return this.#files.dropBefore(Math.min(segment, this.#segment));
  }

  /** Resolves when all commits have been written. */
  async idle(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing;
  }

  /** Waits for the current group, then closes. Records without a commit are lost. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#retry?.();
    await this.#writing;
    await this.#files.close();
    await this.#file.close();
  }

  async #writeGroups(): Promise<void> {
    try {
      while (this.#waiting.length > 0) {
        const records = this.#takeGroup();
        this.#groupSegment = this.#segment;
        const group = await this.#writeGroup(records);
        this.#openBytes -= sumBytes(records);
        for (const { done } of this.#served.splice(0)) done(undefined, group);
        this.#groupSegment = undefined;
      }
    } catch (error) {
      this.#break(error);
    }
    this.#writing = undefined;
  }

  /**
   * The records of the next group; `#served` gets its commits. All waiting commits, or as many as fit into a group, at
   * least one.
   */
  #takeGroup(): readonly PendingRecord[] {
    const bytesMax = this.#takenBytes + GROUP_BYTES_MAX;
    const next = this.#waiting.findIndex(({ bytes }, i) => i > 0 && bytes > bytesMax);
    const rest = next < 0 ? [] : this.#waiting.splice(next);
    const last = this.#waiting.at(-1);
    const count = next < 0 || last === undefined ? this.#queue.length : last.records - this.#taken;
    const records = this.#queue;
    this.#queue = records.splice(count);
    this.#served = this.#waiting;
    this.#waiting = rest;
    this.#taken += count;
    this.#takenBytes = next < 0 || last === undefined ? this.#appendedBytes : last.bytes;
    return records;
  }

  async #writeGroup(records: readonly PendingRecord[]): Promise<CommittedGroup> {
    const firstSegment = this.#segment;
    let next = 0;
    while (next < records.length) {
      const full = this.#offset > SEGMENT_HEADER_BYTES && (this.#isEnded || this.#buggify('segment-full'));
      const fitting = full ? 0 : this.#fitting(records, next);
      const count = fitting > 1 && this.#buggify('segment-full') ? 1 : fitting;
      if (count > 0) {
        if (this.#checkpointDue) await this.#writeDueCheckpoint();
        await this.#write(records, next, next + count);
      }
      next += count;
      if (next < records.length) await this.#rotate(payloadBytes(records[next]!));
    }
    return { firstSegment, lastSegment: this.#segment };
  }

  get #isEnded(): boolean {
    return this.#ended === this.#segment && this.#files.ready.length > 0;
  }

  /** Number of records from `from` that fit into the rest of the segment with a seal. */
  #fitting(records: readonly PendingRecord[], from: number): number {
    let freeBytes = this.#freeBytes;
    let count = 0;
    while (from + count < records.length) {
      const bytes = payloadBytes(records[from + count]!);
      assert(bytes <= LOG_RECORD_BYTES_MAX, 'record larger than LOG_RECORD_BYTES_MAX');
      freeBytes -= recordBytes(bytes);
      if (freeBytes < 0) break;
      count++;
    }
    return count;
  }

  /** Bytes for records in the current segment, without those for a seal. */
  get #freeBytes(): number {
    const due = this.#checkpointDue ? sumBytes(this.#checkpoint()) + paddingMax(this.#file) : 0;
    return recordsEnd(this.#file) - this.#offset - due;
  }

  async #writeDueCheckpoint(): Promise<void> {
    const checkpoint = this.#checkpoint();
    if (checkpoint.length > 0) await this.#write(checkpoint, 0, checkpoint.length);
    this.#checkpointDue = false;
  }

  async #write(records: readonly PendingRecord[], from: number, to: number): Promise<void> {
    let length = 0;
    for (let i = from; i < to; i++) length += recordBytes(payloadBytes(records[i]!));
    const padding = records[from]!.type === SEAL_TYPE ? 0 : paddingAfter(this.#offset + length, this.#file);
    length += padding;
    this.#reserve(length);
    this.#group = (this.#group + 1) >>> 0;
    let at = 0;
    for (let i = from; i < to; i++) at = this.#encode(records[i]!, at, i === to - 1, padding);
    this.#buffer.fill(0, at, length);
    const bytes = this.#buffer.subarray(0, length);
    await this.#withSpace(() => this.#file.write([bytes], this.#offset, true));
    this.#offset += length;
    if (this.#buffer.length > GROUP_BUFFER_KEEP_BYTES) {
      this.#buffer = new Uint8Array(64 * 1024);
      this.#view = toDataView(this.#buffer);
    }
  }

  /** Writes one record into the group's buffer and returns the position behind it. @param padding of the group */
  #encode(record: PendingRecord, at: number, groupEnd: boolean, padding: number): number {
    let cursor = at + RECORD_HEAD_BYTES;
    for (const part of record.parts) {
      this.#buffer.set(part, cursor);
      cursor += part.length;
    }
    const payload = cursor - at - RECORD_HEAD_BYTES;
    const end = at + recordBytes(payload);
    this.#buffer.fill(0, cursor, end);
    sealRecord(this.#kernels, this.#buffer, this.#view, at, this.#segment, this.#offset + at, {
      type: record.type,
      group: this.#group,
      flags: groupEnd ? FLAG_GROUP_END : 0,
      payloadBytes: payload,
      paddingBytes: groupEnd ? padding : 0,
    });
    return end;
  }

  /**
   * Ends the segment with a seal and continues in the next one. Invariant: the file of a segment gets its name only
   * after the seal of the previous one is durable. So a missing seal before another segment is damage.
   */
  async #rotate(nextPayloadBytes: number): Promise<void> {
    await this.#write([{ type: SEAL_TYPE, parts: [] }], 0, 1);
    const checkpoint = this.#checkpoint();
    const needed = this.#bytesNeeded(nextPayloadBytes, checkpoint);
    const segmentBytes = Math.max(this.#segmentBytes, needed);
    const file = await this.#withSpace(() => this.#files.begin(this.#segment + 1, segmentBytes));
    await this.#file.close();
    this.#file = file;
    this.#segment++;
    this.#offset = SEGMENT_HEADER_BYTES;
    this.#checkpointDue = false;
    if (checkpoint.length > 0) await this.#write(checkpoint, 0, checkpoint.length);
    this.onSegment?.();
  }

  /** Runs a write that needs space. With `wait`, repeats it whenever there may be some. */
  async #withSpace<T>(write: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await write();
      } catch (error) {
        if (this.#onFull !== 'wait' || !isDiskFull(error) || this.#closed) throw error;
        await new Promise<void>((resolve) => (this.#retry = resolve));
        this.#retry = undefined;
      }
    }
  }

  /** Size of a segment for its checkpoint and one record. */
  #bytesNeeded(nextPayloadBytes: number, checkpoint: readonly PendingRecord[]): number {
    const records = recordBytes(nextPayloadBytes) + sumBytes(checkpoint) + 2 * paddingMax(this.#file);
    return SEGMENT_HEADER_BYTES + recordBytes(0) + records;
  }

  #reserve(length: number): void {
    if (length <= this.#buffer.length) return;
    this.#buffer = new Uint8Array(
      Math.max(length, Math.min(2 * this.#buffer.length, GROUP_BUFFER_KEEP_BYTES)),
    );
    this.#view = toDataView(this.#buffer);
  }

  #break(error: unknown): void {
    this.#failure = new BrokenError('the log', error);
    this.#files.keepAll();
    const commits = [...this.#served.splice(0), ...this.#waiting.splice(0)];
    this.#queue = [];
    for (const { done } of commits) done(this.#failure, undefined);
  }
}

function sumBytes(records: readonly PendingRecord[]): number {
  let bytes = 0;
  for (const record of records) bytes += recordBytes(payloadBytes(record));
  return bytes;
}

function payloadBytes(record: PendingRecord): number {
  let bytes = 0;
  for (const part of record.parts) bytes += part.length;
  return bytes;
}
