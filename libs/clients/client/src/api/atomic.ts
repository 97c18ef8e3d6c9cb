import { decodeInt64, type Revision } from '@holdfast/io';
import {
  type Delivery,
  type Fence,
  type Operation,
  type OpResult,
  type RequestedCheck,
  type RequestedStep,
  type Transport,
  type Key,
  keyBytes,
  type CallOptions,
  execute,
} from '@holdfast/transport';
import { badRequest, Condition, HoldfastError, OpKind, type StepResult } from '@holdfast/wire';
import { ATOMIC, ATOMIC_STEPS } from './arguments/generated/signatures.ts';
import { checkMethods, rejectAwait } from './arguments/signature.ts';
import { CoordinatedParts, toFence } from '@holdfast/transactions';
import { markSettled } from './coordination/message.ts';
import type { MessageOptions, MessageStepOptions, Queue } from './coordination/queue.ts';
import { idempotencyKeyBytes } from './idempotency-key.ts';
import type { KeyOperationMapper, KeyspaceHandle } from './key-operation-mapper.ts';
import type { Counted, StoredItem, Written } from './results.ts';
import { encodeCondition, type MergePatch, type PatchOperation } from './patch.ts';
import type {
  FieldCondition,
  IncrementOptions,
  PatchStepOptions,
  SetStepOptions,
  WriteCallOptions,
} from './options.ts';

/** A condition for a key: exactly one of these. */
export type Check<T> =
  /** The key has exactly this revision; 0: it has no value. */
  | { readonly revision: number }
  /** The key has a value, or has none. */
  | { readonly exists: boolean }
  /**
   * The stored bytes equal the encoding of this value. JSON that was stored with other white space, member order or spelling
   * of numbers does not match, even if the value comes from a `get`. Check the revision to detect a change since a read.
   */
  | { readonly value: T }
  /** The key has a value for which this condition on its fields is true. */
  | { readonly where: FieldCondition };

/** The result of a transaction. */
export interface AtomicResult {
  /** All checks held. */
  readonly committed: boolean;
  /** The revision of all its writes. */
  readonly revision: Revision;
  /** Position of the first failed check, in the order in which they were added; undefined when all held. */
  readonly failedCheck: number | undefined;
  /** One result for each executed step: those of the builder, or those of `otherwise` after a failed check. */
  readonly results: readonly unknown[];
  /** This is the stored result of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
}

type MapResult = (result: StepResult) => unknown;

/** The checks and steps of a transaction so far. */
class Draft {
  readonly checks: RequestedCheck[] = [];
  readonly success = new StepList(this);
  readonly failure = new StepList(this);
  readonly coordinated = new CoordinatedParts();
  isCommitted = false;

  /** @throws HoldfastError `HF_BAD_REQUEST` after the commit, when a further check or step could have no effect. */
  checkOpen(): void {
    if (this.isCommitted)
      throw badRequest('a transaction is committed once, and cannot be changed afterwards');
  }
}

/** Steps in order, and the type of each result. */
class StepList {
  readonly steps: RequestedStep[] = [];
  readonly maps: MapResult[] = [];
  writes = false;
  readonly #draft: Draft;

  constructor(draft: Draft) {
    this.#draft = draft;
  }

  add(step: RequestedStep, map: MapResult): void {
    this.#draft.checkOpen();
    this.steps.push(step);
    this.writes ||= step.kind !== OpKind.get;
    this.maps.push(map);
  }
}

/**
 * A transaction: checks, and steps that are applied together at one revision, or not at all. Its keys can be in any
 * keyspaces.
 *
 * ```ts
 * const { committed } = await accounts
 *   .atomic()
 *   .check('ada', { revision: ada.revision })
 *   .set('ada', { balance: 90 })
 *   .in(counters)
 *   .increment('transfers')
 *   .commit();
 * ```
 *
 * Checks apply to the state before the transaction; each step sees the writes of earlier steps. A transaction has at
 * most 21,000 checks and steps, and its request and its response have at most 8 MiB each. It can be committed once.
 */
export class Atomic<T> {
  static {
    checkMethods(this.prototype, ATOMIC);
    rejectAwait(this.prototype, 'a transaction cannot be awaited: call commit() to send it');
  }

