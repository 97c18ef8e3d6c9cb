import type { KeyInterval } from '@holdfast/io';
import type { WatchEnd } from '@holdfast/wire';

/** The connection of a watch. */
export interface WatchPort {
  readonly open: boolean;
  readonly version: number;
  /** Bytes that the other side has not received yet. */
  readonly bytesQueued: number;
  reply(frame: Uint8Array): void;
}

/** A watch request. Bounds are tree keys inside the range. */
export interface WatchQuery extends KeyInterval {
  /** Changes above this revision; 0: from now on. */
  readonly after: number;
  /** Bytes of changes that can be sent. */
  readonly credit: number;
  readonly progressMs: number;
  readonly tenant: unknown;
}

/** All watches of one interval: a change is matched once for all of them, and encoded once per connection. */
export interface WatcherGroup extends KeyInterval {
  readonly name: string;
  readonly watchers: Set<Watcher>;
  /** Encoded changes of this turn, in order. */
  readonly fresh: Uint8Array[];
  readonly freshRevisions: number[];
  /** The tree is being read for its lagging watches. */
  reading: boolean;
  /** Versions that were read for them and are not reported yet. */
  untoldReads: number;
}

/** One watch on this node. */
export interface Watcher {
  readonly port: WatchPort;
  /** Request id of its start, which identifies it on the connection. */
  readonly id: number;
  readonly shape: WatcherGroup;
  readonly tenant: unknown;
  readonly progressMs: number;
  /**
   * The client has all changes at or below this revision. For a live watcher it is the last revision sent; it has all
   * changes up to the head of the feed.
   */
  position: number;
  /** It has all changes up to the head, and gets new ones at once. */
  live: boolean;
  credit: number;
  /** When a progress revision was last sent, monotonic milliseconds. */
  toldMs: number;
  /** Since when it cannot accept data; undefined while it can. */
  blockedMs: number | undefined;
}

/** Why a watch ends. */
export type EndReason = Pick<WatchEnd, 'reason'> & Partial<WatchEnd>;
