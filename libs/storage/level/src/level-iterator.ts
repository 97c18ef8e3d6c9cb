import { AbstractIterator } from 'abstract-level';
import type { Encoded } from './format.ts';
import type { IteratorOptions } from './level-options.ts';
import { type Place, RangeCursor } from './range-cursor.ts';

type Entry = [key: Encoded | undefined, value: Encoded | undefined];

/** The base class reads the limit, the signal and the snapshot. It expects encodings under its own symbols. */
function forBase(options: IteratorOptions): object {
  return options;
}

/**
 * The iterator of a database. The base class has the public methods, which call those with an underscore; `RangeCursor`
 * does the work. `abstract-level` builds `keys()` and `values()` on it.
 */
export class LevelIterator<TDatabase, K, V> extends AbstractIterator<TDatabase, K, V> {
  readonly #cursor: RangeCursor<Entry>;

  constructor(db: TDatabase, place: Place, options: IteratorOptions) {
    super(db, forBase(options));
    const { keys = true, values = true } = options;
    this.#cursor = new RangeCursor<Entry>(place, options, (entry, entries) => [
      keys ? entries.key(entry) : undefined,
      values ? entries.value(entry) : undefined,
    ]);
  }

  protected _next(): Promise<Entry | undefined> {
    return this.#cursor.next();
  }

  protected _nextv(size: number): Promise<Entry[]> {
    return this.#cursor.take(size);
  }

  protected _all(): Promise<Entry[]> {
    return this.#cursor.take(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
  }

  protected _seek(target: Encoded): void {
    this.#cursor.seek(target);
  }

  protected async _close(): Promise<void> {
    this.#cursor.close();
  }
}
