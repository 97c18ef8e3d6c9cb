import { type Address, EMPTY_BYTES, type KeyspaceId, type NodeId, type RangeId } from '@holdfast/io';
import {
  isKeyWrite,
  type Operation,
  type OperationTrace,
  type OpResult,
  type RequestedStep,
  toKeyTransaction,
  type TransactionRequest,
  type WriteMeter,
} from '@holdfast/transport';
import {
  type ScanSegment,
  Condition,
  Consistency,
  isWrite,
  mayCreateKey,
  OpKind,
  type ScanOptions,
  allSteps,
  type Transaction,
  type WriteOptions,
} from '@holdfast/wire';
import { Call, type CallSink } from '../../base/flow/call.ts';
import type { CircuitBreaker } from '../../base/retry/circuit-breaker.ts';
import type { TenantLoad } from '../link/tenant-load.ts';
import type { WindowedWrite } from '../../base/retry/write-windows.ts';
import type { Route } from '../routing/route.ts';
import type { Listed, OpList } from '../../base/op-list.ts';
import type { WriteSession } from './write-session.ts';
import type { Timed } from './timer-wheel.ts';
import { OP_OVERHEAD_BYTES, transactionBytes } from '../../base/limits.ts';
/** Only the name of the keyspace is known. */
export const KEYSPACE_UNRESOLVED = -1;

const REPEATABLE: ReadonlySet<OpKind> = new Set([
  OpKind.dropKeyspace,
  OpKind.index,
  OpKind.fence,
  OpKind.schema,
  OpKind.restoreStep,
  OpKind.splitRange,
  OpKind.mergeRange,
]);
const isWriteStep = ({ kind }: RequestedStep): boolean => isWrite(kind);

/**
 * One call to the nodes, with the state of its attempts. Instances are reused; `serial`
 * distinguishes the operations. At any moment an instance is in one list (a queue), or in one sent batch, or only on
 * the wheel (it waits for a retry).
 *
 * It also serves as the options object for the encoder, so encoding allocates nothing.
 */
