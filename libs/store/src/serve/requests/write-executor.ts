import { EMPTY_BYTES, type KeyspaceId, equalBytes } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import {
  changesKey,
  Condition,
  type DataRequestReader,
  DEADLINE_MS_DEFAULT,
  decodeSequencedKey,
  describeFailedStep,
  type ErrorCode,
  IDEMPOTENCY_BRIEF_WINDOW_MS,
  IDEMPOTENCY_WINDOW_MS,
  hasSmallOutcome,
  isSequencedKey,
  isTransaction,
  OpKind,
  RESTORING_DETAIL,
  allSteps,
  SMALL_TRANSACTION_STEPS_MAX,
  takesSequencedKey,
  type Transaction,
  type TransactionStep,
  type UniqueValueConflict,
} from '@holdfast/wire';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import { endOfDeletion } from '../../range/state/writes/delete-range.ts';
import { CommandOverlay } from '../../range/state/writes/command-overlay.ts';
import { RecordedOutcomes } from '../../range/state/writes/recorded-outcomes.ts';
import { type IndexedWrite, UNAPPLIED_INDEX_STEPS_MAX } from '../../range/index-admission.ts';
import { toRowWrite, TRANSACTION_INDEX_RULE, TRANSACTION_INDEX_STEPS_MAX } from '../../range/index-costs.ts';
import type { Catalog } from '../../control/membership/catalog.ts';
import type { DiskSpaceMonitor } from '../../control/space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { rangeContains } from '../../range/state/descriptor.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { Transactions } from '../../control/transactions/transactions.ts';
import type { Merges } from '../../control/merge/merges.ts';
import type { DecisionLog } from '../../control/placement/decision-log.ts';
import type { Splits } from '../../control/split/splits.ts';
import { dataKey, decodeKeyspaceId, decodeUserKey } from '../../base/tree-keys.ts';
import type { UniqueConflict } from '../../control/unique/claim-locks.ts';
import { SMALL_CLAIMS_MAX } from '../../control/unique/claim-messages.ts';
import { type DataCall, OpWait } from '../../base/peers/data-call.ts';
import { refuseWhatFails } from './failed-read.ts';
import { findExcess } from './keyspace-limits.ts';
import { blockerOfWrite, describeWrite } from './lock-wait.ts';
import { findMislabelled } from './mislabelled-puts.ts';
import { READ_FAILURE } from '../../range/reads.ts';
import { findBlock, proposeBlock } from './propose-block.ts';
import { RequestFingerprints } from './request-fingerprint.ts';
import { isReadOnly } from '../../control/transactions/read-only.ts';
import { toTransaction } from '../../base/peers/to-transaction.ts';
import { addPut, refusesTtl, findWriteKind } from './write-kinds.ts';
import { RETRY_AFTER_MS } from './write-waiter.ts';
import type { Deletion, PendingWrite, WriteProposer } from './write-proposer.ts';
import { RANGE_INDEXES_MAX } from '../../range/state/indexes/range-index.ts';
import { weighDefinitions } from '../../range/state/descriptor-limits.ts';

/** Other ranges answer with a code alone, which stands for one of these. */
const RANGE_RULES = `until the upgrade to format 7 is finalized, a transaction has ${SMALL_TRANSACTION_STEPS_MAX} steps, and ${SMALL_CLAIMS_MAX} values in unique and global indexes; ${TRANSACTION_INDEX_RULE}`;

const RESULT_KEY_RULE =
  'the key of a result step must be in the range of the greatest key of its transaction';

const SPLIT_RETRY_MS = 250;

type Keyspaces = Pick<
  Catalog,
  | 'hasLimits'
  | 'getLimits'
  | 'getDefaultTtl'
  | 'hasIndex'
  | 'isFenced'
  | 'findFull'
  | 'findRecovering'
  | 'current'
  | 'keyspaceName'
>;

