import { compareBytes, equalBytes, type KeyInterval, keySuccessor } from '@holdfast/io';
import { compareRanges } from './compare.ts';

/** Keys `[start, end)` without a value. */
interface EmptySpan extends KeyInterval {
  /** Readers at this revision or a later one find no value. */
  readonly revision: number;
  /** Applies to readers at this time or later, see `CursorOptions.expiry`; 0: at any time. */
  readonly moment: number;
  /** Number of keys that a reader can skip. An estimate once the span was cut. */
  readonly keys: number;
  /** Value of {@link EmptySpans.learned} after this span was added. */
  readonly learnedAt: number;
}

/** The counters of {@link EmptySpans} at the time when the state of a reader was current. */
export interface SpansVersion {
  readonly learned: number;
  readonly puts: number;
}

/** The point of view of a reader. */
export interface SpanReader {
  readonly revision: number;
  readonly moment: number;
  /** Value of {@link EmptySpans.learned} when the reader's state was current. */
  readonly learned: number;
}

/** Notified of keys that get a value. */
export interface PutListener {
  put(key: Uint8Array, keyStart: number, keyEnd: number): void;
  /** Any key may have got a value. */
  putAnywhere(): void;
}

/** Number of remembered spans. Above it, the smallest one is dropped. */
const SPANS_MAX = 1_024;
/** Longer keys are not used as borders, so all spans together take at most 1 MiB. */
const BORDER_BYTES_MAX = 512;

/**
 * Parts of the key space that are known to have no visible values, although a source has values there: they have expired, or their
 * tombstones are in a newer source. So reading the head of a long queue costs the same after a million deleted jobs as before: one
 * reader skips them, and later ones skip the span.
 *
 * A span describes the current state. A put removes its key from the span; a deletion changes nothing. A reader of an
 * older state uses only what was known when that state was current, which is still true for it.
 */
export class EmptySpans {
  /** Sorted, without overlap. */
  readonly #spans: EmptySpan[] = [];
  readonly #listeners = new Set<PutListener>();
  #learned = 0;
  #puts = 0;

  /** Total number of keys learned. Increases with every new span. */
  get learned(): number {
    return this.#learned;
  }

  /** Number of puts so far. While it is unchanged, no key has got a value. */
  get puts(): number {
    return this.#puts;
  }

  listen(listener: PutListener): void {
    this.#listeners.add(listener);
  }

  unlisten(listener: PutListener): void {
    this.#listeners.delete(listener);
  }

