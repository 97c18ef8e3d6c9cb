import { asError, type NodeId } from '@holdfast/io';
import {
  type ClosedRange,
  encodeClosedRevision,
  type Frame,
  FrameType,
  readClosedRevision,
} from '@holdfast/wire';
import type { NodeContext } from '../base/node-context.ts';
import type { Service } from '../base/service.ts';
import type { Peers } from '../base/peers/peers.ts';
import type { BatchedReadIndex } from './batched-read-index.ts';
import type { Ranges } from './ranges.ts';
import type { Replica } from './replica.ts';

/** Ticks between two rounds of a node without writes: one second. */
const IDLE_TICKS = 20;
/** A node pauses one tick after a round for this many ranges that it leads, which limits the share of its time. */
const RANGES_PER_TICK = 50;
/** Longest pause, in ticks: five seconds. */
const PAUSE_TICKS_MAX = 100;

/**
 * Advances the closed revision of ranges without writes, so that the replicas of different ranges have a recent revision in
 * common at which they can be read without their leaders. Like the side transport for closed timestamps in CockroachDB, it
 * needs no log entries and wakes no range.
 *
 * The node notes its clock and the last log index of each range that it leads, and has a majority confirm that it still leads
 * them. That round also moves the clocks of this majority, so every entry after the index has a later revision, under any leader.
 */
export class ClosedRevisions implements Service {
  readonly peerFrames = [
    [FrameType.closedRevision, (_from: NodeId, frame: Frame) => this.#received(frame.payload)],
  ] as const;
  readonly #context: Pick<NodeContext, 'kernels' | 'hybridClock' | 'life'>;
  readonly #ranges: Pick<Ranges, 'get' | 'values' | 'due'>;
  readonly #peers: Pick<Peers, 'sendFrame'>;
  readonly #readIndex: Pick<BatchedReadIndex, 'confirmComplete'>;
  /** Since the beginning of the last round. */
  #ticks = IDLE_TICKS;
  #pauseTicks = 0;
  #isClosing = false;
  /** The last revision that all ranges of a round have closed. */
  #closed = 0;

  constructor(
    context: Pick<NodeContext, 'kernels' | 'hybridClock' | 'life'>,
    ranges: Pick<Ranges, 'get' | 'values' | 'due'>,
    peers: Pick<Peers, 'sendFrame'>,
    readIndex: Pick<BatchedReadIndex, 'confirmComplete'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#peers = peers;
    this.#readIndex = readIndex;
  }

  tick(): void {
    const { life } = this.#context;
    if (++this.#ticks <= this.#pauseTicks || this.#isClosing || !life.isServing) return;
    // A write becomes visible to weak reads of several ranges when the others have closed its revision.
    const hasWrites = this.#ranges.due.some(({ applier }) => applier.writtenRevision > this.#closed);
    if (!hasWrites && this.#ticks < IDLE_TICKS) return;
    this.#ticks = 0;
    this.#isClosing = true;
    this.#closeAll().then(
      () => (this.#isClosing = false),
      (error: unknown) => life.fail(asError(error)),
    );
  }

  async #closeAll(): Promise<void> {
    const led = [...this.#ranges.values()].filter(({ isLeader }) => isLeader);
    this.#pauseTicks = Math.min(PAUSE_TICKS_MAX, Math.floor(led.length / RANGES_PER_TICK));
    const { hybridClock } = this.#context;
    // Watches follow the clock, so it is not moved for nothing.
    const revision = led.length === 0 ? hybridClock.read() : hybridClock.now();
    // The others had writes or an election in progress, and are tried again.
    if ((await this.close(led, revision)) === led.length) this.#closed = revision;
  }

  /**
   * One round for ranges that this node leads. Returns how many of them have closed the revision.
   *
   * @param revision at most that of the clock of this node
   */
  async close(led: readonly Replica[], revision: number): Promise<number> {
    const { kernels, life } = this.#context;
    const indexes = led.map(({ raft }) => raft.last);
    const confirmed = await this.#readIndex.confirmComplete(led);
    if (life.isOver) return 0;
    const byNode = new Map<NodeId, ClosedRange[]>();
    for (const [i, replica] of led.entries()) {
      if (!confirmed.has(replica)) continue;
      const closed = { range: replica.id, index: indexes[i] };
      replica.applier.close(revision, closed.index);
      for (const voter of replica.descriptor.conf.voters) {
        if (byNode.has(voter)) byNode.get(voter)?.push(closed);
        else byNode.set(voter, [closed]);
      }
    }
    for (const [node, ranges] of byNode) {
      this.#peers.sendFrame(node, (version) => encodeClosedRevision(kernels, version, { revision, ranges }));
    }
    return confirmed.size;
  }

  #received(payload: Uint8Array): void {
    const { revision, ranges } = readClosedRevision(payload);
    this.#context.hybridClock.observe(revision);
    for (const { range, index } of ranges) this.#ranges.get(range)?.applier.close(revision, index);
  }
}