/** Adds writes of calls to the next commands of their ranges. */
export class WriteExecutor implements WriteProposer {
  readonly #context: Pick<
    NodeContext,
    'kernels' | 'clock' | 'time' | 'tree' | 'hybridClock' | 'buggify' | 'settings'
  >;
  readonly #ranges: Pick<Ranges, 'wake' | 'get'>;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'hasSpaceFor' | 'admits' | 'admitsDeletion'>;
  readonly keyspaces: Keyspaces;
  readonly #transactions: Pick<Transactions, 'begin'>;
  readonly splits: Pick<Splits, 'request'>;
  readonly merges: Pick<Merges, 'request'>;
  readonly decisions: Pick<DecisionLog, 'recordSplit' | 'recordMerge'>;
  readonly buggify: NodeContext['buggify'];
  readonly #fingerprints: RequestFingerprints;

  constructor(
    context: Pick<
      NodeContext,
      'kernels' | 'clock' | 'time' | 'tree' | 'hybridClock' | 'buggify' | 'settings'
    >,
    ranges: Pick<Ranges, 'wake' | 'get'>,
    diskSpace: Pick<DiskSpaceMonitor, 'hasSpaceFor' | 'admits' | 'admitsDeletion'>,
    keyspaces: Keyspaces,
    transactions: Pick<Transactions, 'begin'>,
    { splits, merges, decisions }: Pick<WriteExecutor, 'splits' | 'merges' | 'decisions'>,
  ) {
    this.#context = context;
    this.buggify = context.buggify;
    this.#transactions = transactions;
    this.keyspaces = keyspaces;
    this.#ranges = ranges;
    this.#diskSpace = diskSpace;
    this.splits = splits;
    this.merges = merges;
    this.decisions = decisions;
    this.#fingerprints = new RequestFingerprints(context.kernels);
  }

  execute(write: PendingWrite): void {
    const { call, op, replica } = write;
    const { reader } = call;
    const read = this.#diskSpace.hasSpaceFor(replica, false) ? undefined : toReadOnly(reader, op);
    if (read !== undefined) {
      this.#begin(write, read, undefined, true);
      return;
    }
    if (!this.#takesWrites(call, op, replica)) return;
    if (refusesTtl(call, op, reader.ttlMs(op))) return;
    const mislabelled = findMislabelled(reader, op, replica.descriptor);
    if (mislabelled !== undefined) return this.refuseByLimit(write, mislabelled);
    const keyspaces = this.keyspaces;
    const block = findBlock(write, keyspaces);
    if (block !== undefined) return this.#propose(write, block);
    const exceeds = keyspaces.hasLimits && findExcess(reader, op, keyspaces) !== undefined;
    if (exceeds || reader.exceedsLimits(op)) {
      this.#refuseExcess(write);
      return;
    }
    if (!replica.reservations.isEmpty && this.#awaitsReservation(write)) return;
    const blocker = blockerOfWrite(reader, op, replica, write.isWide === true);
    if (blocker === undefined) {
      this.#propose(write);
      return;
    }
    call.awaits(op, OpWait.transaction);
    replica.locks.wait(blocker.lock, () => this.#retry(write), blocker);
  }

  #awaitsReservation(write: PendingWrite): boolean {
    const { call, op, replica } = write;
    const { keys, retryOf } = describeWrite(call.reader, op);
    const beganAt = retryOf ?? write.beganAt ?? this.#context.hybridClock.now();
    const endsAtMs = call.sinceMs + (call.reader.opDeadlineMs(op) || DEADLINE_MS_DEFAULT);
    const resume = (): void => this.#retry({ ...write, beganAt });
    if (!replica.reservations.delays({ keys, beganAt, endsAtMs }, resume)) return false;
    call.awaits(op, OpWait.transaction);
    return true;
  }

  /** @param block from {@link findBlock} */
  #propose(write: PendingWrite, block?: Uint8Array): void {
    const { call, op, replica } = write;
    const propose = (): void => (block ? proposeBlock(this, write, block) : this.#proposeNow(write));
    const estimate = createEstimate(call.reader, op, replica, block);
    if (estimate === undefined) return propose();
    this.#admit(write, estimate, (steps) => {
      const excess = { code: 'HF_BATCH_TOO_LARGE', detail: TRANSACTION_INDEX_RULE } as const;
      if (isTransaction(call.reader.kind(op)) && steps > TRANSACTION_INDEX_STEPS_MAX)
        this.refuseByLimit(write, excess);
      else propose();
    });
  }

