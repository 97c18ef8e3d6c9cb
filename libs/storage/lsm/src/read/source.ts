/** State of a {@link Source} after a move. */
export const END = 0;
export const ENTRY = 1;
/** A block is not in memory: call `await load()`, then `resume()`. */
export const BLOCKED = 2;

export type Status = typeof END | typeof ENTRY | typeof BLOCKED;

const NOTHING = new Uint8Array(0);

/** What a table needs of an entry. */
export type TableEntry = Pick<
  Source,
  'key' | 'keyStart' | 'keyEnd' | 'revision' | 'kind' | 'value' | 'valueStart' | 'valueEnd'
>;

/**
 * A sorted sequence of entries: a memtable, or a run of tables without overlap. Order: key ascending, then revision
 * descending, then later writes first.
 *
 * The fields describe the current entry after a move returned {@link ENTRY}. The bytes are valid until the next move.
 * Moves are synchronous. A move that returns {@link BLOCKED} is incomplete: `load` loads the missing data, and `resume`
 * completes the move and returns its result. A key given to `seek` must not change until then.
 */
export abstract class Source {
  key: Uint8Array = NOTHING;
  keyStart = 0;
  keyEnd = 0;
  revision = 0;
  kind = 0;
  value: Uint8Array = NOTHING;
  valueStart = 0;
  valueEnd = 0;
  /** See {@link EntryView.epoch}. */
  epoch = 0;
  /** What the reader has spent on hiding other versions with entries of this source, in versions read. The reader counts it. */
  shadowedReads = 0;
  /**
   * A passive source has only tombstones, at most one for each key. A merge returns those that hide a version in a source that is not
   * passive, and may omit the others.
   */
  isPassive = false;
  /** Its position among the sources of its merge. */
  priority = 0;
  /** The current entry is part of a batch: it is the only one of its key, and that key is before the limit of {@link beginBatch}. */
  isInBatch = false;

  /** For a passive source: false only if it has no tombstone that hides the current entry of `other`. */
  mayHide?(other: Source): boolean;

  /**
   * Marks following entries with {@link isInBatch} until the next seek, as far as that takes no comparison for each. Only forwards.
   * @param limit undefined: none
   */
  beginBatch?(limit: Uint8Array | undefined): void;

  /** Moves to the first entry at or after (key, revision). */
  abstract seek(key: Uint8Array, revision: number): Status;
  /** Moves to the last entry before (key, revision). */
  abstract seekBefore(key: Uint8Array, revision: number): Status;
  abstract seekFirst(): Status;
  abstract seekLast(): Status;
  /** Moves to the next entry. Needs a current entry. */
  abstract next(): Status;
  /** Moves to the previous entry. Needs a current entry. */
  abstract previous(): Status;

  /** Loads the data of a blocked move. @throws CorruptionError, DiskError. */
  abstract load(): Promise<void>;
  abstract resume(): Status;
  /** Releases pinned memory. The source must not be used afterwards. */
  abstract close(): void;
}
