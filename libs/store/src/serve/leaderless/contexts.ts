import { concatBytes, loadU53, storeU53 } from '@holdfast/io';
import { decodeContext, type DottedValues, encodeContext, hashBytes } from '@holdfast/leaderless';
import type { DataCall } from '../../base/peers/data-call.ts';
import { dataKey } from '../../base/tree-keys.ts';

const OWNER_BYTES = 8;

/** What the client of an operation has seen of its key: `u64 hash of keyspace and key | revisions`. */
export function contextFor(call: DataCall, op: number, state: Pick<DottedValues, 'seen'>): Uint8Array {
  const owner = new Uint8Array(OWNER_BYTES);
  storeU53(owner, 0, contextOwner(call, op));
  return concatBytes([owner, encodeContext(state)]);
}

/**
 * The latest revision of each replica in the context of a write, ascending. Undefined for other bytes, and for the context of
 * another key: it would cover writes to this one that its client has not seen.
 */
export function readContext(call: DataCall, op: number): readonly number[] | undefined {
  const bytes = call.reader.endKey(op);
  const isOwn = bytes.length > OWNER_BYTES && loadU53(bytes, 0) === contextOwner(call, op);
  return isOwn ? decodeContext(bytes.subarray(OWNER_BYTES)) : undefined;
}

function contextOwner({ reader }: DataCall, op: number): number {
  const key = dataKey(reader.keyspaceId(op), reader.key(op));
  return hashBytes(key, 0, key.length);
}
