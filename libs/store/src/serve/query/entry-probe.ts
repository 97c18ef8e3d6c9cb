import { compareBytes, type RangeId } from '@holdfast/io';
import type { Reads } from '@holdfast/lsm';
import type { AccessPath, IndexPath } from '@holdfast/query';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';
import { encodeEntryKey } from '../../base/tree-keys.ts';

/** A path with more intervals is not tried in advance. */
const SPANS_MAX = 16;

/**
 * Finds ranges without entries for a statement. One seek is enough for that, so a query by index costs little more over many
 * ranges than over one.
 */
export class EntryProbe {
  readonly #rows: Reads;
  readonly #revision: number;
  readonly #path: IndexPath;

  private constructor(rows: Reads, revision: number, path: IndexPath) {
    this.#rows = rows;
    this.#revision = revision;
    this.#path = path;
  }

  /** @returns undefined when the path does not begin with the entries of one index */
  static of(path: AccessPath, rows: Reads, revision: number): EntryProbe | undefined {
    const isShort = path.kind === 'index' && path.spans.length <= SPANS_MAX;
    return isShort ? new EntryProbe(rows, revision, path) : undefined;
  }

  /** Whether a range with these indexes has nothing for the statement. @param space of its entries */
  isEmpty(space: RangeId, indexes: readonly RangeIndex[]): Promise<boolean> | boolean {
    const { index } = this.#path;
    const own = indexes.find(({ id }) => id === index.id);
    const isComplete = own?.state === 'ready' && own.completeAt <= this.#revision;
    return isComplete && this.#isEmptyFrom(space, 0);
  }

  #isEmptyFrom(space: RangeId, first: number): Promise<boolean> | boolean {
    const { index, spans } = this.#path;
    for (let i = first; i < spans.length; i++) {
      const start = encodeEntryKey(space, index.id, spans[i]!.start);
      const end = encodeEntryKey(space, index.id, spans[i]!.end);
      if (compareBytes(start, end) >= 0) continue;
      const cursor = this.#rows.iterator({ start, end, revision: this.#revision });
      let isLate = false;
      try {
        if (cursor.next()) return false;
        isLate = cursor.isBlocked;
        if (isLate) {
          const found = cursor.load().finally(() => cursor.close());
          return found.then((hasEntry) => !hasEntry && this.#isEmptyFrom(space, i + 1));
        }
      } finally {
        if (!isLate) cursor.close();
      }
    }
    return true;
  }
}
