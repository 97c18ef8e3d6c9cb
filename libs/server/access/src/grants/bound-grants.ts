import { keyspaceRecordKey } from '@holdfast/catalog';
import { HoldfastError, isInternalKeyspace } from '@holdfast/wire';
import { z } from 'zod';
import { ANY_NAME, type GrantJson, type StoredGrant } from './principal.ts';
import type { SystemRecords } from '../cluster/system-records.ts';

const activeSchema = z.object({ id: z.int().positive(), state: z.literal('active') });
const lineageSchema = activeSchema.extend({ origin: z.int().positive().optional() });
const switchingSchema = z.object({ successor: z.string() });
const text = new TextDecoder();

/**
 * Converts grants for storage: a grant for a name is bound to the current keyspace with that name, not to a later one.
 *
 * @throws HoldfastError HF_KEYSPACE_NOT_FOUND.
 */
export async function boundGrants<G extends GrantJson>(
  records: Pick<SystemRecords, 'get'>,
  grants: readonly G[],
): Promise<(G & StoredGrant)[]> {
  const ids = new Map<string, number>();
  for (const { keyspace } of grants) {
    if (keyspace.endsWith(ANY_NAME) || ids.has(keyspace)) continue;
    const record = await records.get(text.decode(keyspaceRecordKey(keyspace)));
    const { success, data } = activeSchema.safeParse(record?.json);
    if (!success || isInternalKeyspace(keyspace)) {
      throw new HoldfastError('HF_KEYSPACE_NOT_FOUND', {
        detail: `keyspace ${keyspace} does not exist; a grant for ${keyspace}${ANY_NAME} includes keyspaces created later`,
      });
    }
    ids.set(keyspace, data.id);
  }
  return grants.map((grant) => ({ ...grant, keyspaceId: ids.get(grant.keyspace) }));
}

/** Returns a test of whether the keyspace of a grant has been deleted. It reads each keyspace once. A restore ends no grant. */
export function findEndedGrants(
  records: Pick<SystemRecords, 'get'>,
): (grant: StoredGrant) => Promise<boolean> {
  const readings = new Map<string, ReturnType<SystemRecords['get']>>();
  return async ({ keyspace, keyspaceId: bound }) => {
    if (bound === undefined) return false;
    const reading = readings.get(keyspace) ?? records.get(text.decode(keyspaceRecordKey(keyspace)));
    readings.set(keyspace, reading);
    const json = (await reading)?.json;
    if (switchingSchema.safeParse(json).success) return false;
    const { data } = lineageSchema.safeParse(json);
    return data === undefined || bound < (data.origin ?? data.id);
  };
}
