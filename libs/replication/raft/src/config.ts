import { assert, type Buggify, neverBuggify, type NodeId, type RangeId } from '@holdfast/io';
import type { RaftBuggifyPoint } from './buggify.ts';

/** The hybrid logical clock of the node (ADR 0004). Read for every sent message, updated by every received one. */
interface RaftClock {
  /** High-water mark, an integer below 2^53. */
  read(): number;
  observe(value: number): void;
}

/**
 * The basis of lease reads. `nowMs` never decreases and includes the time in which the process was paused. `durationMs`
 * must be shorter than the shortest time in which any member counts `electionTicks` ticks, less the largest difference
 * in clock speed. All members of a group must use the same read mode.
 */
interface LeaseConfig {
  nowMs(): number;
  readonly durationMs: number;
}

/** Options of a replica. All except `id` and `group` have defaults. */
export interface RaftConfig {
  readonly id: NodeId;
  readonly group: RangeId;
  /**
   * A follower without messages from a leader campaigns after `electionTicks .. 2 * electionTicks - 1` ticks. Default
   * 10.
   */
  readonly electionTicks?: number;
  /** Ticks between heartbeats. Default 2; well below `electionTicks`. */
  readonly heartbeatTicks?: number;
  /** Index up to which the state machine has applied entries at the start. Default: that of the snapshot. */
  readonly applied?: number;
  /**
   * This node has never had entries or state of the group, so the replica votes with its empty log before it has a
   * configuration. Default false: it waits for its first snapshot.
   */
  readonly isFirstReplica?: boolean;
  /** Entry bytes in one append message. A larger entry is sent alone. Default 256 KiB. */
  readonly appendBytesMax?: number;
  /** Append messages in flight to one peer. Default 128. */
  readonly inflightMessagesMax?: number;
  /** Entry bytes in flight to one peer. Default 8 MiB. */
  readonly inflightBytesMax?: number;
  /** Bytes proposed and not committed. A single larger proposal is accepted when there are none. Default 64 MiB. */
  readonly uncommittedBytesMax?: number;
  /** Entry bytes of `committed` in one Ready. A larger entry comes alone. Default 4 MiB. */
  readonly committedBytesMax?: number;
  /**
   * When peers get a new commit index without new entries. `at-once` (default): with the next Ready. `deferred`: with
   * the next entries, the next heartbeat, or after `announceCommit`. A stream of writes then needs no additional
   * messages, but followers apply the last of them later.
   */
  readonly commitNotice?: 'at-once' | 'deferred';
  /** Reads that wait on one replica. Above it, further ones are dropped at once. Default 65536. */
  readonly readsWaitingMax?: number;
  /** A learner that lacks more entries than this is not promoted. Default 1024. */
  readonly promotionLagEntriesMax?: number;
  /** Use pre-votes before a campaign (thesis 9.6). Default true. */
  readonly preVote?: boolean;
  /**
   * A leader without messages from a quorum for `electionTicks` steps down, and voters do not vote against a live
   * leader. Default true.
   */
  readonly checkQuorum?: boolean;
  /** How the leader ensures that a read is not stale. Default 'quorum'; 'lease' needs `lease`. */
  readonly readMode?: 'quorum' | 'lease';
  readonly lease?: LeaseConfig;
  readonly clock?: RaftClock;
  /**
   * Called before each campaign. False prevents this replica from leading; it still votes and follows. Default: true.
   */
  readonly mayLead?: () => boolean;
  /** Events that a simulator causes early. */
  readonly buggify?: Buggify<RaftBuggifyPoint>;
}

/** A configuration with all defaults. */
export interface Settings extends Required<Omit<RaftConfig, 'applied' | 'readMode' | 'lease' | 'clock'>> {
  readonly lease: LeaseConfig | undefined;
  readonly clock: RaftClock | undefined;
}

/** Adds the defaults. @throws AssertionError for contradictory values. */
export function resolveSettings(config: RaftConfig): Settings {
  const settings: Settings = {
    id: config.id,
    group: config.group,
    isFirstReplica: config.isFirstReplica ?? false,
    electionTicks: config.electionTicks ?? 10,
    heartbeatTicks: config.heartbeatTicks ?? 2,
    appendBytesMax: config.appendBytesMax ?? 256 * 1024,
    inflightMessagesMax: config.inflightMessagesMax ?? 128,
    inflightBytesMax: config.inflightBytesMax ?? 8 * 1024 * 1024,
    uncommittedBytesMax: config.uncommittedBytesMax ?? 64 * 1024 * 1024,
    committedBytesMax: config.committedBytesMax ?? 4 * 1024 * 1024,
    commitNotice: config.commitNotice ?? 'at-once',
    readsWaitingMax: config.readsWaitingMax ?? 65536,
    promotionLagEntriesMax: config.promotionLagEntriesMax ?? 1024,
    preVote: config.preVote ?? true,
    checkQuorum: config.checkQuorum ?? true,
    lease: config.readMode === 'lease' ? config.lease : undefined,
    clock: config.clock,
    mayLead: config.mayLead ?? (() => true),
    buggify: config.buggify ?? neverBuggify,
  };
  assert(settings.id > 0, 'a node id is positive: 0 means nobody');
  assert(settings.heartbeatTicks >= 1, 'heartbeatTicks is at least 1');
  assert(settings.electionTicks > settings.heartbeatTicks, 'electionTicks must exceed heartbeatTicks');
  assert(settings.inflightMessagesMax >= 1, 'inflightMessagesMax is at least 1');
  if (config.readMode === 'lease') {
    assert(config.lease !== undefined, 'lease reads need a lease clock');
    assert(settings.preVote && settings.checkQuorum, 'lease reads need pre-vote and check-quorum');
  }
  return settings;
}