  /** Must be called in the turn in which the value becomes visible. */
  put(key: Uint8Array, keyStart: number, keyEnd: number): void {
    this.#puts++;
    const before = this.#countUpTo(key, keyStart, keyEnd);
    if (before > 0) {
      const { end } = this.#spans[before - 1]!;
      if (compareRanges(key, keyStart, keyEnd, end, 0, end.length) < 0) {
        const own = key.slice(keyStart, keyEnd);
        this.#clip(own, keySuccessor(own));
      }
    }
    for (const listener of this.#listeners) listener.put(key, keyStart, keyEnd);
  }

  /** Forgets everything, because tables were replaced. */
  clear(): void {
    this.#puts++;
    this.#spans.length = 0;
    for (const listener of this.#listeners) listener.putAnywhere();
  }

  /** End of the empty span that contains `key`; undefined when none is known. */
  endFrom(key: Uint8Array, reader: SpanReader): Uint8Array | undefined {
    const spans = this.#spans;
    let at = this.#countUpTo(key, 0, key.length) - 1;
    if (at < 0 || compareBytes(key, spans[at]!.end) >= 0 || !serves(spans[at]!, reader)) return undefined;
    for (let next = spans[at + 1]; next !== undefined; next = spans[at + 1]) {
      if (!equalBytes(spans[at]!.end, next.start) || !serves(next, reader)) break;
      at++;
    }
    return spans[at]!.end;
  }

  /** Start of the empty span that contains the keys just before `key`; undefined when none is known. */
  startBefore(key: Uint8Array, reader: SpanReader): Uint8Array | undefined {
    const spans = this.#spans;
    let at = this.#countBefore(key) - 1;
    if (at < 0 || compareBytes(key, spans[at]!.end) > 0 || !serves(spans[at]!, reader)) return undefined;
    for (let next = spans[at - 1]; next !== undefined; next = spans[at - 1]) {
      if (!equalBytes(next.end, spans[at]!.start) || !serves(next, reader)) break;
      at--;
    }
    return spans[at]!.start;
  }

  /** In the current state, `[start, end)` has no visible values for readers from this revision and time on. */
  learn(start: Uint8Array, end: Uint8Array, revision: number, moment: number, keys: number): void {
    if (start.length > BORDER_BYTES_MAX || end.length > BORDER_BYTES_MAX || compareBytes(start, end) >= 0)
      return;
    this.#clip(start, end);
    this.#learned += keys;
    const at = this.#countBefore(start);
    this.#spans.splice(at, 0, { start, end, revision, moment, keys, learnedAt: this.#learned });
    this.#joinAround(at);
    if (this.#spans.length > SPANS_MAX) this.#forgetSmallest();
  }

  /** Number of spans that start at or before the key. */
  #countUpTo(key: Uint8Array, keyStart: number, keyEnd: number): number {
    const spans = this.#spans;
    let low = 0;
    let high = spans.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const { start } = spans[middle]!;
      if (compareRanges(start, 0, start.length, key, keyStart, keyEnd) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #countBefore(key: Uint8Array): number {
    const count = this.#countUpTo(key, 0, key.length);
    const last = this.#spans[count - 1];
    return last !== undefined && equalBytes(last.start, key) ? count - 1 : count;
  }

  /** Removes `[start, end)` from the spans. */
  #clip(start: Uint8Array, end: Uint8Array): void {
    const spans = this.#spans;
    let first = this.#countBefore(start);
    if (first > 0 && compareBytes(spans[first - 1]!.end, start) > 0) first--;
    let last = first;
    const rest: EmptySpan[] = [];
    for (; last < spans.length && compareBytes(spans[last]!.start, end) < 0; last++) {
      const span = spans[last]!;
      const hasLeft = compareBytes(span.start, start) < 0;
      const hasRight = compareBytes(end, span.end) < 0;
      const keys = hasLeft && hasRight ? Math.ceil(span.keys / 2) : span.keys;
      if (hasLeft) rest.push({ ...span, end: start, keys });
      if (hasRight) rest.push({ ...span, start: end, keys });
    }
    if (last === first) return;
    spans.splice(first, last - first, ...rest);
    if (spans.length > SPANS_MAX) this.#forgetSmallest();
  }

  /**
   * Joins the span at `from` with its neighbours on both sides. A joined span serves only readers from the later of
   * their revisions on; readers in between must skip the older part again. So that part may have at most as many keys
   * as were learned since the later one: such a reader lags behind by as many deletions as it skips. The processed part
   * of a queue is then remembered as a few spans, each twice as large as the next.
   */
  #joinAround(from: number): void {
    const spans = this.#spans;
    let at = from;
    while (at + 1 < spans.length && equalBytes(spans[at]!.end, spans[at + 1]!.start)) at++;
    for (; at > 0 && equalBytes(spans[at - 1]!.end, spans[at]!.start); at--) {
      const left = spans[at - 1]!;
      const right = spans[at]!;
      const [older, newer] = left.revision < right.revision ? [left, right] : [right, left];
      if (older.revision !== newer.revision && older.keys > this.#learned - newer.learnedAt) continue;
      spans.splice(at - 1, 2, {
        start: left.start,
        end: right.end,
        revision: newer.revision,
        moment: Math.max(left.moment, right.moment),
        keys: left.keys + right.keys,
        learnedAt: Math.max(left.learnedAt, right.learnedAt),
      });
    }
  }

  #forgetSmallest(): void {
    const spans = this.#spans;
    let smallest = 0;
    for (let i = 1; i < spans.length; i++) if (spans[i]!.keys < spans[smallest]!.keys) smallest = i;
    spans.splice(smallest, 1);
  }
}

function serves(span: EmptySpan, reader: SpanReader): boolean {
  return span.revision <= reader.revision && span.moment <= reader.moment && span.learnedAt <= reader.learned;
}
