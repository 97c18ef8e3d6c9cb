import { assert, compareBytes, countWhile } from '@holdfast/io';
import type { BlockCache } from '../cache/block-cache.ts';
import type { TableCache } from '../cache/table-cache.ts';
import { REVISION_MAX } from '../limits.ts';
import { KIND_DELETE } from '../memtable/record.ts';
import { MemtableCursor, openMemtable } from '../memtable/memtable-cursor.ts';
import { openRun, type RunCursorOptions } from '../table/run-cursor.ts';
import { checkKey, checkSpans } from '../version/damaged-spans.ts';
import type { Latest, Lookup, Reads, SnapshotReader, ValueView } from '../tree/snapshot.ts';
import { Cursor, type CursorOptions, type CursorWorld } from './cursor.ts';
import { Merge } from './merge.ts';
import { PointReader } from './point-read.ts';
import type { Source } from './source.ts';
import type { View } from './view.ts';
import type { SpansVersion } from './empty-spans.ts';

const BULK_READ_BYTES = 1024 * 1024;
/** Likewise for cursors, which often end early. */
const BULK_CURSOR_BYTES = 256 * 1024;

/** Reads views. The common implementation of `Tree` and `Snapshot`. */
export class ViewReader implements SnapshotReader {
  readonly #points: PointReader;
  readonly #runs: RunCursorOptions;
  readonly #slab = new Slab();
  readonly #cursors: CursorWorld;

  constructor(tables: TableCache, cache: BlockCache, readAheadBytes: number, cursors: CursorWorld) {
    this.#points = new PointReader(tables, cache);
    this.#runs = { tables, cache, readAheadBytes, isBulk: false };
    this.#cursors = cursors;
  }

  get stats(): PointReader['stats'] {
    return this.#points.stats;
  }

  get(view: View, top: number, key: Uint8Array, revision: number = REVISION_MAX): ReturnType<Reads['get']> {
    if (view.isDamaged) checkKey(view.version.damagedSpans, key);
    const points = this.#points;
    const isFound = points.tryRead(view, top, key, revision);
    if (isFound !== undefined) return isFound ? this.#lookup() : undefined;
    return this.#slowly(view, top, key, revision, (found) => (found ? this.#lookupCopy() : undefined));
  }

  find(view: View, top: number, key: Uint8Array, revision: number = REVISION_MAX): ReturnType<Reads['find']> {
    if (view.isDamaged) checkKey(view.version.damagedSpans, key);
    const points = this.#points;
    const isFound = points.tryRead(view, top, key, revision);
    if (isFound === undefined)
      return this.#slowly(view, top, key, revision, (found) => (found ? this.#entryCopy() : undefined));
    const { found } = points;
    return isFound && found.kind !== KIND_DELETE ? found : undefined;
  }

  latest(
    view: View,
    top: number,
    key: Uint8Array,
    revision: number = REVISION_MAX,
  ): ReturnType<Reads['latest']> {
    if (view.isDamaged) checkKey(view.version.damagedSpans, key);
    const points = this.#points;
    const isFound = points.tryRead(view, top, key, revision);
    if (isFound !== undefined) return isFound ? this.#latest() : undefined;
    return this.#slowly(view, top, key, revision, (found) => (found ? this.#latest() : undefined));
  }

