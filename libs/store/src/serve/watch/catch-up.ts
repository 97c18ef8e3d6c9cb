import { EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import type { Cursor, CursorOptions } from '@holdfast/lsm';
import { ChangeKind, encodeChange } from '@holdfast/wire';
import { hasNext } from '../../base/cursor.ts';
import { readStoredValue } from '../../base/stored-value.ts';
import { decodeUserKey } from '../../base/tree-keys.ts';
import type { Change } from './change-ring.ts';

/** Versions that are read before other work can run. */
const VERSIONS_PER_TURN = 1024;

export interface CatchUpWorld {
  iterator(options: CursorOptions): Cursor;
  /** Called after every {@link VERSIONS_PER_TURN} versions. Resolves when the pass can continue; false: it must end. */
  pause(versions: number): Promise<boolean>;
}

/** The changes of an interval between two revisions, up to a size limit. */
export interface Piece {
  /** In the order of revisions. */
  readonly changes: readonly Change[];
  /** All changes at or below this revision are in the piece. */
  readonly upTo: number;
}

/**
 * Reads the changes of `interval` after `after` up to `head` from the versions in the tree. Above `bytesMax`, only the
 * oldest changes are returned, and the next piece continues after them; one pass over the interval needs at most twice
 * `bytesMax` of memory. A transaction is never split, even if it is larger. Undefined: the pass had to end early.
 *
 * The tree has all versions above its horizon. The caller ensures that `after` is not below it.
 */
export async function readPiece(
  world: CatchUpWorld,
  interval: KeyInterval,
  after: number,
  head: number,
  bytesMax: number,
): Promise<Piece | undefined> {
  const { start, end } = interval;
  const oldest = new OldestChanges(head, bytesMax);
  const cursor = world.iterator({ start, end, revision: head, allVersions: true });
  let seen = 0;
  try {
    for (;;) {
      const more = hasNext(cursor);
      if (!(typeof more === 'boolean' ? more : await more)) break;
      const { revision } = cursor;
      if (revision > after && revision <= oldest.upTo) oldest.add(changeAt(cursor));
      if (++seen % VERSIONS_PER_TURN === 0 && !(await world.pause(VERSIONS_PER_TURN))) return undefined;
    }
  } finally {
    cursor.close();
  }
  return oldest.finish();
}

function changeAt(cursor: Cursor): Change {
  const { revision } = cursor;
  const key = cursor.key.slice();
  if (cursor.kind === 'delete') {
    return {
      revision,
      key,
      bytes: encodeChange(ChangeKind.delete, revision, decodeUserKey(key), EMPTY_BYTES, EMPTY_BYTES),
    };
  }
  const { contentType, value } = readStoredValue(cursor.value);
  return {
    revision,
    key,
    bytes: encodeChange(ChangeKind.put, revision, decodeUserKey(key), contentType, value),
  };
}

/** Keeps the changes with the lowest revisions that fit. They are added in any order. */
class OldestChanges {
  /** Changes above this revision are dropped. */
  upTo: number;
  readonly #bytesMax: number;
  #changes: Change[] = [];
  #bytes = 0;

  constructor(upTo: number, bytesMax: number) {
    this.upTo = upTo;
    this.#bytesMax = bytesMax;
  }

  add(change: Change): void {
    this.#changes.push(change);
    this.#bytes += change.bytes.length;
    if (this.#bytes > 2 * this.#bytesMax) this.#cut();
  }

  finish(): Piece {
    if (this.#bytes > this.#bytesMax) this.#cut();
    else this.#sort();
    return { changes: this.#changes, upTo: this.upTo };
  }

  #sort(): void {
    this.#changes.sort((a, b) => a.revision - b.revision);
  }

  #cut(): void {
    this.#sort();
    const changes = this.#changes;
    let kept = 0;
    let bytes = 0;
    while (kept < changes.length) {
      let next = kept;
      let more = 0;
      while (next < changes.length && changes[next].revision === changes[kept].revision) {
        more += changes[next++].bytes.length;
      }
      if (kept > 0 && bytes + more > this.#bytesMax) break;
      kept = next;
      bytes += more;
    }
    if (kept < changes.length) this.upTo = changes[kept].revision - 1;
    this.#changes = changes.slice(0, kept);
    this.#bytes = bytes;
  }
}
