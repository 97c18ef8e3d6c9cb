import type { DiskError } from '@holdfast/io';
import type { CorruptionError } from '../errors.ts';
import type { DamagedSpan } from '../version/damaged-spans.ts';

/** Why writes must wait. */
export type StallReason = 'memtables' | 'level-0';

/** Events of a tree, emitted synchronously. A listener must not call the tree. */
export type TreeEvent =
  | { readonly type: 'flush-begin'; readonly bytes: number }
  | {
      readonly type: 'flush-end';
      readonly bytes: number;
      readonly tables: number;
      readonly fileBytes: number;
    }
  | {
      readonly type: 'compaction-begin';
      readonly level: number;
      readonly outputLevel: number;
      readonly tables: number;
      readonly bytes: number;
    }
  | {
      readonly type: 'compaction-end';
      readonly level: number;
      readonly outputLevel: number;
      readonly bytesRead: number;
      readonly bytesWritten: number;
      readonly tables: number;
      readonly entriesDropped: number;
    }
  /** The compaction failed and nothing is lost. It is tried again a few times if its thread ended. */
  | {
      readonly type: 'compaction-failed';
      readonly level: number;
      readonly outputLevel: number;
      readonly error: unknown;
    }
  | {
      readonly type: 'trivial-move';
      readonly level: number;
      readonly outputLevel: number;
      readonly bytes: number;
    }
  | { readonly type: 'stall-begin'; readonly reason: StallReason }
  | { readonly type: 'stall-end'; readonly reason: StallReason }
  | { readonly type: 'table-deleted'; readonly number: number }
  | { readonly type: 'orphan-deleted'; readonly name: string }
  /**
   * Bytes on disk differ from what was written. `table`: the damaged table, by number, and its key range. All other
   * keys stay available. `Tree.quarantine` describes the repair.
   */
  | {
      readonly type: 'corruption';
      readonly error: CorruptionError;
      readonly table?: DamagedSpan;
    }
  /** A flush found no space: writes stall, reads continue. It is tried again by `flush` and when space becomes free. */
  | { readonly type: 'disk-full'; readonly error: DiskError }
  /** A write to the disk failed: the tree accepts no more writes. The process should stop. */
  | { readonly type: 'broken'; readonly error: unknown };

export type TreeListener = (event: TreeEvent) => void;
