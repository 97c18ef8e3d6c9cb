import { BytesMap, compareBytes, EMPTY_BYTES, type RangeId } from '@holdfast/io';
import { diffEntries, type IndexedDocument, IndexedPaths, type IndexEntry } from '@holdfast/index';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import type { Pacing } from '@holdfast/expression';
import { encodeEntryKey, isDataKey, decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import { hasRow } from '../split/entry-space.ts';
import type { Origin } from '../descriptor.ts';
import type { LocalKeyCopier } from '../split/local-key-copier.ts';
import { ReleasedValues } from '../unique/released-values.ts';
import type { UniqueRows } from '../unique/unique-rows.ts';
import { type LiveVersion, UNUSED } from '../writes/command-overlay.ts';
import { EntryBatch } from './entry-batch.ts';
import { awaited, finish, rowSteps, type Work } from './paced-work.ts';
import { isMaintained, type RangeIndex } from './range-index.ts';
import { openStored, RowEntries } from './row-entries.ts';

interface RowChange {
  readonly key: Uint8Array;
  /** Undefined: deleted. */
  readonly value: Uint8Array | undefined;
  readonly revision: number;
  /** The version before it. Undefined: it has to be read. */
  readonly replaced: LiveVersion | undefined;
}

interface KeyspaceIndexes {
  readonly paths: IndexedPaths;
  readonly indexes: readonly RowEntries[];
}

/** Rows whose old versions are read together, and are in memory at the same time. */
const READ_ROWS_MAX = 16;

/**
 * Keeps the entries of indexes right: whatever writes a row, its entries change in the same command, so that they cannot
 * disagree. What a row had before is read once for each row that a command changes.
 */
export class EntryWriter {
  readonly #tree: Tree;
  readonly #range: RangeId;
  readonly batch: EntryBatch;
  /** Set while a split is prepared. */
  right: LocalKeyCopier | undefined;
  /** Undefined when no index of the range is unique. */
  unique: UniqueRows | undefined;
  readonly releasedValues: ReleasedValues;
  #origins: readonly Origin[] = [];
  #maintained: ReadonlyMap<number, KeyspaceIndexes> = new Map();
  #changes: RowChange[] = [];

  constructor(tree: Tree, range: RangeId, pacing: Pacing) {
    this.batch = new EntryBatch(tree, pacing);
    this.#tree = tree;
    this.#range = range;
    this.releasedValues = new ReleasedValues(range);
  }

  /**
   * Between two commands.
   * @param indexes all of the range
   * @param origins of the range
   */
  follow(indexes: readonly RangeIndex[], origins: readonly Origin[] = []): void {
    this.#origins = origins;
    const maintained = indexes.filter(isMaintained);
    const byKeyspace = Map.groupBy(maintained, ({ keyspace }) => keyspace);
    this.#maintained = new Map(
      [...byKeyspace].map(([keyspace, own]) => {
        // A change of one index must not cost as much as all indexes of the range.
        const known = this.#maintained.get(keyspace);
        if (known?.indexes.length === own.length && known.indexes.every(({ index }, i) => index === own[i]))
          return [keyspace, known];
        const paths = new IndexedPaths(own);
        const create = (index: RangeIndex): RowEntries =>
          new RowEntries(index, paths, encodeEntryKey(this.#range, index.id, EMPTY_BYTES));
        return [keyspace, { paths, indexes: own.map(create) }];
      }),
    );
  }

  isIndexed(keyspace: number): boolean {
    return this.#maintained.has(keyspace);
  }

  /** A key of the tree gets a new version. The bytes stay as they are until {@link settle}. */
  changed(key: Uint8Array, value: Uint8Array | undefined, revision: number, replaced?: LiveVersion): void {
    if (this.#maintained.size === 0 || !isDataKey(key) || !this.#maintained.has(decodeKeyspaceId(key)))
      return;
    this.#changes.push({ key, value, revision, replaced });
  }

  /**
   * Adds to the batch what the rows that changed owe to their indexes. The tree does not show the batch yet.
   * A promise only when an old version has to be read from the disk, or when the work takes more than one turn.
   */
  settle(batch: WriteBatch): Promise<void> | undefined {
    if (this.#changes.length === 0) return undefined;
    const changes = this.#changes;
    this.#changes = [];
    const pending = finish(this.#write(batch, changes));
    return pending instanceof Promise ? pending : undefined;
  }

  /**
   * As {@link changed}, for a row that has no other version. A restore can write it twice. Ranges are not split meanwhile, and
   * earlier revisions are not readable afterwards. The tree is not read, because it may have this version already.
   */
  restored(key: Uint8Array, value: Uint8Array, revision: number): void {
    this.#changes.push({ key: key.slice(), value: value.slice(), revision, replaced: UNUSED });
  }

  /** The command is not applied to its end. */
  discard(): void {
    this.#changes = [];
    this.batch.piece.clear();
  }

  *#write(batch: WriteBatch, changes: readonly RowChange[]): Work {
    /** Of keys that changed, what they hold by now. Only where one may change twice. */
    const written = changes.length > 1 && changes.some(needsRead) ? new BytesMap<RowChange>() : undefined;
    for (let first = 0; first < changes.length; first += READ_ROWS_MAX) {
      const some = changes.slice(first, first + READ_ROWS_MAX);
      // These are copies, which stay valid over a pause.
      const found = some.some(needsRead)
        ? yield* awaited(this.#tree.multiGet(some.map(({ key }) => key)))
        : [];
      for (let i = 0; i < some.length; i++) {
        const change = some[i];
        const { key, value, revision } = change;
        const old = (change.replaced ?? written?.get(key) ?? found.at(i))?.value;
        written?.set(key, change);
        if (this.unique !== undefined && old !== undefined)
          this.releasedValues.add(batch, (yield* this.unique.changes(key, old, value)).left, revision);
        const maintained = this.#maintained.get(decodeKeyspaceId(key));
        if (maintained === undefined) continue;
        const userKey = decodeUserKey(key);
        const oldDocument = openShared(maintained, old);
        const document = openShared(maintained, value);
        for (const entries of maintained.indexes) {
          if (this.#isAhead(entries, userKey)) continue;
          let pause = this.batch.admit(rowSteps(old) + entries.elementSteps);
          if (pause !== undefined) yield pause;
          const before = entries.of(userKey, old, oldDocument);
          pause = this.batch.admit(rowSteps(value) + entries.elementSteps);
          if (pause !== undefined) yield pause;
          if (before.length > 0 || !this.#addOnly(entries, userKey, change))
            this.#writeEntries(entries.index.id, change, before, entries.of(userKey, value, document));
        }
      }
    }
    this.batch.finish(batch);
  }

  /** Adds the entry of a new row without copies. False if it needs {@link #writeEntries}. */
  #addOnly(entries: RowEntries, userKey: Uint8Array, { key, value, revision }: RowChange): boolean {
    if (value === undefined || this.right?.has(key) === true || this.#listOrigins(key, revision).length > 0)
      return false;
    const only = entries.findOnly(userKey, value);
    if (only !== undefined) this.batch.piece.put(only.key, revision, only.value);
    return only !== undefined;
  }

  /** Adds the changes of one row in one index. */
  #writeEntries(
    id: number,
    { key, revision }: RowChange,
    before: readonly IndexEntry[],
    after: readonly IndexEntry[],
  ): void {
    const batch = this.batch.piece;
    const { removed, added } = diffEntries(before, after);
    for (const entry of removed) {
      batch.delete(encodeEntryKey(this.#range, id, entry), revision);
      this.right?.entryChanged(key, id, entry, undefined, revision, batch);
      for (const { range } of this.#listOrigins(key, revision))
        batch.delete(encodeEntryKey(range, id, entry), revision);
    }
    for (const entry of added) {
      const content = entry.value;
      batch.put(encodeEntryKey(this.#range, id, entry.key), revision, content);
      this.right?.entryChanged(key, id, entry.key, content, revision, batch);
      for (const { range, until } of this.#listOrigins(key, revision)) {
        batch.put(encodeEntryKey(range, id, entry.key), revision, content);
        batch.delete(encodeEntryKey(range, id, entry.key), until);
      }
    }
  }

  /** A transaction from before a split can write afterwards. Reads below the revision of the split use the old space. */
  #listOrigins(row: Uint8Array, revision: number): readonly Origin[] {
    return this.#origins.length === 0
      ? this.#origins
      : this.#origins.filter((origin) => revision < origin.until && hasRow(origin, row));
  }

  /** The build has not come to this row: it will see this version, or a later one. */
  #isAhead({ index: { state, next } }: RowEntries, userKey: Uint8Array): boolean {
    return state === 'building' && compareBytes(userKey, next) >= 0;
  }
}

/** The document of a stored value, if several indexes read it. */
function openShared(
  { paths, indexes }: KeyspaceIndexes,
  stored: Uint8Array | undefined,
): IndexedDocument | undefined {
  return stored === undefined || indexes.length === 1 ? undefined : openStored(paths, stored);
}

function needsRead({ replaced }: RowChange): boolean {
  return replaced === undefined;
}
