import type { AbortSignalLike } from '@holdfast/client';
import { HoldfastError, StoredRowsReader } from '@holdfast/wire';
import { throwIfAborted } from '../cluster/retry.ts';
import type { Manifest } from '../format/manifest.ts';
import { revisionAt, revisionToMs } from '../format/moment.ts';
import { iterateBlocks } from '../format/row-stream.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import { useBackup } from '../repository/use-backup.ts';
import type { BackupWorld } from '../task.ts';
import { type BackedUpRows, startsWith } from './backed-up-rows.ts';

const WINDOW_MS = 10 * 60_000;

/**
 * The changes that lead up to a restored moment, and that the restore therefore does not undo. Nothing in the log says which commits
 * belong to one accident, so only the operator can tell whether these do.
 */
export interface EarlierChanges {
  /** They are counted after this revision: ten minutes before the moment, or a later one if the backups or the keyspace do not reach back so far. */
  readonly since: number;
  readonly written: number;
  readonly deleted: number;
  /** The revision of the last one; 0: there is none. */
  readonly last: number;
}

export async function countEarlierChanges(
  world: BackupWorld,
  { chain, revision, keyspace, prefix }: BackedUpRows,
  signal: AbortSignalLike | undefined,
): Promise<EarlierChanges> {
  // A restore gives a keyspace a new id, under which the log has none of its earlier changes.
  const start = Math.max(revisionAt(revisionToMs(revision) - WINDOW_MS), keyspace.replacedAt ?? 0);
  let changes: EarlierChanges = { since: revision, written: 0, deleted: 0, last: 0 };
  const extend = async ([complete, ...later]: readonly Manifest[]): Promise<void> => {
    const next = { ...changes, since: Math.max(complete.revision, start) };
    // A segment of the log can overlap the backup before it.
    let counted = next.since;
    for (const manifest of later) {
      const end = Math.min(manifest.revision, changes.since);
      if (end <= counted) continue;
      for await (const block of iterateBlocks(world, manifest, keyspace.id, signal)) {
        for (const row = new StoredRowsReader(block); row.next();) {
          if (row.revision <= counted || row.revision > end || !startsWith(row.key, prefix)) continue;
          next[row.isValue ? 'written' : 'deleted']++;
          next.last = Math.max(next.last, row.revision);
        }
      }
      counted = end;
    }
    changes = next;
  };
  await extend(chain);
  try {
    // A complete backup has no history, and can have been made in the middle of the accident.
    while (changes.since > start) {
      const wanted = { revision: changes.since - 1, fromCluster: chain[0].identity, signal };
      await useBackup(world, wanted, (open) => extend(open.chain));
    }
  } catch (error) {
    // The restore does not need the older backups, so it works without them.
    throwIfAborted(signal);
    if (!(error instanceof HoldfastError || error instanceof DamagedObjectError)) throw error;
  }
  return changes;
}
