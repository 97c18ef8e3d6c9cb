import {
  concatBytes,
  type Disk,
  type DiskFile,
  isDiskFull,
  joinPath,
  type Kernels,
  type NodeId,
  type RangeId,
  toDataView,
} from '@holdfast/io';
import type { ErrorCode, SnapshotAck, SnapshotChunk } from '@holdfast/wire';
import { ScratchDirectories } from './scratch-directory.ts';
import {
  decodeSnapshotHead,
  HEAD_LENGTH_BYTES,
  SNAPSHOT_HEAD_BYTES_MAX,
  type SnapshotHead,
  type StagedSnapshot,
} from '../state/snapshot-head.ts';
import { WINDOW_CHUNKS_MAX } from './send-window.ts';

export interface SnapshotReceiverHost {
  readonly disk: Disk;
  readonly kernels: Kernels;
  readonly self: { readonly nodeId: NodeId };
  acknowledge(to: NodeId, ack: SnapshotAck): void;
  /** There is no disk space for a snapshot of the range. */
  noSpace(range: RangeId): void;
}

/** A snapshot with its origin. Its files belong to the receiver, so `release` must be called. */
export interface TakenSnapshot extends StagedSnapshot {
  readonly range: RangeId;
  readonly from: NodeId;
  /** Id of the transfer. */
  readonly id: number;
}

/** Ticks without a chunk after which a transfer counts as ended. Longer than any sender waits for a response. */
const IDLE_TICKS_MAX = 400;

class Staging {
  readonly from: NodeId;
  readonly id: number;
  readonly index: number;
  readonly term: number;
  readonly directory: string;
  offset = 0;
  crc = 0;
  /** A chunk is being written, or files are being removed. */
  busy = false;
  /** Chunks that have arrived meanwhile. */
  readonly waiting: SnapshotChunk[] = [];
  /** Ticks since the last chunk. */
  idleTicks = 0;
  head: SnapshotHead | undefined;
  /** The chunks so far while the head is incomplete, and their bytes. They are joined once, because a head can have hundreds. */
  headParts: Uint8Array[] = [];
  headBytes = 0;
  readonly paths: string[] = [];
  file: DiskFile | undefined;
  /** Received bytes of the current file. */
  fileOffset = 0;

  constructor(chunk: SnapshotChunk, directory: string) {
    this.from = chunk.from;
    this.id = chunk.snapshotId;
    this.index = chunk.index;
    this.term = chunk.term;
    this.directory = directory;
  }
}

/**
 * Receives the chunks of snapshots, one transfer per range, directly into files. The response to each chunk contains
 * the received position, so lost or repeated chunks only cost time.
 */
export class SnapshotReceiver {
  readonly #host: SnapshotReceiverHost;
  readonly #directory: string;
  readonly #scratch: ScratchDirectories;
  readonly #stagings = new Map<RangeId, Staging>();
  readonly #complete = new Map<RangeId, TakenSnapshot>();

  constructor(host: SnapshotReceiverHost, directory: string) {
    this.#host = host;
    this.#directory = directory;
    this.#scratch = new ScratchDirectories(host.disk);
  }

  /** Removes transfers that their senders have abandoned, and those of ranges that this node no longer has. */
  tick(hasRange: (range: RangeId) => boolean): void {
    for (const [range, staging] of this.#stagings) {
      if (staging.busy || (hasRange(range) && ++staging.idleTicks < IDLE_TICKS_MAX)) continue;
      void this.#remove(range, staging);
    }
  }

  /** Resolves when no removal is in progress. */
  idle(): Promise<void> {
    return this.#scratch.idle();
  }

  chunk(chunk: SnapshotChunk): void {
    let staging = this.#stagings.get(chunk.group);
    if (staging === undefined || staging.id !== chunk.snapshotId || staging.from !== chunk.from) {
      if (staging?.busy === true) return;
      if (chunk.offset !== 0) {
        this.#acknowledge(chunk, 0);
        return;
      }
      void staging?.file?.close().catch(() => undefined);
      staging = new Staging(chunk, this.#rangeDirectory(chunk.group));
      this.#stagings.set(chunk.group, staging);
      this.#complete.delete(chunk.group);
    }
    staging.idleTicks = 0;
    if (staging.busy) {
      if (staging.waiting.length < WINDOW_CHUNKS_MAX) staging.waiting.push(chunk);
      return;
    }
    if (chunk.offset !== staging.offset) {
      this.#acknowledge(chunk, staging.offset);
      return;
    }
    const crc = this.#host.kernels.crc32(chunk.data, 0, chunk.data.length, staging.crc);
    if (crc !== chunk.crc) {
      this.#giveUp(staging, chunk, 'HF_CORRUPTION');
      return;
    }
    staging.busy = true;
    this.#store(staging, chunk).then(
      () => {
        staging.busy = false;
        staging.offset += chunk.data.length;
        staging.crc = crc;
        this.#acknowledge(chunk, staging.offset);
        for (const next of staging.waiting.splice(0)) this.chunk(next);
      },
      (error: unknown) => {
        if (isDiskFull(error)) this.#host.noSpace(chunk.group);
        this.#giveUp(staging, chunk, isDiskFull(error) ? 'HF_DISK_FULL' : 'HF_CORRUPTION');
      },
    );
  }

