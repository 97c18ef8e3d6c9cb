import { assert, compareBytes, EMPTY_BYTES, keySuccessor } from '@holdfast/io';
import { ClosedError } from '../errors.ts';
import { REVISION_MAX } from '../limits.ts';
import { KIND_DELETE } from '../memtable/record.ts';
import { coveringRevision } from '../version/range-tombstones.ts';
import { compareRanges, equalRanges } from './compare.ts';
import { EmptyRun } from './empty-run.ts';
import type { EmptySpans, SpansVersion } from './empty-spans.ts';
import { EntryCopy, type EntryView } from './entry-view.ts';
import type { Merge } from './merge.ts';
import { BLOCKED, END, ENTRY, type Source, type Status } from './source.ts';
import type { TurnQueue } from './turn-queue.ts';
import type { View } from './view.ts';

export interface CursorOptions {
  /** First key of the range. Default: the smallest. */
  readonly start?: Uint8Array;
  /** Key after the range. Default: none. */
  readonly end?: Uint8Array;
  /** From the largest key to the smallest. */
  readonly reverse?: boolean;
  /** Return the newest version at or below this. Default: the newest of all. */
  readonly revision?: number;
  /**
   * Return every version at or below `revision`, including tombstones, newest first (oldest first in reverse). Versions
   * that a range deletion covers are not returned.
   */
  readonly allVersions?: boolean;
  /** With `allVersions`: only versions above this revision. Tables without any are not read. */
  readonly after?: number;
  /** Reads from the disk in large pieces, and leaves the block cache as it is: for a pass over much data. Default: false. */
  readonly isBulk?: boolean;
  /**
   * Return what is left in the spans of damaged tables that were taken out of the tree: any version can be missing there.
   * Default: the cursor throws.
   */
  readonly readsDamaged?: boolean;
  /** Omit expired values. Not with `allVersions`. */
  readonly expiry?: EntryExpiry;
  /**
   * Number of versions that the cursor reads, visible or not, before it stops: see {@link Cursor.stoppedAt}. At least
   * READS_MIN, so that it can pass any single key. Default: no limit. Not with `allVersions`.
   */
  readonly readsMax?: number;
}

/** When values expire, in numbers of the caller's clock. */
export interface EntryExpiry {
  readonly now: number;
  /** The expiry of the value that begins at `value[valueStart]`; 0: none. */
  findEnd(value: Uint8Array, valueStart: number): number;
}

export interface ScanStats {
  /** Versions that closed cursors have read without returning them. */
  versionsSkipped: number;
}

/** What a cursor shares with others of its tree. */
export interface CursorWorld {
  /** Undefined: the cursor never yields to the event loop, except while it waits for the disk. */
  readonly turns: TurnQueue | undefined;
  /** Versions that are read in one turn. */
  readonly readsPerTurn: number;
  readonly emptySpans: EmptySpans;
  readonly stats: ScanStats;
  /** Shorter runs of keys without a value are not remembered. */
  readonly emptyKeysMin: number;
}

/** After this many versions of a key, the cursor seeks behind the remaining ones. */
const STEPS_MAX = 32;

/** A source that has had this many consecutive keys is likely to have many more, so it begins a batch. */
const BATCH_AFTER_KEYS = 8;
/** More than the steps for any single key. */
export const READS_MIN: number = 2 * STEPS_MAX;
/** As a shift: forwards, each 256 bytes of a deleted or expired key count as one more read. */
const HIDDEN_KEY_SHIFT = 8;

/**
 * Iterates over the entries of a tree or snapshot in key order. Starts before the first one:
 *
 *     while (cursor.next() || (await cursor.load())) use(cursor.key, cursor.value);
 *     cursor.close();
 *
 * `next` is synchronous. `load` is called at the end, when a block must be read from disk, and when the cursor yields
 * to the event loop, because deleted and old versions take time as well.
 *
 * A cursor sees the state at the time of its creation. It pins memory and files, so close it.
 *
 * @throws CorruptionError from `next` and `load`; DiskError from `load`. Only `close` may follow.
 */
