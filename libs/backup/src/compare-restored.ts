import { equalBytes, type KeyspaceId } from '@holdfast/io';
import { readJoinedRecords, StoredRowsReader } from '@holdfast/wire';
import { exported, type RowSection } from './cluster/exported.ts';
import { CONCURRENT_VALUES_TYPE, mergeReplicas } from './cluster/leaderless-rows.ts';
import { LeaderlessWrites } from './cluster/leaderless-writes.ts';
import { RestoredRows } from './cluster/restored-rows.ts';
import { type Manifest, manifestName } from './format/manifest.ts';
import { rowsAt, type StreamedRow } from './format/row-stream.ts';
import { readStoredValue } from './format/stored-value.ts';
import { systemRowsAt } from './format/system-rows.ts';
import { replicationSettings } from './replication-settings.ts';
import { newestAt, valuesOf } from './restore-backup.ts';
import type { BackupWorld, TaskOptions } from './task.ts';
import type { BackupProblem } from './verify-backup.ts';

/** Prefix of the temporary keyspaces. */
const SCRATCH_PREFIX = 'holdfast-drill-';

export interface ComparedBackup {
  readonly problems: readonly BackupProblem[];
  /** Duration of the restore without the comparison, in milliseconds. */
  readonly restoreMs: number;
}

/** Restores each keyspace of a backup into a temporary one, compares its rows with the backup, and deletes it. */
export async function compareRestored(
  world: BackupWorld,
  chain: readonly Manifest[],
  { signal, onProgress }: Pick<TaskOptions, 'signal' | 'onProgress'>,
): Promise<ComparedBackup> {
  const { client, clock } = world;
  const { revision, id, bytes: totalBytes } = chain[chain.length - 1];
  const { keyspaces } = await systemRowsAt(world, chain, revision, signal);
  const problems: BackupProblem[] = [];
  let restoreMs = 0;
  let [rows, bytes] = [0, 0];
  for (const keyspace of keyspaces) {
    const name = `${SCRATCH_PREFIX}${id}-${keyspace.id}`;
    const replication = replicationSettings(keyspace);
    const isLeaderless = replication !== 'raft';
    const scratch = (await client.keyspaces.create(name, { replication })).id as KeyspaceId;
    const source: Source = isLeaderless
      ? { chain: [newestAt(chain, revision)], keyspace: keyspace.id, revision: Number.POSITIVE_INFINITY }
      : { chain, keyspace: keyspace.id, revision };
    try {
      const sinceMs = clock.monotonicMs();
      const restored = isLeaderless
        ? new LeaderlessWrites(world, scratch, valuesOf(keyspace), signal)
        : new RestoredRows(world, scratch, 0, `drill-${world.random.nextU32()}`, signal);
      const add = (row: StreamedRow): Promise<void> | undefined => {
        rows++;
        bytes += row.key.length + row.value.length;
        if (rows % 10_000 === 0) onProgress?.({ phase: 'writing', rows, bytes, totalBytes });
        return restored.add(row.key, row.value, row.revision);
      };
      await rowsAt(world, source.chain, source.keyspace, source.revision, add, signal);
      await restored.finish();
      restoreMs += clock.monotonicMs() - sinceMs;
      const replicas = isLeaderless ? await mergeReplicas(world, scratch, signal) : undefined;
      const target = { keyspace: scratch, isLeaderless, replicas, revision: restored.revision };
      const difference = await differenceOf(world, source, target, signal);
      if (difference !== undefined) {
        problems.push({ object: manifestName(id), problem: `keyspace ${keyspace.name}: ${difference}` });
      }
    } finally {
      await client.keyspaces.delete(name);
      await client.keyspaces.purge(name);
    }
  }
  return { problems, restoreMs };
}

/** A keyspace in a chain of backups. */
interface Source {
  readonly chain: readonly Manifest[];
  readonly keyspace: number;
  readonly revision: number;
}

/** Undefined when the keyspace has the same rows as the backup, except for those that have expired since. */
async function differenceOf(
  world: BackupWorld,
  source: Source,
  {
    revision,
    ...scratch
  }: Pick<RowSection, 'keyspace' | 'isLeaderless' | 'replicas'> & { readonly revision: number },
  signal: TaskOptions['signal'],
): Promise<string | undefined> {
  if (revision === 0) return undefined;
  const nothing = new Uint8Array(0);
  const section = { ...scratch, start: nothing, end: nothing };
  const pages = exported(world, section, { after: 0, revision }, undefined, signal);
  let found = new StoredRowsReader(nothing);
  const advance = async (): Promise<boolean> => {
    while (!found.next()) {
      const page = await pages.next();
      if (page.done === true) return false;
      found = new StoredRowsReader(page.value.rows);
    }
    return true;
  };
  let missing = 0;
  let isOver = !(await advance());
  const compare = async ({ key, value }: StreamedRow): Promise<void> => {
    if (!isOver && equalBytes(found.key, key) && equalBytes(found.value, value)) isOver = !(await advance());
    else if (!mayHaveExpired(value)) missing++;
  };
  try {
    await rowsAt(world, source.chain, source.keyspace, source.revision, compare, signal);
  } finally {
    await pages.return(undefined);
  }
  if (missing > 0) return `${missing} rows came back differently, or not at all`;
  return isOver ? undefined : 'there are rows that the backup does not have';
}

/** Such a value ends at another moment after the restore, or is gone. */
function mayHaveExpired(stored: Uint8Array): boolean {
  if (stored[0] !== 0) return true;
  const { contentType, value } = readStoredValue(stored);
  return (
    equalBytes(contentType, CONCURRENT_VALUES_TYPE) && readJoinedRecords(value).some(([flags]) => flags !== 0)
  );
}
