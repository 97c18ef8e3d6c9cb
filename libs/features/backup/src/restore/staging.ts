import type { KeyspaceRecord } from '@holdfast/catalog';
import type { AbortSignalLike, KeyspaceInfo, KeyspaceSettings } from '@holdfast/client';
import { crc32, utf8 } from '@holdfast/io';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';

type Purpose = 'restore' | 'drill';

/** One name for each subject, so that the next attempt finds and removes what a killed process has left. */
export function stagingName(purpose: Purpose, subject: string): string {
  const name = `holdfast-${purpose}-${subject}`;
  if (name.length <= KEYSPACE_NAME_BYTES_MAX) return name;
  const suffix = `-${crc32(utf8(subject)).toString(16)}`;
  return name.slice(0, KEYSPACE_NAME_BYTES_MAX - suffix.length) + suffix;
}

/** Creates an empty staging keyspace. @throws as {@link checkReplicas} */
export async function createStaging(
  { client }: Pick<BackupWorld, 'client'>,
  name: string,
  purpose: Purpose,
  settings: KeyspaceSettings & Pick<KeyspaceRecord, 'table' | 'owner'>,
  signal: AbortSignalLike | undefined,
): Promise<KeyspaceInfo> {
  const left = await client.keyspaces.describe(name, { signal });
  await checkReplicas({ client }, settings);
  if (left !== undefined) await removeStaging({ client }, left);
  return client.keyspaceAdmin.stage(name, settings, purpose, { signal });
}

/**
 * A single node is always enough, because a write at the level `one` then reaches every replica.
 *
 * @throws HoldfastError `HF_CONFLICT` when the cluster has too few nodes to write the rows of a leaderless keyspace to a majority
 */
export async function checkReplicas(
  { client }: Pick<BackupWorld, 'client'>,
  { replication = 'raft' }: KeyspaceSettings,
): Promise<void> {
  if (replication === 'raft') return;
  const { factor = 3 } = replication;
  const needed = Math.floor(factor / 2) + 1;
  const { length } = await client.cluster.members();
  if (length >= needed || length === 1) return;
  const detail = `a leaderless keyspace with a factor of ${factor} needs at least ${needed} nodes, and the cluster has ${length}: add nodes first`;
  throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}

/** Deletes a staging keyspace with its data, unless it has got its final name or another task has replaced it. */
export async function removeStaging(
  { client }: Pick<BackupWorld, 'client'>,
  { name, id }: Pick<KeyspaceInfo, 'name' | 'id'>,
): Promise<void> {
  if ((await client.keyspaces.describe(name))?.id !== id) return;
  await client.keyspaces.delete(name);
  await client.keyspaces.purge(name);
}

/** The settings for a new keyspace like this one. The cluster chooses its replicas anew. */
export function copySettings(keyspace: KeyspaceRecord | KeyspaceInfo): KeyspaceSettings {
  const { replication, defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs, leaderZone } = keyspace;
  const limits = { defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs, quotaBytes: keyspace.quotaBytes };
  if (replication === 'raft') return { replication, ...limits, leaderZone };
  const { mode, factor, write, read, values } = replication;
  return { replication: { mode, factor, write, read, values }, ...limits };
}
