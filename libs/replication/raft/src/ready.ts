import type { NodeId } from '@holdfast/io';
import type { ConfState, Entry, HardState, Message, SnapshotMeta } from './message.ts';

/** A read that can be served when the state machine has applied `index`. */
export interface ReadState {
  /** The token given to `readIndex`. */
  readonly token: number;
  readonly index: number;
}

/**
 * A peer that needs entries which the log no longer has. The driver must send it a snapshot and call `reportSnapshot`.
 */
export interface SnapshotNeed {
  readonly to: NodeId;
}

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** Volatile state for observers: leader and role. */
export interface SoftState {
  readonly role: Role;
  /** 0 when unknown. */
  readonly leader: NodeId | 0;
}

/**
 * The work that `Raft.ready()` returns to its driver. The order is a contract:
 *
 * 1. `messages` may leave at once.
 * 2. `snapshot`, then `hardState` and `entries` are written to stable storage. `entries[0].index` may be at or below
 *   the last stored index: all entries from there on are replaced.
 * 3. After the sync, and when `LogStorage` shows the writes, `persisted(ready)` is called and `messagesAfterPersist`
 *   leave. A Ready without writes can have such messages: they depend on earlier Readies and use the same queue.
 *   `persisted` is required when `mustSync` is set or `messagesAfterPersist` is not empty.
 * 4. `committed` is applied in order, then `applied(index)` is called. This can include entries that this node has not
 *   synced yet: a quorum has them.
 *
 * `advance(ready)` is called as soon as the driver has accepted the work, before storage has finished, so that the next
 * Ready has only new work. Several Readies can be in storage at the same time; they become durable in order.
 */
export interface Ready {
  readonly softState: SoftState | undefined;
  readonly messages: readonly Message[];
  readonly snapshot: SnapshotMeta | undefined;
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  /** Must not leave before this Ready is durable: votes, vote requests of an own candidacy, append responses. */
  readonly messagesAfterPersist: readonly Message[];
  readonly committed: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** Tokens of reads that this node cannot serve any more, because leadership was lost. */
  readonly readsDropped: readonly number[];
  readonly snapshotsNeeded: readonly SnapshotNeed[];
  /** True when term or vote changed or entries were added: the write must be synced. */
  readonly mustSync: boolean;
}

/**
 * The part of the log that Raft reads. Synchronous: the driver keeps unapplied and recent entries in memory. Raft
 * itself keeps the entries of a Ready until they are durable.
 */
export interface LogStorage {
  /** First index still available, `snapshot index + 1`; 1 for an empty log. */
  firstIndex(): number;
  lastIndex(): number;
  /** Term of `index` in `firstIndex()-1 .. lastIndex()`; undefined when compacted or after the end. */
  term(index: number): number | undefined;
  /**
   * Entries `low .. high` (high excluded), at most `bytesMax` but at least one. Undefined when `low` is compacted or
   * the entries are not in memory: the peer then gets a snapshot. Unapplied entries must be in memory.
   */
  entries(low: number, high: number, bytesMax: number): readonly Entry[] | undefined;
  /** `conf` is the configuration at `RaftConfig.applied`. Later changes in the log are applied again. */
  initialState(): { readonly hardState: HardState; readonly conf: ConfState };
}
