import { compareBytes, EMPTY_BYTES } from '@holdfast/io';
import { type DataRequestReader, isEvaluated, isOfRange, OpKind } from '@holdfast/wire';
import { dataKey } from '../../base/tree-keys.ts';
import { type RangeDescriptor, rangeContains } from './descriptor.ts';

/**
 * Whether the range has the keys that an operation needs from it. A scan continues in the next range by its response. The
 * caller of a reverse scan, of a query or of an export chooses its end by a map, which can be from before a split.
 */
export function containsOpKeys(descriptor: RangeDescriptor, reader: DataRequestReader, op: number): boolean {
  const kind = reader.kind(op);
  if (kind === OpKind.lookup) {
    // The caller asks every range that it knows. If the keys of one have changed, it may not know all.
    const generation = reader.limit(op);
    return generation === 0 || generation === descriptor.generation % 2 ** 32;
  }
  // A transaction is checked with all its keys, and its first one can be in another range.
  if (isOfRange(kind) || kind === OpKind.transaction) return true;
  const keyspace = reader.keyspaceId(op);
  if (!rangeContains(descriptor, keyspace, reader.key(op))) return false;
  const endsByMap =
    isEvaluated(kind) || kind === OpKind.exportRows || (kind === OpKind.scan && reader.reverse(op));
  if (!endsByMap) return true;
  const endKey = reader.endKey(op);
  const end = endKey.length === 0 ? dataKey(keyspace + 1, EMPTY_BYTES) : dataKey(keyspace, endKey);
  return compareBytes(end, descriptor.end) <= 0;
}