  /** The head of the complete snapshot of a range, if there is one. */
  findHead(range: RangeId): SnapshotHead | undefined {
    return this.#complete.get(range)?.head;
  }

  /** The snapshot of this position, if it is complete. No chunk of the range is accepted until it is released. */
  take(range: RangeId, index: number, term: number): TakenSnapshot | undefined {
    const staged = this.#complete.get(range);
    if (staged === undefined || staged.head.mark.index !== index || staged.head.mark.term !== term)
      return undefined;
    this.#complete.delete(range);
    this.#stagings.delete(range);
    return staged;
  }

  /** Releases a snapshot, whether or not it was installed. The tree has its own links to the files. */
  release({ range }: TakenSnapshot): Promise<void> {
    return this.#scratch.discard(this.#rangeDirectory(range));
  }

  /** There was no space to install the snapshot. Its sender waits before it sends another one. */
  noSpaceFor(snapshot: TakenSnapshot): void {
    this.#host.noSpace(snapshot.range);
    this.refuse(snapshot);
  }

  /** The snapshot cannot be installed now. Its sender waits before it sends another one. */
  refuse({ range, from, id }: TakenSnapshot): void {
    this.#answer(range, from, id, 0, 'HF_DISK_FULL');
  }

  async #store(staging: Staging, chunk: SnapshotChunk): Promise<void> {
    if (chunk.offset === 0) await this.#scratch.take(staging.directory);
    let data = chunk.data;
    if (staging.head === undefined) {
      staging.headParts.push(data.slice());
      staging.headBytes += data.length;
      data = this.#readHead(staging);
    }
    while (data.length > 0) data = await this.#storeInFile(staging, data);
    if (!chunk.done) return;
    if (staging.head === undefined) throw new Error('a snapshot ends inside its head');
    await staging.file?.sync();
    await staging.file?.close();
    staging.file = undefined;
    await this.#host.disk.syncDirectory(staging.directory);
    const { head, paths, from, id } = staging;
    this.#complete.set(chunk.group, { head, paths, range: chunk.group, from, id });
  }

  #rangeDirectory(range: RangeId): string {
    return joinPath(this.#directory, `in-${range}`);
  }

  /** Reads the head when it is complete, and returns the rest of the data. */
  #readHead(staging: Staging): Uint8Array {
    const { headParts, headBytes } = staging;
    if (headBytes < HEAD_LENGTH_BYTES) return new Uint8Array(0);
    const start = concatBytes(
      headParts.slice(0, HEAD_LENGTH_BYTES).map((part) => part.subarray(0, HEAD_LENGTH_BYTES)),
    );
    const end = HEAD_LENGTH_BYTES + toDataView(start).getUint32(0, true);
    if (end > SNAPSHOT_HEAD_BYTES_MAX + HEAD_LENGTH_BYTES) throw new Error('a snapshot head above its limit');
    if (headBytes < end) return new Uint8Array(0);
    const bytes = concatBytes(headParts);
    const head = decodeSnapshotHead(bytes.subarray(HEAD_LENGTH_BYTES, end));
    if (head === undefined) throw new Error('a snapshot head that this version does not read');
    staging.head = head;
    staging.headParts = [];
    return bytes.subarray(end);
  }

  /** Writes the part of `data` that belongs to the current file and returns the rest. */
  async #storeInFile(staging: Staging, data: Uint8Array): Promise<Uint8Array> {
    const size = staging.head!.files[Math.max(0, staging.paths.length - 1)];
    if (staging.file === undefined || staging.fileOffset === size) {
      await staging.file?.sync();
      await staging.file?.close();
      if (staging.paths.length === staging.head!.files.length) throw new Error('bytes behind the last file');
      const path = joinPath(staging.directory, `${staging.paths.length + 1}.sst`);
      staging.file = await this.#host.disk.open(path, 'exclusive');
      staging.fileOffset = 0;
      staging.paths.push(path);
    }
    const remainingBytes = staging.head!.files[staging.paths.length - 1] - staging.fileOffset;
    const part = data.subarray(0, remainingBytes);
    await staging.file.write([part], staging.fileOffset, false);
    staging.fileOffset += part.length;
    return data.subarray(part.length);
  }

  #acknowledge({ group, from, snapshotId }: SnapshotChunk, offset: number): void {
    this.#answer(group, from, snapshotId, offset, undefined);
  }

  /** Reports the refusal after all files of the transfer were removed. */
  #giveUp(staging: Staging, { group, from, snapshotId }: SnapshotChunk, refusal: ErrorCode): void {
    void this.#remove(group, staging).then(() => this.#answer(group, from, snapshotId, 0, refusal));
  }

  async #remove(range: RangeId, staging: Staging): Promise<void> {
    staging.busy = true;
    this.#complete.delete(range);
    if (staging.file !== undefined) await Promise.allSettled([staging.file.close()]);
    await this.#scratch.discard(staging.directory);
    this.#stagings.delete(range);
  }

  #answer(
    group: RangeId,
    to: NodeId,
    snapshotId: number,
    offset: number,
    refusal: ErrorCode | undefined,
  ): void {
    const { nodeId: from } = this.#host.self;
    this.#host.acknowledge(to, { group, from, to, snapshotId, offset, refusal });
  }
}
