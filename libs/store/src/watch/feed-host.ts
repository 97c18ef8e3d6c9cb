import type { Kernels, KeyInterval } from '@holdfast/io';
import type { Piece } from './catch-up.ts';

export interface FeedLimits {
  /** Bytes of recent changes in memory per range, while there are watches. */
  readonly ringBytesMax: number;
  /** Most bytes of changes in one frame, except for a larger transaction. */
  readonly frameBytesMax: number;
  /** Above this number of queued bytes, the watchers of a connection wait. */
  readonly queueBytesMax: number;
  /** Changes of the ring that are processed for lagging watchers before other work can run. */
  readonly visitsPerTurn: number;
  /**
   * Interval between deliveries per watching connection, in milliseconds. Each delivery costs a system call, which all
   * changes of the interval share.
   */
  readonly deliveryMsPerConnection: number;
  /** Longest interval between deliveries, in milliseconds. */
  readonly deliveryMsMax: number;
  /** A watcher that accepts nothing for this long is ended, in milliseconds. */
  readonly stallMsMax: number;
}

/** A pass over the versions of an interval, for watches that begin in the past. */
export interface HistoryPass {
  /** The tenant whose place in the queue it has. */
  readonly tenant: unknown;
  /** The state of the feed when the pass begins, which may be later. */
  after(): number;
  head(): number;
  /** This many more versions were read. False: no watch waits for them any more. */
  read(versions: number): boolean;
}

export interface FeedHost {
  readonly kernels: Kernels;
  readonly limits: FeedLimits;
  nowMs(): number;
  /** The log has no changes above this revision yet, and all later ones are above it. */
  present(): number;
  /** Changes of the interval at or below this revision may be missing in the tree. */
  horizon(interval: KeyInterval): number;
  /** Reads a piece of `interval` from the tree; undefined when no watch waits for it any more. */
  read(interval: KeyInterval, pass: HistoryPass): Promise<Piece | undefined>;
  /** Calls `task` after `delayMs`; with 0, at the end of this turn. */
  later(delayMs: number, task: () => void): void;
  /** A callback of the feed threw an exception. The feed must not be used any more. */
  broke(thrown: unknown): void;
}
