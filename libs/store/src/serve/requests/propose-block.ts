/** A `putRows` that concerns nothing but its range enters the log as it is. Any other is executed as the transaction that it stands for. */
import { copyBytes } from '@holdfast/io';
import { OpKind, ProtocolError, ROW_BLOCK_VERSION, RowBlockReader, verifyRowBlock } from '@holdfast/wire';
import { isSuspect } from '../../base/mislabelled-json.ts';
import { hasJsonType, markPlainJson } from '../../base/stored-value.ts';
import type { Catalog } from '../../control/membership/catalog.ts';
import { MutationKind } from '../../log/commands/command.ts';
import { conditionInLog } from '../../log/commands/protocol-numbers.ts';
import { rangeContains } from '../../range/state/descriptor.ts';
import type { PendingWrite, WriteProposer } from './write-proposer.ts';

/** The rows for the log, with plain JSON marked. Undefined also for a block that is refused, because its transaction has the reason. */
export function findBlock(
  { call: { reader }, op, replica }: PendingWrite,
  keyspaces: Pick<Catalog, 'getLimits' | 'findFull' | 'findRecovering'>,
): Uint8Array | undefined {
  if (reader.kind(op) !== OpKind.putRows || replica.proposals.version < ROW_BLOCK_VERSION) return undefined;
  const keyspace = reader.keyspaceId(op);
  const mayWait = replica.locks.isOpen || !replica.reservations.isEmpty;
  if (mayWait || reader.ttlMs(op) !== 0 || replica.unique?.has(keyspace) === true) return undefined;
  if ((keyspaces.findFull(keyspace) ?? keyspaces.findRecovering(keyspace)) !== undefined) return undefined;
  const given = reader.rowBlock(op);
  const first = new RowBlockReader(given.rows);
  if (!first.next() || !rangeContains(replica.descriptor, keyspace, first.key)) return undefined;
  const block = copyBytes(given.rows);
  try {
    verifyRowBlock(given);
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
  const limits = keyspaces.getLimits(keyspace);
  const [keyBytesMax, valueBytesMax] = [limits?.keyBytesMax || Infinity, limits?.valueBytesMax || Infinity];
  for (const rows = new RowBlockReader(block); rows.next();) {
    if (!rows.isValue) continue;
    if (rows.keyBytes > keyBytesMax || rows.valueEnd - rows.contentStart > valueBytesMax) return undefined;
    if (!hasJsonType(block, rows.valueStart) && isSuspect(rows.row)) return undefined;
    markPlainJson(block, rows.valueStart, rows.valueEnd);
  }
  return block;
}

/** A block is alone in its command, so the tree has everything before it. @param rows from {@link findBlock} */
export function proposeBlock(writes: WriteProposer, write: PendingWrite, rows: Uint8Array): void {
  const { call, op, replica } = write;
  const keyspace = call.reader.keyspaceId(op);
  const { key, condition, result } = call.reader.rowBlock(op);
  const hasResult = result !== undefined;
  const command = writes.command(write, hasResult ? 2 : 1, true);
  command.write(MutationKind.putRows, keyspace, key, rows, conditionInLog(condition), 0, hasResult);
  if (hasResult) command.write(MutationKind.result, keyspace, key, result);
  writes.wake(replica);
}
