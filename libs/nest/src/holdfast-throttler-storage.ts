import { type Client, type Counted, type Keyspace, type StoredItem, TTL_MS_MAX } from '@holdfast/client';

export interface HoldfastThrottlerOptions {
  /** Default `default`. */
  readonly keyspace?: string | undefined;
  /** Before every key. Default `throttler/`. */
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
 * A window begins with its first request. One transaction per request counts it, unless the sender is blocked; requests
 * of a blocked sender do not count.
 */
export class HoldfastThrottlerStorage {
  readonly #counters: Keyspace<number>;
  readonly #prefix: string;

  constructor(
    client: Client,
    { keyspace = 'default', prefix = 'throttler/', ...others }: HoldfastThrottlerOptions = {},
  ) {
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) throw new TypeError(`${unknown} is not an option of HoldfastThrottlerStorage`);
    this.#counters = client.keyspace<number>(keyspace);
    this.#prefix = prefix;
  }

  /**
   * @param ttl length of the window in milliseconds
   * @param blockDuration in milliseconds; 0: until the end of the window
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
    const hits = `${this.#prefix}${throttlerName}/${key}`;
    const block = `${hits}/blocked`;
    const { committed, results } = await this.#counters
      .atomic()
      .check(block, { exists: false })
      .increment(hits, 1, { ttlMs: toTtl(ttl) })
      .get(hits)
      .otherwise((steps) => steps.get(block))
      .commit();
    if (!committed) return blocked(limit + 1, millisecondsLeft(results[0] as StoredItem<number>));

    const [{ value: totalHits }, window] = results as [Counted, StoredItem<number>];
    const windowMs = millisecondsLeft(window);
    if (totalHits <= limit) {
      return { totalHits, timeToExpire: seconds(windowMs), isBlocked: false, timeToBlockExpire: 0 };
    }
    const blockMs = blockDuration > 0 ? blockDuration : windowMs;
    // Requests that arrive together may all exceed the limit: the first one determines when the block ends.
    await this.#counters
      .atomic()
      .check(block, { exists: false })
      .set(block, totalHits, { ttlMs: toTtl(blockMs) })
      .delete(hits)
      .commit();
    return blocked(totalHits, blockMs);
  }
}

/** A counter with a time to live of 0 would never expire, and would block its sender for good. */
function toTtl(ms: number): number {
  return Math.min(Math.max(1, Math.ceil(ms)), TTL_MS_MAX);
}

function blocked(totalHits: number, leftMs: number): ThrottlerRecord {
  const left = seconds(leftMs);
  return { totalHits, timeToExpire: left, isBlocked: true, timeToBlockExpire: left };
}

function millisecondsLeft({ expiresAtMs = 0 }: StoredItem<number>): number {
  return Math.max(0, expiresAtMs - Date.now());
}

function seconds(ms: number): number {
  return Math.ceil(ms / 1000);
}
