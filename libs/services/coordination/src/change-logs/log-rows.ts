/**
 * A change log keeps the events of a feed for a day, so that any number of readers can replay them. An entry is one or more rows of
 * the companion, because its two values can exceed the size of a row:
 *
 * ```
 * key:   s name U+0000 | position | number of the part | number of the last part
 * parts: u32 length of the head | head, as JSON | old value | new value
 * ```
 */
import { assert, concatBytes, decodeUtf8, fromHex, loadU32, storeU32, toHex, utf8 } from '@holdfast/io';
import { VALUE_BYTES_MAX } from '@holdfast/wire';
import type { FeedEvent } from '../feeds/events.ts';
import { type Destination, type EventBatch, EVENTS_MAX } from '../feeds/queue-destination.ts';
import { Draft } from '../rows/draft.ts';
import type { Place } from '../rows/keys.ts';

/** For so long an entry can be read, in milliseconds. */
export const CHANGE_LOG_RETENTION_MS: number = 24 * 60 * 60 * 1000;
const REVISION_DIGITS = 16;
/** A position is the revision of the change and the number of its event, both in decimal with leading zeros. */
export const POSITION_DIGITS: number = REVISION_DIGITS + 14;
/** The entries of one transaction, in bytes. */
const BATCH_BYTES = 2 * VALUE_BYTES_MAX;

interface LoggedValue {
  readonly contentType: Uint8Array;
  readonly value: Uint8Array;
}

/** One change of a key, with its values before and after. */
export interface ChangeLogEntry extends Pick<FeedEvent, 'type' | 'key'> {
  readonly position: string;
  readonly old: LoggedValue | undefined;
  readonly new: LoggedValue | undefined;
}

/** The type of the event, the key, and for each value its content type and its length. Bytes are hexadecimal. */
type Head = readonly [FeedEvent['type'], string, ...(readonly [string, number] | null)[]];

/**
 * A position that is above the positions of all changes up to this revision, and not above any later one.
 *
 * @param events so many entries are known to precede it
 */
export function positionAfter(revision: number, events = 0): string {
  return toPosition(revision + 1, events);
}

/**
 * Whether entries at or after an old position have expired. Events are numbered without gaps, so this needs no record of expiries.
 *
 * @param first the first entry from that position that still exists
 * @param checkpoint of the log, read before `first`
 */
export function hasExpiredEntries(
  position: string,
  first: ChangeLogEntry | undefined,
  checkpoint: { readonly revision: number; readonly events: number },
): boolean {
  if (position >= positionAfter(checkpoint.revision, checkpoint.events)) return false;
  return eventAt(position) < (first === undefined ? checkpoint.events : eventAt(first.position));
}

function eventAt(position: string): number {
  return Number(position.slice(REVISION_DIGITS));
}

/** The revision of the change at a position. */
export function revisionAt(position: string): number {
  return Number(position.slice(0, REVISION_DIGITS));
}

function toPosition(revision: number, event: number): string {
  return (
    String(revision).padStart(REVISION_DIGITS, '0') +
    String(event).padStart(POSITION_DIGITS - REVISION_DIGITS, '0')
  );
}

/** The prefix of the rows of a log. */
export function toLogRows(companion: string, name: string): Place {
  return { keyspace: companion, key: `s${name}\0` };
}

function encodeEntry({ type, key, old, new: current }: FeedEvent): Uint8Array {
  const values = [old, current];
  const head: Head = [
    type,
    toHex(key),
    ...values.map((one) => (one ? ([toHex(one.contentType), one.value.length] as const) : null)),
  ];
  const text = utf8(JSON.stringify(head));
  const length = new Uint8Array(4);
  storeU32(length, 0, text.length);
  return concatBytes([length, text, ...values.flatMap((one) => (one === undefined ? [] : [one.value]))]);
}

/** Decodes the concatenated parts of an entry. Its values are views of `bytes`. */
export function decodeEntry(position: string, bytes: Uint8Array): ChangeLogEntry {
  let at = 4 + loadU32(bytes, 0);
  const [type, key, ...sizes] = JSON.parse(decodeUtf8(bytes.subarray(4, at)) ?? '') as Head;
  const [old, current] = sizes.map((size) =>
    size === null ? undefined : { contentType: fromHex(size[0]), value: bytes.subarray(at, (at += size[1])) },
  );
  return { position, type, key: fromHex(key), old, new: current };
}

/** Writes the events of a feed to a change log. It is never full: its rows expire. */
export class LogDestination implements Destination {
  readonly room: number = EVENTS_MAX;
  readonly #rows: Place;
  readonly #endRevision: number;
  #events: number;

  /** @param events how many the log has had @param endRevision later changes are dropped */
  constructor(rows: Place, events: number, endRevision = Number.POSITIVE_INFINITY) {
    this.#endRevision = endRevision;
    this.#rows = rows;
    this.#events = events;
  }

  measure(): Promise<void> {
    return Promise.resolve();
  }

  begin(): EventBatch {
    const draft = new Draft();
    let bytes = 0;
    const batch = {
      events: 0,
      add: (events: readonly FeedEvent[]): boolean => {
        if (events.some(({ revision }) => revision > this.#endRevision)) return true;
        const entries = events.map(encodeEntry);
        bytes += entries.reduce((sum, { length }) => sum + length, 0);
        if (batch.events > 0 && (bytes > BATCH_BYTES || batch.events + events.length > EVENTS_MAX))
          return false;
        for (const [i, entry] of entries.entries())
          this.#put(draft, toPosition(events[i].revision, this.#events++), entry);
        batch.events += events.length;
        return true;
      },
      finish: () => draft,
    };
    return batch;
  }

  #put(draft: Draft, position: string, entry: Uint8Array): void {
    const last = Math.ceil(entry.length / VALUE_BYTES_MAX) - 1;
    assert(last <= 9, 'the number of a part has one digit');
    for (let part = 0; part <= last; part++) {
      const place = { ...this.#rows, key: `${this.#rows.key}${position}${part}${last}` };
      draft.putBytes(
        place,
        entry.subarray(part * VALUE_BYTES_MAX, (part + 1) * VALUE_BYTES_MAX),
        CHANGE_LOG_RETENTION_MS,
      );
    }
  }
}
