import { decodeUtf8, type Revision } from '@holdfast/io';
import type { AbortSignalLike, Transport, Change, WatchQuery, WatchSink } from '@holdfast/transport';
import { ChangeKind, HoldfastError } from '@holdfast/wire';
import type { Codec } from './codec.ts';
import type { ContentTypes } from './content-type.ts';
import { fillValue } from './unreadable-value.ts';

interface KeyChange {
  /** The key as text; undefined if its bytes are not UTF-8. */
  readonly key: string | undefined;
  readonly keyBytes: Uint8Array;
  readonly revision: Revision;
  /** The `from` of a watch that continues after this event. */
  readonly resume: number;
}

/** An event of a watch. Events come in the order of their revisions. */
export type WatchEvent<T> =
  | (KeyChange & { readonly type: 'put'; readonly value: T; readonly contentType: string })
  | (KeyChange & { readonly type: 'delete' | 'expire' })
  | { readonly type: 'progress'; readonly revision: Revision; readonly resume: number };

/** The events of a watch. */
export interface Watch<T> extends AsyncGenerator<WatchEvent<T>, void, undefined> {
  /**
   * The `from` of a watch that continues after the events that the loop has processed; an event counts when the loop asks for
   * the next one. It also advances while no key changes, so it stays within the retention window however quiet the keys are.
   * Undefined until a watch without `from` is established.
   */
  readonly resume: number | undefined;
}

export interface WatchStreamOptions {
  /** Also return `progress`. */
  readonly progress: boolean;
  readonly signal: AbortSignalLike | undefined;
}

/**
 * A watch as an iterator. It buffers events up to the window of the watch. Ends with the signal or the loop; throws the
 * error of the watch.
 */
export function watchStream<T>(
  transport: Transport,
  query: WatchQuery,
  options: WatchStreamOptions,
  codec: Codec<T>,
  contentTypes: ContentTypes,
): Watch<T> {
  const position = { resume: query.after === 0 ? undefined : query.after };
  const events = streamEvents(
    transport,
    query,
    options,
    (change) => toEvent(change, codec, contentTypes),
    position,
  );
  return Object.defineProperty(events, 'resume', { get: () => position.resume }) as Watch<T>;
}

async function* streamEvents<T>(
  transport: Transport,
  query: WatchQuery,
  options: WatchStreamOptions,
  convert: (change: Change) => WatchEvent<T>,
  position: { resume: number | undefined },
): AsyncGenerator<WatchEvent<T>, void, undefined> {
  const { signal, progress } = options;
  if (signal?.aborted === true) return;
  const inbox = new Inbox();
  const handle = transport.watch(query, inbox);
  const abort = (): void => inbox.stop();
  signal?.addEventListener('abort', abort);
  try {
    for (;;) {
      const next = inbox.take();
      if (next === undefined) {
        if (inbox.isOver) return;
        await inbox.more();
      } else if (next instanceof HoldfastError) {
        throw next;
      } else if (typeof next === 'number') {
        position.resume = Math.max(position.resume ?? 0, next);
        if (progress) yield { type: 'progress', revision: next as Revision, resume: next };
      } else {
        yield convert(next);
        position.resume = Math.max(position.resume ?? 0, next.resume);
        handle.taken(next);
      }
    }
  } finally {
    signal?.removeEventListener('abort', abort);
    handle.cancel();
  }
}

function toEvent<T>(change: Change, codec: Codec<T>, contentTypes: ContentTypes): WatchEvent<T> {
  const { record, resume } = change;
  const { kind, key } = record;
  const common = { key: decodeUtf8(key), keyBytes: key, revision: record.revision as Revision, resume };
  if (kind === ChangeKind.put) {
    const contentType = contentTypes.decode(record.contentType);
    const event = { type: 'put' as const, ...common, value: undefined as T | undefined, contentType };
    return fillValue(event, codec, key, record.value);
  }
  return { type: kind === ChangeKind.delete ? 'delete' : 'expire', ...common };
}

/** Buffered events: changes, at most one progress mark after them, or the end. */
class Inbox implements WatchSink {
  #changes: Change[] = [];
  #next = 0;
  #progress = 0;
  #error: HoldfastError | undefined;
  #wake: (() => void) | undefined;
  isOver = false;

  take(): Change | number | HoldfastError | undefined {
    if (this.isOver && this.#error === undefined) return undefined;
    if (this.#next < this.#changes.length) {
      const change = this.#changes[this.#next++];
      if (this.#next === this.#changes.length) {
        this.#changes = [];
        this.#next = 0;
      }
      return change;
    }
    const progress = this.#progress;
    this.#progress = 0;
    return progress > 0 ? progress : this.#error;
  }

  /** Resolves when {@link take} has an event, or the watch has ended. */
  more(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  change(change: Change): void {
    this.#changes.push(change);
    this.#ring();
  }

  progress(revision: number): void {
    this.#progress = revision;
    this.#ring();
  }

  ended(error: HoldfastError): void {
    this.#error = error;
    this.isOver = true;
    this.#ring();
  }

  stop(): void {
    this.#error = undefined;
    this.isOver = true;
    this.#ring();
  }

  #ring(): void {
    this.#wake?.();
    this.#wake = undefined;
  }
}
