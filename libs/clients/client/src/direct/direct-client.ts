/**
 * The client of gateways, backups and tools, which is connected to the data nodes. It runs on any implementation of `Network`.
 *
 * @module @holdfast/client/direct
 */
import { LEASES_KEYSPACE } from '@holdfast/catalog';
import {
  CachedGlobalIndexes,
  UniqueIndexReader,
  ClusterAdmin,
  type DirectCluster,
  type DirectIndexes,
  type DirectKeyspaces,
  type DirectSchemas,
  IndexAdmin,
  IndexStatements,
  type KeyspaceAdmin,
  RecordedCalls,
  Replicas,
  SchemaAdmin,
  QuotaMonitor,
} from '@holdfast/control';
import {
  type ChangeLogs,
  type CompanionRestore,
  type FeedRecovery,
  type Coordinator,
  type HoldReaper,
  type JobSchedules,
  type LeaseReaper,
  type OwnedProducers,
  type ProducerId,
  type ProducerRunner,
  startHoldReaper,
  startLeaseReaper,
} from '@holdfast/coordination';
import { EMPTY_BYTES, type KeyInterval, type KeyspaceId, pureKernels } from '@holdfast/io';
import { QueryCoordinator } from '@holdfast/query';
import { ChangeRunner, ListTransactions } from '@holdfast/transactions';
import type {
  AbortSignalLike,
  ClusterTopology,
  Operation,
  OpResult,
  OpSink,
  Transport,
} from '@holdfast/transport';
import { hasCode, type OperationRecord, OpKind } from '@holdfast/wire';
import {
  DIRECT_CLIENT,
  DIRECT_CLUSTER,
  DIRECT_INDEXES,
  DIRECT_KEYSPACES,
  DIRECT_SCHEMAS,
  IN_ORDER,
  REPLICAS,
  SUBMIT,
} from '../api/arguments/generated/signatures.ts';
import { checkCall, checked, checkMethods } from '../api/arguments/signature.ts';
import { json } from '../api/codec.ts';
import { ContentTypes } from '../api/content-type.ts';
import { idempotencyKeyBytes } from '../api/idempotency-key.ts';
import { PerKeySequencer } from '../api/per-key-sequencer.ts';
import { KeyOperationMapper } from '../api/key-operation-mapper.ts';
import { Keyspace } from '../api/keyspace.ts';
import { Client } from '../api/client.ts';
import type { ClientOptions } from '../base/client-options.ts';
import { createPipeline } from './pipeline.ts';

/**
 * A client that is connected to the data nodes. It runs what a gateway runs for its callers: the SQL coordinator, the control plane,
 * the lock service and the audit writer. Its further methods are for gateways, backups and tools; applications need only those of
 * {@link Client}.
 */
export class DirectClient extends Client {
  static {
    checkMethods<Pick<DirectClient, 'parts' | 'inOrder'>>(this.prototype, DIRECT_CLIENT);
  }

  declare readonly cluster: DirectCluster;
  declare readonly keyspaces: DirectKeyspaces;
  declare readonly indexes: DirectIndexes;
  declare readonly schemas: DirectSchemas;
  /** The replicas of rows, one by one. */
  readonly replicas: Replicas;
  readonly #world: Pick<ClientOptions, 'clock' | 'random'>;
  readonly #schemaAdmin: SchemaAdmin;
  readonly #indexAdmin: IndexAdmin;
  readonly #transport: Transport;
  readonly #coordinator: Coordinator;
  readonly #keyspaceAdmin: KeyspaceAdmin;
  readonly #recordedCalls: RecordedCalls;
  readonly #lists: ListTransactions;
  readonly #isProxy: boolean;

  /** @param defaultHolder the name under which it holds locks, unless a call gives one */
  constructor(options: ClientOptions, defaultHolder?: string) {
    const { clock, random } = options;
    const { transport, coordinator, keyspaceAdmin, schemas } = createPipeline(options);
    const uniqueIndexes = new UniqueIndexReader(transport);
    const indexAdmin = new IndexAdmin(transport, keyspaceAdmin, () => uniqueIndexes.clear());
    const schemaAdmin = new SchemaAdmin(transport, keyspaceAdmin, {
      cache: schemas,
      listRetypedFeeds: (...request) => coordinator.listRetypedFeeds(...request),
    });
    const recordedCalls = new RecordedCalls(transport, options.kernels ?? pureKernels);
    const statements = new IndexStatements(
      new QueryCoordinator(transport, clock, {
        indexes: new CachedGlobalIndexes(transport),
        uniqueIndexes,
        schemas,
        committer: new ChangeRunner(transport, random),
      }),
      indexAdmin,
      recordedCalls,
      transport,
    );
    let recordKeyspace: string | undefined;
    const lists = new ListTransactions(transport, random, statements, async (call) =>
      recordedCalls.openRow(call, (recordKeyspace ??= await keyspaceAdmin.openLeases(call))),
    );
    super({
      transport,
      random,
      cluster: checked<DirectCluster>(new ClusterAdmin(transport), DIRECT_CLUSTER),
      keyspaces: checked<DirectKeyspaces>(keyspaceAdmin, DIRECT_KEYSPACES),
      indexes: checked<DirectIndexes>(indexAdmin, DIRECT_INDEXES),
      schemas: checked<DirectSchemas>(schemaAdmin, DIRECT_SCHEMAS),
      statements,
      lists,
      coordination: coordinator,
      observer: options.observer,
      isProxy: options.proxy,
      defaultHolder,
    });
    this.replicas = checked(new Replicas(transport), REPLICAS);
    this.#schemaAdmin = schemaAdmin;
    this.#indexAdmin = indexAdmin;
    this.#world = { clock, random };
    this.#transport = transport;
    this.#coordinator = coordinator;
    this.#keyspaceAdmin = keyspaceAdmin;
    this.#recordedCalls = recordedCalls;
    this.#lists = lists;
    this.#isProxy = options.proxy === true;
  }

