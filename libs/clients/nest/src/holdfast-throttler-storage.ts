import { createHash } from 'node:crypto';
import { type Client, type Keyspace, type StoredItem, wallMsOfRevision } from '@holdfast/client';

/** The longest period of a rate limit, in milliseconds. Longer times are shortened to it. */
const YEAR_MS = 366 * 24 * 60 * 60 * 1000;

export interface HoldfastThrottlerOptions {
  /** A strong keyspace. Default `default`. */
  readonly keyspace?: string | undefined;
  /** Before every key and every name of a rate limit; at most 190 bytes. Default `throttler/`. */
  readonly prefix?: string | undefined;
}

/** The result of counting a request, as `@nestjs/throttler` expects it. Times in seconds. */
export interface ThrottlerRecord {
  readonly totalHits: number;
  readonly timeToExpire: number;
  readonly isBlocked: boolean;
  readonly timeToBlockExpire: number;
}

/**
 * A storage for `@nestjs/throttler`, so that all processes of an application share their limits:
 * `ThrottlerModule.forRootAsync({ inject: [Client], useFactory: (client) => ({ throttlers, storage: new
 * HoldfastThrottlerStorage(client) }) })`.
 *
 * A sender can make `limit` requests at once, and regains them evenly within `ttl`. Each request is one `Client.rateLimit`. With a
 * `blockDuration`, a read of the sender's block comes before it. All times are those of the cluster.
 */
export class HoldfastThrottlerStorage {
  readonly #client: Client;
  readonly #keyspace: string;
  /** The latest block of each sender: its length in milliseconds. It has begun at the revision of the row. */
  readonly #blocks: Keyspace<number>;
  readonly #prefix: string;

  constructor(
    client: Client,
    { keyspace = 'default', prefix = 'throttler/', ...others }: HoldfastThrottlerOptions = {},
  ) {
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) throw new TypeError(`${unknown} is not an option of HoldfastThrottlerStorage`);
    this.#client = client;
    this.#keyspace = keyspace;
    this.#blocks = client.keyspace<number>(keyspace);
    this.#prefix = prefix;
  }

  /**
   * @param ttl the period of the limit in milliseconds
   * @param blockDuration how long a sender that exceeds the limit is refused, in milliseconds. After that it has its whole limit
   *   again. 0: only until it has regained one request.
   */
  async increment(
    key: string,
    ttl: number,
    limit: number,
    blockDuration: number,
    throttlerName: string,
  ): Promise<ThrottlerRecord> {
    // A string from an environment variable would be concatenated, and NaN would block every request.
    for (const [name, value] of Object.entries({ ttl, limit, blockDuration }))
      if (typeof value !== 'number' || Number.isNaN(value))
        throw new TypeError(`the ${name} of a throttler must be a number`);
    const periodMs = toDuration(ttl);
    const blockMs = blockDuration > 0 ? toDuration(blockDuration) : undefined;
    if (limit < 1) return blocked(1, blockMs ?? periodMs);
    const rate = { keyspace: this.#keyspace, periodMs, limit: Math.min(Math.floor(limit), periodMs * 1000) };
    // The key of a sender can have any length and any characters, unlike the name of a rate limit.
    const sender = this.#prefix + createHash('sha256').update(`${throttlerName}\0${key}`).digest('base64url');

    const block = blockMs === undefined ? undefined : await this.#readBlock(sender);
    if (block !== undefined && block.leftMs > 0) return blocked(limit + 1, block.leftMs);
    // After a block, the sender begins with a new rate limit.
    const name = block === undefined ? sender : `${sender}/${block.revision}`;
    const { allowed, remaining, retryAfterMs, resetAfterMs } = await this.#client.rateLimit(name, rate);
    if (allowed) {
      const totalHits = rate.limit - remaining;
      return { totalHits, timeToExpire: seconds(resetAfterMs), isBlocked: false, timeToBlockExpire: 0 };
    }
    if (blockMs === undefined) return blocked(limit + 1, retryAfterMs);
    // Requests that arrive together may all exceed the limit: the first one determines when the block ends. The row outlasts the
    // block until the sender's first rate limit is certain to be full again.
    await this.#blocks
      .atomic()
      .check(sender, block === undefined ? { exists: false } : { revision: block.revision })
      .set(sender, blockMs, { ttlMs: blockMs + periodMs })
      .commit();
    return blocked(limit + 1, blockMs);
  }

  async #readBlock(
    sender: string,
  ): Promise<{ readonly revision: number; readonly leftMs: number } | undefined> {
    // Unlike a get, a transaction returns the present revision, which tells the time.
    const { revision, results } = await this.#blocks.atomic().get(sender).commit();
    const row = results[0] as StoredItem<number> | undefined;
    if (row === undefined) return undefined;
    const leftMs = wallMsOfRevision(row.revision) + row.value - wallMsOfRevision(revision);
    return { revision: row.revision, leftMs };
  }
}

function toDuration(ms: number): number {
  return Math.min(Math.max(1, Math.ceil(ms)), YEAR_MS);
}

function blocked(totalHits: number, leftMs: number): ThrottlerRecord {
  const left = seconds(leftMs);
  return { totalHits, timeToExpire: left, isBlocked: true, timeToBlockExpire: left };
}

function seconds(ms: number): number {
  return Math.ceil(ms / 1000);
}
