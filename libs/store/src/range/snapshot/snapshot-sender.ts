import {
  assert,
  type Buggify,
  type Clock,
  type Disk,
  type DiskFile,
  isDiskFull,
  joinPath,
  type Kernels,
  type NodeId,
  type RangeId,
} from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import type { SnapshotMeta } from '@holdfast/raft';
import type { SnapshotAck, SnapshotChunk } from '@holdfast/wire';
import { type AppliedMark, appliedMarkId, decodeAppliedMark } from '../state/applied-mark.ts';
import type { RangeDescriptor } from '../state/descriptor.ts';
import { readDescriptor } from '../state/descriptor-marks.ts';
import type { NodeBuggifyPoint } from '../../base/buggify.ts';
import type { Replica } from '../replica.ts';
import { SPANS_MAX, listSpans } from '../../base/tree-keys.ts';
import { ScratchDirectories } from './scratch-directory.ts';
import { encodeSnapshotHead } from '../state/snapshot-head.ts';
import { SendWindow } from './send-window.ts';

/** Bytes of one chunk. */
const CHUNK_BYTES = 256 * 1024;
const SMALL_CHUNK_BYTES = 512;
/** Ticks without a response after which a chunk is repeated. */
const RESEND_TICKS = 20;
/** Attempts per chunk before the transfer is abandoned. */
const SENDS_MAX = 10;
/** Ticks before the next export for a receiver without space, or while this node has none. */
const NO_SPACE_TICKS = 100;

export interface SnapshotSenderHost {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly kernels: Kernels;
  readonly buggify: Buggify<NodeBuggifyPoint>;
  readonly tree: Tree;
  readonly self: { readonly nodeId: NodeId };
  /** False when the peer is not connected: the chunk is repeated later. */
  sendChunk(to: NodeId, chunk: SnapshotChunk): boolean;
  /** The transfer has ended. With `meta`: the peer has the whole snapshot. */
  snapshotSent(range: RangeId, to: NodeId, meta: SnapshotMeta | undefined): void;
  /** There is no disk space to export the range. */
  noSpace(range: RangeId): void;
}

interface Transfer {
  readonly replica: Replica;
  readonly to: NodeId;
  readonly id: number;
  readonly meta: SnapshotMeta;
  readonly head: Uint8Array;
  readonly files: readonly DiskFile[];
  readonly total: number;
  readonly window: SendWindow;
  stream: Stream;
  /** Of the first chunk without a response. */
  sends: number;
  ticksWaited: number;
}

/** One pass over the bytes of a snapshot. */
interface Stream {
  /** The position of the next chunk, and the checksum up to it. */
  offset: number;
  crc: number;
  isReading: boolean;
  /** In order. `sentMs` is undefined after a timeout, until the chunk is repeated. */
  readonly unacknowledged: { readonly chunk: SnapshotChunk; sentMs: number | undefined }[];
}

function newStream(): Stream {
  return { offset: 0, crc: 0, isReading: false, unacknowledged: [] };
}

/**
 * Sends ranges to replicas that the log can no longer update. One transfer per range at a time. A transfer continues
 * after a broken connection, and is abandoned when the peer does not respond.
 */
export class SnapshotSender {
  readonly #host: SnapshotSenderHost;
  readonly #directory: string;
  readonly #scratch: ScratchDirectories;
  readonly #transfers = new Map<RangeId, Transfer>();
  /** Ranges with an export in progress, and its receiver. */
  readonly #preparing = new Map<RangeId, NodeId>();
  /** For each range and receiver without space: ticks until the next attempt. */
  readonly #pauses = new Map<string, number>();
  #nextId: number;

  /** @param firstId above 0. This node has never used it or a higher one */
  constructor(host: SnapshotSenderHost, directory: string, firstId: number) {
    this.#host = host;
    this.#directory = directory;
    this.#scratch = new ScratchDirectories(host.disk);
    this.#nextId = firstId;
  }

