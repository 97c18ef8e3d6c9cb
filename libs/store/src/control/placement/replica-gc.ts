import { asError, EMPTY_BYTES, isDiskFull, type NodeId, type RangeId, type KeyInterval } from '@holdfast/io';
import { ClosedError, CorruptionError, type Tree, WriteBatch } from '@holdfast/lsm';
import { EntryKind } from '@holdfast/raft';
import {
  encodeReplicaDismissal,
  encodeReplicaStateRequest,
  type Frame,
  FrameType,
  readReplicaDismissal,
  readReplicaStateRequest,
  type ReplicaDismissal,
} from '@holdfast/wire';
import type { NodeLog } from '../../log/node-log.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Peers } from '../../base/peers/peers.ts';
import { appliedMarkId, descriptorMarkId, REMOVAL_MARK } from '../../range/state/applied-mark.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { replaceDescriptorMark } from '../../range/state/descriptor-marks.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { RangeScanner } from '../../range/range-scanner.ts';
import { unclaimed } from '../../base/key-spans.ts';
import { listSpans } from '../../base/tree-keys.ts';
import type { PlacementRecords } from './placement-records.ts';
import { isConfDurable } from './range-report.ts';
import { coverAllKeys } from './known-ranges.ts';

/** Ticks between two polls. */
const POLL_TICKS = 40;
/** Number of polls after which every range was visited, also the sleeping ones: 10 seconds. */
const ROUND_POLLS = 5;
/** Number of polls without a leader after which a node asks whether it is still a member. */
const SILENT_POLLS = 5;

export interface ReplicaGcParts {
  readonly log: Pick<NodeLog, 'forget' | 'commit'>;
  readonly ranges: Ranges;
  readonly peers: Pick<Peers, 'links' | 'sendFrame'>;
  readonly records: Pick<PlacementRecords, 'ranges' | 'find'>;
}

/**
 * Deletes replicas of ranges that have moved to other nodes.
 *
 * A removed member often does not receive the change that removes it. It therefore asks the leader of the range. The
 * leader dismisses it only when no future leader can need its vote: the configuration is durable, and a majority of the
 * members knows it. A node without a response keeps its replicas, however long it was away.
 *
 * Afterwards only the term and vote of the replica are left. With its term, it rejects leaders of the time before its
 * removal, and a later replica grants no votes before its first snapshot.
 */
