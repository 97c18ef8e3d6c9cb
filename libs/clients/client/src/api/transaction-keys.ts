import { copyBytes, EMPTY_BYTES, type Revision } from '@holdfast/io';
import { applyStep, type Content, isRelativeStep, type PendingWrites } from '@holdfast/query';
import {
  capture,
  execute,
  type Key,
  keyBytes,
  type Operation,
  type OpResult,
  type RequestedStep,
} from '@holdfast/transport';
import { isStatementStep, KEEP_TTL, keyBehind, OpKind, parseCounter, PatchFlag } from '@holdfast/wire';
import { TRANSACTION_KEYS } from './arguments/generated/signatures.ts';
import { checkMethods } from './arguments/signature.ts';
import {
  type Attempt,
  FIRST_KEY,
  type ReadInterval,
  readName,
  type TransactionStatements,
} from '@holdfast/transactions';
import { isEmptyInterval, toInterval } from './interval.ts';
import type { KeyOperationMapper } from './key-operation-mapper.ts';
import type { IncrementOptions, PatchStepOptions, ScanCallOptions, SetStepOptions } from './options.ts';
import type { MergePatch, PatchOperation } from './patch.ts';
import type { Counted, Patched, StoredItem } from './results.ts';
import { type Row, scanPages } from './scan.ts';
import { UnreadableValueError } from './unreadable-value.ts';

type Expiry = Pick<RequestedStep, 'ttlMs' | 'lease' | 'patchFlags'>;
type Returning = { readonly returning: 'new' | 'old' };
type IncrementStepOptions = Pick<IncrementOptions, 'ttlMs' | 'lease'> & {
  readonly returning?: 'new' | undefined;
};

