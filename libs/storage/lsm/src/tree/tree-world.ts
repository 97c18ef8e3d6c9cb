import type { Disk, DiskLock, Kernels } from '@holdfast/io';
import type { BlockCache } from '../cache/block-cache.ts';
import type { TableCache } from '../cache/table-cache.ts';
import type { Compactor } from '../compaction/compaction-job.ts';
import type { TurnQueue } from '../read/turn-queue.ts';
import type { LogCondition } from '../log/log-options.ts';
import type { VersionSet } from '../version/version-set.ts';
import type { TreeListener } from './events.ts';
import type { ResolvedOptions } from './options.ts';

/** The parts of a tree after its directory was locked and recovered. */
export interface TreeWorld {
  readonly disk: Disk;
  readonly directory: string;
  readonly kernels: Kernels;
  readonly options: ResolvedOptions;
  readonly emit: TreeListener;
  readonly lock: DiskLock;
  readonly tables: TableCache;
  readonly cache: BlockCache;
  readonly versions: VersionSet;
  readonly compactor: Compactor;
  /** Undefined without a clock. */
  readonly turns: TurnQueue | undefined;
  readonly logCondition: LogCondition;
}
