import { ANY_ITEM } from '@holdfast/catalog';
import type { AbortSignalLike, SchemaInfo } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';
import { describeViolation, HoldfastError } from '@holdfast/wire';
import { RETRY_TIMEOUT_MS } from '../cluster/retry.ts';
import type { BackupWorld } from '../task.ts';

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
 * Checks the rows of a staging keyspace against the schema that it will get, and against the key of its table.
 *
 * @throws HoldfastError `HF_SCHEMA_VIOLATION` for the first invalid row
 */
export async function checkRestoredRows(
  { client }: BackupWorld,
  staging: number,
  schema: string,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  let after: string | undefined;
  do {
    const options = { schema, after, signal, deadlineMs: RETRY_TIMEOUT_MS };
    const { violations, next } = await client.schemas.check(staging as KeyspaceId, options);
    for (const violation of violations.slice(0, 1)) {
      const detail = `nothing was restored, because in the row ${JSON.stringify(violation.key)} of the backup, ${describeViolation(violation)}`;
      throw new HoldfastError('HF_SCHEMA_VIOLATION', { detail });
    }
    after = next;
  } while (after !== undefined);
}
