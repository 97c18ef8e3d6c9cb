/// <reference lib="esnext.disposable" preserve="true" />
import type { Indexes, Cluster, Keyspaces, Schemas } from '@holdfast/control';
import type { Coordination, RateLimitRequest, RateLimitResult } from '@holdfast/coordination';
import { EMPTY_BYTES, type KeyspaceId, type Random } from '@holdfast/io';
import type { StatementRunner } from '@holdfast/query';
import {
  findOperation,
  InteractiveTransactions,
  type ListRunner,
  type PageRunner,
} from '@holdfast/transactions';
import {
  type AbortSignalLike,
  asIs,
  type CallOptions,
  capture,
  type DataOperation,
  execute,
  type Operation,
  type OpResult,
  type Transport,
  type WatchHandle,
  type WatchQuery,
  type WatchSink,
} from '@holdfast/transport';
import {
  DEADLINE_MS_MAX,
  hasCode,
  HoldfastError,
  type OperationRecord,
  OpKind,
  userKeyspace,
} from '@holdfast/wire';
import { CLIENT, COORDINATION, STATEMENTS } from './arguments/generated/signatures.ts';
import { checked, checkMethods } from './arguments/signature.ts';
import { type Query, queryOver, toStatement } from './query/query.ts';
import type { QueryOptions } from './options.ts';
import type { Statement } from './query/sql-template.ts';
import { isControlled } from '../base/flow/admission.ts';
import { FlowControlledTransport } from '../base/flow/flow-controlled-transport.ts';
import type { ClientObserver } from '../base/observer.ts';
import {
  type ExpectedStatement,
  toListRequest,
  toTransactResult,
  type TransactOptions,
  type TransactResult,
} from './query/transact.ts';
import { controlLists, controlRequest, controlStatements, controlTransaction } from './controlled-calls.ts';
import { isChecked } from '../base/refusal.ts';
import { Batch } from './batch.ts';
import { type Codec, json } from './codec.ts';
import { Election } from './coordination/election.ts';
import type { CodecOption } from './coordination/json-text.ts';
import { grantLease, type Lease } from './coordination/lease.ts';
import { acquire, type KeyspaceOption, type Lock, type LockOptions } from './coordination/lock.ts';
import { Queue } from './coordination/queue.ts';
import { type Activity, Session } from './coordination/session.ts';
import { ContentTypes } from './content-type.ts';
import { idempotencyKeyBytes } from './idempotency-key.ts';
import { rejectGenerator } from './arguments/reject-generator.ts';
import { Transaction } from './transaction.ts';
import { KeyOperationMapper } from './key-operation-mapper.ts';
import { Keyspace } from './keyspace.ts';

/** What a client is made of. Each transport has its own implementation of these. @internal */
export interface ClientParts {
  readonly transport: Transport;
  /** For the jitter of retries. */
  readonly random: Random;
  readonly observer?: ClientObserver | undefined;
  /** These three check their arguments themselves, because their signatures depend on the transport. */
  readonly cluster: Cluster;
  readonly keyspaces: Keyspaces;
  readonly indexes: Indexes;
  readonly schemas: Schemas;
  readonly statements: StatementRunner;
  readonly lists: ListRunner;
  readonly coordination: Coordination;
  /** The default name of the holders of its locks. */
  readonly defaultHolder?: string | undefined;
  /** The client acts for other callers, and has no flow control. */
  readonly isProxy?: boolean | undefined;
  /** No call may wait for another one (ADR 0176). */
  readonly isolatesCalls?: boolean | undefined;
}

/**
 * A client of one cluster. Create one per process and share it: it keeps its connections open. Every method works
 * the same over `holdfast://` and over HTTP. Operations can be started before {@link ready}; they wait for a connection.
 *
 * Operations in progress are concurrent: await the first one if the order matters. Any number of them can be started at once: the
 * client sends as many as the cluster takes, and the default deadline of the others begins when they are sent.
 *
 * Every method checks its arguments. A wrong type, an unknown option or a surplus argument fails with `HF_BAD_REQUEST` (for a
 * key: `HF_KEY_INVALID`) before anything is sent.
 */
export class Client {
  static {
    checkMethods<Omit<Client, 'close'>>(this.prototype, CLIENT);
  }

