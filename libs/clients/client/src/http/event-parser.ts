import { createUtf8StreamDecoder } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { createParser } from 'eventsource-parser';

/** One event of a stream. */
export interface ServerEvent {
  /** `message` if the stream has none. */
  readonly type: string;
  readonly data: string;
  readonly id: string | undefined;
}

/** Most characters of an event. A value of only escaped characters is six times as long in JSON. */
export const EVENT_CHARS_MAX = 8 * 1024 * 1024;

/** Parses server-sent events from chunks of bytes of any size. It cannot be used after it has thrown an error. */
export class EventParser {
  readonly #decode = createUtf8StreamDecoder();
  readonly #events: ServerEvent[] = [];
  readonly #parser = createParser({
    maxBufferSize: EVENT_CHARS_MAX,
    onEvent: ({ event = 'message', data, id }) => void this.#events.push({ type: event, data, id }),
    onError: ({ type }) => {
      // The standard requires that unknown fields are ignored.
      if (type === 'max-buffer-size-exceeded') throw broken('an event is too large');
    },
  });

  /**
   * Returns the events that end in this chunk.
   *
   * @throws HoldfastError `HF_PROTOCOL` for invalid UTF-8, and above EVENT_CHARS_MAX.
   */
  push(chunk: Uint8Array): readonly ServerEvent[] {
    let text: string;
    try {
      text = this.#decode(chunk);
    } catch {
      throw broken('an event is not UTF-8');
    }
    this.#parser.feed(text);
    return this.#events.splice(0);
  }
}

function broken(detail: string): HoldfastError {
  return new HoldfastError('HF_PROTOCOL', { outcome: 'not_applied', detail });
}
