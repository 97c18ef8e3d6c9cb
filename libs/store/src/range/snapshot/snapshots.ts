import { asError, isDiskFull, joinPath, type NodeId, overlaps, type RangeId } from '@holdfast/io';
import { CorruptionError } from '@holdfast/lsm';
import type { Message, SnapshotMeta } from '@holdfast/raft';
import {
  encodeSnapshotAck,
  encodeSnapshotChunk,
  type Frame,
  FrameType,
  ProtocolError,
  readSnapshotAck,
  readSnapshotChunk,
} from '@holdfast/wire';
import type { SubsumedRanges } from '../subsumed-ranges.ts';
import { type RangeDescriptor } from '../state/descriptor.ts';
import type { Replica } from '../replica.ts';
import { SCRATCH_DIRECTORY } from './scratch-directory.ts';
import { SnapshotReceiver, type TakenSnapshot } from './snapshot-receiver.ts';
import { SnapshotSender } from './snapshot-sender.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { Ranges } from '../ranges.ts';
import { unclaimed } from '../../base/key-spans.ts';
import { listSpans } from '../../base/tree-keys.ts';

/** Used instead of a transfer id: the copy of the peer is damaged, and it requests a snapshot. */
const ASKED = 0;

/** Transfers of snapshots between this node and its peers, and their installation. */
export class Snapshots implements Service {
  readonly peerFrames = [
    [FrameType.snapshotChunk, (from: NodeId, frame: Frame) => this.#chunk(from, frame.payload)],
    [FrameType.snapshotAck, (from: NodeId, frame: Frame) => this.#acknowledged(from, frame.payload)],
  ] as const;
  readonly #context: NodeContext;
  readonly #ranges: Ranges;
  readonly #peers: Peers;
  readonly #ended: Pick<SubsumedRanges, 'ended' | 'superseded'>;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  /** Ranges with a snapshot installation in progress, as they will be. They receive messages, but apply no entries. */
  readonly #installing = new Map<RangeId, RangeDescriptor>();
  /** Announcements that arrived while committed entries were being applied. */
  readonly #postponed = new Map<Replica, Message>();

  constructor(
    context: NodeContext,
    ranges: Ranges,
    peers: Peers,
    endedRanges: Pick<SubsumedRanges, 'ended' | 'superseded'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#peers = peers;
    this.#ended = endedRanges;
    const { kernels, random, directory } = context;
    const scratch = joinPath(directory, SCRATCH_DIRECTORY);
    const noSpace = (range: RangeId): void => context.observer.noSpaceForSnapshot?.(range);
    // Random, so that ids from before a restart are not repeated.
    const firstId = random.nextU32() * 2 ** 20 + 1;
    this.#sender = new SnapshotSender(
      {
        ...context,
        sendChunk: (to, chunk) =>
          peers.sendFrame(to, (version) => encodeSnapshotChunk(kernels, version, chunk)),
        snapshotSent: (range, to, meta) => this.#sent(range, to, meta),
        noSpace,
      },
      scratch,
      firstId,
    );
    this.#receiver = new SnapshotReceiver(
      {
        ...context,
        acknowledge: (to, ack) => {
          peers.sendFrame(to, (version) => encodeSnapshotAck(kernels, version, ack));
        },
        noSpace,
      },
      scratch,
    );
  }

  request(replica: Replica, to: NodeId): void {
    this.#sender.request(replica, to);
  }

  /** Requests a snapshot of the range from `leader`, in the form of a response to a transfer. */
  ask(range: RangeId, leader: NodeId): void {
    const { kernels, self } = this.#context;
    const ack = {
      group: range,
      from: self.nodeId,
      to: leader,
      snapshotId: ASKED,
      offset: 0,
      refusal: 'HF_CORRUPTION',
    } as const;
    this.#peers.sendFrame(leader, (version) => encodeSnapshotAck(kernels, version, ack));
  }

  /** Whether the replica has received a whole snapshot, and is installing it or about to. */
  isPending(replica: Replica): boolean {
    return this.#installing.has(replica.id) || this.#postponed.has(replica);
  }

  tick(): void {
    this.#sender.tick();
    this.#receiver.tick((range) => this.#ranges.get(range) !== undefined);
    for (const [replica, message] of Array.from(this.#postponed)) {
      if (replica.applier.applying || replica.applier.isBehind) continue;
      this.#postponed.delete(replica);
      this.announced(replica, message);
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#sender.stop(), this.#receiver.idle()]);
  }

  #chunk(from: NodeId, payload: Uint8Array): void {
    const chunk = readSnapshotChunk(payload);
    this.#checkEnds(from, chunk);
    if (this.#ranges.get(chunk.group) !== undefined && !this.#installing.has(chunk.group)) {
      this.#receiver.chunk(chunk);
    }
  }

  #acknowledged(from: NodeId, payload: Uint8Array): void {
    const ack = readSnapshotAck(payload);
    this.#checkEnds(from, ack);
    if (ack.snapshotId === ASKED) this.#asked(ack.group, from);
    else this.#sender.acknowledged(ack);
  }