  readonly #transport: Transport;
  readonly #getInteractions: () => InteractiveTransactions;
  readonly #lists: ListRunner;
  readonly #pages: PageRunner;
  readonly #session: Session;
  readonly #contentTypes = new ContentTypes();
  /** The members of the cluster, and changes to them. */
  readonly cluster: Cluster;
  /** Creates, lists, changes and deletes keyspaces. */
  readonly keyspaces: Keyspaces;
  /** The indexes of keyspaces. */
  readonly indexes: Indexes;
  /** The JSON Schemas of keyspaces. */
  readonly schemas: Schemas;
  /** Runs statements page by page; see {@link query} for all rows at once. */
  readonly statements: StatementRunner;
  /** The single requests for leases, locks, queues and rate limits, without renewals and retries. Prefer {@link lock} and the like. */
  readonly coordination: Coordination;

  /** Use `connect` or `open`. @internal */
  constructor({ random, coordination, isProxy = false, isolatesCalls = false, ...parts }: ClientParts) {
    const transport =
      isProxy || isControlled(parts.transport)
        ? parts.transport
        : new FlowControlledTransport(parts.transport, random, parts.observer);
    const statements = controlStatements(transport, parts.statements);
    this.#transport = transport;
    this.#session = new Session(coordination, transport.clock, random, parts.defaultHolder);
    // The transactions of one instance take turns after a conflict.
    const shared = isolatesCalls ? undefined : new InteractiveTransactions(transport, random);
    this.#getInteractions = () => shared ?? new InteractiveTransactions(transport, random);
    this.#lists = controlLists(transport, parts.lists);
    this.#pages = { page: (request) => statements.page(request), pages: (list) => this.#lists.pages(list) };
    this.cluster = parts.cluster;
    this.keyspaces = parts.keyspaces;
    this.indexes = parts.indexes;
    this.schemas = parts.schemas;
    this.statements = checked<StatementRunner>(statements, STATEMENTS);
    this.coordination = checked(coordination, COORDINATION);
  }

  /** For test clusters: what this client keeps alive or waits for. @internal */
  get activities(): ReadonlySet<Activity> {
    return this.#session.activities;
  }

  /** For the CLI, which keeps rows as text. @internal */
  get listRunner(): Pick<ListRunner, 'transact'> {
    return this.#lists;
  }

  /** Number of operations in progress, including the calls that wait to be sent. */
  get pendingOps(): number {
    return this.#transport.pendingOps;
  }

