import { decodeIndexRequest, decodeSchemaChange } from '@holdfast/catalog';
import { compareBytes, EMPTY_BYTES, minKey, prefixEnd } from '@holdfast/io';
import {
  AnswerFlag,
  Consistency,
  type DataRequestReader,
  DELETE_RANGE_KEYS_MAX,
  encodeTransactionAnswer,
  findResultStep,
  isLargeTransaction,
  LARGE_TRANSACTION_RULE,
  LARGE_TRANSACTION_VERSION,
  NEEDS_FORMAT_7,
  OpKind,
  RESTORED_STEP_VERSION,
  allSteps,
  findRetryOf,
  RESULT_STEP_VERSION,
  type Transaction,
  type TransactionStep,
  TTL_MS_MAX,
} from '@holdfast/wire';
import {
  ASSIGN_VERSION,
  CostError,
  findPatchVersion,
  ProgramError,
  verifyPrograms,
} from '@holdfast/expression';
import { hasSettings, withSettings } from './keyspace-settings.ts';
import { isSuspectStep, refuseSuspect } from './mislabelled-puts.ts';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import type { MutationOutcome } from '../../range/state/writes/outcome.ts';
import { conditionInLog } from '../../log/commands/protocol-numbers.ts';
import { proposeIndexChange } from './propose-change.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import { rangeContains } from '../../range/state/descriptor.ts';
import { proposeRestoredRows, proposeRestoreStep } from './propose-restore.ts';
import { proposeSchemaChange } from './propose-schema.ts';
import { comparedInterval, hasIntervals } from '../../control/transactions/partition.ts';
import { requestMerge } from './request-merge.ts';
import { requestSplit } from './request-split.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { addTransaction } from '../../control/transactions/add-transaction.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { toTransaction } from '../../base/peers/to-transaction.ts';
import type { PendingWrite, WriteProposer } from './write-proposer.ts';

/** The implementation of one kind of write. */
export interface WriteKind {
  /** Whether the operation only deletes. Such operations are accepted on an almost full disk. Transactions: see `SpaceUse`. */
  frees(reader: DataRequestReader, op: number): boolean;
  /** Adds the operation to the next command of its range, or rejects it. */
  propose(writes: WriteProposer, write: PendingWrite): void;
  /** Responds to the operation after it was applied. */
  answer(call: DataCall, op: number, outcome: MutationOutcome, flags: number): void;
}

const always = (): boolean => true;
const never = (): boolean => false;

const KINDS: Readonly<Partial<Record<number, WriteKind>>> = {
  [OpKind.put]: {
    frees: never,
    propose(writes, write) {
      const { call, op, replica } = write;
      const { reader } = call;
      addPut(writes.command(write, 1), reader, op, writes.expiryOfPut(reader, op));
      writes.wake(replica);
    },
    answer: written,
  },
  [OpKind.delete]: {
    frees: always,
    propose(writes, write) {
      const { call, op, replica } = write;
      const { reader } = call;
      writes
        .command(write, 1)
        .delete(
          reader.keyspaceId(op),
          reader.key(op),
          conditionInLog(reader.condition(op)),
          reader.revision(op),
          reader.returnExisted(op),
        );
      writes.wake(replica);
    },
    answer: written,
  },
  [OpKind.increment]: {
    frees: never,
    propose(writes, write) {
      const { call, op, replica } = write;
      const { reader } = call;
      const expiresAtMs = writes.computeExpiry(reader.ttlMs(op));
      writes
        .command(write, 1)
        .increment(
          reader.keyspaceId(op),
          reader.key(op),
          reader.delta(op),
          expiresAtMs,
          conditionInLog(reader.condition(op)),
          reader.revision(op),
          reader.returnExisted(op),
        );
      writes.wake(replica);
    },
    answer: (call, op, { revision, counter }, flags) => call.incremented(op, revision, counter, flags),
  },
  [OpKind.transaction]: {
    // Only a malformed one gets here, and is rejected as such.
    frees: always,
    propose: proposeTransaction,
    answer: transacted,
  },
  // Unless `findBlock` has taken it.
  [OpKind.putRows]: { frees: never, propose: proposeTransaction, answer: transacted },
  [OpKind.deleteRange]: { frees: always, propose: proposeDeletion, answer: counted },
  [OpKind.dropKeyspace]: { frees: always, propose: proposeDrop, answer: counted },
  [OpKind.index]: {
    frees: (reader, op) => decodeIndexRequest(reader.value(op))?.do === 'drop',
    propose: proposeIndexChange,
    answer: counted,
  },
  [OpKind.schema]: {
    frees: (reader, op) => decodeSchemaChange(reader.value(op))?.definition === undefined,
    propose: proposeSchemaChange,
    answer: counted,
  },
  // The deletion of a staging keyspace lifts its fence.
  [OpKind.fence]: { frees: always, propose: proposeRestoreStep, answer: counted },
  [OpKind.restoreStep]: { frees: never, propose: proposeRestoreStep, answer: counted },
  [OpKind.restoreRows]: { frees: never, propose: proposeRestoredRows, answer: counted },
  [OpKind.splitRange]: { frees: never, propose: requestSplit, answer: written },
  [OpKind.mergeRange]: { frees: never, propose: requestMerge, answer: written },
};