  readonly #transport: Transport;
  readonly #requests: KeyOperationMapper<T>;
  readonly #draft: Draft;
  readonly #success: AtomicSteps<T>;

  /** @param draft that of a transaction that this one continues in another keyspace */
  constructor(transport: Transport, requests: KeyOperationMapper<T>, draft: Draft = new Draft()) {
    this.#transport = transport;
    this.#requests = requests;
    this.#draft = draft;
    this.#success = new AtomicSteps(requests, draft.success);
  }

  /** The same transaction, continued in another keyspace of this client. */
  in<U>(keyspace: KeyspaceHandle<U>): Atomic<U> {
    return new Atomic(this.#transport, keyspace.requestsFor(this.#transport), this.#draft);
  }

  /**
   * Adds a condition on the state before the transaction: `{ revision }`, `{ exists }`, `{ value }` or `{ where }`. If any condition
   * fails, only the steps of {@link otherwise} are executed, and the result has `committed: false`.
   */
  check(key: Key, wanted: Check<T>): this {
    this.#draft.checkOpen();
    const { condition, revision, value } = this.#toCondition(wanted);
    this.#draft.checks.push({
      keyspace: this.#requests.keyspace,
      key: keyBytes(key),
      condition,
      revision,
      value,
    });
    return this;
  }

