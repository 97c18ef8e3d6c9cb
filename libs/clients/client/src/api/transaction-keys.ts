import { copyBytes, EMPTY_BYTES, type Revision } from '@holdfast/io';
import {
  capture,
  execute,
  type Key,
  keyBytes,
  type Operation,
  type OpResult,
  type RequestedStep,
} from '@holdfast/transport';
import { KEEP_TTL, keyBehind, OpKind } from '@holdfast/wire';
import { TRANSACTION_KEYS } from './arguments/generated/signatures.ts';
import { checkMethods } from './arguments/signature.ts';
import { type Attempt, type ReadInterval, readName } from './attempt.ts';
import { isEmptyInterval, toInterval } from './interval.ts';
import type { KeyOperationMapper } from './key-operation-mapper.ts';
import { type Content, incrementContent, patchContent } from './local-changes.ts';
import type { IncrementOptions, PatchStepOptions, ScanCallOptions, SetStepOptions } from './options.ts';
import type { MergePatch, PatchOperation } from './patch.ts';
import type { Counted, Patched, StoredItem } from './results.ts';
import { type Row, scanPages } from './scan.ts';

type Expiry = Pick<RequestedStep, 'ttlMs' | 'lease' | 'patchFlags'>;

/** A keyspace in a {@link Transaction}. */
export class TransactionKeys<T> {
  static {
    checkMethods(this.prototype, TRANSACTION_KEYS);
    // This wraps the checks, so that an invalid argument fails the transaction like any other error of a change.
    for (const name of ['update', 'patch', 'increment']) {
      const change = Reflect.get(this.prototype, name) as (...given: unknown[]) => Promise<unknown>;
      Object.defineProperty(this.prototype, name, {
        value(this: TransactionKeys<unknown>, ...given: unknown[]) {
          return this.#attempt.track(change.apply(this, given));
        },
      });
    }
  }

  readonly #attempt: Attempt;
  readonly #requests: KeyOperationMapper<T>;

  constructor(attempt: Attempt, requests: KeyOperationMapper<T>) {
    this.#attempt = attempt;
    this.#requests = requests;
  }

  /** Undefined when the key has no value. The revision of an own write is 0. */
  async get(key: Key): Promise<StoredItem<T> | undefined> {
    const attempt = this.#attempt.open();
    const bytes = keyBytes(key);
    // The snapshot does not change, so later calls need not wait for the request.
    const written = await attempt.inOrder((writes) => writes.get(this.#formatName(bytes)));
    return written === undefined ? this.#read(bytes, this.#requests.item) : this.#toItem(written);
  }

  async #read<R>(bytes: Uint8Array, map: (result: OpResult, operation: Operation) => R): Promise<R> {
    const attempt = this.#attempt;
    const { keyspace } = this.#requests;
    const revision = await attempt.snapshot(keyspace, bytes);
    const read = { ...this.#requests.get(bytes, {}, revision), deadlineMs: attempt.deadlineMs };
    // Before the value is decoded: a function that catches that error has also read the key.
    const record: typeof map = (result, operation) => {
      const name = this.#formatName(bytes);
      // A later read differs if the cluster has lost writes meanwhile, and must not replace the check of the first one.
      if (!attempt.reads.has(name))
        attempt.reads.set(name, { keyspace, key: bytes, revision: result.found ? result.revision : 0 });
      return map(result, operation);
    };
    return execute(attempt.transport, read, record, attempt.signal).catch(attempt.abort);
  }

  /** Writes a value at the commit. The value is encoded at once. */
  set(key: Key, value: T, options: SetStepOptions = {}): void {
    const bytes = keyBytes(key);
    const request = this.#requests.set(bytes, value, options);
    const { keepTtl } = options;
    this.#write(bytes, (earlier = request) => {
      // Only the last write of a key is sent, so it takes over the expiry that an earlier one would have left.
      const { ttlMs, patchFlags, lease } = keepTtl === true ? earlier : request;
      return {
        kind: OpKind.put,
        value: request.value,
        contentType: request.contentType,
        ttlMs,
        patchFlags,
        lease,
      };
    });
  }

  /** Applies a merge patch, like {@link Keyspace.update}. It reads the key and must be awaited, like {@link patch}. */
  async update(key: Key, changes: MergePatch<T>, options: PatchStepOptions = {}): Promise<Patched<T>> {
    return this.#patch(keyBytes(key), changes, false, options);
  }

  /**
   * Applies a JSON Patch, with the errors of {@link Keyspace.patch}. It reads the key, and the new document is written at the commit,
   * so the revision of the result is 0. If the function ends without awaiting it, the transaction fails with `HF_BAD_REQUEST`.
   * As in `atomic()`, its error fails the whole transaction, even if the function catches it.
   */
  async patch(
    key: Key,
    operations: readonly PatchOperation<T>[],
    options: PatchStepOptions = {},
  ): Promise<Patched<T>> {
    return this.#patch(keyBytes(key), operations, true, options);
  }