/** Adds a put to a command. */
export function addPut(
  command: CommandBuilder,
  reader: DataRequestReader,
  op: number,
  expiresAtMs: number,
): void {
  command.put(
    reader.keyspaceId(op),
    reader.key(op),
    reader.contentType(op),
    reader.value(op),
    expiresAtMs,
    conditionInLog(reader.condition(op)),
    reader.revision(op),
    reader.returnExisted(op),
  );
}

export function findWriteKind(reader: DataRequestReader, op: number): WriteKind {
  const kind = KINDS[reader.kind(op)];
  if (kind === undefined) throw new Error(`operation of kind ${reader.kind(op)} is no write`);
  return kind;
}

/** {@link AnswerFlag}s. */
export function toAnswerFlags({ existed, replayed, succeeded }: MutationOutcome): number {
  return (
    (existed ? AnswerFlag.found : 0) |
    (replayed ? AnswerFlag.replayed : 0) |
    (succeeded ? AnswerFlag.succeeded : 0)
  );
}

function written(call: DataCall, op: number, { revision }: MutationOutcome, flags: number): void {
  call.written(op, revision, flags);
}

function transacted(
  call: DataCall,
  op: number,
  { revision, payload, existed }: MutationOutcome,
  flags: number,
): void {
  if (payload.length > 0) return call.transacted(op, revision, payload, flags);
  // A repetition in a client session, which keeps no responses.
  const result = { revision, found: existed, value: EMPTY_BYTES, contentType: EMPTY_BYTES, expiresAtMs: 0 };
  call.transacted(
    op,
    revision,
    encodeTransactionAnswer({ failedCheck: undefined, results: [result] }),
    flags | AnswerFlag.succeeded,
  );
}

function counted(
  call: DataCall,
  op: number,
  { revision, counter, payload }: MutationOutcome,
  flags: number,
): void {
  call.counted(op, counter, {
    served: Consistency.strong,
    stalenessMs: 0,
    revision,
    flags: payload.length > 0 ? flags | AnswerFlag.more : flags,
    resumeKey: payload,
    applied: true,
  });
}

