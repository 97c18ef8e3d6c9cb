import { setImmediate } from 'node:timers/promises';
import type { Cursor, EntryView, Reads } from '@holdfast/lsm';
import type { Encoded, Format } from './format.ts';
import { toBytes, FormatReader } from './format.ts';
import { isInRange, type KeyRange, keyRange } from './key-range.ts';
import { LevelError, levelError } from './level-error.ts';
import type { IteratorOptions } from './level-options.ts';
import { storedKey, storedKeyEnd } from './stored-key.ts';
import type { EventLoopYielder } from './event-loop-yielder.ts';

/** Default size of the result of `nextv`, in bytes. */
const NEXTV_BYTES = 64 * 1024;

/** Returns the key and value of a cursor in the requested formats. */
export class EntryReader {
  // One each: keys and values are in different memory, and a reader keeps its view of the latest.
  readonly #keys = new FormatReader();
  readonly #values = new FormatReader();
  readonly #keyFormat: Format;
  readonly #valueFormat: Format;

  constructor(keyFormat: Format, valueFormat: Format) {
    this.#keyFormat = keyFormat;
    this.#valueFormat = valueFormat;
  }

  key({ key, keyStart, keyEnd }: EntryView): Encoded {
    return this.#keys.read(key, keyStart, storedKeyEnd(key, keyStart, keyEnd), this.#keyFormat);
  }

  value({ value, valueStart, valueEnd }: EntryView): Encoded {
    return this.#values.read(value, valueStart, valueEnd, this.#valueFormat);
  }
}

/** What the iterators of a database share. */
export interface Place {
  readonly reads: Reads;
  readonly turns: EventLoopYielder;
}

/** The common implementation of iterators over entries, keys and values. */
export class RangeCursor<T> {
  readonly #reads: Reads;
  readonly #range: KeyRange;
  readonly #isReverse: boolean;
  readonly #limit: number;
  readonly #signal: AbortSignal | null | undefined;
  readonly #entries: EntryReader;
  readonly #readItem: (entry: EntryView, entries: EntryReader) => T;
  #cursor: Cursor | undefined;
  /** Start of the next step, while the cursor is not open. */
  #target: Uint8Array | undefined;
  #isOver = false;
  #given = 0;
  /** Size of the entry that {@link next} has returned last. */
  #lastBytes = 0;
  readonly #turns: EventLoopYielder;
  /** Most bytes of one {@link take}. */
  readonly bytesMax: number;

  constructor(
    { reads, turns }: Place,
    options: IteratorOptions,
    readItem: (entry: EntryView, entries: EntryReader) => T,
  ) {
    this.#reads = reads;
    this.#turns = turns;
    this.bytesMax = options.highWaterMarkBytes ?? NEXTV_BYTES;
    this.#range = keyRange(options);
    this.#isReverse = options.reverse;
    this.#limit = options.limit < 0 ? Number.POSITIVE_INFINITY : options.limit;
    this.#signal = options.signal;
    this.#entries = new EntryReader(options.keyEncoding, options.valueEncoding);
    this.#readItem = readItem;
    // The state of the database changes, so it is captured now. A snapshot does not, and may already be closed.
    if (!options.snapshot) this.#cursor = this.#open();
  }

  /** Moves to the target; to the end if it is outside of the range. */
  seek(target: Encoded): void {
    const key = storedKey(toBytes(target));
    this.#isOver = !isInRange(key, this.#range);
    if (this.#isOver) return;
    if (this.#cursor === undefined) this.#target = key;
    else this.#cursor.seek(key);
  }

  async next(): Promise<T | undefined> {
    const turn = this.#turns.due(this.#lastBytes);
    if (turn !== undefined) await turn;
    if (this.#isOver) return undefined;
    try {
      if (this.#signal) await this.#giveWay();
      const cursor = (this.#cursor ??= this.#open());
      if (!cursor.next() && !(await this.#load(cursor))) return undefined;
      this.#given++;
      this.#lastBytes = entryBytes(cursor.entry);
      return this.#readItem(cursor.entry, this.#entries);
    } catch (error) {
      throw levelError(error);
    }
  }

  /** Up to `size` items, and at least one unless the end is reached; no further ones after `bytesMax` bytes. */
  async take(size: number, bytesMax = this.bytesMax): Promise<T[]> {
    const items: T[] = [];
    const count = Math.min(size, this.#limit - this.#given);
    if (this.#isOver) return items;
    try {
      if (this.#signal) await this.#giveWay();
      const cursor = (this.#cursor ??= this.#open());
      let bytes = 0;
      while (items.length < count && bytes < bytesMax) {
        if (!cursor.next() && !(await this.#load(cursor))) break;
        const { entry } = cursor;
        bytes += entryBytes(entry);
        items.push(this.#readItem(entry, this.#entries));
        const turn = this.#turns.due(entryBytes(entry));
        if (turn !== undefined) await this.#give(turn);
      }
    } catch (error) {
      throw levelError(error);
    }
    this.#given += items.length;
    return items;
  }

  close(): void {
    this.#isOver = true;
    this.#cursor?.close();
  }

  #open(): Cursor {
    const { start, end } = this.#range;
    const cursor = this.#reads.iterator({
      ...(start === undefined ? {} : { start }),
      ...(end === undefined ? {} : { end }),
      reverse: this.#isReverse,
    });
    if (this.#target !== undefined) cursor.seek(this.#target);
    return cursor;
  }

  async #load(cursor: Cursor): Promise<boolean> {
    const isLoaded = cursor.isBlocked && (await cursor.load());
    this.#checkSignal();
    if (!isLoaded) this.#isOver = true;
    return isLoaded;
  }

  #giveWay(): Promise<void> {
    return this.#give(setImmediate());
  }

  async #give(turn: Promise<void>): Promise<void> {
    await turn;
    this.#checkSignal();
  }

  #checkSignal(): void {
    if (this.#signal?.aborted === true) throw new LevelError('LEVEL_ABORTED', 'Operation has been aborted');
  }
}

function entryBytes({ keyStart, keyEnd, valueStart, valueEnd }: EntryView): number {
  return keyEnd - keyStart + valueEnd - valueStart;
}
