import type { NodeId, RangeId } from '@holdfast/io';

/** The meaning of an entry for the state machine. Numbers are part of the log format. */
export const EntryKind = {
  /** Opaque command of the state machine. Empty data are the no-op of a new term. */
  normal: 0,
  /** A configuration change (thesis 4.3), encoded by `encodeConfChange`. */
  confChange: 1,
} as const;
export type EntryKind = (typeof EntryKind)[keyof typeof EntryKind];

/** An entry of the replicated log. Immutable. */
export interface Entry {
  readonly term: number;
  readonly index: number;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** State that must be durable before a node votes or responds (paper, figure 2: persistent state). */
export interface HardState {
  readonly term: number;
  /** 0 when there was no vote in `term`. */
  readonly vote: NodeId | 0;
  /** Not needed for safety. With it, a restarted node can apply committed entries at once. */
  readonly commit: number;
}

/** Voters and learners. `votersOutgoing` is non-empty exactly in a joint configuration. */
export interface ConfState {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Voters of the outgoing half that become learners when the joint configuration ends. */
  readonly learnersNext: readonly NodeId[];
  readonly autoLeave: boolean;
}

/** Identifies a snapshot of the state machine: everything up to and including `index`. */
export interface SnapshotMeta {
  readonly index: number;
  readonly term: number;
  readonly conf: ConfState;
}

/** Numbers are part of the wire protocol. */
export const MessageKind = {
  appendRequest: 1,
  appendResponse: 2,
  voteRequest: 3,
  voteResponse: 4,
  preVoteRequest: 5,
  preVoteResponse: 6,
  heartbeatRequest: 7,
  heartbeatResponse: 8,
  /** Reports to a follower that the snapshot `snapshot` has been transferred to it completely. */
  snapshotRequest: 9,
  /** A follower forwards a read to the leader (thesis 6.4). `context` is the follower's token. */
  readIndexRequest: 10,
  readIndexResponse: 11,
  /** The leader requests the target of a transfer to campaign at once (thesis 3.10). */
  timeoutNow: 12,
} as const;
export type MessageKind = (typeof MessageKind)[keyof typeof MessageKind];

/**
 * A message between two replicas of one group. All kinds have the same flat shape, so that the hot path stays
 * monomorphic. Fields without a meaning for a kind are 0, false or empty. All numbers are integers below 2^53.
 */
export interface Message {
  readonly kind: MessageKind;
  readonly group: RangeId;
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term; in a pre-vote request, the term of the planned campaign. */
  readonly term: number;
  /**
   * Append: index of the entry before `entries`. Vote: last index of the candidate. Responses: the index of the
   * request.
   */
  readonly index: number;
  /** Term of the entry at `index`. Vote responses: term of the entry at `commit`. Rejected append response: at `rejectHint`. */
  readonly logTerm: number;
  /** The sender's commit index. In a follower's heartbeat never above the known end of its log. */
  readonly commit: number;
  /**
   * Responses: the request is rejected. Heartbeat request: the group goes to sleep if the log ends at `logTerm`,
   * `index`.
   */
  readonly reject: boolean;
  /**
   * In a rejected append response: where the follower's log could match (back-off by term). Vote requests: term of the
   * entry at `commit`.
   */
  readonly rejectHint: number;
  /**
   * Heartbeats and reads: the number of a ReadIndex round, unique within a term, 0 for none. In a rejected append
   * response: 1 when the replica is new and needs a snapshot first. Votes: 1 when the campaign is a leadership
   * transfer, which voters must not reject for the sake of the current leader.
   */
  readonly context: number;
  /** High-water mark of the sender's hybrid logical clock (ADR 0004). Opaque to Raft, part of every message. */
  readonly clock: number;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | undefined;
}