function proposeTransaction(writes: WriteProposer, write: PendingWrite): void {
  const { call, op } = write;
  const transaction = toTransaction(call.reader, op);
  if (transaction === undefined) return call.refuse(op, 'HF_BAD_REQUEST', { detail: 'not a transaction' });
  const { version } = write.replica.proposals;
  if (version < RESULT_STEP_VERSION && findResultStep(transaction) !== undefined)
    return writes.refuseByLimit(write, { code: 'HF_UNSUPPORTED', detail: NEEDS_FORMAT_7 });
  const isLarge = isLargeTransaction(transaction);
  if (version < LARGE_TRANSACTION_VERSION && isLarge)
    return writes.refuseByLimit(write, { code: 'HF_BATCH_TOO_LARGE', detail: LARGE_TRANSACTION_RULE });
  try {
    verifyPrograms(transaction, version);
  } catch (error) {
    if (!(error instanceof ProgramError || error instanceof CostError)) throw error;
    const code = error instanceof CostError ? 'HF_QUERY_TOO_LARGE' : 'HF_QUERY_INVALID';
    return writes.refuseByLimit(write, { code, detail: error.message });
  }
  const isTooNew = ({ value, patchFlags = 0 }: TransactionStep): boolean =>
    findPatchVersion(value, patchFlags) > version;
  if (version < ASSIGN_VERSION && allSteps(transaction).some(isTooNew)) {
    const detail =
      'the write of a model, or the operation assign, needs a newer format: finalize the upgrade of the cluster';
    return writes.refuseByLimit(write, { code: 'HF_UNSUPPORTED', detail });
  }
  if (
    version < RESTORED_STEP_VERSION &&
    allSteps(transaction).some(({ isRestored }) => isRestored === true)
  ) {
    const detail = 'restored rows in a transaction need a newer format: finalize the upgrade of the cluster';
    return writes.refuseByLimit(write, { code: 'HF_UNSUPPORTED', detail });
  }
  const suspects = allSteps(transaction).filter(isSuspectStep);
  if (suspects.length === 0) {
    const propose = (): void => proposeWithSettings(writes, write, transaction);
    return isLarge ? writes.proposeAfter(writes.pause(), write, propose) : propose();
  }
  // The steps can be in other ranges, whose descriptors this node may lack.
  const refusals = suspects.map(async (step) =>
    refuseSuspect(step, await writes.keyspaces.hasIndex(step.keyspace)),
  );
  writes.proposeAfter(Promise.all(refusals), write, (found) => {
    const refusal = found.find((one) => one !== undefined);
    if (refusal === undefined) proposeWithSettings(writes, write, transaction);
    else writes.refuseByLimit(write, refusal);
  });
}

function proposeWithSettings(writes: WriteProposer, write: PendingWrite, transaction: Transaction): void {
  const { keyspaces } = writes;
  if (hasSettings(transaction, keyspaces)) return proposeSteps(writes, write, transaction);
  // Either the client or this node has outdated settings.
  writes.proposeAfter(keyspaces.current(), write, (isCurrent) => {
    if (isCurrent) proposeSteps(writes, write, withSettings(transaction, keyspaces));
    else
      write.call.refuse(write.op, 'HF_UNAVAILABLE', {
        detail: 'the records of the keyspaces cannot be read',
      });
  });
}

function proposeSteps(writes: WriteProposer, write: PendingWrite, transaction: Transaction): void {
  const { call, op, replica } = write;
  const { reader } = call;
  const { checks } = transaction;
  const steps = allSteps(transaction);
  if (steps.some(({ ttlMs, isRestored }) => isRestored !== true && refusesTtl(call, op, ttlMs))) return;
  const { descriptor, unique } = replica;
  const isElsewhere = ({ keyspace, key }: { readonly keyspace: number; readonly key: Uint8Array }): boolean =>
    !rangeContains(descriptor, keyspace, key);
  const isUnique = unique !== undefined && steps.some(({ keyspace }) => unique.has(keyspace));
  if (isUnique && steps.some((step) => unique.forbids(step))) {
    const detail = 'keys with their revision cannot be in a keyspace with a unique or global index';
    writes.refuseByLimit(write, { code: 'HF_UNSUPPORTED', detail });
    return;
  }
  if (isUnique || findRetryOf(checks) !== undefined || checks.some(isElsewhere) || steps.some(isElsewhere)) {
    writes.coordinate(write, transaction);
    return;
  }
  const intervals = checks.map(comparedInterval).filter((interval) => interval !== undefined);
  const hasAll = hasIntervals(descriptor, intervals);
  if (!hasAll && reader.idempotencyLength(op) > 0) {
    // An earlier request can have been applied before the range was divided.
    writes.coordinate(write, transaction);
    return;
  }
  if (!hasAll) {
    call.refuse(op, 'HF_PRECONDITION_FAILED', { detail: 'a range was divided after its rows were read' });
    return;
  }
  // Rows are compared with the tree, so it must have all writes before.
  const isAlone = intervals.length > 0;
  const command = writes.command(write, 1 + checks.length + steps.length, isAlone);
  addTransaction(command, transaction, (ttlMs) => writes.computeExpiry(ttlMs));
  writes.wake(replica);
}

