import { type Disk, DiskError, joinPath } from '@holdfast/io';
import type { CorruptionError } from '../errors.ts';
import { parseTableFileName, tableFileName } from '../table/table-info.ts';
import { type DamagedSpan, toDamagedSpan } from '../version/damaged-spans.ts';
import type { VersionSet } from '../version/version-set.ts';
import type { Version } from '../version/version.ts';

/** Marks the damaged table and returns its span. Undefined when the error is not about a table of this version. */
export function noteDamage(version: Version, error: CorruptionError): DamagedSpan | undefined {
  const number = parseTableFileName(error.path.slice(error.path.lastIndexOf('/') + 1));
  if (error.kind !== 'table' || number === undefined) return undefined;
  for (const table of version.tables()) {
    if (table.meta.number !== number) continue;
    table.damage ??= error;
    return toDamagedSpan(table.meta);
  }
  return undefined;
}

/** Removes a table from the version and adds its span to the damaged ones. The file keeps another name. */
export async function takeOut(
  disk: Disk,
  directory: string,
  versions: VersionSet,
  number: number,
  onInstalled: () => void,
): Promise<void> {
  const table = versions.table(number);
  if (table === undefined) return;
  await keepAside(disk, directory, number);
  const damagedSpans = [...versions.current.damagedSpans, toDamagedSpan(table.meta)];
  await versions.install({ removed: [number], damagedSpans }, onInstalled);
}

/** Adds a second name for a damaged file, which the tree never deletes, for a later analysis. */
export async function keepAside(disk: Disk, directory: string, number: number): Promise<void> {
  const path = joinPath(directory, tableFileName(number));
  try {
    await disk.link(path, `${path}.damaged`);
  } catch (error) {
    // The file is missing, or has this name already.
    if (!(error instanceof DiskError) || (error.code !== 'ENOENT' && error.code !== 'EEXIST')) throw error;
  }
}
