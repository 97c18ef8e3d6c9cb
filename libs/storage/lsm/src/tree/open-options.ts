import type { Clock, Disk, Kernels } from '@holdfast/io';
import type { Compactor } from '../compaction/compaction-job.ts';
import type { TreeListener } from './events.ts';
import type { TreeOptions } from './options.ts';

export interface TreeOpenOptions {
  readonly disk: Disk;
  /** Created when missing. Used by one tree of one process at a time. */
  readonly directory: string;
  readonly kernels?: Kernels;
  readonly options?: TreeOptions;
  /** Where merges run. Default: on this thread, in slices. */
  readonly compactor?: Compactor;
  /** For the rate limit of compaction, and so that long reads yield to the event loop. */
  readonly clock?: Clock;
  readonly onEvent?: TreeListener;
  /** Keep a write-ahead log, so that `Tree.write` is durable by itself. Default false. */
  readonly wal?: boolean;
  /**
   * What happens when a table file is missing or has the wrong size. `refuse` (default): the tree does not open.
   * `quarantine`: the table is removed as by `Tree.quarantine`, for callers that can repair it.
   */
  readonly onLostTable?: 'refuse' | 'quarantine';
}
