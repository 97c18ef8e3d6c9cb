import type { KeyspaceId } from '@holdfast/io';
import type { ChangeKind, HoldfastError } from '@holdfast/wire';

/** A watch request, as bytes. */
export interface WatchQuery {
  readonly keyspace: string | KeyspaceId;
  /** First key; empty = from the beginning. */
  readonly start: Uint8Array;
  /** Key after the last; empty = to the end of the keyspace. */
  readonly end: Uint8Array;
  /** Changes with a higher revision; 0 = those from now on. */
  readonly after: number;
  /** See `Operation.tenant`. */
  readonly tenant?: number | undefined;
}

/** A change of a key, copied. All watches of a client that received it in one frame share it. */
export interface ChangeRecord {
  readonly kind: ChangeKind;
  readonly revision: number;
  readonly key: Uint8Array;
  readonly contentType: Uint8Array;
  /** Empty unless it is a put. */
  readonly value: Uint8Array;
}

/** A change for one watch. */
export interface Change {
  readonly record: ChangeRecord;
  /**
   * A watch from this revision continues exactly after this change. Inside a transaction it is the last complete
   * revision before it.
   */
  readonly resume: number;
}

/** Receives the events of a watch. Never called during `watch` or `cancel`. */
export interface WatchSink {
  /** In the order of revisions over all ranges. */
  change(change: Change): void;
  /**
   * All changes up to `revision` were delivered. The first call confirms the watch; with `after` 0 it precedes all
   * changes and has the start revision of the watch.
   */
  progress(revision: number): void;
  /**
   * The watch has ended. `HF_COMPACTED` has the oldest revision from which a watch can begin. Not called after
   * `cancel`.
   */
  ended(error: HoldfastError): void;
  /** The nodes have read this many stored versions to find the changes of the past. Not over HTTP. */
  reads?(versions: number): void;
}

export interface WatchHandle {
  /** The application has consumed this change, so the same number of bytes can be sent again. */
  taken(change: Change): void;
  cancel(): void;
}

/** Size of a change for flow control. */
export function recordBytes({ key, contentType, value }: ChangeRecord): number {
  return 16 + key.length + contentType.length + value.length;
}
