import type { Random } from '@holdfast/io';

export type DiskOperationKind =
  | 'open'
  | 'list'
  | 'size'
  | 'make-directory'
  | 'rename'
  | 'link'
  | 'remove'
  | 'sync-directory'
  | 'lock'
  | 'space'
  | 'read'
  | 'write'
  | 'sync'
  | 'truncate'
  | 'allocate'
  | 'close';

/** A disk operation, for `onOperation` and `delayMs`. Unused numbers are 0. */
export interface DiskOperation {
  readonly kind: DiskOperationKind;
  readonly path: string;
  readonly offset: number;
  readonly bytes: number;
  /** For rename and link: the second path. For a write: `sync` when it also syncs, `now` for `writeSync`. */
  readonly detail: string;
}

export function diskOperation(
  kind: DiskOperationKind,
  path: string,
  offset = 0,
  bytes = 0,
  detail = '',
): DiskOperation {
  return { kind, path, offset, bytes, detail };
}

/** Operations that change something. They are counted, and a crash can be planned before or inside each of them. */
export function isMutation(operation: DiskOperation): boolean {
  switch (operation.kind) {
    case 'list':
    case 'size':
    case 'read':
    case 'close':
    case 'lock':
    case 'space':
      return false;
    case 'open':
      return operation.detail !== 'never' && operation.detail !== 'read-only';
    default:
      return true;
  }
}

/** Faults as probabilities per operation (0: never). Mutable, so that a nemesis can change them during a run. */
export interface DiskFaults {
  /** A read fails with `EIO`. */
  readErrors: number;
  /** A write fails with `EIO`. A part may have been written. */
  writeErrors: number;
  /** A sync fails with `EIO`, and its data never become durable. */
  syncErrors: number;
  /** A read returns one wrong bit, but the stored data are intact. */
  readFlips: number;
  /** One bit of a write is stored wrongly. */
  writeFlips: number;
  /** A write changes another sector of the same file instead of the right one. */
  misdirectedWrites: number;
  /** A write is acknowledged but not performed. */
  lostWrites: number;
  /** Factor for all delays, up to five seconds. */
  slowdown: number;
  /** No sync returns while this is set. */
  stalledSyncs: boolean;
  /** Size of the disk. Above it, writes fail with `ENOSPC`. */
  capacityBytes: number;
  /** Every write needs free space, even within the file, as on btrfs and ZFS. */
  copiesOnWrite: boolean;
}

export function noDiskFaults(): DiskFaults {
  return {
    readErrors: 0,
    writeErrors: 0,
    syncErrors: 0,
    readFlips: 0,
    writeFlips: 0,
    misdirectedWrites: 0,
    lostWrites: 0,
    slowdown: 1,
    stalledSyncs: false,
    capacityBytes: Number.MAX_SAFE_INTEGER,
    copiesOnWrite: false,
  };
}

/** Names of the counters in {@link DiskCounters}, one per kind of fault. */
export type DiskFaultName =
  | 'read-error'
  | 'write-error'
  | 'sync-error'
  | 'read-flip'
  | 'write-flip'
  | 'misdirected-write'
  | 'lost-write'
  | 'no-space';

/** Source of time for a simulated disk. Without one, every operation completes at once. */
export interface DiskTimer {
  /** Runs `task` after `delayMs` of virtual time, never inside this call. */
  schedule(delayMs: number, task: () => void): void;
}

/**
 * `copy`: `map()` returns a copy, which is overwritten at `close`. `evicting`: likewise, but at each call of `isResident` there is
 * an even chance that the bytes are not in memory. `none`: `map()` returns undefined.
 */
export type MapMode = 'copy' | 'evicting' | 'none';

export interface SimDiskOptions {
  /** Determines what survives a crash, all faults, and all delays. */
  readonly seed: number;
  /** Absent: operations take effect during the call and return settled promises. */
  readonly timer?: DiskTimer | undefined;
  /** Delay of one operation; used only with a timer. */
  readonly delayMs?: (operation: DiskOperation, random: Random) => number;
  readonly faults?: DiskFaults;
  /** Default `copy`. */
  readonly map?: MapMode;
  /** Number of open files above which `open` fails with `EMFILE`. */
  readonly openFilesMax?: number;
  /**
   * Power loss inside mutation number `crashAfter + 1`: the first `crashAfter` complete, and that one may be performed
   * in part and never completes.
   */
  readonly crashAfter?: number;
  /** Behaviour after a power loss: `reject` operations with {@link PowerLoss}, or never complete them (`hang`). */
  readonly afterCrash?: 'reject' | 'hang';
  /** Called when an operation begins, including reads. */
  readonly onOperation?: (operation: DiskOperation) => void;
  /** Called for every injected fault. */
  readonly onFault?: (fault: DiskFaultName, path: string) => void;
}

/** Which unsynced data survive a power loss. */
export interface CrashOptions {
  /** `none`: nothing; `all`: everything; `random` (default): any subset of sectors and directory changes. */
  readonly keep?: 'none' | 'all' | 'random';
  /** Selects another subset for the same crash. Default: derived from the disk's seed. */
  readonly seed?: number;
  /** Changes to the options of the next disk. The others are kept, except `crashAfter`. */
  readonly options?: Partial<SimDiskOptions>;
}

/** Rejection of every operation after a power loss. */
export class PowerLoss extends Error {
  override readonly name = 'PowerLoss';

  constructor(operation: DiskOperation) {
    super(`power lost: ${operation.kind} ${operation.path}`);
  }
}
