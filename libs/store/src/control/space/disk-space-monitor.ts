import type { DiskSpace, NodeId } from '@holdfast/io';
import type { Tree, TreeEvent } from '@holdfast/lsm';
import {
  allSteps,
  encodeNodeState,
  type Frame,
  FrameType,
  readNodeState,
  type Transaction,
} from '@holdfast/wire';
import type { NodeLog } from '../../log/node-log.ts';
import type { Replica } from '../../range/replica.ts';
import { META_RANGE } from '../../range/bootstrap.ts';
import { FlushRetry } from './flush-retry.ts';
import { GrowthBudget } from './growth-budget.ts';
import {
  classifyTransaction,
  estimateDeletion,
  estimateTransaction,
  measureSteps,
  type SpaceUse,
} from './space-use.ts';
import { LeadershipShedder } from '../leadership/leadership-shedder.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { PeerLink } from '../../base/peers/peer-link.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Service } from '../../base/service.ts';

/** Interval between checks of the free space, unless there is more than enough. */
const POLL_INTERVAL_MS = 100;
const IDLE_POLL_INTERVAL_MS = 1_000;
/** More than enough: this multiple of the needed space. No workload writes that much within a second. */
const CALM_SHARE = 4;
/** A node that was short of space has recovered at this multiple of the needed space. */
const ENOUGH_SHARE = 1.5;
/** Interval between attempts to free space. */
const SAVE_MS = 1_000;
/** A small memtable is flushed later. */
const SMALL_FLUSH_MS = 20_000;
const SMALL_FLUSH_BYTES = 64 * 1024;
/** Writes that move rows can use one byte in this many of the needed space. A flush that leaves the needed space renews this share. */
const MOVED_SHARE = 4;
/** How long old versions are kept while the disk is nearly full, in milliseconds: enough for running requests. */
export const SHORT_RETENTION_MS = 10_000;
/** Otherwise the share is renewed when compactions work and have had time to drop the old versions of the rows. */
const SHARE_RENEWAL_MS = SHORT_RETENTION_MS + 2 * SAVE_MS;

/**
 * Tracks the free disk space of all nodes, and decides which writes are accepted when it is low.
 *
 * Flushes and merges free space in the end, but need some first, so a disk must never fill completely. A node is *short
 * of space* when less is free than these need. It then accepts only the records of the cluster itself and writes that
 * do not grow the data (see {@link SpaceUse}), and offers the ranges that it leads to nodes with space. What these writes store
 * is bounded by a {@link GrowthBudget}, except for the deletion of keyspaces and indexes, which must always be possible.
 */
