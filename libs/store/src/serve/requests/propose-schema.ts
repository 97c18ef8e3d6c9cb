import { decodeSchemaChange, encodeSchemaJson } from '@holdfast/catalog';
import { Schema, SchemaError } from '@holdfast/schema';
import { MutationKind } from '../../log/commands/command.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import type { PendingWrite, WriteProposer } from './write-proposer.ts';

/** Proposes to set or remove a schema in one range, for a client. Only a schema that compiles enters the log. */
export function proposeSchemaChange(
  writes: WriteProposer,
  { call, op, replica, waiter }: PendingWrite,
): void {
  const { reader } = call;
  const change = decodeSchemaChange(reader.value(op));
  if (change === undefined || reader.keyspaceId(op) === SYSTEM_KEYSPACE)
    return call.refuse(op, 'HF_BAD_REQUEST', { detail: 'not a change of a schema' });
  try {
    if (change.definition !== undefined) Schema.compile(change.definition);
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    return call.refuse(op, 'HF_SCHEMA_INVALID', { detail: error.message });
  }
  replica
    .mutation(waiter, op, 1, true)
    .write(MutationKind.schema, reader.keyspaceId(op), reader.key(op), encodeSchemaJson(change));
  writes.wake(replica);
}