  /** Adds to a counter, like {@link Keyspace.increment}. It reads the key and must be awaited, like {@link patch}. */
  async increment(
    key: Key,
    delta = 1,
    options: Pick<IncrementOptions, 'ttlMs' | 'lease'> = {},
  ): Promise<Counted> {
    const { key: bytes, ttlMs, lease } = this.#requests.increment(keyBytes(key), delta, options);
    const { next } = await this.#change(bytes, { ttlMs, lease }, lease === undefined, (old) =>
      incrementContent(old, delta),
    );
    return { value: next.counter, revision: 0 as Revision, replayed: false };
  }

  async #patch(
    key: Uint8Array,
    given: unknown,
    isJsonPatch: boolean,
    options: PatchStepOptions,
  ): Promise<Patched<T>> {
    const { returning } = options;
    const step = this.#requests.patch(key, given, isJsonPatch, options);
    const { ttlMs, lease } = step;
    const keepsExpiry = (ttlMs ?? lease) === undefined;
    const { old, next } = await this.#change(key, { ttlMs, lease }, keepsExpiry, (content) =>
      patchContent(content, step),
    );
    const returned = returning && { old, new: next }[returning];
    const item = returned && this.#toItem({ kind: OpKind.put, key, ...returned });
    return { revision: 0 as Revision, existed: old !== undefined, replayed: false, value: item?.value };
  }

  /**
   * Reads a key, and writes what `compute` returns for its value.
   *
   * @param keepsExpiry `expiry` applies only if the key has no value
   */
  #change<Next extends Content>(
    key: Uint8Array,
    expiry: Expiry,
    keepsExpiry: boolean,
    compute: (old: Content | undefined) => Next,
  ): Promise<{ readonly old: Content | undefined; readonly next: Next }> {
    const attempt = this.#attempt.open();
    const { keyspace } = this.#requests;
    const name = this.#formatName(key);
    return attempt.request(async (writes) => {
      attempt.open();
      const earlier = writes.get(name);
      let old = earlier?.kind === OpKind.put ? toContent(earlier) : undefined;
      if (earlier === undefined)
        old = await this.#read(key, (result) => (result.found ? toContent(result) : undefined));
      const next = compute(old);
      const kept: Expiry = earlier ?? { patchFlags: KEEP_TTL };
      const { ttlMs, lease, patchFlags } = keepsExpiry && old !== undefined ? kept : expiry;
      const { value, contentType } = next;
      writes.set(name, { kind: OpKind.put, keyspace, key, value, contentType, ttlMs, lease, patchFlags });
      return { old, next };
    });
  }

  /** Deletes a key at the commit. */
  delete(key: Key): void {
    this.#write(keyBytes(key), () => ({ kind: OpKind.delete }));
  }

  /**
   * The rows of an interval in the order of keys. The transaction fails to commit when another one adds, changes or
   * removes a row up to the last one that was read. Over a connection to the nodes, at most SEEN_ROWS_MAX rows of each range. Does not see own writes.
   *
   * @throws HoldfastError `HF_BAD_REQUEST` for other options, such as `reverse`
   */
  scan(
    options: Pick<ScanCallOptions, 'start' | 'end' | 'prefix' | 'limit' | 'pageSize'> = {},
  ): AsyncGenerator<Row<T>, void, undefined> {
    // A generator would read the bounds only when its first row is requested.
    return this.#scan(capture(options));
  }

  async *#scan(options: ScanCallOptions): AsyncGenerator<Row<T>, void, undefined> {
    const attempt = this.#attempt.open();
    const { keyspace } = this.#requests;
    const { start: first, end } = toInterval(options);
    const start = first.length === 0 ? FIRST_KEY : first;
    if (isEmptyInterval({ start, end })) return;
    const revision = await attempt.snapshot(keyspace, start);
    const read = { ...this.#requests.get(start, {}, revision), deadlineMs: attempt.deadlineMs };
    const decodeRow = this.#requests.rowMaker(false);
    const { limit, pageSize } = options;
    const interval: ReadInterval = { keyspace, start, end: start, rows: [] };
    const { rows } = interval;
    const pages = scanPages(
      attempt.transport,
      read,
      end,
      { limit, pageSize, signal: attempt.signal },
      decodeRow,
    );
    // Each row is recorded before the caller gets it, because the caller may never resume or close this generator.
    try {
      for await (const row of pages) {
        if (rows.length === 0) attempt.intervals.push(interval);
        rows.push({ key: row.keyBytes, revision: row.revision });
        interval.end = keyBehind(row.keyBytes) ?? EMPTY_BYTES;
        yield row as Row<T>;
      }
    } catch (error) {
      attempt.abort(error);
    }
    if (limit !== undefined && rows.length >= limit) return;
    if (rows.length === 0) attempt.intervals.push(interval);
    interval.end = end;
  }

  #write(key: Uint8Array, toStep: (earlier?: Expiry) => Omit<RequestedStep, 'key'>): void {
    const { keyspace } = this.#requests;
    const name = this.#formatName(key);
    void this.#attempt
      .open()
      .inOrder((writes) => writes.set(name, { keyspace, key, ...toStep(writes.get(name)) }));
  }

  #formatName(key: Uint8Array): string {
    return readName(this.#requests.keyspace, key);
  }

  #toItem({
    kind,
    key,
    value = EMPTY_BYTES,
    contentType = EMPTY_BYTES,
  }: RequestedStep): StoredItem<T> | undefined {
    const found = kind === OpKind.put;
    return this.#requests.stepItem({ revision: 0, found, value, contentType, expiresAtMs: 0 }, key);
  }
}

/** Keys are never empty, so this is the first possible one. */
export const FIRST_KEY = Uint8Array.of(0);

function toContent({ value = EMPTY_BYTES, contentType = EMPTY_BYTES }: Partial<Content>): Content {
  return { value: copyBytes(value), contentType: copyBytes(contentType) };
}
