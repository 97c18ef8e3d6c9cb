import type { NodeId, Random } from '@holdfast/io';
import { resolveSettings, type RaftConfig, type Settings } from './config.ts';
import { NO_ENTRIES, RaftLog } from './log.ts';
import { Membership } from './membership.ts';
import type { Entry, Message, MessageKind, SnapshotMeta } from './message.ts';
import { ReadQueue } from './read-index.ts';
import type { LogStorage, ReadState, Role, SnapshotNeed } from './ready.ts';
import { Window } from './window.ts';

/**
 * `context` of a rejected append: this replica is new and has no configuration. The log alone would not suffice,
 * because the first configuration and the first state of a group are in no entry.
 */
export const NEEDS_SNAPSHOT = 1;

/**
 * The state of one replica. Its only behaviour is to create messages. The files around it implement the protocol
 * (`election`, `replication`, `follower`, `reads`, `reconfigure`, `transfer`), and `raft` is the public interface.
 */
export class RaftCore {
  readonly settings: Settings;
  readonly random: Random;
  readonly log: RaftLog;
  readonly membership: Membership;

  // Paper, figure 2: persistent state (with the log).
  term: number;
  vote: NodeId | 0;

  role: Role = 'follower';
  leader: NodeId | 0 = 0;

  /** Ticks since the start. The only measure of time. */
  now = 0;
  /** When the election timer was last reset. */
  electionStart = 0;
  /** Ticks after `electionStart` when a follower or candidate campaigns. Random each time. */
  electionTimeout = 0;
  /** Before this tick, no vote against the current leader. */
  stickyUntil = 0;
  /** Pre-votes or votes of the current campaign, including this node's own when it counts. */
  readonly votes = new Map<NodeId, boolean>();
  /** The previous leader has requested the current campaign. */
  campaignByTransfer = false;

  /** The first commit index that a leader has sent since the start: see `Raft.missedUpTo`. */
  missedUpTo = Number.POSITIVE_INFINITY;

  // Leader.
  nextHeartbeat = 0;
  /** Index of the no-op of this term. When it is committed, all earlier entries are, too. */
  termStart = 0;
  /** No configuration change while `applied` is below: one may be in progress. */
  pendingConf = 0;
  /** The target of a leadership transfer, or 0. */
  transferee: NodeId | 0 = 0;
  transferDeadline = 0;
  /** A `timeoutNow` was sent in this term: its target can take over at any time, regardless of leases. */
  leaseBroken = false;
  /** When the latest confirmed round began, by the lease clock. 0: none in this term. */
  leaseStartMs = 0;
  /** This leader is no voter any more. It steps down when a quorum knows the commit index given here. 0: it stays. */
  stepDownAt = 0;
  stepDownDeadline = 0;
  readonly uncommitted = new Window();

  readonly reads: ReadQueue;
  /** An idle group: ticks have no effect until something happens. */
  quiet = false;

  /** A snapshot that waits until the driver has applied earlier entries. */
  snapshotPostponed: Message | undefined = undefined;

  // Output for the next Ready.
  messages: Message[] = [];
  messagesAfterPersist: Message[] = [];
  readStates: ReadState[] = [];
  readsDropped: number[] = [];
  snapshotsNeeded: SnapshotNeed[] = [];
  /** There may be entries for a peer, which the next Ready must check. */
  appendsDue = false;
  /** The next appends may be empty, to send the commit index (`commitNotice`). */
  noticesDue = false;

  constructor(config: RaftConfig, storage: LogStorage, random: Random) {
    this.settings = resolveSettings(config);
    this.random = random;
    const { hardState, conf } = storage.initialState();
    this.term = hardState.term;
    this.vote = hardState.vote;
    const applied = config.applied ?? storage.firstIndex() - 1;
    this.log = new RaftLog(storage, hardState.commit, applied);
    this.membership = new Membership(config.id, conf);
    this.membership.change(conf, this.log.last + 1, 0);
    this.reads = new ReadQueue(random.nextU32());
  }

  get ownTermCommitted(): boolean {
    return this.log.commit >= this.termStart;
  }

  /** Creates all messages with the same shape. The clock is read for each (ADR 0004). */
  message(
    kind: MessageKind,
    to: NodeId,
    term: number,
    index: number,
    logTerm: number,
    reject: boolean,
    rejectHint: number,
    context: number,
    commit: number = this.log.commit,
    entries: readonly Entry[] = NO_ENTRIES,
    snapshot?: SnapshotMeta,
  ): Message {
    const { id, group, clock } = this.settings;
    return {
      kind,
      group,
      from: id,
      to,
      term,
      index,
      logTerm,
      commit,
      reject,
      rejectHint,
      context,
      clock: clock === undefined ? 0 : clock.read(),
      entries,
      snapshot,
    };
  }
}