export class Cursor {
  readonly #merge: Merge;
  readonly #view: View;
  readonly #world: CursorWorld;
  readonly #start: Uint8Array | undefined;
  readonly #end: Uint8Array | undefined;
  readonly #isReverse: boolean;
  readonly #revision: number;
  readonly #allVersions: boolean;
  readonly #after: number;
  readonly #expiry: EntryExpiry | undefined;
  readonly #readsMax: number;
  /** `undefined`: the next step starts with {@link #seekKey}. */
  #status: Status | undefined;
  #seekKey: Uint8Array | undefined;
  #isClosed = false;
  #entry: EntryView | undefined;
  #isWaiting = false;
  /** The cursor yields to the event loop and does not wait for a block. */
  #isPaused = false;
  #reads = 0;
  #returned = 0;
  /** Number of reads at which the cursor yields or stops. */
  #readsLimit: number;
  #stoppedAt: Uint8Array | undefined;
  // The key whose versions are being skipped (forwards).
  #last = new Uint8Array(64);
  #lastLength = -1;
  #lastRevision = 0;
  /** The source of the previous version. It is charged for the next one, so that tables are merged also below a busy memtable. */
  #lastSource: Source | undefined;
  /** Versions skipped since the last new key. */
  #passed = 0;
  /** The consecutive keys of {@link #lastSource} outside of a batch. */
  #streak = 0;
  // Backwards: the possible next entry, and a key whose newest version is not known yet.
  readonly #candidate = new EntryCopy();
  #sought: Uint8Array | undefined;
  readonly #run: EmptyRun | undefined;

