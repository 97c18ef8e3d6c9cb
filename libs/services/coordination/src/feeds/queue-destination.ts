import { type Random, randomHex, utf8 } from '@holdfast/io';
import { FEED_OVERFLOW_BYTES_MAX, MESSAGE_BYTES_MAX } from '../limits.ts';
import { formatOverflow } from '../queues/overflow.ts';
import { QueueKeys } from '../queues/queue-keys.ts';
import { QueueWriter } from '../queues/queue-writer.ts';
import type { Call } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { type FeedEvent, formatEvent, toGroup } from './events.ts';
import type { FeedDefinition } from './feed-types.ts';

/** The events of one transaction. Their positions in it have three digits. */
export const EVENTS_MAX = 1000;
/** A longer event goes to overflow rows, in characters. */
const INLINE_CHARS_MAX = 64 * 1024;
/** What a stored message has besides its body, its group and its source, in characters. */
const MESSAGE_OVERHEAD_CHARS = 80;

/** The rows that one transaction writes for its events. */
export interface EventBatch {
  readonly events: number;
  /** Adds the events of one change, or none of them. An empty batch accepts any. */
  add(events: readonly FeedEvent[]): boolean;
  finish(): Draft;
}

/** Where the events of a feed go. */
export interface Destination {
  /** How many more events it accepts, as far as is known. It is 0 at first. */
  readonly room: number;
  /** Updates `room`. All finished batches must have been committed. */
  measure(call: Call): Promise<void>;
  begin(): EventBatch;
}

/**
 * Each event is a message in the group of its key. A transaction only appends them to the inbox of the queue, as one row. Receivers
 * move them from there, so the cost of groups does not delay the feed.
 */
export class QueueDestination implements Destination {
  readonly #keys: QueueKeys;
  readonly #keyspace: string;
  readonly #definition: FeedDefinition;
  readonly #random: Random;
  #messagesLeft = 0;
  #overflowBytesLeft = 0;

  constructor(companion: string, keyspace: string, definition: FeedDefinition, random: Random) {
    this.#keys = new QueueKeys(companion, definition.queue);
    this.#keyspace = keyspace;
    this.#definition = definition;
    this.#random = random;
  }

  get room(): number {
    return this.#overflowBytesLeft > 0 ? Math.max(0, this.#messagesLeft) : 0;
  }

  async measure(call: Call): Promise<void> {
    const [enqueued, finished, overflowBytes] = await Promise.all(
      (['enqueued', 'finished', 'overflowBytes'] as const).map(
        async (name) => (await call.read<number>(this.#keys.counter(name)))?.value ?? 0,
      ),
    );
    this.#messagesLeft = this.#definition.maxBacklog - (enqueued - finished);
    this.#overflowBytesLeft = FEED_OVERFLOW_BYTES_MAX - overflowBytes;
  }

  begin(): EventBatch {
    const { prefix: source, maxAttempts, backoffMs } = this.#definition;
    const writer = new QueueWriter(new Draft(), this.#keys);
    const overheadChars = MESSAGE_OVERHEAD_CHARS + JSON.stringify(source).length;
    let chars = 0;
    const batch = {
      events: 0,
      add: (events: readonly FeedEvent[]): boolean => {
        const bodies = events.map((event) => formatEvent(this.#keyspace, event));
        const group = events.length === 0 ? '' : toGroup(events[0].key);
        chars += bodies.reduce((sum, { length }) => sum + length + group.length + overheadChars, 0);
        const isFull = chars > MESSAGE_BYTES_MAX || batch.events + events.length > EVENTS_MAX;
        if (isFull && batch.events > 0) return false;
        for (const [i, body] of bodies.entries()) {
          const whole = body.length > INLINE_CHARS_MAX ? utf8(body) : undefined;
          const overflow = whole && formatOverflow(randomHex(this.#random, 16), whole.length);
          const stored = whole === undefined ? body : formatEvent(this.#keyspace, events[i], true);
          writer.enqueueEvent(
            { index: batch.events++, body: stored, group, maxAttempts, backoffMs, source, overflow },
            whole,
          );
          this.#messagesLeft--;
          this.#overflowBytesLeft -= whole?.length ?? 0;
        }
        return true;
      },
      finish: () => writer.finish(),
    };
    return batch;
  }
}