  /** For the libraries that gateways run on this client. @internal */
  get world(): Pick<ClientOptions, 'clock' | 'random'> {
    return this.#world;
  }

  /** For the tables of DynamoDB. @internal */
  get schemaAdmin(): Pick<SchemaAdmin, 'enforceKey'> {
    return this.#schemaAdmin;
  }

  /** For restores. @internal */
  get indexAdmin(): Pick<IndexAdmin, 'createStaged'> {
    return this.#indexAdmin;
  }

  /** For restores and the purger. @internal */
  get keyspaceAdmin(): KeyspaceAdmin {
    return this.#keyspaceAdmin;
  }

  /** For the streams of DynamoDB. @internal */
  get changeLogs(): ChangeLogs {
    return this.#coordinator.changeLogs;
  }

  /** For restores. @internal */
  get companionRestore(): CompanionRestore {
    return this.#coordinator.companionRestore;
  }

  /** For backups and restores. @internal */
  get feedRecovery(): FeedRecovery {
    return this.#coordinator.feedRecovery;
  }

  /** For the admin app. @internal */
  get jobSchedules(): JobSchedules {
    return this.#coordinator.jobSchedules;
  }

  /** For the revocation of API keys, and for restores. @internal */
  get ownedProducers(): OwnedProducers {
    return this.#coordinator.ownedProducers;
  }

  /** For gateways, whose requests can arrive several times. @internal */
  get recordedCalls(): RecordedCalls {
    return this.#recordedCalls;
  }

  /** For gateways, which run lists of statements for their callers. @internal */
  get lists(): ListTransactions {
    return this.#lists;
  }

  /** For the process that ends expired leases, which is the leader of `meta`. Close the result before this client. @internal */
  reapLeases(failed?: (error: Error) => void): LeaseReaper {
    return startLeaseReaper(this.#transport, failed);
  }

  /** As {@link reapLeases}, for retention holds. @internal */
  reapHolds(failed?: (error: Error) => void): HoldReaper {
    return startHoldReaper(this.#transport, failed);
  }

  /** As {@link reapLeases}, for the quotas of keyspaces. @internal */
  monitorQuotas(failed?: (error: Error) => void): QuotaMonitor {
    return new QuotaMonitor(this.#transport, this.#keyspaceAdmin, failed);
  }

  /** As {@link reapLeases}, for schedules and the other producers. @internal */
  runProducers(failed?: (error: Error, producer?: ProducerId) => void): ProducerRunner {
    return this.#coordinator.runProducers(failed);
  }

  /** For test clusters: like {@link keyspace}, for the rows of leases, locks and queues. @internal */
  internalKeyspace<T>(name: string): Keyspace<T> {
    return new Keyspace(this.#transport, new KeyOperationMapper(name, json<T>(), new ContentTypes()));
  }

  /** The state of the cluster as seen over the connections to its nodes. */
  get topology(): ClusterTopology | undefined {
    return this.#transport.topology;
  }

  /** How long the operations of a tenant currently wait to be sent, in milliseconds; 0 if none waits. */
  getBacklogMs(tenant: number): number {
    return this.#transport.getBacklogMs?.(tenant) ?? 0;
  }

  /** The parts of a keyspace by range, in order; undefined while they are unknown. */
  parts(keyspace: string | KeyspaceId): readonly KeyInterval[] | undefined {
    return this.#transport.parts(keyspace, EMPTY_BYTES, EMPTY_BYTES);
  }

  override async operation(...given: Parameters<Client['operation']>): Promise<OperationRecord | undefined> {
    const record = await super.operation(...given);
    if (record !== undefined) return record;
    const [name, options = {}] = given;
    const key = idempotencyKeyBytes(name) ?? EMPTY_BYTES;
    const call = await this.#recordedCalls.find(key, options, LEASES_KEYSPACE).catch((error: unknown) => {
      if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
      return undefined;
    });
    if (call?.isTransaction !== true) return undefined;
    const { code: refusal, outcome, revision, expiresAtMs } = call;
    const unused = { counter: 0, existed: false, keys: [], payload: EMPTY_BYTES };
    return {
      kind: OpKind.transaction,
      refusal,
      succeeded: outcome === 'applied',
      revision,
      expiresAtMs,
      ...unused,
    };
  }

  /** Like {@link Client.execute}, for operations of all kinds. */
  override execute(operation: Operation, signal?: AbortSignalLike): Promise<OpResult>;
  override execute(...given: Parameters<Client['execute']>): Promise<OpResult> {
    return super.execute(...given);
  }

  /** {@link execute} without a promise: `sink` is called once with `tag`, and never before this returns. It bypasses the flow control. */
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
}
