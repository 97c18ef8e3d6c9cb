/// <reference lib="esnext.disposable" preserve="true" />
import { AuditingTransport, type AuditOrigin } from '@holdfast/audit';
import {
  type Indexes,
  IndexAdmin,
  IndexStatements,
  ClusterAdmin,
  type Cluster,
  KeyspaceAdmin,
  type Keyspaces,
  Replicas,
} from '@holdfast/control';
import {
  CoordinatingTransport,
  type Coordination,
  Coordinator,
  type RateLimitRequest,
  type RateLimitResult,
  type LeaseReaper,
  startLeaseReaper,
} from '@holdfast/coordination';
import {
  type Address,
  assert,
  type Clock,
  EMPTY_BYTES,
  type Kernels,
  type KeyInterval,
  type KeyspaceId,
  type Network,
  Prng,
  pureKernels,
  type Random,
} from '@holdfast/io';
import { QueryCoordinator, type StatementRunner, findOperation } from '@holdfast/query';
import {
  type Operation,
  type OpResult,
  type OpSink,
  type CallOptions,
  type AbortSignalLike,
  capture,
  type OperationTrace,
  type ClusterTopology,
  type Transport,
  type WatchHandle,
  type WatchQuery,
  type WatchSink,
  asIs,
  execute,
} from '@holdfast/transport';
import {
  CLUSTER_ID_BYTES,
  DEADLINE_MS_DEFAULT,
  DEADLINE_MS_MAX,
  hasCode,
  HoldfastError,
  type OperationRecord,
  OpKind,
  userKeyspace,
} from '@holdfast/wire';
import { ACCESS, CLUSTER, INDEXES, KEYSPACES, REPLICAS } from './arguments/admin-signatures.ts';
import { CLIENT, IN_ORDER, STATEMENTS, SUBMIT } from './arguments/client-signatures.ts';
import { checkCall, checked, checkMethods } from './arguments/signature.ts';
import { callerTrace, type Traceparent } from '../base/caller-trace.ts';
import { Engine } from '../tcp/engine/engine.ts';
import { HedgedReads } from '../tcp/engine/hedged-reads.ts';
import { SPOKEN_VERSIONS, type VersionRange } from '../tcp/link/hello.ts';
import type { ClientObserver } from '../base/observer.ts';
import { type Query, queryOver, toStatement } from './query/query.ts';
import type { QueryOptions } from './options.ts';
import type { Statement } from './query/sql-template.ts';
import { checkedValues } from '../base/refusal.ts';
import { joinsSession } from '../tcp/engine/write-session.ts';
import { IdempotentWrites } from '../base/retry/idempotent-writes.ts';
import { Access } from './access.ts';
import { Batch } from './batch.ts';
import { type Codec, json } from './codec.ts';
import { COORDINATION } from './arguments/coordination-signatures.ts';
import { Election } from './coordination/election.ts';
import type { CodecOption } from './coordination/json-text.ts';
import { grantLease, type Lease } from './coordination/lease.ts';
import { acquire, type KeyspaceOption, type Lock, type LockOptions } from './coordination/lock.ts';
import { Queue } from './coordination/queue.ts';
import { type Activity, Session } from './coordination/session.ts';
import { ContentTypes } from './content-type.ts';
import { idempotencyKeyBytes } from './idempotency-key.ts';
import { InteractiveTransactions, type Transaction } from './interaction.ts';
import { PerKeySequencer } from './per-key-sequencer.ts';
import { KeyOperationMapper } from './key-operation-mapper.ts';
import { Keyspace } from './keyspace.ts';

