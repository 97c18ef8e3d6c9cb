import { assert, type RangeId } from '@holdfast/io';
import { type Entry, type Message, MessageKind } from '@holdfast/raft';
import type { NodeLog } from '../log/node-log.ts';
import type { RecoveredGroup } from '../log/recovered-group.ts';
import type { NodeObserver } from '../base/observer.ts';
import { readAppliedMark, openBlankReplica, openReplica, type ReplicaParts } from './open-replica.ts';
import type { Service } from '../base/service.ts';
import type { RangeDescriptor } from './state/descriptor.ts';
import type { Ranges } from './ranges.ts';
import type { Replica } from './replica.ts';
import { findCreatedRange } from '../log/commands/splitting.ts';
import type { TransactionState } from './state/transactions/range-transactions.ts';

/**
 * Ticks for which messages of an unknown range are kept. Usually the range comes from a split that this node has not
 * applied yet. Later it is new here, and its leader sends a snapshot.
 */
const EARLY_TICKS = 20;
/** Most unknown ranges with kept messages. */
const EARLY_RANGES_MAX = 1024;
/** Ticks after a split at which the tree is flushed, so that a restart repeats only the splits of that time. */
const FLUSH_TICKS = 40;

interface EarlyMessages {
  /** The newest message of each kind and sender. */
  readonly messages: Map<string, Message>;
  ticks: number;
}

/**
 * Creates the replicas of ranges that are new to this node: by a split that it applies, or by a message of their leader
 * or of a candidate.
 *
 * Messages of the right half can arrive before this node has applied the split. A replica that they created would get a
 * snapshot over keys that the left half still has here. So they wait for the split, and its first election takes no
 * longer than the slowest of a majority.
 */
export class ReplicaFactory implements Service {
  readonly #parts: ReplicaParts;
  readonly #log: Pick<NodeLog, 'blankGroup' | 'takes'>;
  readonly #ranges: Ranges;
  readonly #observer: NodeObserver;
  /** Logs of ranges whose creation was applied here before a restart, and will be applied again. */
  readonly #logs: Map<RangeId, RecoveredGroup>;
  readonly #early = new Map<RangeId, EarlyMessages>();
  /** Since the last split, and since the first one that no flush includes. */
  #ticksSinceSplit = EARLY_TICKS;
  #unflushedTicks: number | undefined;

  constructor(
    parts: ReplicaParts,
    log: Pick<NodeLog, 'blankGroup' | 'takes'>,
    ranges: Ranges,
    logs: ReadonlyMap<RangeId, RecoveredGroup>,
  ) {
    this.#parts = parts;
    this.#log = log;
    this.#ranges = ranges;
    this.#observer = parts.observer;
    this.#logs = new Map(logs);
  }

