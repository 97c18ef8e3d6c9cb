import type { Kernels, KeyInterval } from '@holdfast/io';
import type { Piece } from './catch-up.ts';
import type { FeedLimits } from '../../base/watch-limits.ts';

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
  onException(thrown: unknown): void;
}
