import { assert, keySuccessor, compareBytes } from '@holdfast/io';
import { compareRanges } from './compare.ts';
import { BLOCKED, END, ENTRY, type Source, type Status } from './source.ts';
import { REVISION_MAX } from '../limits.ts';

/** A seek costs about as much as this many steps. */
const SEEK_STEPS = 8;

interface Bounds {
  readonly start?: Uint8Array;
  readonly end?: Uint8Array;
}

/**
 * Merges sources into one sequence in the order of {@link Source}. Among entries with the same key and revision, those
 * of an earlier source come first; in reverse, they come last.
 *
 * The sources are kept in the order of their current entries. While the first one stays before the second, its entries are taken as a
 * run, with one comparison each, and one more if a {@link Source.isPassive} source has entries left. A batch needs none.
 */
export class Merge {
  readonly #sources: readonly Source[];
  readonly #bounds: Bounds;
  /** Sources whose current entries will be returned, in that order. */
  readonly #active: Source[] = [];
  /** The other passive sources, in the same order. They stay behind while they cannot hide anything. */
  readonly #passive: Source[] = [];
  #blocked: Source[] = [];
  #isReverse = false;

  /**
   * @param sources newest first.
   * @param bounds entries outside of `[start, end)` may be omitted.
   */
  constructor(sources: readonly Source[], bounds: Bounds = {}) {
    this.#sources = sources;
    this.#bounds = bounds;
    for (const [priority, source] of sources.entries()) source.priority = priority;
  }

  /** The source with the current entry of the merge. */
  get current(): Source {
    assert(this.#active.length > 0, 'a merge stands on an entry');
    return this.#active[0]!;
  }

  seek(key: Uint8Array, revision: number): Status {
    return this.#start(false, (source) => source.seek(key, revision));
  }

  seekBefore(key: Uint8Array, revision: number): Status {
    return this.#start(true, (source) => source.seekBefore(key, revision));
  }

  seekFirst(): Status {
    return this.#start(false, (source) => source.seekFirst());
  }

  seekLast(): Status {
    return this.#start(true, (source) => source.seekLast());
  }

  next(): Status {
    const source = this.current;
    const status = source.next();
    return status === ENTRY && source.isInBatch ? ENTRY : this.#moved(status);
  }

  /** Lets the current source run up to the next key of the others, or to the end. Those only move forwards until the next seek. */
  beginBatch(): void {
    let limit = this.#bounds.end;
    for (const other of [this.#active.at(1), this.#passive.at(0)]) {
      const key = other?.key.slice(other.keyStart, other.keyEnd);
      if (key !== undefined && (limit === undefined || compareBytes(key, limit) < 0)) limit = key;
    }
    this.current.beginBatch?.(limit);
  }

  previous(): Status {
    return this.#moved(this.current.previous());
  }

  /** Loads what the blocked move needs, in all sources at once. */
  async load(): Promise<void> {
    await Promise.all(this.#blocked.map((source) => source.load()));
  }

  resume(): Status {
    const waiting = this.#blocked;
    this.#blocked = [];
    for (const source of waiting) this.#place(source, source.resume());
    return this.#settle();
  }

  close(): void {
    for (const source of this.#sources) source.close();
    this.#clear();
  }

  #clear(): void {
    this.#active.length = 0;
    this.#passive.length = 0;
    this.#blocked = [];
  }

  #start(isReverse: boolean, move: (source: Source) => Status): Status {
    this.#isReverse = isReverse;
    this.#clear();
    for (const source of this.#sources) this.#place(source, move(source));
    return this.#settle();
  }

  #moved(status: Status): Status {
    const active = this.#active;
    const source = active[0]!;
    if (status === ENTRY && !source.isPassive) {
      if (active.length > 1) this.#sink(active);
      if (this.#passive.length === 0) return ENTRY;
    } else {
      remove(active, 0);
      this.#place(source, status);
    }
    return this.#settle();
  }

  /** Adds a source that has moved to the list for its status. */
  #place(source: Source, status: Status): void {
    if (status === BLOCKED) this.#blocked.push(source);
    if (status !== ENTRY) return;
    const bound = this.#isReverse ? this.#bounds.start : this.#bounds.end;
    if (bound !== undefined) {
      const order = compareRanges(source.key, source.keyStart, source.keyEnd, bound, 0, bound.length);
      if (this.#isReverse ? order < 0 : order >= 0) return;
    }
    this.#insert(source.isPassive ? this.#passive : this.#active, source);
  }

  /** Brings the passive sources that may hide the first active entry to its key, and activates those that have that key. */
  #settle(): Status {
    const passive = this.#passive;
    for (let i = 0; ;) {
      if (this.#blocked.length > 0) return BLOCKED;
      if (this.#active.length === 0) return END;
      const first = this.#active[0]!;
      while (i < passive.length && passive[i]!.mayHide?.(first) === false) i++;
      if (i === passive.length) return ENTRY;
      const source = passive[i]!;
      const order = this.#compareKeys(source, first);
      if (order > 0) return ENTRY;
      const status = order === 0 ? ENTRY : this.#catchUp(source, first);
      if (order < 0 && status === ENTRY) {
        this.#sink(passive, i);
        continue;
      }
      remove(passive, i);
      if (order === 0) this.#insert(this.#active, source);
      else this.#place(source, status);
      // The first entry can be another one now.
      i = 0;
    }
  }

  /** Takes steps towards the key of `target`, and seeks only if they were not enough. */
  #catchUp(source: Source, target: Source): Status {
    for (let steps = 0; steps < SEEK_STEPS / 2; steps++) {
      source.shadowedReads++;
      const status = this.#isReverse ? source.previous() : source.next();
      if (status !== ENTRY || this.#compareKeys(source, target) >= 0) return status;
    }
    source.shadowedReads += SEEK_STEPS;
    const key = target.key.slice(target.keyStart, target.keyEnd);
    return this.#isReverse
      ? source.seekBefore(keySuccessor(key), REVISION_MAX)
      : source.seek(key, REVISION_MAX);
  }

  #insert(list: Source[], source: Source): void {
    for (let i = list.length; i > 0; i--) list[i] = list[i - 1]!;
    list[0] = source;
    this.#sink(list);
  }

  /** Moves a source that has advanced to its position in a list that is otherwise in order. */
  #sink(list: Source[], from = 0): void {
    const source = list[from]!;
    let at = from;
    for (; at + 1 < list.length && this.#precedes(list[at + 1]!, source); at++) list[at] = list[at + 1]!;
    list[at] = source;
  }

  /** Negative when the key of `a` comes first in the direction of the merge. */
  #compareKeys(a: Source, b: Source): number {
    const order = compareRanges(a.key, a.keyStart, a.keyEnd, b.key, b.keyStart, b.keyEnd);
    return this.#isReverse ? 0 - order : order;
  }

  #precedes(a: Source, b: Source): boolean {
    const order = this.#compareKeys(a, b);
    if (order !== 0) return order < 0;
    const isNewer = a.revision === b.revision ? a.priority < b.priority : a.revision > b.revision;
    return isNewer !== this.#isReverse;
  }
}

/** Unlike `splice`, this allocates nothing. */
function remove(list: Source[], index: number): void {
  for (let i = index + 1; i < list.length; i++) list[i - 1] = list[i]!;
  list.pop();
}
