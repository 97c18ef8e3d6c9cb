import { isDeepStrictEqual } from 'node:util';
import { type Client, HoldfastError, type Keyspace, sql, type Statement } from '@holdfast/client';
import type { ConnectOptions } from '@holdfast/client/node';
import { checkDefaultTtl, resolveClient, keyText, toTtl } from '../adapter-options.ts';

/** Of sessions whose cookie ends with the browser, in milliseconds: one day. */
const TTL_MS_DEFAULT = 24 * 60 * 60 * 1000;

export interface HoldfastSessionStoreOptions extends ConnectOptions {
  /** A client of the application, which `close` leaves open. Instead of a target. */
  readonly client?: Client | undefined;
  /** Default `default`. */
  readonly keyspace?: string | undefined;
  /** Before every key. Default `sessions/`. */
  readonly prefix?: string | undefined;
  /** Time to live of sessions whose cookie has none, in milliseconds. 0 and `Infinity` mean that they do not expire. Default: one day. */
  readonly ttlMs?: number | undefined;
}

/** The members of a session that both middlewares have. */
export interface StoredSession {
  readonly cookie: { readonly originalMaxAge: number | null; readonly expires?: Date | null };
}

interface Expiring {
  readonly cookie: { readonly expires?: Date | null | undefined };
}

export type Done<T> = (error: unknown, value?: T) => void;

/**
 * A session store for `@fastify/session`. Sessions are JSON at `<prefix><session id>`, and end with
 * their cookie.
 */
export class HoldfastSessionStore<SessionData extends Expiring = StoredSession> {
  readonly #client: Client;
  readonly #ownsClient: boolean;
  readonly #sessions: Keyspace<SessionData>;
  readonly #prefix: string;
  readonly #ttlMs: number;

  /**
   * @param target as for `connect`: `holdfast://host:port[,…]` or `http://gateway`. Default: `HOLDFAST_URL`.
   */
  constructor(target?: string, options: HoldfastSessionStoreOptions = {}) {
    const {
      client,
      keyspace = 'default',
      prefix = 'sessions/',
      ttlMs = TTL_MS_DEFAULT,
      ...connecting
    } = options;
    checkDefaultTtl('ttlMs', ttlMs);
    this.#client = resolveClient(client, target, connecting);
    this.#ownsClient = client === undefined;
    this.#sessions = this.#client.keyspace<SessionData>(keyspace);
    this.#prefix = keyText(prefix);
    this.#ttlMs = ttlMs === 0 ? Number.POSITIVE_INFINITY : ttlMs;
  }

  get(id: string, done: Done<SessionData | null>): void {
    settle(
      this.#use(id, async (key) => (await this.#sessions.get(key))?.value ?? null),
      done,
    );
  }

  set(id: string, session: SessionData, done?: Done<void>): void {
    settle(
      this.#use(id, (key) => this.#write(key, session)),
      done,
    );
  }

  /**
   * Replaces a session if it still has this generation, as `@fastify/session` requires from 11.2 on. After a logout or a regeneration,
   * it fails with the code `ENOENT`.
   */
  compareAndSet(id: string, generation: string, session: SessionData, done: Done<void>): void {
    const where = sql`COALESCE(_value.__fastifySessionMetadata.generation, ${id}) = ${generation}`;
    const written = this.#use(id, (key) => this.#write(key, session, { where })).catch((cause: unknown) => {
      if (!(cause instanceof HoldfastError) || cause.code !== 'HF_PRECONDITION_FAILED') throw cause;
      throw Object.assign(new Error('the session has ended or was regenerated', { cause }), {
        code: 'ENOENT',
      });
    });
    settle(written, done);
  }

  async #write(
    key: string,
    session: SessionData,
    condition: { readonly where?: Statement } = {},
  ): Promise<void> {
    const leftMs = this.#leftMs(session);
    if (leftMs <= 0) await this.#sessions.delete(key, condition);
    else await this.#sessions.set(key, session, { ...condition, ttlMs: toTtl(leftMs) });
  }

  destroy(id: string, done?: Done<void>): void {
    settle(
      this.#use(id, (key) => this.#sessions.delete(key)),
      done,
    );
  }

  /** Prolongs a session that the request has not changed. A change by another request meanwhile stays. */
  touch(id: string, session: SessionData, done?: () => void): void {
    settle(
      this.#use(id, (key) => this.#prolong(key, session)),
      done,
    );
  }

  async #prolong(key: string, session: SessionData): Promise<void> {
    const item = await this.#sessions.get(key);
    // Another request has saved the session since this one has read it, and has given it a cookie and an expiry of its own.
    if (item === undefined || !isDeepStrictEqual(toStoredSession(item.value), toStoredSession(session)))
      return;
    const value = { ...item.value, cookie: session.cookie };
    const ttlMs = toTtl(Math.max(1, this.#leftMs(session)));
    await this.#sessions.compareAndSet(key, value, { ifRevision: item.revision, ttlMs });
  }

  /** Closes the client, unless it belongs to the application. */
  async close(): Promise<void> {
    if (this.#ownsClient) await this.#client.close();
  }

  /** Any other id than a string would be converted, and different users could share a session. */
  async #use<T>(id: unknown, work: (key: string) => Promise<T>): Promise<T> {
    if (typeof id !== 'string' || id === '')
      throw new TypeError('a session id must be a string that is not empty');
    return work(this.#prefix + id);
  }

  #leftMs({ cookie }: SessionData): number {
    const { expires } = cookie;
    // express-session documents `false` for a cookie that ends with the browser.
    if (expires === undefined || expires === null || (expires as unknown) === false) return this.#ttlMs;
    return new Date(expires).getTime() - Date.now();
  }
}

/** The members of a session as they are stored, without its cookie. */
function toStoredSession(session: object): unknown {
  return JSON.parse(JSON.stringify({ ...session, cookie: undefined }));
}

function settle<T>(work: Promise<T>, done: Done<T> | Done<void> | undefined): void {
  const tell = done as Done<T> | undefined;
  work.then(
    (value) => tell?.(null, value),
    (error: unknown) => tell?.(error),
  );
}