function proposeDeletion(writes: WriteProposer, write: PendingWrite): void {
  const { call, op, replica } = write;
  const { reader } = call;
  const keyspace = reader.keyspaceId(op);
  const endKey = reader.endKey(op);
  const limit = reader.limit(op);
  const keysMax = limit === 0 ? DELETE_RANGE_KEYS_MAX : Math.min(limit, DELETE_RANGE_KEYS_MAX);
  const wanted = endKey.length === 0 ? endOfKeyspace(keyspace) : dataKey(keyspace, endKey);
  const last = minKey(wanted, replica.descriptor.end);
  const propose = (end: Uint8Array): void => {
    const command = writes.command(write, 1, true);
    // Where the request continues in the next range, the response says so: the map of the client can be outdated.
    const goesOn = compareBytes(end, wanted) < 0;
    command.deleteRange(keyspace, reader.key(op), end, keysMax, goesOn);
    writes.wake(replica);
  };
  writes.proposeBounded(write, { last, keysMax, propose });
}

function proposeDrop(writes: WriteProposer, write: PendingWrite): void {
  const { call, op, replica, waiter } = write;
  const { reader } = call;
  const { descriptor } = replica;
  const keyspace = reader.keyspaceId(op);
  if (keyspace === SYSTEM_KEYSPACE) {
    call.refuse(op, 'HF_UNSUPPORTED', { detail: 'the system keyspace cannot be deleted' });
    return;
  }
  const last = minKey(endOfKeyspace(keyspace), descriptor.end);
  const keysMax = Math.min(reader.limit(op), DELETE_RANGE_KEYS_MAX);
  const propose = (end: Uint8Array): void => {
    const command = replica.mutation(waiter, op, 1, true);
    command.dropKeyspace(keyspace, reader.key(op), end, keysMax, end !== last);
    writes.wake(replica);
  };
  const proposeIfDeleted = (isInUse: boolean | undefined): void => {
    if (isInUse === undefined)
      call.refuse(op, 'HF_UNAVAILABLE', { detail: 'the records of the keyspaces cannot be read' });
    // The request can be from before the cluster was rebuilt from a backup, whose keyspaces have the same ids.
    else if (isInUse || replica.descriptor.restoring === 'cleared')
      call.refuse(op, 'HF_CONFLICT', { detail: 'the keyspace is not deleted' });
    else if (keysMax === 0) propose(last);
    else writes.proposeBounded(write, { last, keysMax, propose });
  };
  if (descriptor.closed.has(keyspace)) proposeIfDeleted(false);
  else writes.proposeAfter(writes.isInUse(keyspace), write, proposeIfDeleted);
}

/** The first tree key after a keyspace. */
function endOfKeyspace(keyspace: number): Uint8Array {
  return prefixEnd(dataKey(keyspace, EMPTY_BYTES)) ?? EMPTY_BYTES;
}

/** Whether the operation was rejected because a time to live in it is too long. */
export function refusesTtl(call: DataCall, op: number, ttlMs: number): boolean {
  if (ttlMs <= TTL_MS_MAX) return false;
  const detail = `the time to live is ${ttlMs} ms, the limit is ${TTL_MS_MAX} ms`;
  call.refuse(op, 'HF_BAD_REQUEST', { detail });
  return true;
}
