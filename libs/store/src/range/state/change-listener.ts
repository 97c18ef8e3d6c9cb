import type { KeyInterval, KeyspaceId } from '@holdfast/io';
import type { ChangeKind } from '@holdfast/wire';

/**
 * Receives the changes of a range while it has watches. Without a listener, a write costs one branch.
 *
 * Changes are in the order of the log. The changes of a transaction have the same revision; if it has written in several
 * ranges, that can be below earlier ones. Changes are final after `advanced` with their revision, which follows the write
 * to the tree.
 */
export interface ChangeListener {
  /**
   * @param key tree key: a view, valid during the call
   * @param stored the new stored value (a view); undefined: deleted
   */
  changed(kind: ChangeKind, key: Uint8Array, revision: number, stored: Uint8Array | undefined): void;
  /** The keyspace is deleted. No further changes follow in it. */
  closed(keyspace: KeyspaceId): void;
  /** Everything up to `revision` is applied, and nothing will be written at or below it: the closed revision. */
  advanced(revision: number): void;
  /**
   * A split or a merge has given the keys outside of `bounds` to another range. Revisions that `advanced` reports from now on
   * are not closed for those keys.
   */
  narrowed(bounds: KeyInterval): void;
  /** The range has taken over another one, whose changes up to `revision` were not reported here. */
  widened(revision: number): void;
  /** A snapshot has replaced the state. Changes up to `revision` may not have been reported. */
  replaced(revision: number): void;
}
