import { asError, assert, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { type Transport, type Key, keyBytes, execute } from '@holdfast/transport';
import { badRequest, type ElementChange, HoldfastError, keyBehind } from '@holdfast/wire';
import { KEYSPACE } from './arguments/generated/signatures.ts';
import { check, rule } from './arguments/rules.ts';
import { checkMethods } from './arguments/signature.ts';
import { Atomic } from './atomic.ts';
import { BatchWriteError } from './batch-error.ts';
import type { BulkInput } from './bulk-reader.ts';
import { type Codec, json } from './codec.ts';
import { toInterval, isEmptyInterval } from './interval.ts';
import { type KeyOperationMapper, toConsistency } from './key-operation-mapper.ts';
import { executeMany } from './many.ts';
import type {
  CompareOptions,
  DeleteOptions,
  DeleteRangeCallOptions,
  GetOptions,
  PatchOptions,
  ReadOptions,
  ScanCallOptions,
  SetOptions,
  WatchCallOptions,
  IncrementOptions,
  WriteCallOptions,
} from './options.ts';
import { countPages, deletePages, type Scan, scanPages } from './scan.ts';
import type { Watch } from './watch-stream.ts';
import type { Item, Written, ConcurrentValues, Counted, Patched, SwapResult } from './results.ts';
import type { MergePatch, PatchOperation } from './patch.ts';
import { Feeds } from './coordination/feeds.ts';
import { Queue } from './coordination/queue.ts';
import { Schedules } from './coordination/schedules.ts';
import type { Session } from './coordination/session.ts';
import { readRevision } from './read-revision.ts';

const NO_OPTIONS = {};
const pair = rule('a pair [key, value]', (entry) => Array.isArray(entry) && entry.length === 2);

/**
 * A keyspace whose values have the type `T`. Get one from {@link Client.keyspace}; instances are cheap.
 *
 * ```ts
 * const users = db.keyspace<{ name: string }>('users');
 * await users.set('42', { name: 'Ada' });
 * const ada = await users.get('42');
 * ```
 *
 * A key is a string or bytes, and has 1 to 4,096 bytes. An encoded value has at most 1 MiB. A keyspace can have lower
 * limits. Calls accept a `deadlineMs` (that of the client by default) and a `signal`.
 *
 * Methods fail with a `HoldfastError`, which has a `code` and an `outcome`. The outcome is `unknown` for a write that
 * may have been applied. Besides the codes that a method lists, expect `HF_BAD_REQUEST` for an invalid argument,
 * `HF_KEY_INVALID`, `HF_KEY_TOO_LARGE`, `HF_KEYSPACE_NOT_FOUND`, and the codes of an unavailable or overloaded cluster.
 */
export class Keyspace<T> {
  static {
    checkMethods<Omit<Keyspace<unknown>, 'requestsFor'>>(this.prototype, KEYSPACE);
  }

  readonly name: string;
  readonly #transport: Transport;
  readonly #requests: KeyOperationMapper<T>;

  readonly #session: Session | undefined;

  /** @param session undefined for an internal keyspace */
  constructor(transport: Transport, requests: KeyOperationMapper<T>, session?: Session) {
    this.#session = session;
    this.name = requests.keyspace;
    this.#transport = transport;
    this.#requests = requests;
  }

  /** The same keyspace with values of another type. */
  with<U>(codec: Codec<U>): Keyspace<U> {
    return new Keyspace(this.#transport, this.#requests.with(codec), this.#session);
  }

  /** The schedules of this keyspace, which enqueue messages into its queues. */
  get schedules(): Schedules {
    assert(this.#session !== undefined, 'an internal keyspace has no schedules');
    return new Schedules(this.#session, this.name);
  }

  /** A queue of this keyspace, whose messages have bodies of the type `M`. It needs rights in no other keyspace. */
  queue<M = unknown>(
    name: string,
    { codec = json<M>() }: { readonly codec?: Codec<M> | undefined } = {},
  ): Queue<M> {
    assert(this.#session !== undefined, 'an internal keyspace has no queues');
    return new Queue(this.#session, this.#transport, { keyspace: this.name, name }, codec);
  }

  /** The change feeds of this keyspace, which enqueue its changes into its queues. */
  get feeds(): Feeds {
    assert(this.#session !== undefined, 'an internal keyspace has no feeds');
    return new Feeds(this.#session, this.name);
  }

  /**
   * Reads the value of a key. The read is linearizable, unless `options.consistency` selects a weaker level or the
   * keyspace is leaderless.
   *
   * ```ts
   * const item = await users.get('42');
   * if (item !== undefined) console.log(item.value.name, item.revision);
   * ```
   *
   * @returns The decoded value with its revision, content type and expiry, or undefined if the key does not exist or
   *   has expired.
   * @throws HoldfastError `HF_COMPACTED` if `options.revision` is older than the retention window.
   */
  get(key: Key, options: GetOptions = NO_OPTIONS): Promise<Item<T> | undefined> {
    const { get, item } = this.#requests;
    // Not `async`, like `set`: that would add two promises to the most frequent calls.
    try {
      return execute(
        this.#transport,
        get(keyBytes(key), options, readRevision(options)),
        item,
        options.signal,
      );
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
   * Reads any number of keys in few round trips. Each key is read separately, so the results are not a snapshot; use
   * {@link atomic} for that. The call fails if any read fails.
   *
   * ```ts
   * const [ada, grace] = await users.getMany(['42', '43']);
   * ```
   *
   * @returns One result for each key, in the order of `keys`: an item, or undefined if the key does not exist.
   */
  async getMany(keys: BulkInput<Key>, options: ReadOptions = NO_OPTIONS): Promise<(Item<T> | undefined)[]> {
    const { get, item } = this.#requests;
    const own = { ...options };
    const results = await executeMany(this.#transport, keys, own, {
      toOperation: (key) => get(keyBytes(key), own, undefined),
      map: item,
      isOrdered: false,
    });
    return results.map((result) => {
      if (result instanceof HoldfastError) throw result;
      return result;
    });
  }

  /**
   * Writes a value, and replaces the previous value and its expiry. When the promise resolves, the write is on the
   * disks of a majority, or in a leaderless keyspace on those of as many replicas as its level requires.
   *
   * ```ts
   * const { revision } = await users.set('42', { name: 'Ada' });
   * await sessions.set(id, session, { ttlMs: 30 * 60_000 });
   * ```
   *
   * For a write that depends on the revision, use {@link compareAndSet}. `options.where` makes it depend on fields.
   *
   * @param value Encoded by the codec of the keyspace, to at most 1 MiB.
   * @returns The revision of the write. `existed` is only reported with `options.returnExisted`.
   * @throws HoldfastError `HF_VALUE_TOO_LARGE`, or `HF_NOT_UNIQUE` if another row has the same value in a unique index.
   */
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
   * Writes any number of entries in few round trips. Some can fail while others are written, and many can share a revision. Of
   * entries with the same key, the last one wins. The entries are read and encoded as fast as the cluster takes them, so do not
   * change their keys or values before the call has ended. An explicit `deadlineMs` applies to the whole call.
   *
   * ```ts
   * await users.setMany([['42', { name: 'Ada' }], ['43', { name: 'Grace' }]]);
   * ```
   *
   * @returns One result for each entry, in the order of `entries`.
   * @throws BatchWriteError if at least one write has failed. It has the result or the error of every entry. Of an iterator,
   *   it has those of the entries that were read before the call stopped.
   */
  async setMany(
    entries: BulkInput<readonly [Key, T]>,
    options: Omit<SetOptions, 'idempotencyKey'> = NO_OPTIONS,
  ): Promise<Written[]> {
    const { set, written, writtenUnseen } = this.#requests;
    const own = { ...options };
    const results = await executeMany(this.#transport, entries, own, {
      toOperation(entry) {
        check('setMany(): each entry', entry, pair);
        return set(keyBytes(entry[0]), entry[1], own);
      },
      map: own.returnExisted === true ? written : writtenUnseen,
      isOrdered: true,
      arePuts: true,
    });
    return results.map((result) => {
      if (result instanceof HoldfastError) throw new BatchWriteError(results);
      return result;
    });
  }

  /**
   * Changes members of a JSON document with a merge patch (RFC 7396): objects are merged, `null` removes a member, and any other
   * value replaces it. With the codec `model`, it replaces whole top-level fields instead. Everything else about it is as in
   * {@link patch}.
   *
   * ```ts
   * await users.update('42', { address: { city: 'Bern' }, nickname: null });
   * ```
   */
  async update(key: Key, changes: MergePatch<T>, options: PatchOptions = NO_OPTIONS): Promise<Patched<T>> {
    const { patch, patched } = this.#requests;
    return execute(this.#transport, patch(keyBytes(key), changes, false, options), patched, options.signal);
  }

  /**
   * Changes a JSON document with a JSON Patch (RFC 6902), completely or not at all. The cluster applies it to the current document,
   * so concurrent patches never conflict. Other members keep their digits and order, and the key keeps its expiry.
   *
   * ```ts
   * await items.patch('42', [{ op: 'increment', path: '/stock', value: -1 }], { where: 'stock >= 1' });
   * ```
   *
   * @param operations At most 1,000. Their values are written as JSON, without the codec of the keyspace.
   * @throws HoldfastError `HF_KEY_NOT_FOUND` without `options.create`, `HF_PRECONDITION_FAILED`, `HF_PATCH_TEST_FAILED`,
   *   `HF_PATCH_FAILED` if an operation does not fit the document, `HF_VALUE_TOO_LARGE`, `HF_QUERY_TOO_LARGE` for too much work,
   *   `HF_NOT_UNIQUE`, and `HF_UNSUPPORTED` in a leaderless keyspace.
   */
  async patch(
    key: Key,
    operations: readonly PatchOperation<T>[],
    options: PatchOptions = NO_OPTIONS,
  ): Promise<Patched<T>> {
    const { patch, patched } = this.#requests;
    return execute(this.#transport, patch(keyBytes(key), operations, true, options), patched, options.signal);
  }

  /**
   * Deletes a key. Deleting a key that does not exist is not an error.
   *
   * ```ts
   * const { existed } = await users.delete('42');
   * await users.delete('43', { ifRevision: grace.revision });
   * ```
   *
   * @returns The revision of the deletion, and in `existed` whether the key had a value.
   * @throws HoldfastError `HF_PRECONDITION_FAILED` if the key does not have the revision in `options.ifRevision`.
   */
  async delete(key: Key, options: DeleteOptions = NO_OPTIONS): Promise<Written> {
    const requests = this.#requests;
    return execute(
      this.#transport,
      requests.delete(keyBytes(key), options),
      requests.written,
      options.signal,
    );
  }

  /**
   * Writes a value only if the key has exactly the revision `options.ifRevision`, or with `options.ifAbsent` only if it
   * does not exist. A failed condition is a result, not an error. Limits and errors are those of {@link set}.
   *
   * ```ts
   * const { swapped } = await users.compareAndSet('42', { name: 'Ada L.' }, { ifRevision: ada.revision });
   * ```
   *
   * @returns `swapped: true` with the new revision, or `swapped: false` with the current one, which is 0 if the key
   *   does not exist.
   */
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
   * Atomically adds to a counter, which is stored as a JSON integer. A key that does not exist counts from 0, and the
   * increment that creates the counter sets its expiry. Calling this method again after the outcome `unknown` can count
   * twice, unless both calls have the same `options.idempotencyKey`.
   *
   * ```ts
   * const { value } = await counters.increment('visits', 1, { ttlMs: 60_000 });
   * ```
   *
   * @param delta A safe integer, which can be negative.
   * @returns The new value and its revision.
   * @throws HoldfastError `HF_VALUE_NOT_INTEGER` if the value is not an integer, or the result is not a safe integer.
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
   * Iterates over the rows of an interval in the byte order of their keys. Select the interval with `prefix`, `start`
   * (inclusive) and `end` (exclusive); the default is the whole keyspace. Rows are fetched in pages, of 1,000 by
   * default, and the loop can be left early.
   *
   * ```ts
   * for await (const { key, value } of users.scan({ prefix: 'eu/', limit: 100 })) console.log(key, value);
   * ```
   *
   * At every consistency level, all pages show one revision, which is the `revision` of the result. The exceptions are
   * `snapshot: false` and leaderless keyspaces.
   *
   * @throws HoldfastError `HF_COMPACTED`, from the loop, if the revision of the scan leaves the retention window.
   */
  scan(options?: ScanCallOptions & { readonly keysOnly?: false }): Scan<T>;
  /** With `keysOnly`, rows have no value. */
  scan(options: ScanCallOptions & { readonly keysOnly: true }): Scan<undefined>;
  scan(options?: ScanCallOptions): Scan<T | undefined>;
  scan(options: ScanCallOptions = NO_OPTIONS): Scan<T | undefined> {
    const { start, end } = toInterval(options);
    const read = this.#requests.get(start, options, readRevision(options));
    const decodeRow = this.#requests.rowMaker(options.keysOnly === true);
    return scanPages(this.#transport, read, end, options, decodeRow);
  }

  /**
   * Counts the keys in the interval of `options`, at one revision as {@link scan} does. It reads every key, so its cost
   * grows with the size of the interval.
   */
  async count(
    options: Omit<ScanCallOptions, 'reverse' | 'keysOnly' | 'pageSize'> = NO_OPTIONS,
  ): Promise<number> {
    const { start, end } = toInterval(options);
    const { get } = this.#requests;
    return countPages(this.#transport, get(start, options, readRevision(options)), end, options);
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

  /**
   * Begins a transaction, which is applied completely or not at all. It can include any keys, also of other keyspaces.
   * Nothing is sent before {@link Atomic.commit}.
   *
   * ```ts
   * const { committed } = await users.atomic().check('42', { exists: false }).set('42', { name: 'Ada' }).commit();
   * ```
   */
  atomic(): Atomic<T> {
    return new Atomic(this.#transport, this.#requests);
  }

  /**
   * For batches and transactions over several keyspaces.
   * @throws HoldfastError `HF_BAD_REQUEST` for the transport of another client, which can have another cluster or other rights
   * @internal
   */
  requestsFor(transport: Transport): KeyOperationMapper<T> {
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
