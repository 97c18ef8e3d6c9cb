import type { IndexRecord } from '@holdfast/catalog';
import type { AbortSignalLike, IndexInfo, KeyspaceInfo } from '@holdfast/client';
import { type KeyspaceId, sleep } from '@holdfast/io';
import { indexFailureCode, HoldfastError } from '@holdfast/wire';
import { throwIfAborted } from '../cluster/retry.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';

const POLL_MS = { first: 20, longest: 1000 } as const;
/** The longest wait for the indexes of one keyspace, in milliseconds. */
const BUILD_MS_MAX = 24 * 60 * 60_000;

type Cluster = Pick<BackupWorld, 'client' | 'clock'>;

/** The keyspace that has the indexes. For a staging keyspace, `name` is that of the keyspace which the operator knows. */
type Owner = Pick<KeyspaceInfo, 'id' | 'name'>;

export interface IndexDefinition extends Pick<IndexInfo, 'name' | 'fields' | 'where' | 'unique' | 'global'> {
  /**
   * False for a failed index, and for a unique index of a backup. Its rows can have equal values, during a build or after a recovery, and must be
   * restorable all the same.
   */
  readonly mustSucceed: boolean;
  /** See {@link IndexRecord.checksTypes}. */
  readonly checksTypes: boolean;
}

/** Such an index is built after the rows, because they are restored in blocks, without their claims. */
export function hasClaims({ unique, global }: IndexDefinition): boolean {
  return unique || global;
}

/** The indexes of a keyspace in a backup. One that had failed is kept too, so that it can be repaired. */
export function backedUpIndexes(
  records: readonly IndexRecord[],
  keyspace: number,
): readonly IndexDefinition[] {
  return records
    .filter((record) => record.keyspace === keyspace)
    .map(({ name, fields, where, claims, isGlobal = false, checksTypes = false, state }) => ({
      name,
      fields: fields.map((field) => ({
        path: field.slice(1),
        order: field.startsWith('-') ? 'desc' : 'asc',
      })),
      where,
      unique: claims !== undefined && !isGlobal,
      global: isGlobal,
      mustSucceed: (claims === undefined || isGlobal) && state !== 'failed',
      checksTypes,
    }));
}

/** The indexes that a keyspace has now. */
export async function currentIndexes(
  { client }: Cluster,
  keyspace: KeyspaceId,
  signal: AbortSignalLike | undefined,
): Promise<readonly IndexDefinition[]> {
  return (await client.indexes.list(keyspace, { signal }))
    .filter(({ state }) => state !== 'dropping')
    .map(({ name, fields, where, unique, global, state }) => ({
      name,
      fields,
      where,
      unique,
      global,
      mustSucceed: state !== 'failed',
      checksTypes: state !== 'ready',
    }));
}

/** Creates indexes, and waits until they are complete. Their types are those of the schema that the keyspace will get. @throws as {@link awaitIndexes} */
export async function buildIndexes(
  world: Cluster,
  owner: Owner & { readonly schema: string | undefined },
  indexes: readonly IndexDefinition[],
  { signal, onWarning }: Pick<TaskOptions, 'signal' | 'onWarning'>,
): Promise<void> {
  for (const { name, fields, where, unique, global, checksTypes } of indexes) {
    try {
      await world.client.indexAdmin.createStaged(
        { schema: owner.schema, checksTypes },
        owner.id as KeyspaceId,
        name,
        fields,
        {
          unique,
          global,
          where,
          signal,
        },
      );
    } catch (error) {
      // A gateway, which completes changes of indexes, has been faster.
      if (!(error instanceof HoldfastError) || error.code !== 'HF_CONFLICT') throw error;
    }
  }
  await awaitIndexes(world, owner, indexes, { signal, onWarning });
}

/** @throws HoldfastError `HF_NOT_UNIQUE` with the keys of rows that have equal values; `HF_VALUE_NOT_INDEXABLE`; `HF_INDEX_INVALID` */
export async function awaitIndexes(
  { client, clock }: Cluster,
  owner: Owner,
  indexes: readonly IndexDefinition[],
  { signal, onWarning }: Pick<TaskOptions, 'signal' | 'onWarning'>,
): Promise<void> {
  const keyspace = owner.id as KeyspaceId;
  const sinceMs = clock.monotonicMs();
  let pauseMs: number = POLL_MS.first;
  for (const { name, mustSucceed } of indexes) {
    let info = await client.indexes.describe(keyspace, name, { signal });
    while (info.state === 'building') {
      if (clock.monotonicMs() - sinceMs > BUILD_MS_MAX) {
        throw new HoldfastError('HF_TIMEOUT', { detail: `the index ${name} is not complete after a day` });
      }
      await sleep(clock, pauseMs);
      throwIfAborted(signal);
      pauseMs = Math.min(POLL_MS.longest, 1.5 * pauseMs);
      info = await client.indexes.describe(keyspace, name, { signal });
    }
    if (info.state === 'ready') continue;
    const detail = `index ${name}: ${info.reason ?? 'it was deleted'}`;
    if (mustSucceed) throw new HoldfastError(indexFailureCode(info.reason), { detail });
    onWarning?.(`An index of the keyspace ${owner.name} has failed and is not in force: ${detail}.`);
  }
}
