import { type Disk, isDiskFull, joinPath, type Kernels } from '@holdfast/io';
import { CorruptionError } from '../errors.ts';
import { isBefore, listSegments, type LogPosition } from '../log/log-recovery.ts';
import { segmentName } from '../log/log-format.ts';
import type { LogCondition } from '../log/log-options.ts';
import { WriteThroughLog } from '../log/write-through-log.ts';
import type { Memtable } from '../memtable/memtable.ts';
import { WriteBatch } from '../memtable/write-batch.ts';

export const WAL_DIRECTORY = 'wal';
const RECORD_BATCH = 1;
/** Larger batches of one turn become several groups. */
const GROUP_BYTES_MAX = 1024 * 1024;
/** Number of groups whose memory is reused, and the largest buffer that one of them keeps. */
const SPARES_MAX = 4;
const SPARE_BYTES_MAX = 4 * 1024 * 1024;
/**
 * When more than this was written since the last sync began, a write waits for the end of that sync. Otherwise a
 * program that only writes would never yield to the event loop. A power loss takes at most twice as much.
 */
const SYNC_BEHIND_BYTES_MAX = 1024 * 1024;

export interface WalOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly kernels: Kernels;
  readonly segmentBytes: number;
  /** Earlier data are in tables. Segment 0: the tree has never flushed with a log. */
  readonly first: LogPosition;
  /** Called for every batch of the log in order during the opening. The batch is reused afterwards. */
  readonly onBatch: (batch: WriteBatch, position: LogPosition) => void;
  readonly condition: LogCondition;
}

/** The batches of one turn: one record of the log, and one change of the memtable. */
interface Group {
  readonly batch: WriteBatch;
  readonly done: PromiseWithResolvers<void>;
  /** One of its batches must be durable. */
  isSynced: boolean;
}

/**
 * The write-ahead log of a tree without a Raft log: batches in their memory format, in a {@link WriteThroughLog}.
 * Batches take effect in the order of the log, after the operating system has them. A batch with `sync` becomes visible
 * when it is durable.
 */
export class Wal {
  readonly #log: WriteThroughLog;
  readonly #applyNow: (batch: WriteBatch, position: LogPosition) => void;
  readonly #onBroken: (error: unknown) => void;
  /** The batches of this turn so far. */
  #collecting: Group | undefined;
  /** Groups that wait for a segment, oldest first. */
  #waiting: Group[] = [];
  #moving: Promise<void> | undefined;
  /** Positions of the groups that wait for a sync before they are applied, oldest first. */
  #unapplied: LogPosition[] = [];
  /** The background sync for writes without `sync`. */
  #syncingBehind: Promise<void> | undefined;
  /** Bytes written since it began. */
  #bytesBehind = 0;
  readonly #spares: WriteBatch[] = [];
  readonly #endTurn = (): void => this.#writeCollected();

  static async open(
    options: WalOptions,
    apply: (batch: WriteBatch, position: LogPosition) => void,
    onBroken: (error: unknown) => void,
  ): Promise<Wal> {
    const { disk, directory, kernels, segmentBytes, first, onBatch, condition } = options;
    const path = joinPath(directory, WAL_DIRECTORY);
    await checkSegments(disk, path, first.segment, condition);
    const batch = new WriteBatch();
    const log = await WriteThroughLog.open({
      disk,
      directory: path,
      kernels,
      segmentBytes,
      condition,
      onRecord: ({ type, payload, segment, offset }) => {
        const position = { segment, offset };
        if (isBefore(position, first)) return;
        if (type !== RECORD_BATCH || !batch.decode(payload)) {
          throw new CorruptionError('batch', path, segment, 'a record is not a batch');
        }
        onBatch(batch, position);
      },
    });
    const wal = new Wal(log, apply, onBroken);
    await log.truncateBefore(first.segment);
    return wal;
  }

  private constructor(
    log: WriteThroughLog,
    apply: (batch: WriteBatch, position: LogPosition) => void,
    onBroken: (error: unknown) => void,
  ) {
    this.#log = log;
    this.#applyNow = apply;
    this.#onBroken = onBroken;
  }

  /** See {@link WriteThroughLog.isDurable}. */
  get isDurable(): boolean {
    return this.#log.isDurable;
  }

  /** See {@link WriteThroughLog.durablePosition}. */
  get durablePosition(): LogPosition {
    return this.#log.durablePosition;
  }

  /** Where a replay must begin, given the memtables that are not in tables yet. */
  first(memtables: readonly Memtable[]): LogPosition {
    let first = this.#unapplied[0] ?? this.#log.position;
    for (const memtable of memtables) {
      if (!memtable.isEmpty && isBefore(memtable.walFirst, first)) first = memtable.walFirst;
    }
    return first;
  }

  truncateBefore(segment: number): Promise<void> {
    return this.#log.truncateBefore(segment);
  }