export interface ClientOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /** Nodes to contact first, `host:port`. At least one; one that responds is sufficient. */
  readonly seeds: readonly Address[];
  /** 32 hexadecimal digits. Without it, the client accepts the first cluster that responds, and no other one later. */
  readonly clusterId?: string | undefined;
  /** Bearer token, if the nodes require one. */
  readonly token?: string | undefined;
  /** In place of `token`, for one that is rotated: called for every new connection to a node. */
  readonly currentToken?: (() => string) | undefined;
  /** Default deadline of operations in milliseconds. Default: DEADLINE_MS_DEFAULT (5 s). */
  readonly deadlineMs?: number | undefined;
  /** Faster checksums, if the platform has them. */
  readonly kernels?: Kernels | undefined;
  readonly observer?: ClientObserver | undefined;
  /**
   * Called for each operation without a trace of its own, in the context of its caller, so that an `AsyncLocalStorage`
   * can find the trace.
   */
  readonly trace?: (() => OperationTrace | undefined) | undefined;
  /**
   * Called for each operation, in the context of its caller. The work of the cluster becomes a part of the trace that it
   * names, if that is sampled.
   */
  readonly traceparent?: Traceparent | undefined;
  /** Name and version of the application, for the logs of the nodes. */
  readonly agent?: string | undefined;
  /**
   * Names the author of an administrative change for the audit log of the cluster. It is called in the context of the caller.
   * `connect` and `open` default to an actor of the type `client` with the `agent`. Otherwise, changes are not recorded without it.
   */
  readonly auditOrigin?: (() => AuditOrigin) | undefined;
  /** Whether slow weak reads are also sent to a second replica. Default true. */
  readonly hedging?: boolean | undefined;
  /**
   * Makes every write idempotent. After a lost response the client can then repeat the write instead of reporting `unknown`,
   * and it is applied once. Puts, deletions and increments are numbered in a session, which costs little. Any other write, and
   * one whose deadline is longer than two minutes, costs a record of its own. Default true for `connect` and `open`, otherwise
   * false; always on over a gateway, because proxies repeat requests.
   */
  readonly exactlyOnce?: boolean | undefined;
  /**
   * For clients that act for other callers, who did not choose the token, certificate or cluster. When nodes reject it
   * for one of these, operations fail with `HF_UNAVAILABLE` and the reason in `cause`; {@link Client.ready} throws the
   * reason itself. Such a client builds its operations from input that it has validated, so {@link Client.submit} and
   * {@link Client.inOrder} check only their limits, which saves about 0.5 µs per operation. Default: false.
   */
  readonly proxy?: boolean | undefined;
  /** Protocol versions to offer. Default: those of this release. Tests of upgrades use others. */
  readonly versions?: VersionRange | undefined;
}

/** Options of a client with a custom transport. */
export interface TransportOptions {
  readonly transport: Transport;
  /** Default: sends queries to the ranges over the transport. */
  readonly statements?: StatementRunner | undefined;
  /** Default: changes the indexes of the ranges over the transport. */
  readonly indexes?: Indexes | undefined;
  /** Default: changes the records of keyspaces over the transport. */
  readonly keyspaces?: Keyspaces | undefined;
  /** Default: changes the record of members over the transport. */
  readonly cluster?: Cluster | undefined;
  /** Default: uses transactions on internal keyspaces over the transport. */
  readonly coordination?: Coordination | undefined;
  /** Default: not supported. */
  readonly access?: Access | undefined;
  readonly clock: Clock;
  /** For the jitter of retries. Defaults to a generator that is seeded with the time. */
  readonly random?: Random | undefined;
  readonly deadlineMs?: number | undefined;
}

const AGENT = 'holdfast-client/0.1';

/**
 * A client of one cluster. Create one per process and share it: it has one connection per node, and batches the
 * operations of a turn. Operations can be started before {@link ready}; they wait for the range map.
 *
 * Operations in progress are concurrent: await the first one if the order matters.
 *
 * Every method checks its arguments. A wrong type, an unknown option or a surplus argument fails with `HF_BAD_REQUEST` (for a
 * key: `HF_KEY_INVALID`) before anything is sent.
 */
export class Client {
  static {
    checkMethods<Omit<Client, 'close' | 'submit' | 'reapLeases' | 'internalKeyspace'>>(
      this.prototype,
      CLIENT,
    );
  }

  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #isProxy: boolean;
  readonly #interactions: InteractiveTransactions;
  readonly #keyspaceAdmin: KeyspaceAdmin;
  readonly #session: Session;
  readonly #contentTypes = new ContentTypes();
  /** The members of the cluster, and changes to them. */
  readonly cluster: Cluster;
  /** Creates, lists, changes and deletes keyspaces. */
  readonly keyspaces: Keyspaces;
  /** The indexes of keyspaces. */
  readonly indexes: Indexes;
  /** API keys and usage. */
  readonly access: Access;
  /** The replicas of rows, one by one. */
  readonly replicas: Replicas;
  /** Runs statements page by page; see {@link query} for all rows at once. */
  readonly statements: StatementRunner;
  /** The single requests for leases, locks, queues and rate limits, without renewals and retries. Prefer {@link lock} and the like. */
  readonly coordination: Coordination;

