import { asError, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { type Transport, type Key, keyBytes, execute } from '@holdfast/transport';
import { type ElementChange, HoldfastError, keyBehind } from '@holdfast/wire';
import { KEYSPACE } from './arguments/data-signatures.ts';
import { badRequest, check, rule } from './arguments/rules.ts';
import { checkMethods } from './arguments/signature.ts';
import { Atomic } from './atomic.ts';
import { BatchWriteError } from './batch-error.ts';
import type { Codec } from './codec.ts';
import { toInterval, isEmptyInterval } from './interval.ts';
import { type KeyRequests, toConsistency } from './key-requests.ts';
import { executeMany } from './many.ts';
import type {
  CompareOptions,
  DeleteOptions,
  DeleteRangeCallOptions,
  GetOptions,
  ReadOptions,
  ScanCallOptions,
  SetOptions,
  WatchCallOptions,
  IncrementOptions,
  WriteCallOptions,
} from './options.ts';
import { countPages, deletePages, type Scan, scanPages } from './scan.ts';
import type { Watch } from './watch-stream.ts';
import type { Item, Written, ConcurrentValues, Counted, SwapResult } from './results.ts';

const NO_OPTIONS = {};
const pair = rule('a pair [key, value]', (entry) => Array.isArray(entry) && entry.length === 2);

/**
 * A keyspace with values of one type. Instances are cheap. All methods throw `HoldfastError`, with a code and an
 * outcome; the outcome is `unknown` for a write that may have been applied.
 */
export class Keyspace<T> {
  static {
    checkMethods<Omit<Keyspace<unknown>, 'requestsFor'>>(this.prototype, KEYSPACE);
  }

  readonly name: string;
  readonly #transport: Transport;
  readonly #requests: KeyRequests<T>;

  constructor(transport: Transport, requests: KeyRequests<T>) {
    this.name = requests.keyspace;
    this.#transport = transport;
    this.#requests = requests;
  }

  /** The same keyspace with values of another type. */
  with<U>(codec: Codec<U>): Keyspace<U> {
    return new Keyspace(this.#transport, this.#requests.with(codec));
  }

  /** Returns the value, or undefined if the key has none. */
  get(key: Key, options: GetOptions = NO_OPTIONS): Promise<Item<T> | undefined> {
    const { get, item } = this.#requests;
    // Not `async`, like `set`: that would add two promises to the most frequent calls.
    try {
      return execute(this.#transport, get(keyBytes(key), options, options.revision), item, options.signal);
    } catch (error) {
      return Promise.reject(asError(error));
    }
  }

  /**
   * All values of a key, in a leaderless keyspace that keeps concurrent ones. Write their replacement with the context:
   * `carts.set(key, merged, { context })`. There, {@link get} throws `HF_CONCURRENT_VALUES` when there are several.
   */
  async getConcurrent(key: Key, options: ReadOptions = NO_OPTIONS): Promise<ConcurrentValues<T>> {
    const { get, concurrent } = this.#requests;
    return execute(this.#transport, get(keyBytes(key), options, undefined), concurrent, options.signal);
  }

  /**
   * Values in the order of `keys`. Each is read separately, so together they are not a snapshot. Throws if one read
   * fails.
   */
  async getMany(keys: Iterable<Key>, options: ReadOptions = NO_OPTIONS): Promise<(Item<T> | undefined)[]> {
    const { get, item } = this.#requests;
    const operations = Array.from(keys, (key) => get(keyBytes(key), options, undefined));
    const results = await executeMany(this.#transport, operations, item, options.signal);
    return results.map((result) => {
      if (result instanceof HoldfastError) throw result;
      return result;
    });
  }

  set(key: Key, value: T, options: SetOptions = NO_OPTIONS): Promise<Written> {
    const { set, written, writtenUnseen } = this.#requests;
    try {
      const map = options.returnExisted === true ? written : writtenUnseen;
      return execute(this.#transport, set(keyBytes(key), value, options), map, options.signal);
    } catch (error) {
      return Promise.reject(asError(error));
    }
  }

  /**
   * Writes each entry separately; this is not a transaction. For entries with the same key, the last one wins. Results
   * are in the order of the entries.
   *
   * @throws BatchWriteError when at least one failed; it has the result of each.
   */
  async setMany(
    entries: Iterable<readonly [Key, T]>,
    options: Omit<SetOptions, 'idempotencyKey'> = NO_OPTIONS,
  ): Promise<Written[]> {
    const { set, written, writtenUnseen } = this.#requests;
    const map = options.returnExisted === true ? written : writtenUnseen;
    const operations = Array.from(entries, (entry) => {
      check('setMany(): each entry', entry, pair);
      return set(keyBytes(entry[0]), entry[1], options);
    });
    const results = await executeMany(this.#transport, operations, map, options.signal);
    return results.map((result) => {
      if (result instanceof HoldfastError) throw new BatchWriteError(results);
      return result;
    });
  }

  /** Deletes the key; `existed` is true if it had a value. */
  async delete(key: Key, options: DeleteOptions = NO_OPTIONS): Promise<Written> {
    const requests = this.#requests;
    return execute(
      this.#transport,
      requests.delete(keyBytes(key), options),
      requests.written,
      options.signal,
    );
  }

  /** Writes if the key has exactly this revision, or no value. A failed condition is a result, not an error. */
  async compareAndSet(key: Key, value: T, options: CompareOptions): Promise<SwapResult> {
    const { compareAndSet, swapped, notSwapped } = this.#requests;
    const operation = compareAndSet(keyBytes(key), value, options);
    try {
      return await execute(this.#transport, operation, swapped, options.signal);
    } catch (error) {
      const result = error instanceof HoldfastError ? notSwapped(error) : undefined;
      if (result === undefined) throw error;
      return result;
    }
  }

  /**
   * Adds to a counter, without reading it first. A counter is a JSON number, an integer in the safe range; a missing
   * key counts from 0. The first increment sets the expiry of the counter. Not idempotent by itself: after a lost
   * response, the outcome is `unknown`.
   *
   * @throws HoldfastError `HF_VALUE_NOT_INTEGER` when the value is not an integer, or the result leaves the safe range.
   */
  async increment(key: Key, delta = 1, options: IncrementOptions = NO_OPTIONS): Promise<Counted> {
    const { increment, counted } = this.#requests;
    return execute(this.#transport, increment(keyBytes(key), delta, options), counted, options.signal);
  }

  /**
   * Changes a set of strings in a leaderless keyspace with such values, where changes at all replicas merge. A removal removes
   * what a {@link get} with the same options would return; an element that is added at the same time elsewhere stays.
   * Can be repeated.
   *
   * @throws HoldfastError `HF_VALUE_TOO_LARGE` when the set would have too many elements, or too large ones.
   */
  async change(
    key: Key,
    elements: ElementChange,
    options: Omit<WriteCallOptions, 'idempotencyKey' | 'context'> = NO_OPTIONS,
  ): Promise<Written> {
    const { change, writtenUnseen } = this.#requests;
    return execute(this.#transport, change(keyBytes(key), elements, options), writtenUnseen, options.signal);
  }

  /**
   * Rows in key order (bytes) over all ranges, page by page: `for await (const row of users.scan())`. At every consistency
   * level, all pages show one revision, which is the `revision` of the result. The loop can be left early.
   */
  scan(options?: ScanCallOptions & { readonly keysOnly?: false }): Scan<T>;
  /** With `keysOnly`, rows have no value. */
  scan(options: ScanCallOptions & { readonly keysOnly: true }): Scan<undefined>;
  scan(options?: ScanCallOptions): Scan<T | undefined>;
  scan(options: ScanCallOptions = NO_OPTIONS): Scan<T | undefined> {
    const { start, end } = toInterval(options);
    const read = this.#requests.get(start, options, options.revision);
    const decodeRow = this.#requests.rowMaker(options.keysOnly === true);
    return scanPages(this.#transport, read, end, options, decodeRow);
  }

  /** Number of keys with a value, in the interval and at the revision of `options`. Reads every key. */
  async count(
    options: Omit<ScanCallOptions, 'reverse' | 'keysOnly' | 'pageSize'> = NO_OPTIONS,
  ): Promise<number> {
    const { start, end } = toInterval(options);
    const { get } = this.#requests;
    return countPages(this.#transport, get(start, options, options.revision), end, options);
  }

  /**
   * Deletes the keys of an interval, a thousand at a time: each step is atomic, the whole is not. Can be repeated after
   * a failure. Returns the number of deleted keys. To delete all keys, pass `{ prefix: '' }`.
   *
   * @throws RangeDeletionError when it fails halfway; it has the number of keys deleted so far.
   */
  async deleteRange(options: DeleteRangeCallOptions): Promise<number> {
    const { start, end } = toInterval(options);
    if (options.end?.length === 0) throw badRequest('deleteRange(): options.end must not be empty');
    if (start.length === 0 && end.length === 0 && options.prefix === undefined)
      throw badRequest("deleteRange() needs a prefix, a start or an end; { prefix: '' } deletes all keys");
    return deletePages(this.#transport, this.name, start, end, options, toConsistency(options));
  }

  /** A transaction on any keys, applied completely or not at all. It can continue in other keyspaces. */
  atomic(): Atomic<T> {
    return new Atomic(this.#transport, this.#requests);
  }

  /**
   * For batches and transactions over several keyspaces.
   * @throws HoldfastError `HF_BAD_REQUEST` for the transport of another client, which can have another cluster or other rights
   * @internal
   */
  requestsFor(transport: Transport): KeyRequests<T> {
    if (transport !== this.#transport)
      throw badRequest(`the keyspace ${this.name} belongs to another client`);
    return this.#requests;
  }

  /**
   * Watches changes: `for await (const event of users.watch({ prefix: 'eu/' }))`. Each change is delivered once, in the
   * order of revisions over all ranges. The watch continues after a change of leader or a lost connection. It ends with
   * the loop, with `signal`, or with an error.
   *
   * @throws HoldfastError `HF_COMPACTED` when changes after `from` are no longer available: read the current state,
   * then watch from the `revision` of the error or from now on. `HF_BAD_REQUEST`, `HF_KEYSPACE_NOT_FOUND`.
   */
  watch(options: WatchCallOptions = NO_OPTIONS): Watch<T> {
    const { from = 0, progress = false, signal } = options;
    const { start, end } = watchBounds(options);
    return this.#requests.watch(
      this.#transport,
      { keyspace: this.name, start, end, after: from },
      { progress, signal },
    );
  }
}

/** @throws HoldfastError `HF_BAD_REQUEST` when the options select no keys, or a key together with other bounds. */
function watchBounds({ key, prefix, start, end }: WatchCallOptions): KeyInterval {
  if (key === undefined) {
    const interval = toInterval({ prefix, start, end });
    if (isEmptyInterval(interval))
      throw badRequest('start must be before end, and both must overlap the prefix');
    return interval;
  }
  if ((prefix ?? start ?? end) !== undefined)
    throw badRequest('key cannot be combined with prefix, start or end');
  const only = keyBytes(key);
  if (only.length === 0) throw new HoldfastError('HF_KEY_INVALID', { detail: 'the key is empty' });
  return { start: only, end: keyBehind(only) ?? EMPTY_BYTES };
}