  /**
   * Copies the batch. The promise resolves when the operating system has the bytes and they are visible; with `sync`,
   * when they are also durable. All writes of a turn share one promise and one result.
   *
   * Rejects with a `DiskError` of code `ENOSPC` when there is no space: the batch is not written.
   */
  write(batch: WriteBatch, sync: boolean): Promise<void> {
    let group = this.#collecting;
    if (group !== undefined && group.batch.byteLength + batch.byteLength > GROUP_BYTES_MAX) {
      this.#writeCollected();
      group = undefined;
    }
    if (group === undefined) {
      const spare = this.#spares.pop() ?? new WriteBatch();
      group = { batch: spare, done: Promise.withResolvers(), isSynced: false };
      this.#collecting = group;
      // Not immediately: later writes of this turn add no cost.
      void ENDED.then(this.#endTurn);
    }
    group.batch.append(batch);
    if (sync) group.isSynced = true;
    return group.done.promise;
  }

  /** Resolves when every write so far is durable or has failed. */
  async idle(): Promise<void> {
    this.#writeCollected();
    while (this.#moving !== undefined) await this.#moving;
    await this.#log.sync().catch(() => undefined);
  }

  /** Size of the current segment, which an opening reads. */
  get fileBytes(): number {
    return this.#log.fileBytes;
  }

  /** See {@link WriteThroughLog.shrink}. Call {@link idle} first. */
  shrink(): Promise<void> {
    return this.#log.shrink();
  }

  /** Call {@link idle} first. */
  close(): Promise<void> {
    return this.#log.close();
  }

  #writeCollected(): void {
    const group = this.#collecting;
    if (group === undefined) return;
    this.#collecting = undefined;
    if (this.#moving === undefined && this.#log.fits(group.batch.byteLength)) {
      this.#write(group);
      return;
    }
    this.#waiting.push(group);
    this.#moving ??= this.#writeWaiting();
  }

  /** Writes the waiting groups, in as many new segments as necessary. Never rejects. */
  async #writeWaiting(): Promise<void> {
    for (let group = this.#waiting.shift(); group !== undefined; group = this.#waiting.shift()) {
      try {
        if (!this.#log.fits(group.batch.byteLength)) await this.#log.nextSegment(group.batch.byteLength);
        this.#write(group);
      } catch (error) {
        this.#refuse(group, error);
      }
    }
    this.#moving = undefined;
  }

  /** Writes a group that fits into the segment, and applies it now or after a sync. */
  #write(group: Group): void {
    const { batch, done } = group;
    const { position } = this.#log;
    try {
      this.#log.write(RECORD_BATCH, batch.encoded());
    } catch (error) {
      this.#refuse(group, error);
      return;
    }
    if (group.isSynced || this.#unapplied.length > 0) {
      this.#unapplied.push(position);
      this.#log.sync().then(
        () => {
          this.#unapplied.shift();
          if (this.#apply(group, position)) done.resolve();
        },
        (error: unknown) => this.#refuse(group, error),
      );
      return;
    }
    this.#bytesBehind += batch.byteLength;
    if (!this.#apply(group, position)) return;
    this.#syncingBehind ??= this.#syncBehind();
    if (this.#bytesBehind <= SYNC_BEHIND_BYTES_MAX) done.resolve();
    else void this.#syncingBehind.then(done.resolve);
  }

  /** False after a failure, which breaks the tree: the log has more than the memory. */
  #apply(group: Group, position: LogPosition): boolean {
    const { batch } = group;
    try {
      this.#applyNow(batch, position);
    } catch (error) {
      this.#refuse(group, error);
      return false;
    }
    if (this.#spares.length < SPARES_MAX && batch.byteLength <= SPARE_BYTES_MAX) {
      batch.clear();
      this.#spares.push(batch);
    }
    return true;
  }

  /** Syncs writes without `sync` in the background. Never rejects. */
  async #syncBehind(): Promise<void> {
    this.#bytesBehind = 0;
    try {
      await this.#log.sync();
      this.#syncingBehind = this.#log.unsyncedBytes > 0 ? this.#syncBehind() : undefined;
    } catch (error) {
      this.#onBroken(error);
    }
  }

  /** A full disk rejects a group before anything was written. Any other failure has broken the log. */
  #refuse({ done }: Group, error: unknown): void {
    if (!isDiskFull(error)) this.#onBroken(error);
    done.reject(error);
  }
}

const ENDED: Promise<void> = Promise.resolve();

/** Checks that all segments from the start of the replay on exist. @throws CorruptionError. */
async function checkSegments(
  disk: Disk,
  path: string,
  segmentFirst: number,
  condition: LogCondition,
): Promise<void> {
  if (segmentFirst === 0) return;
  if (condition === 'unknown') await disk.makeDirectory(path);
  const segments = await listSegments(disk, path);
  if (segments.includes(segmentFirst)) return;
  const missing = joinPath(path, segmentName(segmentFirst));
  throw new CorruptionError('log', missing, 0, 'missing, but the manifest says that a replay begins there');
}