  /**
   * The leader has sent a snapshot completely. It is installed first, and Raft gets the message afterwards. When the
   * snapshot is missing here (this node restarted), the message is dropped and the leader finds out; when it is not
   * newer than what is applied, Raft gets the message directly.
   */
  announced(replica: Replica, message: Message): void {
    const { snapshot } = message;
    if (snapshot === undefined) return;
    if (!replica.applier.wants(snapshot.index)) {
      this.#ranges.step(replica, message);
      return;
    }
    if (replica.applier.applying || replica.applier.isBehind || this.#commitsSplit(replica)) {
      if (!this.#installing.has(replica.id)) this.#postponed.set(replica, message);
      return;
    }
    const staged = this.#receiver.take(replica.id, snapshot.index, snapshot.term);
    if (staged === undefined) return;
    const { descriptor } = staged.head;
    const isInstalled = [...this.#installing.values()].some((other) => overlaps(other, descriptor));
    const absorbed = this.#ranges.absorbedBy(descriptor);
    // A lagging left neighbour can be in the middle of taking over one of them, and would then write to the keys of the snapshot.
    const isBusy = [...this.#ranges.values()].some(
      (other) =>
        other.applier.applying &&
        absorbed.some((one) => one === other || one.id === other.descriptor.merging?.right),
    );
    if (isInstalled || isBusy || this.#ranges.coveredByOther(descriptor, absorbed)) {
      // The other replica has not applied the split that gave these keys away. The leader sends another snapshot later.
      this.#receiver.refuse(staged);
      void this.#receiver.release(staged);
      return;
    }
    this.#installing.set(replica.id, descriptor);
    for (const ended of absorbed) {
      ended.applier.isSuperseded = true;
      this.#ended.superseded.add(ended);
    }
    void this.#install(replica, staged, absorbed)
      .then((installed) => {
        for (const ended of absorbed) {
          this.#ended.superseded.delete(ended);
          if (installed) this.#ended.ended(ended.id, false);
          else ended.applier.isSuperseded = false;
        }
        if (installed) this.#ranges.step(replica, message);
      })
      .then(() => this.#receiver.release(staged))
      .catch((error: unknown) => this.#context.life.fail(asError(error)))
      .finally(() => this.#installing.delete(replica.id));
  }

  /**
   * Whether the log of the replica may have a split that the snapshot shows to be committed. It must apply that first: the snapshot has only
   * the left half, and this node may be part of the majority that has the rows of the right one.
   */
  #commitsSplit(replica: Replica): boolean {
    const { applier, applied, raft, descriptor } = replica;
    if (!applier.isIdle || descriptor.generation === 0) return false;
    const { splitEntries = [] } = this.#receiver.findHead(replica.id)?.descriptor ?? {};
    const hasSplit = splitEntries.some(
      ({ index, term }) => index > applied.index && raft.learnCommittedPrefix(index, term) > applied.index,
    );
    if (hasSplit) this.#ranges.wake(replica);
    return hasSplit;
  }

  /** A transfer has ended. @param meta the new state of the peer; undefined: unchanged */
  #sent(range: RangeId, to: NodeId, meta: SnapshotMeta | undefined): void {
    const replica = this.#ranges.get(range);
    if (replica === undefined) return;
    replica.raft.reportSnapshot(to, meta !== undefined, meta?.index);
    // A deposed leader announces nothing: the new one determines what is needed.
    if (meta !== undefined && replica.isLeader) {
      // This wakes the peer, which would start an election if this replica stayed asleep.
      replica.rouse();
      this.#peers.send(replica.raft.snapshotMessage(to, meta));
    }
    this.#ranges.wake(replica);
  }

  /** False when nothing changed and it can be repeated. @throws errors other than a bad transfer or a full disk, which stop the node (ADR 0008). */
  async #install(replica: Replica, staged: TakenSnapshot, absorbed: readonly Replica[]): Promise<boolean> {
    const others = [...this.#ranges.values()].filter(
      (other) => other !== replica && !absorbed.includes(other),
    );
    const kept = others.flatMap(({ descriptor }) => listSpans(descriptor));
    const spans = absorbed.flatMap(({ descriptor }) => listSpans(descriptor));
    try {
      await replica.applier.install(staged, {
        ranges: absorbed.map(({ id }) => id),
        spans: unclaimed(spans, kept),
      });
      return true;
    } catch (error) {
      if (isDiskFull(error)) this.#receiver.noSpaceFor(staged);
      else if (!(error instanceof CorruptionError)) throw error;
      // The leader notices that nothing has changed, and sends another snapshot.
      this.#ranges.wake(replica);
      return false;
    }
  }

  /** A transfer of the range in progress has priority; the peer repeats its request. */
  #asked(range: RangeId, from: NodeId): void {
    const replica = this.#ranges.get(range);
    if (replica?.isLeader === true && !this.#sender.isSending(range)) this.#sender.request(replica, from);
  }

  #checkEnds(from: NodeId, message: { readonly from: NodeId; readonly to: NodeId }): void {
    if (message.from !== from || message.to !== this.#context.self.nodeId) {
      throw new ProtocolError('unexpected', 'a snapshot between other nodes');
    }
  }
}
