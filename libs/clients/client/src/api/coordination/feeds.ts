import type { FeedInfo, FeedRequest, FeedRestart } from '@holdfast/coordination';
import type { CallOptions, Named } from '@holdfast/transport';
import { FEEDS } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import type { Session } from './session.ts';

/** The definition of a change feed. Only `queue` is required. */
export type NewFeed = Omit<FeedRequest, keyof Named>;

/** A value in a {@link FeedEvent}. It has exactly one of `value`, `text` and `base64`. */
export interface FeedValue<T> {
  /** Of the write that has stored it. */
  readonly revision: number;
  readonly content_type?: string;
  /** For JSON. */
  readonly value?: T;
  /** For the types `text/*` in UTF-8. */
  readonly text?: string;
  /** For all other values, and for JSON or text that cannot be a part of a message. */
  readonly base64?: string;
}

/**
 * The body of a message from a change feed, as in `keyspace.queue<FeedEvent<User>>(name)`. Its `type` determines which of `old` and
 * `new` it has. `existing` is a row that was there when the feed was created.
 */
export type FeedEvent<T = unknown> = FeedChange &
  (
    | { readonly type: 'existing'; readonly old: null; readonly new: FeedValue<T> }
    | { readonly type: 'put'; readonly old: FeedValue<T> | null; readonly new: FeedValue<T> }
    | { readonly type: 'delete'; readonly old: FeedValue<T>; readonly new: null }
    | { readonly type: 'expire'; readonly old: FeedValue<T>; readonly new: null }
  );

/** The body of a listed message. A listing omits the values of a {@link FeedEvent} above 64 KiB; other bodies are complete. */
export type ListedBody<T> = T extends FeedEvent
  ? | (T & { readonly values_omitted?: undefined })
    | (Omit<T, 'old' | 'new'> & {
        readonly values_omitted: true;
        readonly old?: undefined;
        readonly new?: undefined;
      })
  : T;

/** The members of every {@link FeedEvent}. */
interface FeedChange {
  readonly keyspace: string;
  /** A key that is not UTF-8 is in `key_base64url` instead. */
  readonly key?: string;
  readonly key_base64url?: string;
  readonly revision: number;
  /** If the feed has a condition: whether the new value fulfils it. */
  readonly matches?: boolean;
}

/**
 * The change feeds of a keyspace. A feed enqueues a {@link FeedEvent} for every change, exactly once and in the order of each key,
 * whether or not a client is running.
 *
 * ```ts
 * await users.feeds.put('search', { queue: 'to-index', includeExisting: true });
 * users.queue<FeedEvent<User>>('to-index').work(({ body }) => index(body.key, body.new?.value));
 * ```
 */
export class Feeds {
  static {
    checkMethods<Feeds>(this.prototype, FEEDS);
  }

  readonly #session: Session;
  readonly #keyspace: string;

  /** @internal */
  constructor(session: Session, keyspace: string) {
    this.#session = session;
    this.#keyspace = keyspace;
  }

  /**
   * Creates a feed, which has every write that begins afterwards. For a feed that exists, it changes only the limits and
   * `omitUnchanged`. A failed feed stays failed, which `state` shows. It needs the role `admin`.
   *
   * @throws HoldfastError `HF_CONFLICT` if the feed exists with another `queue`, `prefix`, `where` or
   *   `includeExisting`; `HF_QUOTA_EXCEEDED` beyond 16 feeds
   */
  async put(name: string, feed: NewFeed, options: CallOptions = {}): Promise<FeedInfo> {
    return this.#session.during({ kind: 'wait', hasEnd: true }, () =>
      this.#session.coordination.putFeed({ ...feed, keyspace: this.#keyspace, name }, options),
    );
  }

  /**
   * Starts a failed feed again at the present, without the changes that it has missed. Its queue keeps its messages. It needs the role
   * `admin`.
   *
   * @param options `includeExisting` begins with an event for each row. Default: as in the definition of the feed
   * @throws HoldfastError `HF_FEED_NOT_FOUND`; `HF_CONFLICT` if it has not failed
   */
  async restart(name: string, options: CallOptions & Omit<FeedRestart, keyof Named> = {}): Promise<FeedInfo> {
    const { deadlineMs, signal, ...restart } = options;
    return this.#session.during({ kind: 'wait', hasEnd: true }, () =>
      this.#session.coordination.restartFeed(
        { keyspace: this.#keyspace, name, ...restart },
        { deadlineMs, signal },
      ),
    );
  }

  /** The definition and the state of a feed; undefined if there is none. */
  async get(name: string, options: CallOptions = {}): Promise<FeedInfo | undefined> {
    return this.#session.coordination.getFeed({ keyspace: this.#keyspace, name }, options);
  }

  /** Returns whether it existed. The messages that it has enqueued stay in their queue. */
  async delete(name: string, options: CallOptions = {}): Promise<boolean> {
    return (await this.#session.coordination.deleteFeed({ keyspace: this.#keyspace, name }, options)).deleted;
  }

  /** In the order of their names. The deadline applies to each page. */
  async *list(options: CallOptions = {}): AsyncGenerator<FeedInfo, void, undefined> {
    let after: string | undefined;
    do {
      const page = await this.#session.coordination.listFeeds({ keyspace: this.#keyspace, after }, options);
      yield* page.feeds;
      after = page.next;
    } while (after !== undefined);
  }
}