  multiGet(
    view: View,
    top: number,
    keys: readonly Uint8Array[],
    revision: number = REVISION_MAX,
  ): ReturnType<Reads['multiGet']> {
    if (view.isDamaged) for (const key of keys) checkKey(view.version.damagedSpans, key);
    const results: (Lookup | undefined)[] = [];
    const slab = this.#slab;
    let waiting: Promise<void>[] | undefined;
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i]!;
      const isFound = this.#points.tryRead(view, top, key, revision);
      if (isFound === undefined) {
        results.push(undefined);
        waiting ??= [];
        const late = this.#slowly(view, top, key, revision, (found) =>
          found ? this.#lookupCopy() : undefined,
        );
        const stored = late.then((lookup) => void (results[i] = lookup));
        // A later key can throw at once, and then nobody waits for this one.
        stored.catch(() => undefined);
        waiting.push(stored);
        continue;
      }
      const { found } = this.#points;
      results.push(
        isFound && found.kind !== KIND_DELETE
          ? { value: slab.copy(found.value, found.valueStart, found.valueEnd), revision: found.revision }
          : undefined,
      );
    }
    return waiting === undefined ? results : Promise.all(waiting).then(() => results);
  }

  iterator(view: View, top: number, spans: SpansVersion, options: CursorOptions = {}): Cursor {
    if (options.readsDamaged !== true) checkSpans(view.version.damagedSpans, options.start, options.end);
    const bulk = { ...this.#runs, readAheadBytes: BULK_CURSOR_BYTES, isBulk: true };
    const sources = openSources(view, top, options, options.isBulk === true ? bulk : this.#runs);
    return new Cursor(view.acquire(), spans, new Merge(sources, options), options, this.#cursors);
  }

  /** The sources for one scan of all versions in a range, without the block cache. */
  bulkSources(view: View, top: number, range: CursorOptions): Source[] {
    checkSpans(view.version.damagedSpans, range.start, range.end);
    const runs = { ...this.#runs, readAheadBytes: BULK_READ_BYTES, isBulk: true };
    return openSources(view, top, { ...range, allVersions: true }, runs);
  }

  async #slowly<T>(
    view: View,
    top: number,
    key: Uint8Array,
    revision: number,
    use: (isFound: boolean) => T,
  ): Promise<T> {
    // The caller's key may be a view of a buffer that changes.
    const ownKey = key.slice();
    view.acquire();
    try {
      return await this.#points.readSlowly(view, top, ownKey, revision, use);
    } finally {
      view.release();
    }
  }

  #lookup(): Lookup | undefined {
    const { found } = this.#points;
    if (found.kind === KIND_DELETE) return undefined;
    return { value: found.value.subarray(found.valueStart, found.valueEnd), revision: found.revision };
  }

  #lookupCopy(): Lookup | undefined {
    const { found } = this.#points;
    if (found.kind === KIND_DELETE) return undefined;
    return { value: found.value.slice(found.valueStart, found.valueEnd), revision: found.revision };
  }

  #entryCopy(): ValueView | undefined {
    const { found } = this.#points;
    if (found.kind === KIND_DELETE) return undefined;
    const value = found.value.slice(found.valueStart, found.valueEnd);
    return { value, valueStart: 0, valueEnd: value.length, revision: found.revision };
  }

  #latest(): Latest {
    const { found } = this.#points;
    assert(found.revision >= 0, 'a version has a revision');
    return { kind: found.kind === KIND_DELETE ? 'delete' : 'put', revision: found.revision };
  }
}

const SLAB_BYTES = 16 * 1024;
/** Up to this size a loop is faster than a view and `set`. */
const LOOP_BYTES_MAX = 48;

/** Copies many values into few allocations. A value that is kept holds up to SLAB_BYTES of them. */
class Slab {
  #bytes = new Uint8Array(0);
  #used = 0;

  copy(source: Uint8Array, start: number, end: number): Uint8Array {
    const length = end - start;
    if (length > SLAB_BYTES / 4) return source.slice(start, end);
    if (this.#used + length > this.#bytes.length) {
      this.#bytes = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    const from = this.#used;
    const target = this.#bytes;
    if (length > LOOP_BYTES_MAX) target.set(source.subarray(start, end), from);
    else for (let i = start, j = from; i < end; i++, j++) target[j] = source[i]!;
    this.#used += length;
    return target.subarray(from, from + length);
  }
}

/** The sources of all versions within the bounds that a cursor needs, newest first. */
function openSources(view: View, top: number, options: CursorOptions, runs: RunCursorOptions): Source[] {
  const { start, end, after = -1, revision = REVISION_MAX, allVersions = false } = options;
  const sources: Source[] = [];
  for (const [i, memtable] of view.memtables.entries()) {
    if (memtable.revisionMax <= after) continue;
    const limit = i === 0 ? top : memtable.top;
    if (allVersions) sources.push(new MemtableCursor(memtable, limit));
    else sources.push(...openMemtable(memtable, limit, revision));
  }
  const selection = { revision: allVersions ? after : revision, isPassive: !allVersions };
  for (const run of view.version.runs) {
    const first =
      start === undefined ? 0 : countWhile(run, ({ meta }) => compareBytes(meta.largestKey, start) < 0);
    const last =
      end === undefined ? run.length : countWhile(run, ({ meta }) => compareBytes(meta.smallestKey, end) < 0);
    if (first >= last) continue;
    const tables = run.slice(first, last).filter(({ meta }) => meta.revisionMax > after);
    sources.push(...openRun(tables, runs, selection));
  }
  return sources;
}