export class ReplicaGc implements Service {
  readonly peerFrames = [
    [FrameType.replicaStateRequest, (from: NodeId, frame: Frame) => this.#asked(from, frame.payload)],
    [
      FrameType.replicaDismissal,
      (_: NodeId, frame: Frame) => this.#dismissed(readReplicaDismissal(frame.payload)),
    ],
  ] as const;
  readonly #context: Pick<NodeContext, 'kernels' | 'life' | 'observer' | 'self' | 'settings' | 'tree'>;
  readonly #parts: ReplicaGcParts;
  readonly #rounds: RangeScanner;
  /** For each replica, the number of polls in which it has had no leader. */
  readonly #silent = new Map<Replica, number>();
  #ticks = 0;

  constructor(
    context: Pick<NodeContext, 'kernels' | 'life' | 'observer' | 'self' | 'settings' | 'tree'>,
    parts: ReplicaGcParts,
  ) {
    this.#context = context;
    this.#parts = parts;
    this.#rounds = parts.ranges.rounds(ROUND_POLLS);
  }

  tick(): void {
    if (++this.#ticks % POLL_TICKS !== 0) return;
    const { ranges } = this.#parts;
    for (const replica of this.#silent.keys()) {
      if (!this.#hasNoLeader(replica) || ranges.get(replica.id) !== replica) this.#silent.delete(replica);
    }
    for (const replica of this.#rounds.next()) {
      if (this.#isAbsorbed(replica) || this.#isAbandoned(replica)) this.#remove(replica);
      else if (this.#isDoubtful(replica)) this.#sendRequest(replica);
    }
  }

  /** Another range has taken over this one, and lives on other nodes. No leader is left that could dismiss the replica. */
  #isAbsorbed({ descriptor, applier, raft }: Replica): boolean {
    if (descriptor.generation === 0 || applier.applying || raft.hasReady() || raft.stable !== raft.last)
      return false;
    const record = this.#parts.records.find(descriptor.start);
    if (record === undefined || record.id === descriptor.id || record.generation <= descriptor.generation)
      return false;
    return ![...record.voters, ...record.learners].includes(this.#context.self.nodeId);
  }

  /**
   * The replica is empty, and its range is not on the map: it was merged before its snapshot arrived, so nobody responds to a
   * request. Should the range be new instead, the next message of its leader creates the replica again.
   */
  #isAbandoned(replica: Replica): boolean {
    const { id, descriptor, applier, raft, log } = replica;
    if (descriptor.generation > 0 || applier.applying || raft.hasReady()) return false;
    if ((this.#silent.get(replica) ?? 0) < SILENT_POLLS || this.#parts.records.ranges.has(id)) return false;
    // A new range can need entries that this node has acknowledged, so they are kept unless it has certainly ended.
    return log.lastIndex() === 0 || (raft.stable === raft.last && this.#hasAllKeys());
  }

  /** Whether the other replicas leave no key for a range that was once created on this node. */
  #hasAllKeys(): boolean {
    const descriptors = Array.from(this.#parts.ranges.values(), ({ descriptor }) => descriptor);
    const bounds = descriptors.filter(({ generation }) => generation > 0);
    return coverAllKeys(bounds);
  }

  /** A replica without a state has no election timer, so it remembers its leader even when the range has ended. */
  #hasNoLeader({ id, leader, descriptor }: Replica): boolean {
    return leader === 0 || (descriptor.generation === 0 && !this.#parts.records.ranges.has(id));
  }

  #isDoubtful(replica: Replica): boolean {
    const { nodeId } = this.#context.self;
    if (replica.isLeader) return false;
    if (this.#hasNoLeader(replica)) {
      const polls = (this.#silent.get(replica) ?? 0) + 1;
      this.#silent.set(replica, polls);
      if (polls >= SILENT_POLLS) return true;
    }
    const { generation } = replica.descriptor;
    if (generation > 0 && !replica.isMember) return true;
    const recorded = this.#parts.records.ranges.get(replica.id);
    if (recorded === undefined || recorded.generation <= generation) return false;
    return !recorded.voters.includes(nodeId) && !recorded.learners.includes(nodeId);
  }

  /** Only the leader responds. */
  #sendRequest(replica: Replica): void {
    const { id, leader, descriptor } = replica;
    const { peers, records } = this.#parts;
    const { voters, votersOutgoing } = descriptor.conf;
    const recorded = records.ranges.get(id)?.voters ?? [];
    for (const node of new Set([leader, ...voters, ...votersOutgoing, ...recorded])) {
      if (node === 0) continue;
      peers.sendFrame(node, (version) =>
        encodeReplicaStateRequest(this.#context.kernels, version, { range: id }),
      );
    }
  }

  #asked(from: NodeId, payload: Uint8Array): void {
    const { range } = readReplicaStateRequest(payload);
    const replica = this.#parts.ranges.get(range);
    if (replica === undefined || !replica.isLeader) return;
    const { conf, generation } = replica.descriptor;
    const members = [...conf.voters, ...conf.votersOutgoing, ...conf.learners];
    if (members.includes(from)) return;
    // A sleeping leader gets no confirmations from the others.
    replica.rouse();
    this.#parts.ranges.wake(replica);
    const { tree } = this.#context;
    if (!isConfDurable(tree, replica)) {
      // The node repeats its request. After a full disk, `FlushRetry` tries again.
      tree.flush().catch(() => undefined);
      return;
    }
    if (!replica.raft.isKnownUpTo(replica.applier.confIndex)) return;
    const dismissal = { range, generation, index: replica.applied.index, term: replica.raft.term };
    this.#parts.peers.sendFrame(from, (version) =>
      encodeReplicaDismissal(this.#context.kernels, version, dismissal),
    );
  }

  #dismissed(dismissal: ReplicaDismissal): void {
    const { ranges } = this.#parts;
    const replica = ranges.get(dismissal.range);
    if (replica === undefined || !isOutdated(replica, dismissal)) return;
    if (replica.log.hardState.term < dismissal.term) {
      // The term must be on disk first: it keeps earlier leaders away. The next request comes in a moment.
      replica.raft.learnTerm(dismissal.term);
      ranges.wake(replica);
      return;
    }
    this.#remove(replica);
  }

  #remove(replica: Replica): void {
    // The snapshot that supersedes the replica also removes it.
    if (replica.applier.isSuperseded) return;
    const { ranges } = this.#parts;
    ranges.drop(replica);
    this.#silent.delete(replica);
    this.#delete(replica).catch((error: unknown) => {
      if (isDiskFull(error) || error instanceof CorruptionError) {
        replica.applier.hold(false);
        ranges.add(replica);
      } else if (!(error instanceof ClosedError)) this.#context.life.fail(asError(error));
    });
  }

  async #delete(replica: Replica): Promise<void> {
    const { tree } = this.#context;
    const { ranges } = this.#parts;
    const { id, descriptor } = replica;
    if (descriptor.generation === 0) {
      // Entries are left when a snapshot has skipped the split that created the range here.
      if (replica.log.lastIndex() > 0) await this.#forget(id);
      ranges.forgotten(id);
      return;
    }
    await deleteReplicaData(tree, descriptor, () => ranges.listOwnedSpans());
    await this.#forget(id);
    ranges.forgotten(id);
    // A new replica may have its own descriptor by now.
    if (ranges.get(id) !== undefined) return;
    const batch = new WriteBatch();
    batch.mark(descriptorMarkId(id), EMPTY_BYTES);
    tree.apply(batch);
  }

  async #forget(range: RangeId): Promise<void> {
    const { log } = this.#parts;
    this.#context.observer.removed?.(range);
    log.forget(range);
    await new Promise<void>((resolve, reject) => {
      log.commit((error) => (error === undefined ? resolve() : reject(error)));
    });
  }
}