export class DiskSpaceMonitor implements Service {
  readonly peerFrames = [
    [FrameType.nodeState, (peer: NodeId, frame: Frame) => this.#learn(peer, frame.payload)],
  ] as const;
  readonly #context: NodeContext;
  readonly #log: Pick<NodeLog, 'isShort' | 'takesSmall' | 'takesBytes' | 'segmentBytes'>;
  readonly #peers: Peers;
  readonly #ranges: Ranges;
  readonly #isInternal: (keyspace: number) => boolean;
  readonly #flushRetry: FlushRetry;
  readonly #growth = new GrowthBudget();
  readonly #leaderlessGrowth = new GrowthBudget();
  readonly #offers = new LeadershipShedder();
  readonly #shortPeers = new Set<NodeId>();
  /** Links to peers that do not have the newest state of this node. */
  readonly #outdated = new Set<PeerLink>();
  #freeBytes = Number.POSITIVE_INFINITY;
  #space: DiskSpace | undefined;
  #neededBytes = 0;
  #isPolling = false;
  #pollMs = Number.NEGATIVE_INFINITY;
  #savedMs = Number.NEGATIVE_INFINITY;
  #flushedMs = Number.NEGATIVE_INFINITY;
  #isShort = false;
  /** Bytes that moving writes have used of their share. */
  #movedBytes = 0;
  #movedMs = Number.NEGATIVE_INFINITY;
  /** A compaction has finished since the last moving write. */
  #hasCompacted = false;

  /** @param isInternal whether a keyspace has the rows of leases, locks and queues */
  constructor(
    context: NodeContext,
    log: Pick<NodeLog, 'isShort' | 'takesSmall' | 'takesBytes' | 'segmentBytes'>,
    peers: Peers,
    ranges: Ranges,
    isInternal: (keyspace: number) => boolean,
  ) {
    this.#isInternal = isInternal;
    this.#context = context;
    this.#log = log;
    this.#peers = peers;
    this.#ranges = ranges;
    this.#flushRetry = new FlushRetry(context.clock, context.tree);
  }

  /** This node is short of space. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /** Of the file system of the data, at the last check; undefined where it is not available. */
  get space(): DiskSpace | undefined {
    return this.#space;
  }

  /** There is space for deletions. They must not stall the tree, because strong reads wait until committed entries are applied. */
  get takesDeletions(): boolean {
    return this.#log.takesSmall && !this.#context.tree.isNearStallForSpace;
  }

  treeEvent(event: TreeEvent): void {
    this.#flushRetry.heard(event);
    if (event.type === 'compaction-end') this.#hasCompacted = true;
    if (event.type === 'flush-end' && this.#freeBytes >= this.#neededBytes) this.#movedBytes = 0;
  }

  #learn(peer: NodeId, payload: Uint8Array): void {
    if (readNodeState(payload).isShortOfSpace) this.#shortPeers.add(peer);
    else this.#shortPeers.delete(peer);
  }

  /** Whether another node has reported enough space. */
  hasSpaceAt(peer: NodeId): boolean {
    return !this.#shortPeers.has(peer);
  }

  /** Whether a range that this node leads can accept a write. @param frees it only deletes */
  hasSpaceFor({ id, descriptor }: Replica, frees: boolean): boolean {
    const { nodeId: self } = this.#context.self;
    if (frees || id === META_RANGE) return this.takesDeletions;
    if (this.#isShort) return false;
    if (this.#shortPeers.size === 0) return true;
    const { voters } = descriptor.conf;
    // A write that a majority has no space for would never be committed.
    const withFreeSpace = voters.filter((voter) => voter === self || this.hasSpaceAt(voter));
    return withFreeSpace.length * 2 > voters.length;
  }

  /**
   * As {@link hasSpaceFor}, for the deletion of a key or a span, which is charged for what it stores.
   * @param isRecorded its outcome is kept for a day
   */
  admitsDeletion(replica: Replica, keyBytes: number, isRecorded: boolean): boolean {
    if (this.hasSpaceFor(replica, false)) return true;
    const kind = isRecorded ? 'recorded' : 'deletion';
    return this.takesDeletions && this.#growth.charge(kind, estimateDeletion(keyBytes));
  }

  /** Whether this node accepts a deletion in a leaderless keyspace. @param tree the one of these keyspaces, once it exists */
  admitsLeaderlessDeletion(keyBytes: number, tree: Pick<Tree, 'storedBytes'> | undefined): boolean {
    if (!this.#isShort) return true;
    const nowMs = this.#context.clock.monotonicMs();
    this.#leaderlessGrowth.measure(nowMs, tree?.storedBytes ?? 0, this.#neededBytes, this.#freeBytes);
    return this.#leaderlessGrowth.charge('deletion', estimateDeletion(keyBytes));
  }

  /**
   * As {@link admitsDeletion}, for a transaction. One that moves rows is also charged to their share.
   * @param isPart it is the part for this range of a transaction that another range decides
   */
  admits(replica: Replica, transaction: Transaction, isPart: boolean, isRecorded = false): boolean {
    if (this.hasSpaceFor(replica, false)) return true;
    const use: SpaceUse = classifyTransaction(transaction, this.#isInternal, isPart);
    if (use === 'grows' || !this.takesDeletions) return false;
    const stored = estimateTransaction(transaction, this.#isInternal, { use, isRecorded, isPart });
    if (use === 'frees') return this.#growth.charge(stored.kind, stored.bytes);
    const bytes = measureSteps(allSteps(transaction));
    // The share must be enough to start a flush.
    const shareBytes = Math.max(2 * SMALL_FLUSH_BYTES, this.#neededBytes / MOVED_SHARE);
    if (this.#movedBytes >= shareBytes || !this.#log.takesBytes(bytes)) return false;
    if (!this.#growth.charge(stored.kind, stored.bytes)) return false;
    // Other nodes protect their logs themselves, and this one does not flush for their sake.
    if (!this.#isShort) return true;
    this.#movedBytes += bytes;
    this.#movedMs = this.#context.clock.monotonicMs();
    this.#hasCompacted = false;
    return true;
  }

  /** A newly connected peer does not have the state of this node. */
  linkOpened(peer: NodeId): void {
    const link = this.#peers.links.get(peer);
    if (link !== undefined) this.#sendState(link);
  }

  /** A link with a full queue accepts nothing: the next tick tries again. */
  #sendState(link: PeerLink): void {
    const state = { isShortOfSpace: this.#isShort };
    const isTold =
      !link.connected || link.sendFrame((version) => encodeNodeState(this.#context.kernels, version, state));
    if (isTold) this.#outdated.delete(link);
    else this.#outdated.add(link);
  }

  tick(): void {
    const { clock, tree, observer } = this.#context;
    this.#flushRetry.tick();
    const nowMs = clock.monotonicMs();
    const pollMs =
      this.#freeBytes > CALM_SHARE * this.#neededBytes ? IDLE_POLL_INTERVAL_MS : POLL_INTERVAL_MS;
    if (!this.#isPolling && nowMs - this.#pollMs >= pollMs) void this.#poll(nowMs);
    // A flush frees some space and needs it again. Without a margin, ranges would move back and forth.
    const wantedBytes = this.#neededBytes * (this.#isShort ? ENOUGH_SHARE : 1);
    const isShort = this.#log.isShort || this.#flushRetry.isDiskFull || this.#freeBytes < wantedBytes;
    if (isShort !== this.#isShort) {
      this.#isShort = isShort;
      this.#movedBytes = 0;
      this.#leaderlessGrowth.reset();
      if (!isShort) tree.saveSpace(false);
      for (const link of this.#peers.links.values()) this.#outdated.add(link);
      observer.shortOfSpace?.(isShort, this.#freeBytes, wantedBytes);
    }
    if (!isShort && this.#shortPeers.size === 0) this.#growth.reset();
    for (const link of this.#outdated) this.#sendState(link);
    if (this.#hasCompacted && nowMs - this.#movedMs >= SHARE_RENEWAL_MS) this.#movedBytes = 0;
    if (isShort && nowMs - this.#savedMs >= SAVE_MS) this.#saveSpace(nowMs);
    const offered = this.#offers.tick(isShort, this.#ranges.values(), (peer) => this.hasSpaceAt(peer));
    for (const replica of offered) this.#ranges.wake(replica);
    if (offered.length > 0) observer.diskFull?.(offered.length);
  }

  /** A flush lets the log drop its entries, and tombstones free space only after they are in a table. */
  #saveSpace(nowMs: number): void {
    const { tree } = this.#context;
    this.#savedMs = nowMs;
    tree.saveSpace(true);
    if (tree.unflushedBytes < SMALL_FLUSH_BYTES && nowMs - this.#flushedMs < SMALL_FLUSH_MS) return;
    this.#flushedMs = nowMs;
    // The tree reports a failure as an event.
    tree.flush().catch(() => undefined);
  }

  async #poll(nowMs: number): Promise<void> {
    this.#pollMs = nowMs;
    this.#isPolling = true;
    this.#neededBytes = this.#context.tree.spaceNeeded + this.#log.segmentBytes;
    try {
      this.#space = await this.#context.disk.space(this.#context.directory);
      this.#freeBytes = this.#space.freeBytes;
    } catch {
      // Some file systems do not report their free space. A full disk is then noticed when a write fails.
      this.#freeBytes = Number.POSITIVE_INFINITY;
      this.#space = undefined;
    }
    this.#growth.measure(nowMs, this.#context.tree.storedBytes, this.#neededBytes, this.#freeBytes);
    this.#isPolling = false;
  }
}