  /** Proposes when the range has capacity for the index work of the tenant. */
  #admit(write: PendingWrite, estimate: IndexedWrite['estimate'], propose: (steps: number) => void): void {
    const { call, op, replica } = write;
    const { end } = replica.descriptor;
    call.awaits(op, OpWait.indexes);
    replica.admission.add(call.tenant, {
      isWanted: () => call.waitsFor(op),
      estimate,
      start: (steps) => {
        this.#ranges.wake(replica);
        try {
          this.#resume(write, end, () => propose(steps));
        } catch (error) {
          call.onException(op, 'request', error, 'not_applied');
        }
      },
    });
  }

  #proposeNow(write: PendingWrite): void {
    const { call, op, replica } = write;
    const { reader } = call;
    const { unique } = replica;
    const isUnique =
      unique !== undefined && reader.kind(op) === OpKind.put && unique.has(reader.keyspaceId(op));
    if (isUnique) this.#putUnique(write);
    else findWriteKind(reader, op).propose(this, write);
  }

  /** Writes a row that may get a value of a unique index: then, other ranges can be involved. */
  #putUnique(write: PendingWrite): void {
    const { call, op } = write;
    const { reader } = call;
    const [keyspace, key, ttlMs] = [reader.keyspaceId(op), reader.key(op), reader.ttlMs(op)];
    const put = { kind: OpKind.put, keyspace, key, value: EMPTY_BYTES, contentType: EMPTY_BYTES, ttlMs };
    const transaction = { checks: [], success: [put], failure: [] };
    this.#begin(write, transaction, (command) => addPut(command, reader, op, this.expiryOfPut(reader, op)));
  }

  async isInUse(keyspace: KeyspaceId): Promise<boolean | undefined> {
    const isKnown = (): boolean => this.keyspaces.keyspaceName(keyspace) !== undefined;
    if (!isKnown()) return false;
    return (await this.keyspaces.current()) ? isKnown() : undefined;
  }

  /** Executes an operation again that has had no effect in the log, once the lock with this id has ended. Never throws. */
  retryAfter(holder: Uint8Array, write: PendingWrite): void {
    const { call, op, replica, isWide } = write;
    // A wide write finds its locks by itself, and takes its place in their queue.
    const lock = replica.isLeader && isWide !== true ? replica.locks.held.get(holder) : undefined;
    if (lock === undefined || !call.waitsFor(op)) return this.#retry(write);
    call.awaits(op, OpWait.transaction);
    replica.locks.wait(lock, () => this.#retry(write));
  }

  /** Executes an operation that had to wait for a transaction. Never throws. */
  #retry(write: PendingWrite): void {
    const { call, op, replica, waiter } = write;
    if (!call.waitsFor(op)) return;
    call.awaits(op, OpWait.quorum);
    try {
      this.execute(write);
    } catch (error) {
      replica.proposals.withdraw(waiter, op);
      call.onException(op, 'request', error, 'not_applied');
    }
  }

  coordinate(write: PendingWrite, transaction: Transaction): void {
    this.#begin(write, transaction);
  }

  /**
   * @param single adds a write of one key to a command
   * @param avoidsLog it only reads, and its result is not stored under its idempotency key
   */
  #begin(
    write: PendingWrite,
    transaction: Transaction,
    single?: (command: CommandBuilder) => void,
    avoidsLog = false,
  ): void {
    const { call, op, replica, waiter } = write;
    const { reader } = call;
    const deadlineMs = reader.opDeadlineMs(op) || DEADLINE_MS_DEFAULT;
    const release = replica.admission.hold();
    const ended = (): void => {
      if (release === undefined) return;
      release();
      this.#ranges.wake(replica);
    };
    this.#transactions.begin({
      replica,
      transaction,
      single,
      deadlineMs: deadlineMs - (this.#context.clock.monotonicMs() - call.sinceMs),
      isNamed: !avoidsLog && reader.idempotencyLength(op) > 0,
      avoidsLog,
      addRecord: (command) => this.#addRecord(command, reader, op),
      wants: () => call.waitsFor(op),
      settled: (outcome) => {
        ended();
        waiter.settled(op, outcome);
      },
      failed: (failure, leader) => {
        ended();
        waiter.failed(op, failure, leader);
      },
      refused: (code, conflicts, limit) => {
        ended();
        if (code === 'HF_BATCH_TOO_LARGE')
          return this.refuseByLimit(write, {
            code,
            detail: limit ?? RANGE_RULES,
          });
        const conflict = conflicts?.[0];
        // Other ranges answer with a code alone.
        const isFenced =
          code === 'HF_CONFLICT' &&
          allSteps(transaction).some(({ keyspace }) => this.keyspaces.isFenced(keyspace));
        call.refuse(op, code, {
          outcome: 'not_applied',
          retryAfterMs: RETRY_AFTER_MS,
          ...(code === 'HF_BAD_REQUEST' && { detail: RESULT_KEY_RULE }),
          ...(isFenced && { detail: RESTORING_DETAIL }),
          ...(conflict !== undefined && {
            detail: describeConflict(transaction, conflict),
            conflict: this.#toConflict(conflict),
          }),
        });
      },
    });
  }

  #toConflict({ index, row, owner }: UniqueConflict): UniqueValueConflict {
    const keyspace = this.keyspaces.keyspaceName(decodeKeyspaceId(owner)) ?? '';
    return { index, keyspace, key: decodeUserKey(owner), rejectedKey: decodeUserKey(row) };
  }

  /**
   * This node or the client has found that the write exceeds a limit. Either can have outdated limits, so the node first reads
   * all completed changes. If it cannot, it neither accepts the write nor rejects it for good.
   */
  #refuseExcess(write: PendingWrite): void {
    const { call, op } = write;
    const { reader } = call;
    this.proposeAfter(this.keyspaces.current(), write, (isCurrent) => {
      const excess = findExcess(reader, op, this.keyspaces);
      if (!isCurrent) call.refuse(op, 'HF_UNAVAILABLE', { retryAfterMs: RETRY_AFTER_MS });
      else if (excess === undefined) this.#propose(write);
      else this.refuseByLimit(write, excess);
    });
  }

  refuseByLimit(
    write: PendingWrite,
    { code, detail }: { readonly code: ErrorCode; readonly detail: string },
  ): void {
    const { call, op, replica, waiter } = write;
    const { reader } = call;
    const refuse = (): void => call.refuse(op, code, { outcome: 'not_applied', detail });
    if (reader.idempotencyLength(op) === 0) return refuse();
    const { end } = replica.descriptor;
    const answer = async (): Promise<void> => {
      if (!call.waitsFor(op)) return;
      const { tree, time } = this.#context;
      const outcomes = new RecordedOutcomes(
        replica.id,
        time.nowMs(),
        replica.descriptor.closed,
        new CommandOverlay(tree),
      );
      const key = reader.idempotencyKey(op);
      const sequenced = takesSession(reader, op) ? decodeSequencedKey(key) : undefined;
      const fingerprint = this.#fingerprints.of(reader, op);
      const outcome = await outcomes.find({ key, fingerprint, sequenced });
      if (!call.waitsFor(op)) return;
      // A split may have given the record to another range.
      if (replica.descriptor.end !== end) return call.refuse(op, 'HF_WRONG_RANGE');
      if (outcome === undefined || outcome.verdict === 'key-reused') refuse();
      else waiter.settled(op, outcome);
    };
    replica.read({
      minIndex: replica.raft.last,
      readable: () => refuseWhatFails(this.#ranges, call, op, replica, answer()),
      failed: (failure) => call.refuse(op, READ_FAILURE[failure], { outcome: 'not_applied' }),
    });
    this.#ranges.wake(replica);
  }

  pause(): Promise<void> {
    return new Promise((resolve) => void this.#context.clock.schedule(0, resolve));
  }

  wake(replica: Replica): void {
    this.#ranges.wake(replica);
  }

  computeExpiry(ttlMs: number): number {
    return this.#context.time.computeExpiry(ttlMs);
  }

  expiryOfPut(reader: DataRequestReader, op: number): number {
    return reader.expiresAtMs(op) ?? this.computeExpiry(reader.ttlMs(op));
  }

  clockMark(): number {
    return this.#context.hybridClock.read();
  }

  observe(revision: number): void {
    this.#context.hybridClock.observe(revision);
  }

  get tree(): Tree {
    return this.#context.tree;
  }

  /** False when the operation was rejected, because this node does not lead the range or cannot accept writes now. */
  #takesWrites(call: DataCall, op: number, replica: Replica): boolean {
    if (!replica.isLeader) {
      call.refuse(op, 'HF_NOT_LEADER', { leaderHint: replica.likelyLeader });
      return false;
    }
    if (!this.#hasSpace(call.reader, op, replica)) {
      call.refuse(op, 'HF_DISK_FULL', { retryAfterMs: RETRY_AFTER_MS });
      return false;
    }
    if (this.#awaitsSplit(call.reader, op, replica)) {
      call.refuse(op, 'HF_OVERLOADED', {
        retryAfterMs: SPLIT_RETRY_MS,
        detail: 'definitions wait for a split of their range',
      });
      return false;
    }
    if (this.#context.tree.writable() === undefined) return true;
    call.refuse(op, 'HF_OVERLOADED', { retryAfterMs: RETRY_AFTER_MS, detail: 'writes wait for the disk' });
    return false;
  }

  /** Definitions can arrive faster than a range is split. They then wait, so that those of other keyspaces do not fail at its limits. */
  #awaitsSplit(reader: DataRequestReader, op: number, { descriptor }: Replica): boolean {
    const kind = reader.kind(op);
    if ((kind !== OpKind.index && kind !== OpKind.schema) || findWriteKind(reader, op).frees(reader, op))
      return false;
    if (this.#context.settings.splitAt.byIndexes === false || descriptor.restoring !== undefined)
      return false;
    return weighDefinitions(descriptor) > RANGE_INDEXES_MAX / 2;
  }

  #hasSpace(reader: DataRequestReader, op: number, replica: Replica): boolean {
    const diskSpace = this.#diskSpace;
    if (diskSpace.hasSpaceFor(replica, false)) return true;
    const transaction = toTransaction(reader, op);
    const isRecorded = isRecordedForLong(reader, op);
    if (transaction !== undefined) return diskSpace.admits(replica, transaction, false, isRecorded);
    if (reader.kind(op) === OpKind.delete || reader.kind(op) === OpKind.deleteRange) {
      const keyBytes = reader.key(op).length + reader.idempotencyLength(op);
      const endBytes = reader.kind(op) === OpKind.deleteRange ? reader.endKey(op).length : 0;
      return diskSpace.admitsDeletion(replica, keyBytes + endBytes, isRecorded);
    }
    return diskSpace.hasSpaceFor(replica, findWriteKind(reader, op).frees(reader, op));
  }

  command(write: PendingWrite, ops: number, alone = false): CommandBuilder {
    const { call, op, replica, waiter } = write;
    const { reader } = call;
    if (reader.idempotencyLength(op) === 0) return replica.mutation(waiter, op, ops, alone);
    const command = replica.mutation(waiter, op, ops + 1, alone);
    this.#addRecord(command, reader, op);
    return command;
  }

  #addRecord(command: CommandBuilder, reader: DataRequestReader, op: number): void {
    const windowMs = reader.briefRecord(op) ? IDEMPOTENCY_BRIEF_WINDOW_MS : IDEMPOTENCY_WINDOW_MS;
    const expiresAtMs = this.#context.time.computeExpiry(windowMs);
    const key = reader.idempotencyKey(op);
    const isInSession = isSequencedKey(key) && takesSession(reader, op);
    const fingerprint = isInSession ? EMPTY_BYTES : this.#fingerprints.of(reader, op);
    command.idempotencyKey(key, fingerprint, expiresAtMs, reader.isStatement(op));
  }

  proposeBounded(write: PendingWrite, { last, keysMax, propose }: Deletion): void {
    const { call, op, replica } = write;
    const { reader } = call;
    const { tree } = this.#context;
    const start = dataKey(reader.keyspaceId(op), reader.key(op));
    // The deletion of a keyspace leaves the entries to the removal of its indexes.
    if (reader.kind(op) === OpKind.dropKeyspace || !replica.admission.costs.concerns(start)) {
      this.proposeAfter(endOfDeletion(tree, start, last, keysMax), write, propose);
      return;
    }
    let end: Uint8Array | undefined;
    const estimate: IndexedWrite['estimate'] = async (costs) => {
      let steps = 0;
      const isLast = async (key: Uint8Array, stored: Uint8Array): Promise<boolean> =>
        (steps += await costs.ofStored(key, stored)) >= UNAPPLIED_INDEX_STEPS_MAX;
      const found = endOfDeletion(tree, start, last, keysMax, undefined, isLast).then(
        (key) => void (end = key),
      );
      refuseWhatFails(this.#ranges, call, op, replica, found);
      await found;
      return steps;
    };
    this.#admit(write, estimate, () => {
      if (end !== undefined) propose(end);
    });
  }

  proposeAfter<T>(found: Promise<T>, write: PendingWrite, propose: (found: T) => void): void {
    const { call, op, replica } = write;
    const { end } = replica.descriptor;
    const proposed = found.then((value) => this.#resume(write, end, () => propose(value)));
    refuseWhatFails(this.#ranges, call, op, replica, proposed);
  }

  /** Proposes after a wait. @param end of the range before it */
  #resume(write: PendingWrite, end: Uint8Array, propose: () => void): void {
    const { call, op, replica, waiter } = write;
    // Since then, the client may have disconnected, or another node may have become the leader.
    if (!call.waitsFor(op) || !this.#takesWrites(call, op, replica)) return;
    if (replica.descriptor.end !== end) {
      call.refuse(op, 'HF_WRONG_RANGE');
      return;
    }
    call.awaits(op, OpWait.quorum);
    try {
      propose();
    } catch (error) {
      replica.proposals.withdraw(waiter, op);
      throw error;
    }
  }
}

/** Undefined unless the operation is a transaction that writes nothing, and needs no record. A statement depends on its record. */
function toReadOnly(reader: DataRequestReader, op: number): Transaction | undefined {
  const isPlain = reader.kind(op) === OpKind.transaction && !reader.isStatement(op);
  const transaction = isPlain ? toTransaction(reader, op) : undefined;
  return transaction !== undefined && isReadOnly(transaction) ? transaction : undefined;
}

/** Whether the outcome of a write is kept for the whole window of idempotency keys. */
function isRecordedForLong(reader: DataRequestReader, op: number): boolean {
  return reader.idempotencyLength(op) > 0 && !reader.briefRecord(op);
}

/** Whether the outcome of a write fits into the record of a client session. */
function takesSession(reader: DataRequestReader, op: number): boolean {
  const transaction = reader.kind(op) === OpKind.transaction ? toTransaction(reader, op) : undefined;
  return transaction === undefined ? takesSequencedKey(reader.kind(op)) : hasSmallOutcome(transaction);
}

/** How to estimate the index work of a write of single keys; undefined: it has none. */
function createEstimate(
  reader: DataRequestReader,
  op: number,
  replica: Replica,
  block: Uint8Array | undefined,
): IndexedWrite['estimate'] | undefined {
  const known = replica.admission.costs;
  if (known.isEmpty) return undefined;
  const [kind, keyspace] = [reader.kind(op), reader.keyspaceId(op)];
  if (block !== undefined) {
    const areNew = reader.condition(op) === Condition.absent;
    return known.has(keyspace) ? (costs) => costs.ofBlock(keyspace, block, areNew) : undefined;
  }
  if (isTransaction(kind)) {
    const transaction = toTransaction(reader, op);
    const isOwn = (step: TransactionStep): boolean =>
      rangeContains(replica.descriptor, step.keyspace, step.key);
    if (transaction === undefined) return undefined;
    const isIndexed = allSteps(transaction).some((step) => changesKey(step.kind) && known.has(step.keyspace));
    return isIndexed ? (costs) => costs.ofTransaction(transaction, isOwn) : undefined;
  }
  const isOfRow = kind === OpKind.put || kind === OpKind.delete || kind === OpKind.increment;
  if (!isOfRow || !known.has(keyspace)) return undefined;
  return (costs) =>
    costs.ofWrites([toRowWrite({ kind, keyspace, key: reader.key(op), value: reader.value(op) })]);
}

/** Names the step too, if there are several, and only one of them is about the rejected row. */
function describeConflict(transaction: Transaction, { index, row }: UniqueConflict): string {
  const [reason, steps] = [`index ${index}`, allSteps(transaction)];
  const [id, rejected] = [decodeKeyspaceId(row), decodeUserKey(row)];
  const positions = steps.flatMap(({ keyspace, key }, i) =>
    keyspace === id && equalBytes(key, rejected) ? i : [],
  );
  return steps.length > 1 && positions.length === 1 ? describeFailedStep(positions[0], reason) : reason;
}