  #toCondition(wanted: Check<T>): Pick<RequestedCheck, 'condition' | 'revision' | 'value'> {
    if ('where' in wanted)
      return { condition: Condition.matches, value: encodeCondition(wanted.where, this.#requests.keyspace) };
    const { value, exists, revision } = wanted as { value?: T; exists?: boolean; revision?: number };
    if (value !== undefined)
      return { condition: Condition.valueEquals, value: this.#requests.encoded(value) };
    if (exists !== undefined) return { condition: exists ? Condition.exists : Condition.absent };
    return { condition: Condition.revisionEquals, revision };
  }

  /**
   * Adds a step that writes a value. The value is encoded at once, but nothing is sent before {@link commit}. The
   * result of the step is a {@link Written}.
   *
   * ```ts
   * await sessions.atomic().delete(oldId).set(newId, session, { ttlMs: 30 * 60_000 }).commit();
   * ```
   *
   * @param value Encoded by the codec of the keyspace, to at most 1 MiB.
   * @param options `ttlMs` is the time to live in milliseconds, and defaults to that of the keyspace. `contentType`
   *   defaults to that of the codec.
   * @throws HoldfastError `HF_BAD_REQUEST` if the transaction has already been committed.
   */
  set(key: Key, value: T, options: SetStepOptions = {}): this {
    this.#success.set(key, value, options);
    return this;
  }

  /**
   * Adds a merge patch, like {@link Keyspace.update}. Its result is a {@link Patched}. A patch that cannot be applied fails the whole
   * transaction.
   */
  update(key: Key, changes: MergePatch<T>, options: PatchStepOptions = {}): this {
    this.#success.update(key, changes, options);
    return this;
  }

  /** Adds a JSON Patch, like {@link Keyspace.patch} and {@link update}. */
  patch(key: Key, operations: readonly PatchOperation<T>[], options: PatchStepOptions = {}): this {
    this.#success.patch(key, operations, options);
    return this;
  }

  /** Adds a step that deletes a key. Its result is a {@link Written}, whose `existed` says whether the key had a value. */
  delete(key: Key): this {
    this.#success.delete(key);
    return this;
  }

  /**
   * Adds a step that increments a counter, like {@link Keyspace.increment}. Its result is a {@link Counted}. A value
   * that is not an integer fails the whole transaction.
   */
  increment(key: Key, delta = 1, options: Pick<IncrementOptions, 'ttlMs' | 'lease'> = {}): this {
    this.#success.increment(key, delta, options);
    return this;
  }

  /**
   * Adds a step that reads a key, including the writes of earlier steps. Its result is a {@link StoredItem}, or
   * undefined if the key does not exist.
   */
  get(key: Key): this {
    this.#success.get(key);
    return this;
  }

  /** Makes the transaction depend on a lock: unless this grant still holds it, the commit fails with `HF_LOCK_NOT_HELD`. */
  fence(fence: Fence): this {
    this.#draft.checkOpen();
    this.#draft.coordinated.fences.push(toFence(fence));
    return this;
  }

  /** Enqueues a message if the transaction commits. A known deduplication id fails the commit with `HF_DUPLICATE_MESSAGE`. */
  enqueue<M>(queue: Queue<M>, body: NoInfer<M>, options: MessageOptions = {}): this {
    this.#draft.checkOpen();
    this.#draft.coordinated.enqueue.push(queue.toStep(this.#transport, body, options));
    return this;
  }

  /** Removes a received message if the transaction commits. If the delivery is stale, the commit fails with `HF_RECEIPT_STALE`. */
  acknowledge(message: Delivery): this {
    this.#draft.checkOpen();
    this.#draft.coordinated.acknowledge(message, markSettled);
    return this;
  }

  /**
   * Removes a message that is ready, delayed or blocked if the transaction commits. For any other message, the commit fails with
   * `HF_MESSAGE_NOT_WAITING`, or with `ifWaiting`, skips this step.
   */
  cancel<M>(queue: Queue<M>, id: string, { ifWaiting }: MessageStepOptions = {}): this {
    this.#draft.checkOpen();
    this.#draft.coordinated.cancel.push({ ...queue.nameFor(this.#transport), id, ifWaiting });
    return this;
  }

  /** Like {@link cancel}, but makes the message due `delayMs` milliseconds after the commit has begun. It keeps its id. */
  reschedule<M>(queue: Queue<M>, id: string, delayMs: number, { ifWaiting }: MessageStepOptions = {}): this {
    this.#draft.checkOpen();
    this.#draft.coordinated.reschedule.push({ ...queue.nameFor(this.#transport), id, delayMs, ifWaiting });
    return this;
  }

  /**
   * Adds steps that are executed instead of the others when a check fails. In a transaction with a fence, a lease or messages, they
   * can only read.
   *
   * ```ts
   * const { committed, results } = await locks
   *   .atomic()
   *   .check('job', { exists: false })
   *   .set('job', owner)
   *   .otherwise((steps) => steps.get('job'))
   *   .commit();
   * ```
   */
  otherwise(steps: (otherwise: AtomicSteps<T>) => unknown): this {
    steps(new AtomicSteps(this.#requests, this.#draft.failure));
    return this;
  }

  /**
   * Sends the transaction. A failed check is a result with `committed: false`, not an error.
   *
   * @returns Whether all checks have held, the revision of the writes, and one result for each executed step.
   * @throws HoldfastError `HF_BAD_REQUEST` if the transaction is empty or has already been committed,
   *   `HF_BATCH_TOO_LARGE` above its limits, and the errors of its steps. With the outcome `unknown`, either all writes
   *   were applied or none.
   */
  async commit(options: CallOptions & Pick<WriteCallOptions, 'idempotencyKey'> = {}): Promise<AtomicResult> {
    const draft = this.#draft;
    draft.checkOpen();
    draft.isCommitted = true;
    const { checks } = draft;
    const success = draft.success.steps;
    const failure = draft.failure.steps;
    const first = checks[0] ?? success[0] ?? failure[0] ?? draft.coordinated.target;
    if (first === undefined) {
      throw new HoldfastError('HF_BAD_REQUEST', { detail: 'a transaction needs at least one step' });
    }
    const operation: Operation = {
      kind: OpKind.transaction,
      keyspace: first.keyspace ?? this.#requests.keyspace,
      key: first.key,
      transaction: { checks, success, failure, ...draft.coordinated.steps },
      idempotencyKey: idempotencyKeyBytes(options.idempotencyKey),
      deadlineMs: options.deadlineMs,
    };
    return execute(this.#transport, operation, (result) => this.#result(result), options.signal);
  }

  #result(result: OpResult): AtomicResult {
    const { failedCheck, results } = result.transaction();
    if (result.succeeded) this.#draft.coordinated.committed();
    const { maps } = result.succeeded ? this.#draft.success : this.#draft.failure;
    return {
      committed: result.succeeded,
      revision: result.revision,
      failedCheck,
      results: results.map((step, i) => maps[i]?.(step)),
      replayed: result.replayed,
    };
  }
}

/** Adds steps in one keyspace to a transaction. */
export class AtomicSteps<T> {
  static {
    checkMethods(this.prototype, ATOMIC_STEPS);
  }

  readonly #requests: KeyOperationMapper<T>;
  readonly #list: StepList;

  constructor(requests: KeyOperationMapper<T>, list: StepList) {
    this.#requests = requests;
    this.#list = list;
  }

  /** Its result is a {@link Written}. */
  set(key: Key, value: T, options: SetStepOptions = {}): this {
    return this.#add(this.#requests.set(keyBytes(key), value, options), written);
  }

  /** Its result is a {@link Patched}. */
  update(key: Key, changes: MergePatch<T>, options: PatchStepOptions = {}): this {
    return this.#patch(keyBytes(key), changes, false, options);
  }

  /** Its result is a {@link Patched}. */
  patch(key: Key, operations: readonly PatchOperation<T>[], options: PatchStepOptions = {}): this {
    return this.#patch(keyBytes(key), operations, true, options);
  }

  #patch(key: Uint8Array, given: unknown, isJsonPatch: boolean, options: PatchStepOptions): this {
    const { patch, patched } = this.#requests;
    return this.#add({ ...patch(key, given, isJsonPatch, options), kind: OpKind.put }, (result) =>
      patched(result, { key }),
    );
  }

  /** Its result is a {@link Written}. */
  delete(key: Key): this {
    return this.#add({ kind: OpKind.delete, key: keyBytes(key) }, written);
  }

  /** Its result is a {@link Counted}. */
  increment(key: Key, delta = 1, options: Pick<IncrementOptions, 'ttlMs' | 'lease'> = {}): this {
    const { value, ttlMs, lease } = this.#requests.increment(keyBytes(key), delta, options);
    return this.#add({ kind: OpKind.increment, key: keyBytes(key), value, ttlMs, lease }, counted);
  }

  /** Its result is a {@link StoredItem}, or undefined. If the value cannot be decoded, access to `value` throws. */
  get(key: Key): this {
    const { stepItem } = this.#requests;
    const bytes = keyBytes(key);
    const map = (result: StepResult): StoredItem<T> | undefined =>
      stepItem(result, bytes, this.#list.writes ? 'applied' : 'not_applied');
    return this.#add({ kind: OpKind.get, key: bytes }, map);
  }

  #add({ kind, key, value, contentType, ttlMs, patchFlags, lease }: RequestedStep, map: MapResult): this {
    this.#list.add(
      { kind, keyspace: this.#requests.keyspace, key, value, contentType, ttlMs, patchFlags, lease },
      map,
    );
    return this;
  }
}

function written({ revision, found }: StepResult): Written {
  return { revision: revision as Revision, existed: found, replayed: false };
}

function counted({ revision, value }: StepResult): Counted {
  return {
    value: decodeInt64(value),
    revision: revision as Revision,
    replayed: false,
  };
}
