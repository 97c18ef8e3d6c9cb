import { compareBytes } from '@holdfast/io';
import { compareRanges } from './compare.ts';
import type { EmptySpans, PutListener, SpanReader, SpansVersion } from './empty-spans.ts';

/**
 * The current run of consecutive keys without a value. A long run is remembered in {@link EmptySpans}; a run that
 * reaches a known span continues at its other end.
 *
 * Positions are borders: a key that separates the keys before it from itself and the keys after it.
 */
export class EmptyRun implements PutListener, SpanReader {
  readonly revision: number;
  readonly moment: number;
  readonly learned: number;
  readonly #spans: EmptySpans;
  readonly #isReverse: boolean;
  readonly #keysMin: number;
  /** The sources omit deleted keys that earlier readers can see, so no span applies before this revision. */
  readonly #revisionMin: number;
  /** `EmptySpans.puts` of the state that the cursor sees. */
  readonly #puts: number;

  /** Border at which the run begins; undefined while it is short. */
  #from: Uint8Array | undefined;
  #keys = 0;
  #revisionMax = 0;
  #momentMax = 0;
  /** Number of keys until the spans are checked again. */
  #untilAsked: number;

  /** While the cursor has yielded, it is notified of puts, which it does not see. */
  #isListening = false;
  /** A key that the cursor has passed may have a value again. */
  #isLost = false;
  /** The last position of the cursor, and the nearest key ahead of it that has been put since. */
  #border: Uint8Array | undefined;
  #nearest: Uint8Array | undefined;

  /**
   * @param reader the state, revision and time at which the cursor reads, and the greatest revision of that state
   * @param keysMin shorter runs are not remembered
   */
  constructor(
    spans: EmptySpans,
    reader: SpanReader & SpansVersion & { readonly revisionMax: number },
    isReverse: boolean,
    keysMin: number,
  ) {
    this.revision = reader.revision;
    this.moment = reader.moment;
    this.learned = reader.learned;
    this.#revisionMin = Math.min(reader.revision, reader.revisionMax);
    this.#spans = spans;
    this.#puts = reader.puts;
    this.#isReverse = isReverse;
    this.#keysMin = keysMin;
    this.#untilAsked = keysMin;
  }

  /** It is time to call {@link jumpFrom}. */
  get isDue(): boolean {
    return this.#untilAsked <= 0;
  }

  /** Long enough to be remembered. */
  get isLong(): boolean {
    return this.#from !== undefined && this.#keys >= this.#keysMin;
  }

  /** The cursor has passed a key without a value for readers from this revision and time on. */
  pass(revision: number, moment: number): void {
    if (revision > this.#revisionMax) this.#revisionMax = revision;
    if (moment > this.#momentMax) this.#momentMax = moment;
    this.#keys++;
    this.#untilAsked--;
  }

  /**
   * A run begins at `border`, or has reached it. Returns the other end of the known empty span, where the run
   * continues; undefined when no span is known.
   */
  jumpFrom(border: Uint8Array): Uint8Array | undefined {
    const spans = this.#spans;
    const other = this.#isReverse ? spans.startBefore(border, this) : spans.endFrom(border, this);
    if (other !== undefined) {
      this.endAt(border);
      this.beginAt(other);
    } else if (this.#from === undefined) {
      this.beginAt(border);
    }
    this.#untilAsked = this.#keysMin;
    return other;
  }

  /** A run begins at `border`. */
  beginAt(border: Uint8Array): void {
    this.drop();
    this.#from = border;
    this.#moveTo(border);
  }

  /** Remembers the keys passed up to `border` if the run {@link isLong}. The next run begins later. */
  endAt(border: Uint8Array): void {
    const from = this.#from;
    if (this.#moveTo(border) && from !== undefined && this.isLong) {
      const [start, end] = this.#isReverse ? [border, from] : [from, border];
      this.#spans.learn(
        start,
        end,
        Math.max(this.#revisionMin, this.#revisionMax),
        this.#momentMax,
        this.#keys,
      );
    }
    this.drop();
  }

  /** As {@link endAt}, for a short run. */
  drop(): void {
    this.#from = undefined;
    this.#keys = 0;
    this.#revisionMax = 0;
    this.#momentMax = 0;
    this.#untilAsked = this.#keysMin;
  }

  /** The cursor yields or waits: from now on the tree can change. */
  leave(): void {
    if (this.#isListening || this.#isLost) return;
    this.#isLost = this.#spans.puts !== this.#puts;
    if (this.#isLost) return;
    this.#isListening = true;
    this.#spans.listen(this);
  }

  close(): void {
    if (this.#isListening) this.#spans.unlisten(this);
    this.#isListening = false;
    this.#isLost = true;
  }

  put(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const border = this.#border;
    if (border !== undefined) {
      const isBehind = compareRanges(key, keyStart, keyEnd, border, 0, border.length) >= 0;
      // The spans have removed it from the passed keys already.
      if (isBehind === this.#isReverse) return;
    }
    const nearest = this.#nearest;
    if (nearest !== undefined) {
      const order = compareRanges(key, keyStart, keyEnd, nearest, 0, nearest.length);
      if (this.#isReverse ? order <= 0 : order >= 0) return;
    }
    this.#nearest = key.slice(keyStart, keyEnd);
  }

  putAnywhere(): void {
    this.#isLost = true;
  }

  /** Whether the keys that the cursor has passed up to `border` are still unchanged. */
  #moveTo(border: Uint8Array): boolean {
    this.#border = border;
    if (this.#isLost) return false;
    if (!this.#isListening) return this.#spans.puts === this.#puts;
    const nearest = this.#nearest;
    // Only the nearest of the keys ahead is known, so later ones may have been put as well.
    if (nearest !== undefined && compareBytes(nearest, border) >= 0 === this.#isReverse) this.close();
    return !this.#isLost;
  }
}
