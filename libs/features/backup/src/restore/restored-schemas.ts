import { ANY_ITEM, decodeSchemaRecord, schemaRecordKey, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { AbortSignalLike, KeyspaceInfo, SchemaInfo } from '@holdfast/client';
import { type KeyspaceId, keyText } from '@holdfast/io';
import { Schema } from '@holdfast/schema';
import { describeViolation, HoldfastError, isJsonType, OpKind, StoredRowsReader } from '@holdfast/wire';
import { execute, RETRY_TIMEOUT_MS } from '../cluster/retry.ts';
import { readStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import { type BackedUpRows, selectedRows } from './backed-up-rows.ts';
import { quote } from './unique-changes.ts';

export function currentSchema(
  { client }: BackupWorld,
  keyspace: number,
  signal: AbortSignalLike | undefined,
): Promise<SchemaInfo | undefined> {
  return client.schemas.describe(keyspace as KeyspaceId, { signal, deadlineMs: RETRY_TIMEOUT_MS });
}

/** Gives a staging keyspace its schema, or the rule for the keys of a table. Gateways complete its validation. @param schema JSON text */
export async function restoreSchema(
  { client }: BackupWorld,
  staging: number,
  schema: string | undefined,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const options = { signal, deadlineMs: RETRY_TIMEOUT_MS };
  if (schema === undefined || schema === ANY_ITEM.text)
    await client.schemaAdmin.enforceKey(staging as KeyspaceId, options);
  else await client.schemas.set(staging as KeyspaceId, schema, options);
}

/**
 * Checks rows of a backup against the present schema of a strong keyspace, and against the key of its table. It writes nothing.
 *
 * @throws HoldfastError `HF_SCHEMA_VIOLATION` for the first invalid row
 */
export async function checkRestoredRows(
  world: BackupWorld,
  selection: BackedUpRows,
  { id, table }: KeyspaceInfo,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const get = { kind: OpKind.get, keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: schemaRecordKey(id) };
  const record = await execute(world, get, signal);
  const definition = record.found ? decodeSchemaRecord(record.value)?.definition : undefined;
  if (definition === undefined && table === undefined) return;
  const schema = Schema.compile({ ...(definition ?? ANY_ITEM), key: table?.key });
  for await (const rows of selectedRows(world, selection, signal)) {
    for (const row = new StoredRowsReader(rows, true); row.next();) {
      const { contentType, value } = readStoredValue(row.value);
      const { violation } = schema.validate(
        isJsonType(keyText(contentType)) ? value : undefined,
        false,
        row.key,
      );
      if (violation === undefined) continue;
      const detail = `nothing was restored, because in the row ${quote(row.key)} of the backup, ${describeViolation(violation)}. Restore with --to into another keyspace, then copy the rows in a valid form with INSERT … SELECT`;
      throw new HoldfastError('HF_SCHEMA_VIOLATION', { detail });
    }
  }
}
