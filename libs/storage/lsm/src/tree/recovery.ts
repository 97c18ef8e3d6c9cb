import { type Disk, DiskError, isDiskFull, joinPath, type Kernels } from '@holdfast/io';
import { CorruptionError } from '../errors.ts';
import { LEVEL_COUNT } from '../limits.ts';
import type { LogCondition } from '../log/log-options.ts';
import { WriteThroughLog } from '../log/write-through-log.ts';
import { parseTableFileName, tableFileName } from '../table/table-info.ts';
import { type DamagedSpan, toDamagedSpan } from '../version/damaged-spans.ts';
import { MANIFEST_NAME, type ManifestState, readManifest, writeManifest } from '../version/manifest.ts';
import { CLEAN_NAME } from './clean-shutdown.ts';
import { keepAside } from './quarantine.ts';
import { WAL_DIRECTORY } from './wal.ts';

/** The result of the recovery of a directory. */
export interface Recovered {
  readonly state: ManifestState;
  /** Names of orphans, which have been removed. */
  readonly orphans: readonly string[];
  /** Tables that were missing or had the wrong size, and were removed from the tree. */
  readonly lost: readonly { readonly error: CorruptionError; readonly table: DamagedSpan }[];
  readonly logCondition: LogCondition;
}

interface RecoveryWorld {
  readonly disk: Disk;
  readonly directory: string;
  readonly kernels: Kernels;
  /** Used when the tree is created. */
  readonly treeId: number;
  /** Remove missing and truncated tables from the tree instead of failing. */
  readonly isLenient: boolean;
  /** Undefined: the tree is opened without a log. */
  readonly walSegmentBytes: number | undefined;
}

/**
 * Reads the manifest of a directory, or creates it in a new one. Checks that all tables exist with the right size, and
 * removes files left over by a crash.
 *
 * @throws CorruptionError: damaged manifest, missing or truncated table, tables without a manifest; DiskError.
 */
export async function recoverDirectory({
  disk,
  directory,
  kernels,
  treeId,
  isLenient,
  walSegmentBytes,
}: RecoveryWorld): Promise<Recovered> {
  const names = await disk.list(directory);
  if (walSegmentBytes !== undefined && !names.some(isOfTree)) {
    const state = emptyState(treeId);
    // Either is valid without the other, so their syncs can overlap.
    await allEnded([
      WriteThroughLog.create(disk, joinPath(directory, WAL_DIRECTORY), kernels, walSegmentBytes),
      writeManifest(disk, directory, state, kernels),
    ]);
    return { state, orphans: [], lost: [], logCondition: 'created' };
  }
  const found = await readManifest(disk, directory, kernels);
  const isClean = names.includes(CLEAN_NAME);
  if (isClean) await disk.remove(joinPath(directory, CLEAN_NAME));
  if (found === undefined) {
    const table = names.find((name) => parseTableFileName(name) !== undefined);
    if (table !== undefined) {
      throw new CorruptionError(
        'manifest',
        joinPath(directory, MANIFEST_NAME),
        0,
        `missing, but ${table} exists`,
      );
    }
  }
  const { state, lost } = await withoutLost(disk, directory, found ?? emptyState(treeId), isLenient);
  const live = new Set([MANIFEST_NAME]);
  for (const { number } of state.levels.flat()) live.add(tableFileName(number));
  // Otherwise the manifest may be in the page cache only, because the previous process ended during its change or after
  // a failed sync. Nothing may rely on it before it is durable.
  const isKept = isClean && state === found;
  try {
    if (!isKept) await writeManifest(disk, directory, state, kernels);
  } catch (error) {
    if (!isDiskFull(error) || state !== found) throw error;
    // An opening must need no space. A manifest is synced before it gets its name, so only the name can be volatile.
    await disk.syncDirectory(directory);
  }
  const orphans: string[] = [];
  let { nextFileNumber } = state;
  // Listed again: an incomplete manifest of the previous process has been replaced.
  for (const name of isKept ? names : await disk.list(directory)) {
    const number = parseTableFileName(name);
    if (number !== undefined) nextFileNumber = Math.max(nextFileNumber, number + 1);
    const isOurs = number !== undefined || name === `${MANIFEST_NAME}.tmp`;
    if (!isOurs || live.has(name)) continue;
    await disk.remove(joinPath(directory, name));
    orphans.push(name);
  }
  const logCondition = isClean && names.includes(WAL_DIRECTORY) ? 'clean' : 'unknown';
  return { state: { ...state, nextFileNumber }, orphans, lost, logCondition };
}

function isOfTree(name: string): boolean {
  return [MANIFEST_NAME, WAL_DIRECTORY, CLEAN_NAME].includes(name) || parseTableFileName(name) !== undefined;
}

/** Rejects only when all work has ended, so that none of it outlives the lock of the directory. */
async function allEnded(work: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(work);
  await Promise.all(work);
}

/** Removes missing and truncated tables from the state. @throws CorruptionError unless lenient. */
async function withoutLost(
  disk: Disk,
  directory: string,
  state: ManifestState,
  isLenient: boolean,
): Promise<Pick<Recovered, 'state' | 'lost'>> {
  const lost: { readonly error: CorruptionError; readonly table: DamagedSpan }[] = [];
  for (const meta of state.levels.flat()) {
    const error = await tableFault(disk, directory, meta);
    if (error === undefined) continue;
    if (!isLenient) throw error;
    await keepAside(disk, directory, meta.number);
    lost.push({ error, table: toDamagedSpan(meta) });
  }
  if (lost.length === 0) return { state, lost };
  const gone = new Set(lost.map(({ table }) => table.table));
  const levels = state.levels.map((level) => level.filter(({ number }) => !gone.has(number)));
  const damagedSpans = [...state.damagedSpans, ...lost.map(({ table }) => table)];
  return { state: { ...state, levels, damagedSpans }, lost };
}

async function tableFault(
  disk: Disk,
  directory: string,
  meta: { readonly number: number; readonly fileBytes: number },
): Promise<CorruptionError | undefined> {
  const path = joinPath(directory, tableFileName(meta.number));
  const size = await disk.size(path);
  if (size === undefined) return new CorruptionError('table', path, 0, 'missing, but the manifest has it');
  if (size !== meta.fileBytes) {
    return new CorruptionError(
      'table',
      path,
      Math.min(size, meta.fileBytes),
      `${size} bytes instead of ${meta.fileBytes}`,
    );
  }
  return undefined;
}

function emptyState(treeId: number): ManifestState {
  return {
    treeId,
    nextFileNumber: 1,
    walSegmentFirst: 0,
    walOffsetFirst: 0,
    levels: Array.from({ length: LEVEL_COUNT }, () => []),
    marks: new Map(),
    rangeTombstones: [],
    damagedSpans: [],
    horizon: 0,
  };
}

/** Whether the directory has a tree. */
export async function treeExists(disk: Disk, directory: string): Promise<boolean> {
  try {
    return (await disk.size(joinPath(directory, MANIFEST_NAME))) !== undefined;
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return false;
    throw error;
  }
}