  /**
   * Resolves when the range map is known.
   *
   * @throws HoldfastError `HF_UNAVAILABLE` when no seed responds within `deadlineMs`. At once after a permanent
   * rejection (`HF_UNAUTHENTICATED`, `HF_WRONG_CLUSTER`, `HF_VERSION_MISMATCH`).
   */
  ready(deadlineMs: number = this.#transport.deadlineMs): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancel = this.#transport.clock.schedule(Math.min(deadlineMs, DEADLINE_MS_MAX), () => {
        forget();
        const cause = this.#transport.lastError;
        const detail = `no seed responded within ${deadlineMs} ms${cause === undefined ? '' : `; last: ${cause.message}`}`;
        reject(new HoldfastError('HF_UNAVAILABLE', { detail, cause }));
      });
      const forget = this.#transport.whenReady((failure) => {
        cancel();
        if (failure === undefined) resolve();
        else reject(failure);
      });
    });
  }

  /**
   * A keyspace with JSON values. The type is declared by the application and not checked.
   *
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND` for a name that begins with `_`, which no keyspace of a user has
   */
  keyspace<T = unknown>(name: string): Keyspace<T>;
  /** A keyspace with the value type of the codec. */
  keyspace<T>(name: string, codec: Codec<T>): Keyspace<T>;
  keyspace<T>(name: string, codec: Codec<T> = json<T>()): Keyspace<T> {
    const requests = new KeyOperationMapper(userKeyspace(name), codec, this.#contentTypes);
    return new Keyspace(this.#transport, requests, this.#session);
  }

  /**
   * The rows of a statement in a subset of SQL, as objects. Their type is declared by the application and not checked.
   * The statement runs when the result is awaited or iterated, or one of its methods is called.
   *
   * ```ts
   * await db.query(sql`UPDATE users SET age = ${37} WHERE _key = ${'ada'}`);
   * for await (const { _key } of db.query<{ _key: string }>('SELECT _key FROM users WHERE city = $1', ['Bern'])) …
   * const { changed } = await db.query(sql`DELETE FROM users WHERE age < ${18}`).changes();
   * ```
   */
  query<T = Record<string, unknown>>(
    statement: string | Statement,
    parameters: readonly unknown[] = [],
    options: QueryOptions = {},
  ): Query<T> {
    return queryOver<T>(() => this.statements, toStatement(statement, parameters), options);
  }

  /**
   * Runs up to 100 statements in order, as one strictly serializable transaction and with one request. Conflicts are retried until the
   * deadline. All rows of the results can have 256 KiB, or 4 MiB if the list only reads.
   *
   * ```ts
   * const { results } = await db.transact([
   *   { statement: sql`UPDATE stock SET left = left - 1 WHERE _key = ${item} AND left > 0`, expect: 1 },
   *   sql`INSERT INTO orders (_key, item) VALUES (${id}, ${item})`,
   * ]);
   * ```
   *
   * @throws ExpectationError if a statement has another number of rows than it expects, or fails for a row; nothing is applied
   */
  async transact<T = Record<string, unknown>>(
    statements: readonly (string | Statement | ExpectedStatement)[],
    options: TransactOptions = {},
  ): Promise<TransactResult<T>> {
    const request = toListRequest(statements, options);
    const { bigint = false } = options;
    return toTransactResult(request, await this.#lists.transact(request), bigint);
  }

  /**
   * Runs a function whose reads and writes are one strictly serializable transaction.
   *
   * **The function may run several times**: again whenever something that it has read was changed before its writes
   * were applied. It should have no other effects. It runs until the deadline; then `HF_CONFLICT` is thrown, and nothing
   * was applied. After an exception in the function, nothing is applied either. The exception is passed on once
   * the reads have been validated; if they were outdated, the function runs again. A read that fails aborts the attempt
   * with its error, even if the function catches it.
   *
   * `deadlineMs` covers all attempts. Without it, each read and the commit have the deadline of the client, and the whole
   * call has six times as long from the first run of the function: 30 seconds by default.
   *
   * ```ts
   * const left = await db.transaction(async (tx) => {
   *   const stock = tx.in(db.keyspace<number>('stock'));
   *   const left = ((await stock.get('pens'))?.value ?? 0) - 1;
   *   if (left < 0) throw new Error('sold out');
   *   stock.set('pens', left);
   *   return left;
   * });
   * ```
   *
   * @throws HoldfastError with outcome `unknown` when the response to the writes was lost; never with
   * the option `exactlyOnce`, unless the deadline has passed. `HF_DEADLINE_EXCEEDED` when the function itself
   * outlasts the deadline.
   */
  transaction<R>(
    perform: (transaction: Transaction) => Promise<R> | R,
    options: CallOptions = {},
  ): Promise<R> {
    return controlTransaction(this.#transport, options, (left, getEndMs) =>
      this.#getInteractions().run<R>({
        ...left,
        runner: this.#pages,
        getEndMs,
        perform(attempt, statements) {
          const result = perform(new Transaction(attempt, statements));
          const check = (value: R): R => {
            rejectGenerator(value, 'the function of a transaction');
            return value;
          };
          return result instanceof Promise ? result.then(check) : check(result);
        },
      }),
    );
  }

  /** Grants a lease that renews itself until it is revoked or lost. @param options `ttlMs` is 500 to a day */
  lease({ ttlMs, ...options }: CallOptions & { readonly ttlMs: number }): Promise<Lease> {
    return grantLease(this.#session, ttlMs, options);
  }

  /**
   * Waits for a lock, which then renews itself until it is released or lost. Requests are granted in the order of their arrival.
   * Locks are not reentrant.
   *
   * ```ts
   * await using lock = await db.lock('nightly');
   * const report = await compute({ signal: lock.signal });
   * await reports.set('latest', report, { fence: lock });
   * ```
   *
   * @param name 1 to 255 bytes of UTF-8 without control characters. It is independent of all keys and all other names.
   * @throws HoldfastError `HF_LOCK_BUSY` after `options.waitMs`; `HF_LEASE_NOT_FOUND` when `options.lease` ends
   */
  lock(name: string, { keyspace = 'default', mode, permits, ...options }: LockOptions = {}): Promise<Lock> {
    return acquire(this.#session, { keyspace, name, mode, permits }, options);
  }

  /** {@link lock} without a wait. Returns undefined if others hold the lock, or are asking for it at the same moment. */
  async tryLock(name: string, options: Omit<LockOptions, 'waitMs'> = {}): Promise<Lock | undefined> {
    try {
      return await this.lock(name, { ...options, waitMs: 0 });
    } catch (error) {
      if (hasCode(error, 'HF_LOCK_BUSY')) return undefined;
      throw error;
    }
  }

  /** A leader election whose candidates have values of the type `T`. Instances are cheap. */
  election<T = unknown>(
    name: string,
    { keyspace = 'default', codec = json<T>() }: KeyspaceOption & CodecOption<T> = {},
  ): Election<T> {
    return new Election(this.#session, keyspace, name, codec);
  }

  /** A queue whose messages have bodies of the type `T`. Instances are cheap. */
  queue<T = unknown>(
    name: string,
    { keyspace = 'default', codec = json<T>() }: KeyspaceOption & CodecOption<T> = {},
  ): Queue<T> {
    return new Queue(this.#session, this.#transport, { keyspace, name }, codec);
  }

  /**
   * Takes units from a rate limit in one atomic operation. Units are replenished evenly, `limit` in each period, up to `burst`. A
   * denied request is a result, and takes nothing.
   *
   * ```ts
   * const { allowed, retryAfterMs } = await db.rateLimit(`login/${user}`, { limit: 5, periodMs: 60_000 });
   * ```
   */
  rateLimit(
    name: string,
    {
      keyspace = 'default',
      deadlineMs,
      signal,
      ...rate
    }: CallOptions & KeyspaceOption & Omit<RateLimitRequest, 'keyspace' | 'name'>,
  ): Promise<RateLimitResult> {
    return controlRequest(
      this.#transport,
      { deadlineMs, signal },
      {
        send: (left) => this.#session.coordination.take({ ...rate, keyspace, name }, left),
        resend: 'refusal',
      },
    );
  }

  /** Whether {@link rateLimit} would allow this request, and how many units are left. It takes nothing. */
  inspectRateLimit(
    name: string,
    { keyspace = 'default', deadlineMs, signal, ...rate }: Parameters<Client['rateLimit']>[1],
  ): Promise<RateLimitResult> {
    return controlRequest(
      this.#transport,
      { deadlineMs, signal },
      {
        send: (left) => this.#session.coordination.inspectRateLimit({ ...rate, keyspace, name }, left),
        resend: 'refusal',
      },
    );
  }

  /** Replenishes all units of a rate limit, for example after a successful login. */
  resetRateLimit(
    name: string,
    { keyspace = 'default', ...options }: CallOptions & KeyspaceOption = {},
  ): Promise<void> {
    return controlRequest(this.#transport, options, {
      send: (left) => this.#session.coordination.resetRateLimit({ keyspace, name }, left),
    });
  }

  /** The names of the queues of a keyspace, in order. The deadline applies to each page. */
  async *queues({
    keyspace = 'default',
    prefix,
    ...options
  }: CallOptions & KeyspaceOption & { readonly prefix?: string | undefined } = {}): AsyncGenerator<
    string,
    void,
    undefined
  > {
    let after: string | undefined;
    do {
      const page = await this.#session.coordination.listQueues({ keyspace, prefix, after }, options);
      yield* page.names;
      after = page.next;
    } while (after !== undefined);
  }

  /** A batch of operations on any keyspaces. */
  batch(): Batch {
    return new Batch(this.#transport);
  }

  /**
   * The stored outcome of the write with this idempotency key, kept for a day. Undefined when there is no record: the
   * write was not applied so far, but one in progress may still be. For an UPDATE or DELETE, `kind` is `OpKind.query`, and
   * `succeeded` says whether it has ended. `refusal` is the code of the row for which its first transaction has failed.
   */
  async operation(idempotencyKey: string, options: CallOptions = {}): Promise<OperationRecord | undefined> {
    const key = idempotencyKeyBytes(idempotencyKey) ?? EMPTY_BYTES;
    const { deadlineMs, signal } = options;
    const find = (name: Uint8Array): Promise<OperationRecord | undefined> => {
      const lookup: Operation = { kind: OpKind.lookup, keyspace: 0 as KeyspaceId, key: name, deadlineMs };
      return execute(
        this.#transport,
        lookup,
        (result) => (result.found ? result.record() : undefined),
        signal,
      );
    };
    return findOperation(find, key);
  }

  /**
   * One operation on bytes. Keys and values are copied at the call. The result
   * has views of the received frame: copy what you keep.
   *
   * @throws HoldfastError with its code and outcome, at the latest shortly after the deadline.
   */
  execute(operation: DataOperation, signal?: AbortSignalLike): Promise<OpResult>;
  // `DirectClient` passes operations of all kinds, and the checks are generated from this signature.
  execute(operation: Operation, signal?: AbortSignalLike): Promise<OpResult> {
    return execute(this.#transport, capture(operation, isChecked), asIs, signal);
  }

  /** Watches changes as bytes. `sink` is never called before this returns. */
  watch(query: WatchQuery, sink: WatchSink): WatchHandle {
    return this.#transport.watch(capture(query), sink);
  }

  /**
   * Closes all connections and resolves at once. Operations in progress fail with `HF_CANCELLED`; the outcome of writes
   * that were sent is `unknown`. Workers stop. Leases and locks are not renewed any more, and their signals are aborted.
   */
  close(): Promise<void> {
    this.#session.close();
    this.#transport.close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