  /**
   * Starts a transfer. While the range has another one, or the receiver has recently been without space, it fails at
   * once and Raft requests it again later.
   */
  request(replica: Replica, to: NodeId): void {
    if (this.isSending(replica.id) || this.#pauses.has(pauseKey(replica.id, to))) {
      this.#host.snapshotSent(replica.id, to, undefined);
      return;
    }
    this.#preparing.set(replica.id, to);
    this.#prepare(replica, to).then(
      (transfer) => {
        this.#preparing.delete(replica.id);
        this.#transfers.set(replica.id, transfer);
        this.#sendNext(transfer);
      },
      (error: unknown) => {
        this.#preparing.delete(replica.id);
        void this.#discard(replica.id);
        if (isDiskFull(error)) {
          this.#pause(replica.id, to);
          this.#host.noSpace(replica.id);
        }
        this.#host.snapshotSent(replica.id, to, undefined);
      },
    );
  }

  /** A transfer of the range is in progress or in preparation. */
  isSending(range: RangeId): boolean {
    return this.#transfers.has(range) || this.#preparing.has(range);
  }

  acknowledged(ack: SnapshotAck): void {
    // This can follow a complete transfer: the receiver had space for the files, but not to install them.
    if (ack.refusal === 'HF_DISK_FULL') this.#pause(ack.group, ack.from);
    const transfer = this.#transfers.get(ack.group);
    if (transfer === undefined || transfer.id !== ack.snapshotId || transfer.to !== ack.from) return;
    if (ack.refusal !== undefined || this.#host.buggify('transfer-given-up')) {
      this.#end(transfer, false);
      return;
    }
    const { unacknowledged } = transfer.stream;
    const last = unacknowledged.findIndex(({ chunk }) => chunk.offset + chunk.data.length === ack.offset);
    if (last < 0) {
      // The receiver has lost its files because it restarted: start again. Any other position is an old response.
      if (ack.offset === 0 && (unacknowledged[0]?.chunk.offset ?? transfer.stream.offset) > 0) {
        transfer.stream = newStream();
        this.#sendNext(transfer);
      }
      return;
    }
    const nowMs = this.#host.clock.monotonicMs();
    for (const { sentMs } of unacknowledged.splice(0, last + 1))
      if (sentMs !== undefined) transfer.window.acknowledged(nowMs - sentMs);
    transfer.sends = 1;
    transfer.ticksWaited = 0;
    if (ack.offset === transfer.total) this.#end(transfer, true);
    else this.#sendNext(transfer);
  }

  tick(): void {
    for (const [key, ticks] of this.#pauses) {
      if (ticks > 1) this.#pauses.set(key, ticks - 1);
      else this.#pauses.delete(key);
    }
    for (const transfer of this.#transfers.values()) {
      const { unacknowledged } = transfer.stream;
      if (unacknowledged.length === 0 || ++transfer.ticksWaited < RESEND_TICKS) continue;
      transfer.ticksWaited = 0;
      transfer.window.timedOut();
      for (const sent of unacknowledged) sent.sentMs = undefined;
      if (++transfer.sends > SENDS_MAX) this.#end(transfer, false);
      else this.#sendNext(transfer);
    }
  }

  /** Resolves when no removal is in progress. */
  async stop(): Promise<void> {
    for (const transfer of this.#transfers.values()) this.#close(transfer);
    await this.#scratch.idle();
  }

  /** The export has the state that is applied at the time of this call: the tree pins it at once. */
  async #prepare(replica: Replica, to: NodeId): Promise<Transfer> {
    const { disk, tree } = this.#host;
    const directories = this.#listDirectories(replica.id);
    for (const directory of directories) await this.#scratch.take(directory);
    const { mark, descriptor } = readState(tree, replica.id);
    // All start before anything else can be applied, so they have the same state.
    const exports = await allEnded(
      listSpans(descriptor).map(({ start, end }, i) => tree.exportRange(directories[i], start, end)),
    );
    const tables = exports.flatMap((part) => part.tables);
    const rangeTombstones = exports.flatMap((part) => part.rangeTombstones);
    const [{ horizon, holds }] = exports;
    const files = await openAll(disk, tables);
    const sizes = files.map((file) => file.size);
    const head = encodeSnapshotHead({ mark, descriptor, rangeTombstones, horizon, holds, files: sizes });
    return {
      replica,
      to,
      id: this.#nextId++,
      meta: { index: mark.index, term: mark.term, conf: descriptor.conf },
      head,
      files,
      total: sizes.reduce((sum, size) => sum + size, head.length),
      window: new SendWindow(),
      stream: newStream(),
      sends: 1,
      ticksWaited: 0,
    };
  }

  /** Fills the window: first with the chunks that have timed out, then with new ones. */
  #sendNext(transfer: Transfer): void {
    const { stream, window, replica } = transfer;
    for (const sent of stream.unacknowledged.slice(0, window.chunks)) {
      if (sent.sentMs !== undefined) continue;
      sent.sentMs = this.#host.clock.monotonicMs();
      this.#host.sendChunk(transfer.to, sent.chunk);
    }
    const { offset } = stream;
    if (stream.isReading || offset === transfer.total || stream.unacknowledged.length >= window.chunks)
      return;
    stream.isReading = true;
    const isCurrent = (): boolean =>
      this.#transfers.get(replica.id) === transfer && transfer.stream === stream;
    this.#read(transfer, offset).then(
      (data) => {
        if (!isCurrent()) return;
        stream.isReading = false;
        stream.offset += data.length;
        stream.crc = this.#host.kernels.crc32(data, 0, data.length, stream.crc);
        const chunk = {
          group: replica.id,
          from: this.#host.self.nodeId,
          to: transfer.to,
          snapshotId: transfer.id,
          term: transfer.meta.term,
          index: transfer.meta.index,
          offset,
          total: transfer.total,
          crc: stream.crc,
          done: stream.offset === transfer.total,
          data,
        };
        stream.unacknowledged.push({ chunk, sentMs: undefined });
        this.#sendNext(transfer);
      },
      () => {
        if (isCurrent()) this.#end(transfer, false);
      },
    );
  }

  /** Bytes of the stream from `offset`: at most one chunk, and never beyond the end of a file. */
  async #read(transfer: Transfer, offset: number): Promise<Uint8Array> {
    const { head, files } = transfer;
    const bytesMax = this.#host.buggify('small-chunk') ? SMALL_CHUNK_BYTES : CHUNK_BYTES;
    if (offset < head.length) return head.subarray(offset, offset + bytesMax);
    let start = head.length;
    for (const file of files) {
      if (offset < start + file.size) {
        const data = new Uint8Array(Math.min(bytesMax, start + file.size - offset));
        const length = await file.read(data, offset - start);
        return data.subarray(0, length);
      }
      start += file.size;
    }
    return new Uint8Array(0);
  }

  #end(transfer: Transfer, ok: boolean): void {
    this.#close(transfer);
    this.#host.snapshotSent(transfer.replica.id, transfer.to, ok ? transfer.meta : undefined);
  }

  #close(transfer: Transfer): void {
    this.#transfers.delete(transfer.replica.id);
    void Promise.allSettled(transfer.files.map((file) => file.close()));
    void this.#discard(transfer.replica.id);
  }

  /** Removes an export to free its space. Its files may still be open. */
  async #discard(range: RangeId): Promise<void> {
    await Promise.all(this.#listDirectories(range).map((directory) => this.#scratch.discard(directory)));
  }

  #pause(range: RangeId, to: NodeId): void {
    this.#pauses.set(pauseKey(range, to), NO_SPACE_TICKS);
  }

  /** One for each span of the range. */
  #listDirectories(range: RangeId): readonly string[] {
    return Array.from({ length: SPANS_MAX }, (_, i) => joinPath(this.#directory, `out-${range}-${i}`));
  }
}

function pauseKey(range: RangeId, to: NodeId): string {
  return `${range}/${to}`;
}

/**
 * The current state of the tree. The mark of the replica can be older: it is updated shortly after the tree when an
 * entry had to wait for the disk. A snapshot with the older mark would apply that entry twice.
 */
function readState(
  tree: Tree,
  range: RangeId,
): { readonly mark: AppliedMark; readonly descriptor: RangeDescriptor } {
  const mark = tree.mark(appliedMarkId(range));
  assert(mark !== undefined, 'a leader has the state of its range');
  return { mark: decodeAppliedMark(mark), descriptor: readDescriptor(tree, range) };
}

async function openAll(
  disk: Disk,
  tables: readonly { readonly path: string }[],
): Promise<readonly DiskFile[]> {
  const files: DiskFile[] = [];
  try {
    for (const { path } of tables) files.push(await disk.open(path, 'never'));
    return files;
  } catch (error) {
    await Promise.allSettled(files.map((file) => file.close()));
    throw error;
  }
}

/**
 * Returns all results, or throws the first failure after all have ended: the next export of the range clears their
 * directories.
 */
async function allEnded<T>(work: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