  /**
   * A range was divided: its right half begins here, in the state that the tree has.
   * @param given locks and decisions of the right half
   */
  divided(left: Replica, descriptor: RangeDescriptor, given: TransactionState): void {
    const { id } = descriptor;
    const log = this.#logs.get(id);
    this.#logs.delete(id);
    let right = this.#ranges.get(id);
    if (right === undefined) {
      right = openReplica(this.#parts, descriptor, log ?? this.#log.blankGroup(id));
      this.#ranges.add(right);
    } else {
      assert(log === undefined, 'a range with a log waits for its creation');
      right.begin(descriptor, readAppliedMark(this.#parts.tree, id));
    }
    right.transactions.begin(given);
    this.#observer.split?.(left.id, id);
    this.#ticksSinceSplit = 0;
    this.#unflushedTicks ??= 0;
    const early = this.#early.get(id);
    this.#early.delete(id);
    this.#deliver(right, early?.messages.values() ?? []);
    if (left.isLeader) {
      // The others apply the split as soon as they know that it is committed.
      left.raft.announceCommit();
      this.#ranges.wake(left);
      right.raft.campaign();
    }
    this.#ranges.wake(right);
  }

  /** Keeps a message of a range that this node does not have. */
  early(message: Message): void {
    const { group, kind, from } = message;
    let early = this.#early.get(group);
    if (early === undefined) {
      if (this.#early.size >= EARLY_RANGES_MAX) return;
      early = { messages: new Map(), ticks: 0 };
      this.#early.set(group, early);
    }
    early.messages.set(`${from}/${kind}`, message);
    // A node that has just joined has no range that could be divided.
    if (!this.#hasAnyRange()) early.ticks = EARLY_TICKS;
  }

  #hasAnyRange(): boolean {
    for (const { descriptor } of this.#ranges.values()) if (descriptor.generation > 0) return true;
    return false;
  }

  tick(): void {
    this.#flushSplits();
    const isReplaying = ++this.#ticksSinceSplit < EARLY_TICKS && this.#isCatchingUp();
    if (isReplaying) return;
    let expected: ReadonlySet<RangeId> | undefined;
    const willCreate = (range: RangeId): boolean => (expected ??= this.#listExpected()).has(range);
    for (const [range, early] of this.#early) {
      if (++early.ticks < EARLY_TICKS) continue;
      this.#early.delete(range);
      const messages = [...early.messages.values()];
      const isLed = messages.some(({ kind }) => isFromLeader(kind));
      if (!isLed && !messages.some(({ kind }) => isFromCandidate(kind))) continue;
      const isOpen = this.#ranges.get(range) !== undefined || !this.#ranges.mayJoin(range);
      if (isOpen || willCreate(range)) continue;
      // This node is a new member, or a snapshot has replaced the range that was split. It gets a snapshot of this one.
      const log = this.#logs.get(range) ?? this.#log.blankGroup(range);
      // A candidate may need its vote, which a later replica does not grant.
      if (!isLed && !log.isFirstReplica) continue;
      this.#deliver(this.#openBlank(range, log), messages);
    }
    // Without a replica, the log of a range that has moved to other nodes would never be removed.
    for (const [range, log] of this.#logs) if (!willCreate(range)) this.#openBlank(range, log);
  }

  /** Like messages that arrive now, kept ones must not use the space that the log has reserved for terms and votes. */
  #deliver(replica: Replica, messages: Iterable<Message>): void {
    for (const message of messages)
      if (message.entries.length === 0 || this.#log.takes(message.entries))
        this.#ranges.step(replica, message);
  }

  #openBlank(range: RangeId, log: RecoveredGroup): Replica {
    this.#logs.delete(range);
    const replica = openBlankReplica(this.#parts, range, log);
    this.#ranges.add(replica);
    return replica;
  }

  #flushSplits(): void {
    if (this.#unflushedTicks === undefined || ++this.#unflushedTicks < FLUSH_TICKS) return;
    this.#unflushedTicks = undefined;
    // After a full disk, `FlushRetry` tries again.
    this.#parts.tree.flush().catch(() => undefined);
  }

  /** A node that was away learns of each split only from the log of the range that the previous one has created. */
  #isCatchingUp(): boolean {
    if (this.#early.size === 0) return false;
    return [...this.#ranges.values()].some(
      (replica) => replica.isMember && replica.leader !== 0 && !replica.hasCaughtUp,
    );
  }

  /** The ranges that splits in the logs of this node will create, also in the logs of such ranges. */
  #listExpected(): ReadonlySet<RangeId> {
    const expected = new Set<RangeId>();
    const addFrom = (entries: readonly Entry[] = []): void => {
      for (const range of entries.map(findCreatedRange)) if (range !== undefined) expected.add(range);
    };
    for (const { log, applied, applier } of this.#ranges.values()) {
      for (const range of applier.created) expected.add(range);
      const [low, high] = [applied.index + 1, log.lastIndex() + 1];
      if (low < high) addFrom(log.entries(low, high, Number.POSITIVE_INFINITY));
    }
    for (const range of expected) addFrom(this.#logs.get(range)?.entries);
    return expected;
  }
}

function isFromLeader(kind: MessageKind): boolean {
  return kind === MessageKind.appendRequest || kind === MessageKind.heartbeatRequest;
}

function isFromCandidate(kind: MessageKind): boolean {
  return kind === MessageKind.preVoteRequest || kind === MessageKind.voteRequest;
}
