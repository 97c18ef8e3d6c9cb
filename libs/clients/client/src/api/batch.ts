import {
  asIs,
  type Operation,
  type OpResult,
  type Transport,
  type Key,
  keyBytes,
  type MapResult,
  type CallOptions,
} from '@holdfast/transport';
import { badRequest, HoldfastError, isWrite } from '@holdfast/wire';
import { BATCH } from './arguments/generated/signatures.ts';
import { checkMethods, rejectAwait } from './arguments/signature.ts';
import { BATCH_ENTRIES_MAX } from '../base/limits.ts';
import { BatchError } from './batch-error.ts';
import type { Keyspace } from './keyspace.ts';
import type { Counted, Item, Patched, SwapResult, Written } from './results.ts';
import type { MergePatch, PatchOperation } from './patch.ts';
import { executeMany } from './many.ts';
import type {
  CompareOptions,
  DeleteOptions,
  GetOptions,
  PatchOptions,
  PerCall,
  SetOptions,
  IncrementOptions,
} from './options.ts';
import { readRevision } from './read-revision.ts';

interface Entry {
  readonly operation: Operation;
  readonly map: MapResult<object | undefined>;
  /** Converts certain errors to results. */
  readonly failed?: (error: HoldfastError) => object | undefined;
}

/**
 * Operations that are sent together: one frame per leader or few requests to a gateway, one promise for all.
 *
 * ```ts
 * const [ada, saved] = await db.batch().get(users, '42').set(users, '43', { name: 'Grace' }).send();
 * ```
 *
 * Each operation is executed separately: this saves round trips, but is not a transaction. Operations on the same key
 * are executed in the order in which they were added, all others concurrently. Each instance can be sent once. Deadline
 * and signal are those of `send`. A batch has at most 65,536 operations; adding another throws `HF_BATCH_TOO_LARGE`.
 *
 * @typeParam R The tuple of results, which grows with each added operation.
 */
export class Batch<R extends readonly unknown[] = []> {
  static {
    checkMethods(this.prototype, BATCH);
    rejectAwait(this.prototype, 'a batch cannot be awaited: call send() to send it');
  }

  readonly #transport: Transport;
  readonly #entries: Entry[] = [];
  #sent = false;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** The number of operations that have been added. */
  get length(): number {
    return this.#entries.length;
  }

