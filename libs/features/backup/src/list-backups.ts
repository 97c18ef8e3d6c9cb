import type { AbortSignalLike } from '@holdfast/client';
import type { BackupInfo } from './backup-info.ts';
import type { DamagedObjectError } from './objects/damaged-object-error.ts';
import { toBackupInfo } from './format/manifest.ts';
import type { ManifestSource } from './format/read-manifests.ts';
import { readCatalog } from './repository/catalog.ts';
import { listNeededKeys, type NeededKey, type SegmentKeys } from './repository/needed-keys.ts';

export interface ListedBackups {
  /** The backups that have all their parts and bases, of all clusters, in ascending order of revisions. */
  readonly backups: readonly BackupInfo[];
  /** For each other backup, the object that is damaged or missing. */
  readonly damaged: readonly DamagedObjectError[];
  /** The encryption keys that these backups and their logs need. Any other key can be discarded. */
  readonly keys: readonly NeededKey[];
}

/** Needs no key and reads no part, so it detects neither forged manifests nor changed bytes. */
export async function listBackups(
  source: Pick<ManifestSource, 'objects' | 'codec'>,
  signal?: AbortSignalLike,
  known?: SegmentKeys,
): Promise<ListedBackups> {
  const { entries, unreadable } = await readCatalog(source, signal);
  return {
    backups: entries.filter(({ damage }) => damage === undefined).map(toBackupInfo),
    damaged: [...unreadable.values(), ...entries.flatMap(({ damage }) => damage ?? [])],
    keys: await listNeededKeys(source, { entries }, signal, known),
  };
}
