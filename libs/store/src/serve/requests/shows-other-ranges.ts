import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { compareBytes, EMPTY_BYTES } from '@holdfast/io';
import { type DataRequestReader, OpKind } from '@holdfast/wire';
import type { Replica } from '../../range/replica.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { blockerOfRead } from './lock-wait.ts';

/**
 * Whether a read has to show writes that the leaders of other ranges have acknowledged, and whose clocks can be ahead: the
 * client continues in the next range at the same revision, or a transaction that another range decides has locked keys. A
 * backup reads all ranges at the revision of a read in the system keyspace.
 */
export function showsOtherRanges(reader: DataRequestReader, op: number, replica: Replica): boolean {
  // A new leader has not applied all locks yet.
  if (replica.applied.term !== replica.raft.term) return true;
  if (reader.keyspaceId(op) === SYSTEM_KEYSPACE_ID || reachesNextRange(reader, op, replica)) return true;
  return blockerOfRead(reader, op, replica, Number.POSITIVE_INFINITY) !== undefined;
}

/**
 * Whether the client may continue a read in another range. Clients cut an interval at the end of the range, so one that ends
 * there by itself counts too.
 */
export function reachesNextRange(reader: DataRequestReader, op: number, replica: Replica): boolean {
  if (reader.kind(op) === OpKind.get) return false;
  const keyspace = reader.keyspaceId(op);
  const { start, end } = replica.descriptor;
  const first = dataKey(keyspace, EMPTY_BYTES);
  const last = dataKey(keyspace + 1, EMPTY_BYTES);
  const endKey = reader.endKey(op);
  return reader.reverse(op)
    ? compareBytes(first, start) < 0 && compareBytes(dataKey(keyspace, reader.key(op)), start) <= 0
    : compareBytes(end, last) < 0 &&
        (endKey.length === 0 || compareBytes(end, dataKey(keyspace, endKey)) <= 0);
}