  constructor(options: ClientOptions | TransportOptions) {
    this.#clock = options.clock;
    this.#deadlineMs = options.deadlineMs ?? DEADLINE_MS_DEFAULT;
    const inner = 'transport' in options ? options.transport : engineTransport(options, this.#deadlineMs);
    const given: Partial<TransportOptions> = 'transport' in options ? options : {};
    const random = options.random ?? new Prng(Math.floor(options.clock.wallMs()));
    this.#isProxy = 'proxy' in options && options.proxy === true;
    const auditOrigin = 'transport' in options ? undefined : options.auditOrigin;
    // Above `IdempotentWrites`, which must see the transaction that a write becomes.
    const audited = auditOrigin === undefined ? inner : new AuditingTransport(inner, auditOrigin);
    this.#keyspaceAdmin = new KeyspaceAdmin(audited);
    const coordination =
      given.coordination ??
      new Coordinator(
        inner instanceof IdempotentWrites ? inner : new IdempotentWrites(inner, random),
        this.#keyspaceAdmin,
        random,
      );
    this.#transport =
      coordination instanceof Coordinator ? new CoordinatingTransport(audited, coordination) : audited;
    this.coordination = checked(coordination, COORDINATION);
    this.#session = new Session(coordination, options.clock, random);
    this.#interactions = new InteractiveTransactions(this.#transport, random);
    const keyspaces = given.keyspaces ?? this.#keyspaceAdmin;
    this.cluster = checked(given.cluster ?? new ClusterAdmin(this.#transport), CLUSTER);
    this.keyspaces = checked(keyspaces, KEYSPACES);
    const indexAdmin = new IndexAdmin(this.#transport, keyspaces);
    this.indexes = checked(given.indexes ?? indexAdmin, INDEXES);
    this.access = checked(given.access ?? new Access(undefined), ACCESS);
    this.replicas = checked(new Replicas(this.#transport), REPLICAS);
    this.statements = checked(
      given.statements ??
        new IndexStatements(
          new QueryCoordinator(this.#transport, options.clock),
          indexAdmin,
          options.clock,
          this.#deadlineMs,
        ),
      STATEMENTS,
    );
  }

  /** For restores and the purger, which need connections to the nodes. @internal */
  get keyspaceAdmin(): KeyspaceAdmin {
    return this.#keyspaceAdmin;
  }

  /** For the process that ends expired leases, which is the leader of `meta`. Close the result before this client. @internal */
  reapLeases(failed?: (error: Error) => void): LeaseReaper {
    return startLeaseReaper(this.#transport, failed);
  }

  /** For test clusters: like {@link keyspace}, for the rows of leases, locks and queues. @internal */
  internalKeyspace<T>(name: string): Keyspace<T> {
    return new Keyspace(this.#transport, new KeyOperationMapper(name, json<T>(), this.#contentTypes));
  }

  /** For test clusters: what this client keeps alive or waits for. @internal */
  get activities(): ReadonlySet<Activity> {
    return this.#session.activities;
  }

  /** The state of the cluster as seen over the connections to its nodes; undefined over a gateway. */
  get topology(): ClusterTopology | undefined {
    return this.#transport.topology;
  }

  /** The parts of a keyspace by range, in order; undefined while they are unknown, and over a gateway. */
  parts(keyspace: string | KeyspaceId): readonly KeyInterval[] | undefined {
    return this.#transport.parts(keyspace, EMPTY_BYTES, EMPTY_BYTES);
  }

  /** Number of operations in progress. */
  get pendingOps(): number {
    return this.#transport.pendingOps;
  }

  /**
   * Resolves when the range map is known.
   *
   * @throws HoldfastError `HF_UNAVAILABLE` when no seed responds within `deadlineMs`. At once after a permanent
   * rejection (`HF_UNAUTHENTICATED`, `HF_WRONG_CLUSTER`, `HF_VERSION_MISMATCH`).
   */
  ready(deadlineMs: number = this.#deadlineMs): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.schedule(Math.min(deadlineMs, DEADLINE_MS_MAX), () => {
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
    return new Keyspace(this.#transport, requests);
  }

  /**
   * The rows of a statement in a subset of SQL, as objects. Their type is declared by the application and not checked.
   * The statement runs when the result is awaited or iterated, or one of its methods is called.
   *
   * ```ts
   * await db.query(sql`UPDATE users SET age = ${37} WHERE key = ${'ada'}`);
   * for await (const { key } of db.query<{ key: string }>('SELECT key FROM users WHERE city = $1', ['Bern'])) …
   * const { changed } = await db.query(sql`DELETE FROM users WHERE age < ${18}`).changes();
   * ```
   */
  query<T = Record<string, unknown>>(
    statement: string | Statement,
    parameters: readonly unknown[] = [],
    options: QueryOptions = {},
  ): Query<T> {
    return queryOver<T>(this.statements, toStatement(statement, parameters), options);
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
   * call has six times as long: 30 seconds by default.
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
   * {@link ClientOptions.exactlyOnce}, unless the deadline has passed. `HF_DEADLINE_EXCEEDED` when the function itself
   * outlasts the deadline.
   */
  transaction<R>(
    perform: (transaction: Transaction) => Promise<R> | R,
    options: CallOptions = {},
  ): Promise<R> {
    return this.#interactions.run(perform, options);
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
    return this.#session.coordination.take({ ...rate, keyspace, name }, { deadlineMs, signal });
  }

  /** A batch of operations on any keyspaces. */
  batch(): Batch {
    return new Batch(this.#transport);
  }

  /**
   * The stored outcome of the write with this idempotency key, kept for a day. Undefined when there is no record: the
   * write was not applied so far, but one in progress may still be. For an UPDATE or DELETE, `kind` is `OpKind.query`, and
   * `succeeded` says whether its last page has been completed, even if single rows have failed.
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
  execute(operation: Operation, signal?: AbortSignalLike): Promise<OpResult> {
    return execute(this.#transport, capture(operation, checkedValues), asIs, signal);
  }

  /** Watches changes as bytes. `sink` is never called before this returns. */
  watch(query: WatchQuery, sink: WatchSink): WatchHandle {
    return this.#transport.watch(capture(query), sink);
  }

  /** {@link execute} without a promise: `sink` is called once with `tag`, and never before this returns. */
  submit(operation: Operation, sink: OpSink, tag = 0, ...surplus: never[]): void {
    if (!this.#isProxy) checkCall('submit', SUBMIT, [operation, sink, tag, ...surplus]);
    this.#transport.submit(operation, sink, tag);
  }

  /**
   * For the operations of one batch. Operations on the same key are executed in the order of submission, all others
   * concurrently, as by {@link submit}. An operation can be given up with the ticket that `submit` returns.
   */
  inOrder(): Pick<Transport, 'submit' | 'cancel'> {
    const order: Pick<Transport, 'submit' | 'cancel'> = new PerKeySequencer(this.#transport);
    return this.#isProxy ? order : checked(order, IN_ORDER);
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

function engineTransport(options: ClientOptions, deadlineMs: number): Transport {
  const { network, clock, random, seeds, clusterId, traceparent } = options;
  assert(seeds.length > 0, 'at least one seed');
  const observer = options.observer ?? {};
  const engine = new Engine({
    network,
    clock,
    random,
    kernels: options.kernels ?? pureKernels,
    observer,
    seeds,
    clusterId: clusterId === undefined ? EMPTY_BYTES : clusterIdBytes(clusterId),
    token: options.currentToken ?? options.token ?? '',
    agent: options.agent ?? AGENT,
    versions: options.versions ?? SPOKEN_VERSIONS,
    deadlineMs,
    proxy: options.proxy ?? false,
    hasSessions: options.exactlyOnce === true,
    trace: options.trace ?? (traceparent && (() => callerTrace(traceparent()))),
  });
  const transport = options.hedging === false ? engine : new HedgedReads(engine, observer);
  return options.exactlyOnce === true ? new IdempotentWrites(transport, random, joinsSession) : transport;
}

function clusterIdBytes(text: string): Uint8Array {
  assert(/^[0-9a-fA-F]{32}$/.test(text), 'a cluster id has 32 hexadecimal digits');
  const bytes = new Uint8Array(CLUSTER_ID_BYTES);
  for (let i = 0; i < bytes.length; i++) bytes[i] = Number.parseInt(text.slice(2 * i, 2 * i + 2), 16);
  return bytes;
}