export class PendingOp
  extends Call<OpResult>
  implements WriteOptions, ScanOptions, WindowedWrite, Listed<PendingOp>, Timed<PendingOp>
{
  // The request.
  kind: OpKind = OpKind.get;
  keyspaceName = '';
  keyspace: KeyspaceId | typeof KEYSPACE_UNRESOLVED = KEYSPACE_UNRESOLVED;
  key: Uint8Array = EMPTY_BYTES;
  endKey: Uint8Array = EMPTY_BYTES;
  value: Uint8Array = EMPTY_BYTES;
  contentType: Uint8Array = EMPTY_BYTES;
  idempotencyKey: Uint8Array = EMPTY_BYTES;
  context: Uint8Array = EMPTY_BYTES;
  fingerprint: Uint8Array = EMPTY_BYTES;
  condition: Condition = Condition.none;
  revision = 0;
  /** As on the wire: 0 = no expiry. */
  ttlMs = 0;
  expiresAtMs = 0;
  /** The caller has said nothing about the expiry of a new value, so `ttlMs` is the default of the keyspace. */
  ttlByDefault = false;
  /** The write exceeds a limit of its keyspace, and its range has to refuse it unless it has a record of it. */
  exceedsLimits = false;
  needsNewMap = false;
  ignoresLimits = false;
  isCompleteRestore = false;
  isStatement = false;
  /** The idempotency key belongs to this call only. */
  briefRecord = false;
  /** The idempotency key belongs to this call, which can outlast a brief record. */
  isLongCall = false;
  /** The id that the keyspace must have; 0 = any. */
  requiredKeyspace = 0;
  /** No keyspace may have replaced another one after this revision; infinite = any may. */
  repeatedSince = Number.POSITIVE_INFINITY;
  limit = 0;
  limitBytes = 0;
  reverse = false;
  keysOnly = false;
  segment: ScanSegment | undefined = undefined;
  countOnly = false;
  includesExpired = false;
  pinned = false;
  returnExisted = false;
  transaction: TransactionRequest | undefined = undefined;
  /** The caller has asked for a write of one key, and gets the result of the only step. */
  isKeyTransaction = false;
  /** The transaction of the latest attempt, with the ids of its keyspaces. */
  resolved: Transaction | undefined = undefined;
  /** Lookup and maintenance: the range to ask; 0 = any, or that of the key. */
  range: RangeId | 0 = 0;
  consistency: Consistency = Consistency.strong;
  /** The level that the caller has named; undefined: the default. */
  asked: Consistency | undefined = undefined;
  /** For a leaderless keyspace: any of its replicas can execute it. */
  isLeaderless = false;
  /** Of a leaderless keyspace; 0 = that of the keyspace. */
  level = 0;
  maxStalenessMs = 0;
  minRevision = 0;
  /** The `beforeRevision` of the caller, which no attempt may exceed; infinite = none. */
  revisionLimit = Number.POSITIVE_INFINITY;
  /** Remaining time when it is encoded, in milliseconds. */
  deadlineMs = 0;

  /** The load of its tenant; undefined for a client without tenants. */
  load: TenantLoad | undefined = undefined;
  trace: OperationTrace | undefined = undefined;
  meter: WriteMeter | undefined = undefined;

  #session: WriteSession | undefined = undefined;
  #sequence = 0;

  // Progress.
  connectionsLost = 0;
  beforeRevision = 0;
  afterRevision = 0;
  attemptAtMs = 0;
  expirations = 0;
  /** Requests for the range map that it has caused. */
  mapRequests = 0;
  /** A keyspace is missing in the map. Any node can lag behind its creation, so only a linearizable map proves that there is none. */
  linearizableMap: 'unneeded' | 'needed' | 'received' = 'unneeded';
  /** When it wakes, it needs a new range map first. */
  wantsMap = false;
  /** A weak read that any replica can serve. */
  anyReplica = false;
  /** A weak read that this node must not serve because another attempt uses it; 0 = none. */
  avoid: NodeId | 0 = 0;
  /** A weak read that this node alone may serve; 0 = any may. */
  node: NodeId | 0 = 0;
  route: Route<PendingOp> | undefined = undefined;
  /** Scan: the part in the current range, and the start of the next part. */
  clipStart: Uint8Array = EMPTY_BYTES;
  clipEnd: Uint8Array = EMPTY_BYTES;
  clipNext: Uint8Array | undefined = undefined;

  // Its position.
  list: OpList<PendingOp> | undefined = undefined;
  listPrevious: PendingOp | undefined = undefined;
  listNext: PendingOp | undefined = undefined;
  batch: OpBatch | undefined = undefined;
  batchIndex = 0;
  wakeAtMs = 0;
  wheelSlot = -1;
  wheelPrevious: PendingOp | undefined = undefined;
  wheelNext: PendingOp | undefined = undefined;

  /**
   * Whether a repetition has no further effect: also true for closing a keyspace, and for creating or dropping an
   * index.
   */
  override get idempotent(): boolean {
    const { kind, transaction } = this;
    // A leaderless keyspace remembers no names of writes. Each retry supersedes the attempts before it: see `WriteWindow`.
    if (this.isLeaderless) return kind !== OpKind.increment;
    if (this.idempotencyKey.length > 0 || REPEATABLE.has(kind)) return true;
    // A transaction without writes can be repeated, too.
    return transaction !== undefined && !allSteps(transaction).some(isWriteStep);
  }

  /** Whether an attempt of this client, or of the caller of its gateway, has had an unknown outcome. */
  get isRetry(): boolean {
    return this.maybeApplied || this.repeatedSince !== Number.POSITIVE_INFINITY;
  }

  /** Any replica can execute it. */
  get needsNoLeader(): boolean {
    return this.anyReplica || this.isLeaderless;
  }

  /** Takes the request of a call that has begun. */
  prepare(requested: Operation, avoid: NodeId | 0): void {
    // Nodes evaluate patches and conditions on fields only in transactions.
    const needsTransaction = isKeyWrite(requested) && (requested.patchFlags ?? requested.where) !== undefined;
    const operation: Operation = needsTransaction ? toKeyTransaction(requested, 'fail') : requested;
    this.isKeyTransaction = needsTransaction;
    const { kind, keyspace } = operation;
    this.kind = kind;
    this.isWrite = isWrite(kind);
    if (typeof keyspace === 'string') {
      this.keyspaceName = keyspace;
      this.keyspace = KEYSPACE_UNRESOLVED;
    } else {
      this.keyspaceName = '';
      this.keyspace = keyspace;
    }
    this.key = operation.key;
    this.endKey = operation.endKey ?? EMPTY_BYTES;
    this.value = operation.value ?? EMPTY_BYTES;
    this.contentType = operation.contentType ?? EMPTY_BYTES;
    this.idempotencyKey = operation.idempotencyKey ?? EMPTY_BYTES;
    this.context = operation.context ?? EMPTY_BYTES;
    this.fingerprint = operation.fingerprint ?? EMPTY_BYTES;
    this.condition = operation.condition ?? Condition.none;
    this.revision = operation.revision ?? 0;
    const { ttlMs } = operation;
    this.ttlMs = typeof ttlMs === 'number' ? ttlMs : 0;
    this.expiresAtMs = typeof ttlMs === 'object' ? ttlMs.atMs : 0;
    this.ttlByDefault = ttlMs === undefined && (mayCreateKey(kind) || kind === OpKind.putRows);
    this.exceedsLimits = false;
    this.isCompleteRestore = operation.isCompleteRestore === true;
    this.isStatement = operation.isStatement === true;
    this.needsNewMap = operation.needsNewMap === true;
    this.ignoresLimits = operation.ignoresLimits === true;
    this.briefRecord = operation.idempotencyScope === 'call';
    this.isLongCall = operation.idempotencyScope === 'long-call';
    this.requiredKeyspace = operation.keyspaceId ?? 0;
    this.repeatedSince = operation.repeatedSince ?? Number.POSITIVE_INFINITY;
    this.limit = operation.limit ?? operation.generation ?? 0;
    this.limitBytes = operation.limitBytes ?? 0;
    this.reverse = operation.reverse ?? false;
    this.keysOnly = operation.keysOnly ?? false;
    this.segment = operation.segment;
    this.countOnly = operation.countOnly ?? false;
    this.includesExpired = operation.includesExpired ?? false;
    this.pinned = operation.pinned ?? false;
    this.returnExisted = operation.returnExisted ?? false;
    this.transaction = operation.transaction;
    this.range = operation.range ?? 0;
    this.asked = operation.consistency;
    this.isLeaderless = false;
    this.level = 0;
    this.consistency = this.isWrite ? Consistency.strong : (operation.consistency ?? Consistency.strong);
    this.anyReplica = this.consistency !== Consistency.strong;
    this.maxStalenessMs = this.anyReplica ? (operation.maxStalenessMs ?? 0) : 0;
    this.minRevision = this.anyReplica || this.isWrite ? (operation.minRevision ?? 0) : 0;
    this.trace = operation.trace;
    this.meter = operation.meter;
    this.bytes =
      OP_OVERHEAD_BYTES +
      this.key.length +
      this.endKey.length +
      this.value.length +
      this.contentType.length +
      this.idempotencyKey.length +
      (operation.transaction === undefined ? 0 : transactionBytes(operation.transaction));
    this.avoid = avoid;
    this.node = this.anyReplica ? (operation.node ?? 0) : 0;
    this.connectionsLost = 0;
    this.revisionLimit = operation.beforeRevision || Number.POSITIVE_INFINITY;
    this.beforeRevision = 0;
    this.afterRevision = operation.afterRevision ?? 0;
    this.expirations = 0;
    this.mapRequests = 0;
    this.linearizableMap = operation.isOfIndex === true ? 'received' : 'unneeded';
    this.wantsMap = false;
  }

  /** Makes a write that has just begun idempotent. */
  join(session: WriteSession): void {
    this.#session = session;
    this.#sequence = session.begin();
    this.idempotencyKey = session.encodeKey(this.#sequence);
    this.bytes += this.idempotencyKey.length;
    this.briefRecord = true;
    this.isLongCall = false;
  }

  /**
   * The keyspace was deleted; another one may have its name now. False when the caller specified it by id, and when an earlier
   * attempt may have been applied: the write would be applied a second time, a transaction also in its other keyspaces.
   */
  findKeyspaceAnew(): boolean {
    if (this.keyspaceName === '' || this.maybeApplied) return false;
    this.keyspace = KEYSPACE_UNRESOLVED;
    if (this.ttlByDefault) this.ttlMs = 0;
    this.isLeaderless = false;
    this.level = 0;
    this.beforeRevision = 0;
    if (!this.isWrite) this.consistency = this.asked ?? Consistency.strong;
    return true;
  }

  /** Drops all references, so that an unused object keeps no memory alive. */
  protected override end(): CallSink<OpResult> | undefined {
    this.#session?.end(this.#sequence);
    this.#session = undefined;
    this.key = EMPTY_BYTES;
    this.endKey = EMPTY_BYTES;
    this.value = EMPTY_BYTES;
    this.contentType = EMPTY_BYTES;
    this.idempotencyKey = EMPTY_BYTES;
    this.context = EMPTY_BYTES;
    this.clipStart = EMPTY_BYTES;
    this.clipEnd = EMPTY_BYTES;
    this.clipNext = undefined;
    this.transaction = undefined;
    this.resolved = undefined;
    this.trace = undefined;
    this.meter = undefined;
    this.route = undefined;
    return super.end();
  }
}

/** The frame in which an operation was sent. */
export interface OpBatch {
  readonly link: BatchLink;
  readonly requestId: number;
  readonly sentAtMs: number;
  /** Removes the operation at this index. */
  take(index: number): void;
}

/** The connection on which a frame was sent. */
export interface BatchLink {
  readonly nodeId: NodeId | 0;
  readonly address: Address;
  readonly breaker: CircuitBreaker;
  hasAnsweredSince(sinceMs: number): boolean;
  /** Removes an operation that was sent here, so that its response is ignored. */
  forget(op: PendingOp): void;
  /** Asks the node for the spans of a request. */
  explain(requestId: number, context: Uint8Array): void;
}
