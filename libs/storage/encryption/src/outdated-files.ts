import { type Disk, DiskError, type DiskFile, joinPath } from '@holdfast/io';
import { readHeader } from './file-header.ts';
import type { MasterKeys } from './master-keys.ts';

/** Ends the name of an encrypted copy until it replaces its original. */
export const COPY_SUFFIX = '.encrypting';
/** The file of `Disk.lock`. It has no data and is written in plaintext again at every start, which must need no space. */
const LOCK_NAME = 'LOCK';

/** A file that is not encrypted, or whose header is not as the active master key would write it. */
export type OutdatedFile =
  | { readonly kind: 'plaintext'; readonly bytes: number }
  | { readonly kind: 'header'; readonly keyIds: readonly string[] };

export interface Scan {
  /** By path, in the order of the entries. */
  readonly outdated: Map<string, OutdatedFile>;
  /** Copies that a crash has left. */
  readonly copies: string[];
  readonly directories: string[];
}

/**
 * Reads the header of every file in and below some entries of a directory. Changes nothing.
 * @throws EncryptionKeyError when a file needs another key; DiskError
 */
export async function scanFiles(
  disk: Disk,
  keys: MasterKeys,
  directory: string,
  entries: readonly string[],
): Promise<Scan> {
  const scan: Scan = { outdated: new Map(), copies: [], directories: [directory] };
  const visit = async (path: string): Promise<void> => {
    if (path.endsWith(COPY_SUFFIX)) {
      scan.copies.push(path);
      return;
    }
    const file = await openUnlessDirectory(disk, path);
    if (file === undefined) {
      scan.directories.push(path);
      for (const name of await disk.list(path)) if (name !== LOCK_NAME) await visit(joinPath(path, name));
      return;
    }
    try {
      const header = await readHeader(file, keys);
      if (header === undefined) scan.outdated.set(path, { kind: 'plaintext', bytes: file.size });
      else if (!header.isCurrent) scan.outdated.set(path, { kind: 'header', keyIds: header.keyIds });
    } finally {
      await file.close();
    }
  };
  const names = await disk.list(directory);
  for (const name of entries.flatMap((entry) => [entry, entry + COPY_SUFFIX]))
    if (names.includes(name)) await visit(joinPath(directory, name));
  return scan;
}

async function openUnlessDirectory(disk: Disk, path: string): Promise<DiskFile | undefined> {
  try {
    return await disk.open(path, 'read-only');
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EINVAL') return undefined;
    throw error;
  }
}