  /** Takes over one reference to `view`. */
  constructor(view: View, spans: SpansVersion, merge: Merge, options: CursorOptions, world: CursorWorld) {
    this.#view = view;
    this.#merge = merge;
    this.#world = world;
    this.#start = options.start;
    this.#end = options.end;
    this.#isReverse = options.reverse ?? false;
    this.#revision = options.revision ?? REVISION_MAX;
    this.#allVersions = options.allVersions ?? false;
    this.#after = options.after ?? -1;
    this.#expiry = options.expiry;
    this.#readsMax = options.readsMax ?? Number.POSITIVE_INFINITY;
    assert(this.#readsMax >= READS_MIN, 'a cursor comes beyond every key');
    assert(
      !this.#allVersions || (this.#expiry === undefined && options.readsMax === undefined),
      'all versions are shown, to the end',
    );
    this.#readsLimit = this.#nextLimit();
    const { emptySpans, emptyKeysMin } = world;
    if (!this.#allVersions) {
      const { learned, puts } = spans;
      const reader = {
        learned,
        puts,
        revisionMax: view.revisionMax,
        revision: this.#revision,
        moment: this.#expiry?.now ?? 0,
      };
      this.#run = new EmptyRun(emptySpans, reader, this.#isReverse, emptyKeysMin);
    }
  }

  /** After `next` returned false: true when {@link load} can continue, false at the end. */
  get isBlocked(): boolean {
    return this.#isWaiting;
  }

  /**
   * At the end: the key at which the cursor stopped because of `readsMax`. Neither this key nor later ones (in reverse:
   * earlier ones) were read. Undefined when nothing is left.
   */
  get stoppedAt(): Uint8Array | undefined {
    return this.#stoppedAt;
  }

  /** Versions that were read so far, visible or not. */
  get reads(): number {
    return this.#reads;
  }

  /** The current entry, without a new object. */
  get entry(): EntryView {
    assert(this.#entry !== undefined, 'the cursor stands on an entry');
    return this.#entry;
  }

  /** Key of the current entry: a view, valid until the cursor moves or the caller awaits. */
  get key(): Uint8Array {
    const { key, keyStart, keyEnd } = this.entry;
    return key.subarray(keyStart, keyEnd);
  }

  /** Value of the current entry: a view, valid until the cursor moves or the caller awaits. */
  get value(): Uint8Array {
    const { value, valueStart, valueEnd } = this.entry;
    return value.subarray(valueStart, valueEnd);
  }

  get revision(): number {
    return this.entry.revision;
  }

  get kind(): 'put' | 'delete' {
    return this.entry.kind === KIND_DELETE ? 'delete' : 'put';
  }

  /**
   * Moves before the first entry at or after `key` (in reverse: at or before it), within the bounds. `next` performs
   * the read. `key` must not change until then.
   */
  seek(key: Uint8Array): void {
    this.#check();
    this.#seekKey = key;
    this.#status = undefined;
    this.#entry = undefined;
    this.#isWaiting = false;
    this.#isPaused = false;
    this.#stoppedAt = undefined;
    this.#lastLength = -1;
    this.#candidate.isSet = false;
    this.#sought = undefined;
    this.#run?.drop();
  }

  /** Moves to the next entry. False at the end, and when the cursor must wait: see {@link isBlocked}. */
  next(): boolean {
    this.#check();
    assert(!this.#isWaiting, 'a blocked cursor is loaded first');
    return this.#isReverse ? this.#nextBackwards() : this.#nextForwards();
  }

  /**
   * Loads what `next` needs and completes its step. True when the cursor is at an entry. False at the end, and
   * immediately when `next` was not blocked.
   */
  async load(): Promise<boolean> {
    while (this.#isWaiting) {
      this.#check();
      this.#run?.leave();
      try {
        await (this.#isPaused ? this.#world.turns?.next() : this.#merge.load());
      } catch (error) {
        // After `close`, the missing data may be gone.
        if (!this.#isClosed) throw error;
      }
      if (this.#isClosed) return false;
      this.#isWaiting = false;
      if (!this.#isPaused) this.#status = this.#merge.resume();
      this.#isPaused = false;
      if (this.next()) return true;
    }
    return false;
  }

  /** Releases pinned memory and files. A second call does nothing. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#entry = undefined;
    this.#world.stats.versionsSkipped += this.#reads - this.#returned;
    this.#run?.close();
    this.#merge.close();
    this.#view.release();
  }

  #check(): void {
    if (this.#isClosed) throw new ClosedError('the cursor');
  }

  #nextForwards(): boolean {
    const merge = this.#merge;
    let status = this.#entry === undefined ? (this.#status ?? this.#startForwards()) : merge.next();
    this.#entry = undefined;
    for (;;) {
      if (status !== ENTRY) return this.#stop(status);
      const source = merge.current;
      const { isInBatch } = source;
      if (!isInBatch && this.#end !== undefined && compareKey(source, this.#end) >= 0) return this.#stop(END);
      this.#reads++;
      if (!isInBatch && this.#isPassed(source)) {
        this.#lastSource!.shadowedReads++;
        this.#lastSource = source;
        status = ++this.#passed > STEPS_MAX ? this.#passKey(source) : merge.next();
        continue;
      }
      if (this.#reads > this.#readsLimit) return this.#pauseAt(source);
      if (source.revision > this.#revision) {
        this.#endRun(source);
        status = ++this.#passed > STEPS_MAX ? this.#passNewerForwards(source) : merge.next();
        continue;
      }
      this.#passed = 0;
      const isHidden = this.#hides(source);
      if (!isInBatch) this.#countStreak(source);
      // A key of a batch has no further versions to skip, but a run of hidden keys can end with it.
      if (!isInBatch || isHidden) this.#remember(source);
      if (!isHidden) {
        this.#status = undefined;
        this.#entry = source;
        this.#returned++;
        this.#endRun(source);
        return true;
      }

      // The caller can limit the bytes of what it is shown, but not of hidden keys.
      this.#reads += (source.keyEnd - source.keyStart) >>> HIDDEN_KEY_SHIFT;
      const jump = this.#run?.isDue === true ? this.#run.jumpFrom(keySuccessor(copyKey(source))) : undefined;
      status = jump === undefined ? merge.next() : this.#seekForwards(jump);
    }
  }

  #countStreak(source: Source): void {
    this.#streak = source === this.#lastSource ? this.#streak + 1 : 1;
    this.#lastSource = source;
    if (this.#streak % BATCH_AFTER_KEYS === 0 && source.beginBatch !== undefined) this.#merge.beginBatch();
  }

  /** Forwards: whether the newest version of this key (with `allVersions`: this version) has been handled. */
  #isPassed({ key, keyStart, keyEnd, revision }: Source): boolean {
    if (this.#lastLength < 0 || !equalRanges(key, keyStart, keyEnd, this.#last, 0, this.#lastLength))
      return false;
    return !this.#allVersions || revision === this.#lastRevision;
  }

  /**
   * Forwards, to the next key, or with `allVersions` to the next revision. Above a number of versions, one seek is cheaper
   * than skipping them one by one. Several versions can have the same revision, also the lowest.
   */
  #passKey(source: Source): Status {
    this.#passed = 0;
    const key = copyKey(source);
    if (this.#allVersions && source.revision > 0) return this.#merge.seek(key, source.revision - 1);
    return this.#merge.seek(keySuccessor(key), REVISION_MAX);
  }

  /** Forwards, all further versions of the key are too new as well. */
  #passNewerForwards(source: Source): Status {
    this.#passed = 0;
    return this.#merge.seek(copyKey(source), this.#revision);
  }

  /** The entry is invisible to readers at this revision and time. */
  #hides(entry: EntryView): boolean {
    const { revision, kind } = entry;
    if (revision <= this.#after) return true;
    const covering = this.#coveringRevision(entry);
    if (covering >= revision) {
      this.#run?.pass(covering, 0);
      return true;
    }
    if (kind === KIND_DELETE) {
      if (this.#allVersions) return false;
      this.#run?.pass(revision, 0);
      return true;
    }
    const expiry = this.#expiry;
    if (expiry === undefined) return false;
    const endsAt = expiry.findEnd(entry.value, entry.valueStart);
    if (endsAt === 0 || endsAt > expiry.now) return false;
    this.#run?.pass(revision, endsAt);
    return true;
  }

  /**
   * Ends the run of keys without a value before `entry`: its key has a value, or a version that is too new to decide.
   */
  #endRun(entry: EntryView): void {
    const run = this.#run;
    if (run === undefined) return;
    if (!run.isLong) run.drop();
    else run.endAt(this.#isReverse ? keySuccessor(copyKey(entry)) : copyKey(entry));
  }

  #coveringRevision({ key, keyStart, keyEnd }: EntryView): number {
    const { rangeTombstones } = this.#view;
    if (rangeTombstones.length === 0) return -1;
    return coveringRevision(rangeTombstones, key, keyStart, keyEnd, this.#revision);
  }

  #remember({ key, keyStart, keyEnd, revision }: Source): void {
    const length = keyEnd - keyStart;
    if (length > this.#last.length) this.#last = new Uint8Array(length * 2);
    const last = this.#last;
    for (let i = 0; i < length; i++) last[i] = key[keyStart + i]!;
    this.#lastLength = length;
    this.#lastRevision = revision;
  }

  #startForwards(): Status {
    const start = later(this.#seekKey, this.#start);
    if (start === undefined) return this.#merge.seekFirst();
    return this.#seekForwards(this.#run?.jumpFrom(start) ?? start);
  }

  /** To the first entry at or after `key`. */
  #seekForwards(key: Uint8Array): Status {
    const isOver = this.#end !== undefined && compareBytes(key, this.#end) >= 0;
    return isOver ? END : this.#merge.seek(key, REVISION_MAX);
  }

  /**
   * Backwards, the versions of a key come oldest first. The visible one is the last that is not too new, which is known
   * only when the next key has come. So it is copied.
   */
  #nextBackwards(): boolean {
    const merge = this.#merge;
    const candidate = this.#candidate;
    this.#entry = undefined;
    let status = this.#status ?? this.#startBackwards();
    for (;;) {
      if (status === BLOCKED) return this.#stop(status);
      const source = status === ENTRY ? merge.current : undefined;
      if (this.#sought !== undefined) {
        status = this.#found(this.#sought, source);
        continue;
      }
      const isOver =
        source === undefined || (this.#start !== undefined && compareKey(source, this.#start) < 0);
      if (candidate.isSet && (isOver || !this.#isSameAsCandidate(source))) {
        this.#status = isOver ? END : ENTRY;
        this.#passed = 0;
        candidate.isSet = false;
        if (!this.#hides(candidate)) {
          this.#entry = candidate;
          this.#returned++;
          this.#endRun(candidate);
          return true;
        }
        const jump = this.#run?.isDue === true ? this.#run.jumpFrom(copyKey(candidate)) : undefined;
        if (jump !== undefined) {
          status = this.#seekBackwards(jump);
          continue;
        }
      }
      if (isOver) return this.#stop(END);
      if (++this.#reads > this.#readsLimit && !candidate.isSet) return this.#pauseAt(source);
      if (source.revision > this.#revision) {
        this.#endRun(source);
        status = ++this.#passed > STEPS_MAX ? this.#passNewer(source) : merge.previous();
        continue;
      }
      if (candidate.isSet) source.shadowedReads++;
      candidate.set(source);

      if (++this.#passed <= STEPS_MAX || this.#allVersions) {
        status = merge.previous();
      } else {
        this.#sought = copyKey(source);
        status = merge.seek(this.#sought, this.#revision);
      }
    }
  }

  /** Backwards, all further versions of the key are too new as well. */
  #passNewer(source: Source): Status {
    this.#passed = 0;
    return this.#merge.seekBefore(copyKey(source), REVISION_MAX);
  }

  /**
   * Backwards, for a key with many versions: `source` is at the visible version, or after the key. Continues before it.
   */
  #found(key: Uint8Array, source: Source | undefined): Status {
    this.#sought = undefined;
    if (source !== undefined && compareKey(source, key) === 0) this.#candidate.set(source);
    // Versions that are too new may have been skipped.
    this.#endRun(this.#candidate);
    return this.#merge.seekBefore(key, REVISION_MAX);
  }

  #isSameAsCandidate(source: Source): boolean {
    const candidate = this.#candidate;
    if (this.#allVersions && source.revision !== candidate.revision) return false;
    return equalRanges(source.key, source.keyStart, source.keyEnd, candidate.key, 0, candidate.keyEnd);
  }

  #startBackwards(): Status {
    const key = this.#seekKey;
    const end = this.#end;
    // After all versions of `key`, which is included; before all versions of `end`, which is excluded.
    const border =
      key !== undefined && (end === undefined || compareBytes(key, end) < 0) ? keySuccessor(key) : end;
    if (border === undefined) return this.#merge.seekLast();
    return this.#seekBackwards(this.#run?.jumpFrom(border) ?? border);
  }

  /** To the last entry before `border`. */
  #seekBackwards(border: Uint8Array): Status {
    const isOver = this.#start !== undefined && compareBytes(border, this.#start) <= 0;
    return isOver ? END : this.#merge.seekBefore(border, REVISION_MAX);
  }

  #stop(status: Status): false {
    this.#status = status;
    this.#isWaiting = status === BLOCKED;
    if (status === END && this.#run?.isLong === true) {
      if (this.#isReverse) this.#run.endAt(this.#start ?? EMPTY_BYTES);
      else this.#run.endAt(this.#end ?? keySuccessor(this.#last.slice(0, this.#lastLength)));
    }
    return false;
  }

  /** The merge is at `source`, a new key: the cursor yields here, or stops. */
  #pauseAt(source: Source): false {
    const key = copyKey(source);
    const run = this.#run;
    if (run?.isLong === true) {
      const border = this.#isReverse ? keySuccessor(key) : key;
      run.endAt(border);
      run.beginAt(border);
    }
    if (this.#reads > this.#readsMax) {
      this.#stoppedAt = key;
      this.#status = END;
      return false;
    }
    // It will be read and counted when the cursor continues.
    this.#reads--;
    this.#readsLimit = this.#nextLimit();
    this.#status = ENTRY;
    this.#isWaiting = true;
    this.#isPaused = true;
    return false;
  }

  #nextLimit(): number {
    const { turns, readsPerTurn } = this.#world;
    return turns === undefined ? this.#readsMax : Math.min(this.#readsMax, this.#reads + readsPerTurn);
  }
}

function copyKey({ key, keyStart, keyEnd }: EntryView): Uint8Array {
  return key.slice(keyStart, keyEnd);
}

function compareKey(source: Source, key: Uint8Array): number {
  return compareRanges(source.key, source.keyStart, source.keyEnd, key, 0, key.length);
}

function later(a: Uint8Array | undefined, b: Uint8Array | undefined): Uint8Array | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return compareRanges(a, 0, a.length, b, 0, b.length) >= 0 ? a : b;
}
