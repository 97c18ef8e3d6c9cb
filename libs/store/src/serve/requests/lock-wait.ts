import { compareBytes, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { allSteps, changesKey, type DataRequestReader, findRetryOf, OpKind } from '@holdfast/wire';
import { rangeContains } from '../../range/state/descriptor.ts';
import type { Replica } from '../../range/replica.ts';
import type { Lock } from '../../range/state/transactions/lock-table.ts';
import type { QueuedRequest } from '../../range/state/transactions/range-locks.ts';
import type { ReservedWrite } from '../../range/reservations.ts';
import { NO_KEYS, type UsedKeys } from '../../range/state/transactions/used-keys.ts';
import { partition, collectUsedKeys } from '../../control/transactions/partition.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { toTransaction } from '../../base/peers/to-transaction.ts';
import { toTreeInterval } from '../../range/state/indexes/row-bounds.ts';

/** A lock, and what the request that waits for it will use. */
export interface Blocked extends QueuedRequest {
  readonly lock: Lock;
}

/**
 * A transaction over several ranges that a write has to wait for. Other writes of these keys would fail in the log.
 * @param isWide see {@link QueuedRequest.isWide}
 */
export function blockerOfWrite(
  reader: DataRequestReader,
  op: number,
  replica: Replica,
  isWide: boolean,
): Blocked | undefined {
  const { locks, descriptor } = replica;
  if (!locks.isOpen) return undefined;
  const forKeys = (used: UsedKeys): Blocked | undefined => {
    const lock = locks.findBlocker(used, isWide);
    return lock && { lock, used, isWide };
  };
  const forInterval = (interval: KeyInterval): Blocked | undefined => {
    const lock = locks.holderIn(interval);
    return lock && { lock, used: { ...NO_KEYS, writes: [interval.start] }, isWide: true };
  };
  const keyspace = reader.keyspaceId(op);
  switch (reader.kind(op)) {
    case OpKind.putRows:
    case OpKind.transaction: {
      const transaction = toTransaction(reader, op);
      const steps = transaction && [...transaction.checks, ...transaction.success, ...transaction.failure];
      // The range that decides a transaction waits last.
      if (steps?.every((step) => rangeContains(descriptor, step.keyspace, step.key)) !== true)
        return undefined;
      const [part] = (transaction && partition(transaction, () => replica.id)) ?? [];
      return part === undefined ? undefined : forKeys(collectUsedKeys(part));
    }
    case OpKind.deleteRange:
      return forInterval(toInterval(reader, op));
    case OpKind.restoreRows:
      return forInterval({
        start: dataKey(keyspace, EMPTY_BYTES),
        end: dataKey(keyspace + 1, EMPTY_BYTES),
      });
    case OpKind.dropKeyspace:
    case OpKind.index:
    case OpKind.fence:
    case OpKind.schema:
    case OpKind.restoreStep:
    case OpKind.splitRange:
    case OpKind.mergeRange:
      return undefined;
    default:
      return forKeys({ ...NO_KEYS, writes: [dataKey(keyspace, reader.key(op))] });
  }
}

/** The rows that a write changes for a caller, and its age if it is a retry of a transaction. */
export function describeWrite(
  reader: DataRequestReader,
  op: number,
): Pick<ReservedWrite, 'keys'> & { readonly retryOf?: number | undefined } {
  const kind = reader.kind(op);
  if (kind === OpKind.deleteRange) return { keys: toInterval(reader, op) };
  if (kind === OpKind.put || kind === OpKind.delete || kind === OpKind.increment)
    return { keys: [dataKey(reader.keyspaceId(op), reader.key(op))] };
  const transaction = toTransaction(reader, op);
  if (transaction === undefined) return { keys: [] };
  const writes = allSteps(transaction).filter((step) => changesKey(step.kind));
  return {
    keys: writes.map(({ keyspace, key }) => dataKey(keyspace, key)),
    retryOf: findRetryOf(transaction.checks),
  };
}

/**
 * A transaction that may already be complete, so that a strong read has to wait for its writes. Those that lock their
 * keys later get higher revisions, and are not complete yet.
 *
 * @param revision up to which the state must be complete
 */
export function blockerOfRead(
  reader: DataRequestReader,
  op: number,
  { locks: { held } }: Replica,
  revision: number,
): Lock | undefined {
  switch (reader.kind(op)) {
    case OpKind.get:
    case OpKind.getRevision: {
      const writer = held.findWriter(dataKey(reader.keyspaceId(op), reader.key(op)));
      return writer !== undefined && writer.offer <= revision ? writer : undefined;
    }
    case OpKind.scan:
    case OpKind.query:
    case OpKind.maintenance:
    case OpKind.exportRows:
      return held.writerIn(toInterval(reader, op), revision);
    default:
      return undefined;
  }
}

/** The interval of tree keys that an operation names. */
function toInterval(reader: DataRequestReader, op: number): KeyInterval {
  const { start, end } = toTreeInterval(reader.keyspaceId(op), reader.key(op), reader.endKey(op));
  return compareBytes(start, end) <= 0 ? { start, end } : { start, end: start };
}
