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
   * Watching connections that get each change at once. Their system calls take less time than one write, whereas a pause would
   * delay everything that waits for a change, such as each hand-over of a lock.
   */
  readonly connectionsWithoutPause: number;
  /**
   * Interval between deliveries per further connection, in milliseconds. Each delivery costs a system call, which all
   * changes of the interval share.
   */
  readonly deliveryMsPerConnection: number;
  /** Longest interval between deliveries, in milliseconds. */
  readonly deliveryMsMax: number;
  /** A watcher that accepts nothing for this long is ended, in milliseconds. */
  readonly stallMsMax: number;
}

/** Most passes that are open at the same time. Each needs some megabytes. */
export interface HistoryLimits {
  /** For all tenants together. */
  readonly readsMax: number;
  readonly readsPerTenantMax: number;
}

export interface WatchLimits extends FeedLimits, HistoryLimits {
  /** Most watches per node. Further ones are rejected with `HF_OVERLOADED`. */
  readonly watchesMax: number;
  /** Most bytes of distinct watched bounds per node. Above this, watches of new intervals are rejected. */
  readonly boundBytesMax: number;
  /** Most bytes of changes from one pass over an interval. The next pass reads all versions again. */
  readonly pieceBytesMax: number;
  /** How long a range keeps recent changes after the end of its last watch, in milliseconds. */
  readonly lingerMs: number;
}
