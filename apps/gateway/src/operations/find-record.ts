import { keyspaceId } from '@holdfast/io';
import { type OperationRecord, OpKind } from '@holdfast/wire';
import type { FastifyRequest } from 'fastify';
import { getRequestContext } from '../exchange/request-context.ts';
import type { StoreClient } from '../store-client.ts';

/**
 * Asks every range for the record of a scoped idempotency key, at the expense of a request.
 *
 * @param endsAtMs the deadline, in terms of `performance.now()`
 * @returns undefined when no range has a record
 */
export async function findRecord(
  client: StoreClient,
  request: FastifyRequest,
  key: Uint8Array,
  endsAtMs: number,
): Promise<OperationRecord | undefined> {
  getRequestContext(request).spendOperations((client.topology?.leaders.length ?? 1) - 1);
  const result = await client.execute({
    kind: OpKind.lookup,
    keyspace: keyspaceId(0),
    key,
    deadlineMs: Math.max(1, Math.floor(endsAtMs - performance.now())),
  });
  return result.found ? result.record() : undefined;
}
