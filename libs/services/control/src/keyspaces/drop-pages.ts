import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { assert, copyBytes, EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import { type OpResult, type Transport, type CallOptions, asIs, execute } from '@holdfast/transport';
import { OpKind } from '@holdfast/wire';

/** Closes a keyspace range by range, and removes its keys unless `keysMax` is 0. Returns the number of removed keys. */
export async function dropPages(
  transport: Transport,
  keyspace: KeyspaceId,
  keysMax: number,
  { signal, deadlineMs }: CallOptions,
): Promise<number> {
  assert(keyspace !== SYSTEM_KEYSPACE_ID, 'the system keyspace is never dropped');
  let count = 0;
  let from: Uint8Array | undefined = EMPTY_BYTES;
  while (from !== undefined) {
    const drop = { kind: OpKind.dropKeyspace, keyspace, key: from, limit: keysMax, deadlineMs };
    const step: OpResult = await execute(transport, drop, asIs, signal);
    count += step.count;
    from = step.resumeKey === undefined ? undefined : copyBytes(step.resumeKey);
  }
  return count;
}