  /** Adds a read, like {@link Keyspace.get}. Its result is an {@link Item}, or undefined if the key does not exist. */
  get<T>(
    keyspace: Keyspace<T>,
    key: Key,
    options: PerCall<GetOptions> = {},
  ): Batch<[...R, Item<T> | undefined]> {
    const { get, item } = keyspace.requestsFor(this.#transport);
    return this.#add({ operation: get(keyBytes(key), options, readRevision(options)), map: item });
  }

  /**
   * Adds a write, with the options and limits of {@link Keyspace.set}. The value is encoded at once. Its result is a
   * {@link Written}.
   */
  set<T>(
    keyspace: Keyspace<T>,
    key: Key,
    value: T,
    options: PerCall<SetOptions> = {},
  ): Batch<[...R, Written]> {
    const { set, written, writtenUnseen } = keyspace.requestsFor(this.#transport);
    const map = options.returnExisted === true ? written : writtenUnseen;
    return this.#add({ operation: set(keyBytes(key), value, options), map });
  }

  /** Adds a merge patch, like {@link Keyspace.update}. Its result is a {@link Patched}. */
  update<T>(
    keyspace: Keyspace<T>,
    key: Key,
    changes: NoInfer<MergePatch<T>>,
    options: PerCall<PatchOptions> = {},
  ): Batch<[...R, Patched<T>]> {
    const { patch, patched } = keyspace.requestsFor(this.#transport);
    return this.#add({ operation: patch(keyBytes(key), changes, false, options), map: patched });
  }

  /** Adds a JSON Patch, like {@link Keyspace.patch}. Its result is a {@link Patched}. */
  patch<T>(
    keyspace: Keyspace<T>,
    key: Key,
    operations: readonly NoInfer<PatchOperation<T>>[],
    options: PerCall<PatchOptions> = {},
  ): Batch<[...R, Patched<T>]> {
    const { patch, patched } = keyspace.requestsFor(this.#transport);
    return this.#add({ operation: patch(keyBytes(key), operations, true, options), map: patched });
  }

  /** Adds a deletion, like {@link Keyspace.delete}. Its result is a {@link Written}. */
  delete<T>(keyspace: Keyspace<T>, key: Key, options: PerCall<DeleteOptions> = {}): Batch<[...R, Written]> {
    const requests = keyspace.requestsFor(this.#transport);
    return this.#add({ operation: requests.delete(keyBytes(key), options), map: requests.written });
  }

  /** Adds an increment of a counter, like {@link Keyspace.increment}. Its result is a {@link Counted}. */
  increment<T>(
    keyspace: Keyspace<T>,
    key: Key,
    delta = 1,
    options: PerCall<IncrementOptions> = {},
  ): Batch<[...R, Counted]> {
    const { increment, counted } = keyspace.requestsFor(this.#transport);
    return this.#add({ operation: increment(keyBytes(key), delta, options), map: counted });
  }

  /**
   * Adds a conditional write, like {@link Keyspace.compareAndSet}. Its result is a {@link SwapResult}; a failed
   * condition does not fail the batch.
   */
  compareAndSet<T>(
    keyspace: Keyspace<T>,
    key: Key,
    value: T,
    options: PerCall<CompareOptions>,
  ): Batch<[...R, SwapResult]> {
    const { compareAndSet, swapped, notSwapped } = keyspace.requestsFor(this.#transport);
    const operation = compareAndSet(keyBytes(key), value, options);
    return this.#add({ operation, map: swapped, failed: notSwapped });
  }

  /**
   * Sends all operations, and waits for all of their results.
   *
   * @param options An explicit deadline in milliseconds and a signal apply to the whole call. The default deadline applies to each
   *   operation, from when it is sent.
   * @returns One result for each operation, in the order in which they were added.
   * @throws BatchError if at least one operation has failed. It has the result or the error of each; successful writes
   *   are not undone.
   * @throws HoldfastError `HF_BAD_REQUEST` if the batch has already been sent.
   */
  async send(options: CallOptions = {}): Promise<R> {
    if (this.#sent) throw badRequest('a batch is sent once');
    this.#sent = true;
    const { deadlineMs } = options;
    const entries = this.#entries;
    const operations = entries.map(({ operation }) => ({ ...operation, deadlineMs }));
    const answers = await executeMany(this.#transport, operations, options, {
      toOperation: (operation) => operation,
      map: asIs,
      isOrdered: operations.some(({ kind }) => isWrite(kind)),
    });
    const results = answers.map((answer, i) => {
      const { map, failed } = entries[i];
      return answer instanceof HoldfastError
        ? (failed?.(answer) ?? answer)
        : mapped(map, answer, operations[i]);
    });
    if (results.some((result) => result instanceof HoldfastError)) {
      throw new BatchError(results, (i) => isWrite(operations[i].kind));
    }
    return results as readonly unknown[] as R;
  }

  #add<N extends readonly unknown[]>(entry: Entry): Batch<N> {
    if (this.#sent) throw badRequest('a batch is sent once');
    if (this.#entries.length === BATCH_ENTRIES_MAX)
      throw new HoldfastError('HF_BATCH_TOO_LARGE', {
        detail: `a batch has at most ${BATCH_ENTRIES_MAX} operations`,
      });
    this.#entries.push(entry);
    return this as unknown as Batch<N>;
  }
}

/** A value that its codec rejects fails only its own call, so that the other results are returned. */
function mapped(map: Entry['map'], answer: OpResult, operation: Operation): object | undefined {
  try {
    return map(answer, operation);
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
}
