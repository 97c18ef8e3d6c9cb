import { ClosedError } from '../errors.ts';
import type { Cursor, CursorOptions } from '../read/cursor.ts';
import type { View } from '../read/view.ts';
import type { SpansVersion } from '../read/empty-spans.ts';

/** The newest version of a key. */
export interface Lookup {
  readonly value: Uint8Array;
  readonly revision: number;
}

/** Location of the newest version of a key in memory: `value[valueStart .. valueEnd)`. */
export interface ValueView {
  readonly value: Uint8Array;
  readonly valueStart: number;
  readonly valueEnd: number;
  readonly revision: number;
}

/** The newest version of a key, including tombstones. */
export interface Latest {
  readonly kind: 'put' | 'delete';
  readonly revision: number;
}

/** Reads of a tree or a snapshot. */
export interface Reads {
  get(key: Uint8Array, revision?: number): Lookup | undefined | Promise<Lookup | undefined>;
  /** Like `get`, without a new object: the next read overwrites the result. */
  find(key: Uint8Array, revision?: number): ValueView | undefined | Promise<ValueView | undefined>;
  latest(key: Uint8Array, revision?: number): Latest | undefined | Promise<Latest | undefined>;
  multiGet(
    keys: readonly Uint8Array[],
    revision?: number,
  ): readonly (Lookup | undefined)[] | Promise<readonly (Lookup | undefined)[]>;
  iterator(options?: CursorOptions): Cursor;
}

/** Reads on a fixed view, provided by the tree. */
export interface SnapshotReader {
  get(view: View, top: number, key: Uint8Array, revision?: number): ReturnType<Reads['get']>;
  find(view: View, top: number, key: Uint8Array, revision?: number): ReturnType<Reads['find']>;
  latest(view: View, top: number, key: Uint8Array, revision?: number): ReturnType<Reads['latest']>;
  multiGet(
    view: View,
    top: number,
    keys: readonly Uint8Array[],
    revision?: number,
  ): ReturnType<Reads['multiGet']>;
  iterator(view: View, top: number, spans: SpansVersion, options?: CursorOptions): Cursor;
}

/**
 * The state of the tree when the snapshot was taken, whatever is written, flushed, compacted or dropped later. Reads
 * work as in `Tree`. Pins memory and files until {@link release}.
 *
 * Versions that the horizon had already passed may be missing, as in the tree.
 */
export class Snapshot implements Reads {
  readonly #reader: SnapshotReader;
  readonly #view: View;
  readonly #top: number;
  readonly #spans: SpansVersion;
  #isReleased = false;

  /** Takes over one reference to `view`. */
  constructor(reader: SnapshotReader, view: View, top: number, { learned, puts }: SpansVersion) {
    this.#spans = { learned, puts };
    this.#reader = reader;
    this.#view = view;
    this.#top = top;
  }

  get(key: Uint8Array, revision?: number): ReturnType<Reads['get']> {
    this.#check();
    return this.#reader.get(this.#view, this.#top, key, revision);
  }

  find(key: Uint8Array, revision?: number): ReturnType<Reads['find']> {
    this.#check();
    return this.#reader.find(this.#view, this.#top, key, revision);
  }

  latest(key: Uint8Array, revision?: number): ReturnType<Reads['latest']> {
    this.#check();
    return this.#reader.latest(this.#view, this.#top, key, revision);
  }

  multiGet(keys: readonly Uint8Array[], revision?: number): ReturnType<Reads['multiGet']> {
    this.#check();
    return this.#reader.multiGet(this.#view, this.#top, keys, revision);
  }

  iterator(options?: CursorOptions): Cursor {
    this.#check();
    return this.#reader.iterator(this.#view, this.#top, this.#spans, options);
  }

  /** A second call does nothing. Cursors of the snapshot stay valid. */
  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#view.release();
  }

  #check(): void {
    if (this.#isReleased) throw new ClosedError('the snapshot');
  }
}