/** Deletes what the tree has of a replica, except for rows in the spans of other replicas. Its log is deleted afterwards. */
export async function deleteReplicaData(
  tree: Tree,
  descriptor: RangeDescriptor,
  listOwnedSpans: () => readonly KeyInterval[],
): Promise<void> {
  const [, ...locals] = listSpans(descriptor);
  await tree.excise(
    () => [...unclaimed([descriptor], listOwnedSpans()), ...locals],
    new Map([
      [appliedMarkId(descriptor.id), EMPTY_BYTES],
      ...replaceDescriptorMark(tree, descriptor.id, REMOVAL_MARK),
    ]),
  );
}

/** Whether the replica has nothing that is newer than the configuration that dismisses it. */
function isOutdated(
  { descriptor, applied, applier, isLeader, raft, log }: Replica,
  dismissal: ReplicaDismissal,
): boolean {
  if (isLeader || applier.applying || raft.hasReady() || raft.stable !== raft.last) return false;
  if (descriptor.generation > dismissal.generation || applied.index > dismissal.index) return false;
  // It may have been added again since, which a change in its log shows.
  const from = Math.max(dismissal.index + 1, log.firstIndex());
  const later =
    from > log.lastIndex() ? [] : (log.entries(from, log.lastIndex() + 1, Number.MAX_SAFE_INTEGER) ?? []);
  return !later.some(({ kind }) => kind === EntryKind.confChange);
}
