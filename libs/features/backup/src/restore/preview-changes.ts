import type { AbortSignalLike, KeyspaceInfo } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';
import { RetentionHold } from '../cluster/retention-hold.ts';
import { uniqueName } from '../cluster/restored-rows.ts';
import type { BackupWorld } from '../task.ts';
import { type BackedUpRows, selectedBlocks } from './backed-up-rows.ts';
import type { RestoreMode } from './restore-request.ts';
import { checkRestoredRows } from './restored-schemas.ts';
import { listRowChanges, type RowChange } from './row-changes.ts';
import { checkReplicas } from './staging.ts';
import { UniqueChanges } from './unique-changes.ts';

/** Numbers of rows. Those that equal the backup count for nothing. */
export interface RestoreChanges {
  readonly added: number;
  readonly replaced: number;
  readonly removed: number;
}

/**
 * What a restore would do to the rows that a keyspace has now. Undefined for a leaderless one, which has no state to compare.
 *
 * @param target undefined if the restore creates it
 * @param checks whether to refuse the rows that the restore would refuse
 * @throws HoldfastError as {@link checkRestoredRows}, {@link UniqueChanges.check} and {@link checkReplicas}
 */
export async function previewChanges(
  world: BackupWorld,
  selection: BackedUpRows,
  target: KeyspaceInfo | undefined,
  mode: RestoreMode,
  checks: boolean,
  signal: AbortSignalLike | undefined,
): Promise<RestoreChanges | undefined> {
  const changes = { added: 0, replaced: 0, removed: 0 };
  if (target === undefined) {
    await checkReplicas(world, selection.keyspace);
    for await (const { count } of selectedBlocks(world, selection, undefined, signal)) changes.added += count;
    return changes;
  }
  if (target.replication !== 'raft') return undefined;
  const { hold, now } = await RetentionHold.take(world, uniqueName(world), 0, signal);
  try {
    const present = { keyspace: target.id as KeyspaceId, revision: now };
    const list = (): AsyncIterable<RowChange> =>
      listRowChanges(world, selection, present, mode === 'rollback', signal);
    const isWhole = selection.prefix.length === 0;
    // The rollback of a whole keyspace replaces its schema and its indexes too.
    if (checks && (!isWhole || mode !== 'rollback')) {
      await checkRestoredRows(world, selection, target, signal);
      for (const index of await UniqueChanges.list(
        world,
        present.keyspace,
        signal,
        isWhole ? 'skip' : 'refuse',
      ))
        await index.check(list, true);
    }
    for await (const { before, after } of list())
      changes[before === undefined ? 'added' : after === undefined ? 'removed' : 'replaced']++;
    return changes;
  } finally {
    await hold.release();
  }
}