/** After so many steps of one key, a further one is computed from the snapshot, so that a loop stays within the limit of steps. */
const RELATIVE_STEPS_MAX = 8;
const KEPT: Expiry = { patchFlags: KEEP_TTL };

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
  readonly #statements: TransactionStatements;
  readonly #requests: KeyOperationMapper<T>;

  constructor(attempt: Attempt, statements: TransactionStatements, requests: KeyOperationMapper<T>) {
    this.#attempt = attempt;
    this.#statements = statements;
    this.#requests = requests;
  }

  /** Undefined when the key has no value. The revision of an own write is 0. */
  async get(key: Key): Promise<StoredItem<T> | undefined> {
    const attempt = this.#attempt.open();
    const bytes = keyBytes(key);
    // The snapshot does not change, so later calls need not wait for the request.
    const steps = await attempt.inOrder((writes) => writes.ofKey(this.#requests.keyspace, bytes));
    if (steps.length === 0) return this.#read(bytes, this.#requests.item);
    return this.#toItem(bytes, await this.#readAfter(bytes, steps));
  }

  /** The value of a key after its pending steps. Unless they replace the stored value, that is read and checked. */
  async #readAfter(key: Uint8Array, steps: readonly RequestedStep[]): Promise<Content | undefined> {
    const last = steps.at(-1);
    if (last !== undefined && !isRelativeStep(last)) return applyStep(undefined, last);
    if (steps.some(isStatementStep)) return this.#statements.readPending(this.#requests.keyspace, key, steps);
    const stored = await this.#read(key, (result) => (result.found ? toContent(result) : undefined));
    try {
      return steps.reduce<Content | undefined>(applyStep, stored);
    } catch (error) {
      return this.#attempt.abort(error);
    }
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
    return execute(attempt.transport, read, record, attempt.signal).catch((error: unknown) =>
      this.#abort(error),
    );
  }

  /** Writes a value at the commit. The value is encoded at once. */
  set(key: Key, value: T, options: SetStepOptions = {}): void {
    const bytes = keyBytes(key);
    const request = this.#requests.set(bytes, value, options);
    const { keepTtl } = options;
    this.#write(bytes, (replaced = request) => {
      // It takes over the expiry that the write which it replaces would have left. That of a model replaces none.
      const { ttlMs, patchFlags, lease } = keepTtl === true && !isRelativeStep(request) ? replaced : request;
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

  /** Applies a merge patch, like {@link Keyspace.update}, in the way of {@link patch}. */
  update(key: Key, changes: MergePatch<T>, options: PatchStepOptions & Returning): Promise<Patched<T>>;
  update(key: Key, changes: MergePatch<T>, options?: PatchStepOptions): Promise<void>;
  async update(key: Key, changes: MergePatch<T>, options: PatchStepOptions = {}): Promise<Patched<T> | void> {
    return this.#patch(keyBytes(key), changes, false, options);
  }

  /**
   * Applies a JSON Patch at the commit, to the value that the key has then, so it does not conflict with other writes. With
   * `returning`, it also reads the key like {@link get} and must be awaited; the revision of the result is 0.
   *
   * It has the errors of {@link Keyspace.patch}. They fail the whole transaction, even if the function catches them. If one occurs at
   * the commit, the function runs again, and this call then reads the key and throws it.
   */
  patch(
    key: Key,
    operations: readonly PatchOperation<T>[],
    options: PatchStepOptions & Returning,
  ): Promise<Patched<T>>;
  patch(key: Key, operations: readonly PatchOperation<T>[], options?: PatchStepOptions): Promise<void>;
  async patch(
    key: Key,
    operations: readonly PatchOperation<T>[],
    options: PatchStepOptions = {},
  ): Promise<Patched<T> | void> {
    return this.#patch(keyBytes(key), operations, true, options);
  }

  /** Adds to a counter, like {@link Keyspace.increment}, in the way of {@link patch}. */
  increment(key: Key, delta: number, options: IncrementStepOptions & Returning): Promise<Counted>;
  increment(key: Key, delta?: number, options?: IncrementStepOptions): Promise<void>;
  async increment(
    key: Key,
    delta = 1,
    { returning, ...options }: IncrementStepOptions = {},
  ): Promise<Counted | void> {
    const { key: bytes, value, ttlMs, lease } = this.#requests.increment(keyBytes(key), delta, options);
    const step = { kind: OpKind.increment, key: bytes, value, ttlMs, lease };
    const changed = await this.#change(step, lease === undefined, returning !== undefined);
    if (returning === undefined) return undefined;
    return {
      value: parseCounter(changed?.new?.value ?? EMPTY_BYTES) ?? 0,
      revision: 0 as Revision,
      replayed: false,
    };
  }

  async #patch(
    key: Uint8Array,
    given: unknown,
    isJsonPatch: boolean,
    { returning, ...options }: PatchStepOptions,
  ): Promise<Patched<T> | undefined> {
    const {
      value,
      contentType,
      ttlMs,
      lease,
      patchFlags = 0,
    } = this.#requests.patch(key, given, isJsonPatch, options);
    const step = { kind: OpKind.put, key, value, contentType, ttlMs, lease, patchFlags };
    const changed = await this.#change(
      step,
      (patchFlags & PatchFlag.keepsExpiry) !== 0,
      returning !== undefined,
    );
    if (returning === undefined) return undefined;
    const item = this.#toItem(key, changed?.[returning]);
    return {
      revision: 0 as Revision,
      existed: changed?.old !== undefined,
      replayed: false,
      value: item?.value,
    };
  }

  /**
   * Adds a patch or an increment. Where its result is needed or known, it becomes a put of that result.
   *
   * @param keepsExpiry the expiry of the step applies only if the key has no value
   * @returns undefined if it is left to the commit
   */
  #change(
    step: RequestedStep,
    keepsExpiry: boolean,
    isReturned: boolean,
  ): Promise<Readonly<Record<'old' | 'new', Content | undefined>> | undefined> {
    const attempt = this.#attempt.open();
    const { keyspace } = this.#requests;
    const { key } = step;
    const work = async (writes: PendingWrites) => {
      const steps = writes.ofKey(keyspace, key);
      const replaced = findReplaced(steps);
      if (!isReturned && !attempt.isChecked && replaced === undefined && steps.length < RELATIVE_STEPS_MAX) {
        writes.add({ ...step, keyspace });
        return undefined;
      }
      const old = await this.#readAfter(key, steps);
      const next = applyStep(old, step);
      const own: Expiry = { ttlMs: step.ttlMs, lease: step.lease };
      const { ttlMs, lease, patchFlags } = keepsExpiry && old !== undefined ? (replaced ?? KEPT) : own;
      writes.add({ kind: OpKind.put, keyspace, key, ...next, ttlMs, lease, patchFlags });
      return { old, new: next };
    };
    return isReturned ? attempt.request(work) : attempt.inOrder(work);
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
      this.#abort(error);
    }
    if (limit !== undefined && rows.length >= limit) return;
    if (rows.length === 0) attempt.intervals.push(interval);
    interval.end = end;
  }

  /** A value that cannot be decoded has been read, and is checked like any other. */
  #abort(error: unknown): never {
    if (error instanceof UnreadableValueError) throw error;
    return this.#attempt.abort(error);
  }

  #write(key: Uint8Array, toStep: (replaced?: Expiry) => Omit<RequestedStep, 'key'>): void {
    const { keyspace } = this.#requests;
    void this.#attempt
      .open()
      .inOrder((writes) =>
        writes.add({ keyspace, key, ...toStep(findReplaced(writes.ofKey(keyspace, key))) }),
      );
  }

  #formatName(key: Uint8Array): string {
    return readName(this.#requests.keyspace, key);
  }

  #toItem(key: Uint8Array, content: Content | undefined): StoredItem<T> | undefined {
    return content && this.#requests.stepItem({ revision: 0, found: true, expiresAtMs: 0, ...content }, key);
  }
}

/** The pending step of a key that a put would replace. */
function findReplaced(steps: readonly RequestedStep[]): RequestedStep | undefined {
  const last = steps.at(-1);
  return last === undefined || isRelativeStep(last) ? undefined : last;
}

function toContent({ value = EMPTY_BYTES, contentType = EMPTY_BYTES }: Partial<Content>): Content {
  return { value: copyBytes(value), contentType: copyBytes(contentType) };
}
