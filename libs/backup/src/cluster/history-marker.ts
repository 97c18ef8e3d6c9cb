/**
 * A history marker shows that the cluster still has the history that a backup was made from. Revisions cannot show that:
 * a node that returns to a snapshot of its disk soon has higher ones than those that it has lost.
 *
 * Each backup writes one system record after it has chosen its revision, and keeps the revision of that write in its
 * manifest. A history that contains this version of the record contains everything in the backup.
 */
import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { concatBytes, EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { OpKind, StoredRowsReader } from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';
import { exported } from './exported.ts';
import { execute, isCompacted } from './retry.ts';

const RECORD = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: utf8('history-marker') };

type Cluster = Pick<BackupWorld, 'client' | 'clock'>;
type Signal = AbortSignalLike | undefined;

/** @returns the marker, which is the revision of the write */
export async function writeMarker(cluster: Cluster, signal: Signal): Promise<number> {
  return (await execute(cluster, { ...RECORD, kind: OpKind.put, value: EMPTY_BYTES }, signal)).revision;
}

/** `unknown` when the nodes have dropped the versions of that time, or the backup has no marker. */
export async function findMarker(
  cluster: Cluster,
  marker: number | undefined,
  signal: Signal,
): Promise<'present' | 'lost' | 'unknown'> {
  if (marker === undefined) return 'unknown';
  // The latest version comes first, because a lost marker can lie in the future of the cluster.
  const { found, revision } = await execute(cluster, { ...RECORD, kind: OpKind.get }, signal);
  if (!found || revision < marker) return 'lost';
  if (revision === marker) return 'present';
  // Unlike a get, an export also reads the versions that are kept only for backups.
  const { keyspace, key } = RECORD;
  const section = { keyspace, start: key, end: concatBytes([key, Uint8Array.of(0)]) };
  try {
    for await (const { rows } of exported(
      cluster,
      section,
      { after: 0, revision: marker },
      undefined,
      signal,
    )) {
      const row = new StoredRowsReader(rows);
      if (row.next() && row.revision === marker) return 'present';
    }
    return 'lost';
  } catch (error) {
    if (isCompacted(error)) return 'unknown';
    throw error;
  }
}
