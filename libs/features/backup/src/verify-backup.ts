import { compareBytes } from '@holdfast/io';
import { HoldfastError, StoredRowsReader } from '@holdfast/wire';
import type { BackupInfo } from './backup-info.ts';
import { withClusterTime } from './cluster/cluster-time.ts';
import { compareRestored, type BackupProblem } from './compare-restored.ts';
import { DamagedObjectError } from './objects/damaged-object-error.ts';
import { toBackupInfo, type Manifest, type PartRecord } from './format/manifest.ts';
import { rowsOfPart } from './format/row-stream.ts';
import { findLastBackup } from './format/segment-id.ts';
import { checkObject, readCatalog } from './repository/catalog.ts';
import { describeNeededKey, findMissingKeys, listNeededKeys } from './repository/needed-keys.ts';
import { type BackupChoice, useBackup } from './repository/use-backup.ts';
import type { BackupWorld, TaskOptions } from './task.ts';

/**
 * `objects`: compare the checksums of all objects, also of the backups that this one is based on. `rows`: also read
 * every row and check the order. `restored`: also restore all rows into temporary keyspaces and compare them.
 */
export type VerifyDepth = 'objects' | 'rows' | 'restored';

export interface VerifyBackupOptions extends BackupChoice {
  /** Default: `rows`. */
  readonly depth?: VerifyDepth | undefined;
}

export interface VerifiedBackup {
  readonly backup: BackupInfo;
  readonly depth: VerifyDepth;
  /** Empty when the backup is sound. */
  readonly problems: readonly BackupProblem[];
  readonly rows: number;
  readonly bytes: number;
  /** Total duration, and that of the restore, in milliseconds. */
  readonly ms: number;
  readonly restoreMs: number | undefined;
}

/**
 * Checks a backup and names all damaged objects. It is restored only if there are none. With a key, and unless a backup is
 * named, it also warns of each key that is not given although earlier backups or moments of the log need it.
 *
 * @throws HoldfastError `HF_NOT_FOUND`, or an error that prevents the check; DamagedObjectError for a manifest
 */
export function verifyBackup(world: BackupWorld, options: VerifyBackupOptions = {}): Promise<VerifiedBackup> {
  const wanted = { ...options, followsLog: true, isKeyOptional: options.depth === 'objects' };
  return useBackup(world, wanted, async ({ backup, chain }) => {
    if (world.cipher !== undefined && options.backup === undefined)
      await warnOfMissingKeys(world, backup.identity, options);
    return verifyChain(world, chain, options);
  });
}

async function warnOfMissingKeys(
  world: BackupWorld,
  identity: string,
  { signal, onWarning }: TaskOptions,
): Promise<void> {
  const entries = (await readCatalog(world, signal)).entries.filter((entry) => entry.identity === identity);
  for (const key of findMissingKeys(world, await listNeededKeys(world, { entries }, signal), identity))
    onWarning?.(`The ${describeNeededKey(key)}, but it is not among the given keys.`);
}

async function verifyChain(
  world: BackupWorld,
  chain: readonly Manifest[],
  { depth = 'rows', signal, onProgress, onWarning }: VerifyBackupOptions,
): Promise<VerifiedBackup> {
  const sinceMs = world.clock.monotonicMs();
  const newest = findLastBackup(chain);
  const problems: BackupProblem[] = [];
  const totalBytes = chain.reduce((sum, { bytes }) => sum + bytes, 0);
  let [rows, bytes] = [0, 0];
  for (const manifest of chain) {
    let before: PartRecord | undefined;
    let last: Uint8Array | undefined;
    for (const part of manifest.parts) {
      if (part.keyspace === undefined || part.keyspace !== before?.keyspace) last = undefined;
      before = part;
      try {
        if (depth === 'objects') await checkObject(world, part, signal);
        else last = await checkRows(world, part, last, signal);
      } catch (error) {
        problems.push(toProblem(part, error));
      }
      rows += part.rows;
      bytes += part.rowBytes;
      onProgress?.({ phase: 'checking', rows, bytes, totalBytes });
    }
  }
  const restored =
    depth === 'restored' && problems.length === 0
      ? await compareRestored(await withClusterTime(world, signal), chain, { signal, onProgress, onWarning })
      : undefined;
  return {
    backup: toBackupInfo(newest),
    depth,
    problems: [...problems, ...(restored?.problems ?? [])],
    rows,
    bytes,
    ms: world.clock.monotonicMs() - sinceMs,
    restoreMs: restored?.restoreMs,
  };
}

/** @param last last key of the previous part of the keyspace @returns the last key */
async function checkRows(
  world: BackupWorld,
  part: PartRecord,
  last: Uint8Array | undefined,
  signal: TaskOptions['signal'],
): Promise<Uint8Array | undefined> {
  let before = last;
  for await (const block of rowsOfPart(world, part, signal)) {
    const rows = new StoredRowsReader(block);
    let isFirst = true;
    while (rows.next()) {
      // A merged segment of the log has the blocks of its records in any order.
      if (
        isFirst &&
        before !== undefined &&
        part.keyspace !== undefined &&
        compareBytes(rows.key, before) < 0
      ) {
        throw new DamagedObjectError(part.name, 'its rows are out of order');
      }
      isFirst = false;
      before = rows.key;
    }
  }
  return before;
}

/** Other errors are thrown, because the storage may be unreachable. */
function toProblem({ name }: Pick<Manifest['parts'][number], 'name'>, error: unknown): BackupProblem {
  if (error instanceof DamagedObjectError) return { object: error.object, problem: error.problem };
  if (error instanceof HoldfastError && error.code !== 'HF_CORRUPTION') throw error;
  return { object: name, problem: error instanceof Error ? error.message : String(error) };
}
