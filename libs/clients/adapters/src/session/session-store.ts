import { type SessionData, Store } from 'express-session';
import {
  type Done,
  HoldfastSessionStore as PlainStore,
  type HoldfastSessionStoreOptions,
} from './fastify-session-store.ts';

export type { HoldfastSessionStoreOptions };

/**
 * A session store for `express-session`, which requires its own base class. Sessions are JSON at `<prefix><session id>`, and end with
 * their cookie.
 */
export class HoldfastSessionStore extends Store {
  readonly #store: PlainStore<SessionData>;

  /** @param target as for `connect`: `holdfast://host:port[,…]` or `http://gateway`. Default: `HOLDFAST_URL`. */
  constructor(target?: string, options: HoldfastSessionStoreOptions = {}) {
    super();
    this.#store = new PlainStore(target, options);
  }

  override get(id: string, done: Done<SessionData | null>): void {
    this.#store.get(id, done);
  }

  override set(id: string, session: SessionData, done?: Done<void>): void {
    this.#store.set(id, session, done);
  }

  override destroy(id: string, done?: Done<void>): void {
    this.#store.destroy(id, done);
  }

  /** Prolongs a session that the request has not changed. A change by another request meanwhile stays. */
  override touch(id: string, session: SessionData, done?: () => void): void {
    this.#store.touch(id, session, done);
  }

  /** Closes the client, unless it belongs to the application. */
  close(): Promise<void> {
    return this.#store.close();
  }
}
