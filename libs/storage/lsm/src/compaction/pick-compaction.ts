import { compareBytes } from '@holdfast/io';
import { LEVEL_COUNT } from '../limits.ts';
import { coversTable, type RangeTombstone } from '../version/range-tombstones.ts';
import type { TableMeta } from '../table/table-info.ts';
import { groupRuns } from '../version/version.ts';

/** A table as the picker sees it. */
export interface PickTable {
  readonly meta: TableMeta;
  /** An input of a running compaction, or damaged: never picked. */
  readonly isCompacting: boolean;
  /** What scans have spent on hiding older versions with it, in versions read. */
  readonly shadowedReads: number;
}

/** A version as the picker sees it: level 0 newest first, the others in key order. */
export interface PickVersion<T extends PickTable = PickTable> {
  readonly levels: readonly (readonly T[])[];
  readonly rangeTombstones: readonly RangeTombstone[];
}

export interface PickLimits {
  readonly level0CompactionTables: number;
  readonly levelBaseBytes: number;
  readonly levelRatio: number;
  /**
   * Whether a table of `level` can be moved to `outputLevel` without a rewrite, because both have the same compression.
   */
  readonly canMove: (level: number, outputLevel: number) => boolean;
}

export interface MergeChoice<T extends PickTable = PickTable> {
  readonly kind: 'merge';
  readonly level: number;
  readonly outputLevel: number;
  /** Runs, newest first: each a list of tables in key order without overlap. */
  readonly runs: readonly (readonly T[])[];
  /** See `CompactionJob.cutKey`. */
  readonly cutKey?: Uint8Array;
}

export type Choice<T extends PickTable = PickTable> =
  | { readonly kind: 'none' }
  /** Every version in the tables is deleted by a range tombstone. */
  | { readonly kind: 'drop'; readonly tables: readonly T[] }
  | {
      readonly kind: 'move';
      readonly level: number;
      readonly outputLevel: number;
      readonly tables: readonly T[];
    }
  | MergeChoice<T>;

const BOTTOM: number = LEVEL_COUNT - 1;
export const NONE = { kind: 'none' } as const;

export interface LevelTargets {
  /** The level that level 0 is compacted into. The levels between them are empty. */
  readonly baseLevel: number;
  /** The target size of each level in bytes; infinite for the bottom level. */
  readonly bytes: readonly number[];
}

/**
 * Target sizes follow from the bottom level upwards ("dynamic level bytes"): each level may have a `levelRatio`-th of
 * the next one, and levels below `levelBaseBytes / levelRatio` are not used. So about nine tenths of the data are
 * always in the bottom level, which limits space amplification to about 1.11.
 */
export function levelTargets(levels: readonly (readonly PickTable[])[], limits: PickLimits): LevelTargets {
  const bytes = Array.from({ length: LEVEL_COUNT }, () => Number.POSITIVE_INFINITY);
  let target = Math.max(totalBytes(levels[BOTTOM]!), limits.levelBaseBytes);
  let baseLevel = BOTTOM;
  while (baseLevel > 1 && target > limits.levelBaseBytes) {
    target /= limits.levelRatio;
    baseLevel--;
    bytes[baseLevel] = Math.max(target, limits.levelBaseBytes / limits.levelRatio);
  }
  for (let level = baseLevel - 1; level > 0; level--) {
    // Left from a time with more data: all of it moves down.
    bytes[level] = 0;
    if (levels[level]!.length > 0) baseLevel = level;
  }
  return { baseLevel, bytes };
}

/**
 * The next compaction, if any. Pure: the same version and limits return the same choice.
 *
 * Order: tables that a range tombstone has emptied; then level 0 or the level that exceeds its target most. In a level,
 * the table with the smallest overlap in the next level.
 */
export function pickCompaction<T extends PickTable>(version: PickVersion<T>, limits: PickLimits): Choice<T> {
  const dropped = emptied(version);
  if (dropped.length > 0) return { kind: 'drop', tables: dropped };
  const targets = levelTargets(version.levels, limits);
  const scores: { readonly level: number; readonly score: number }[] = [];
  scores.push({ level: 0, score: version.levels[0]!.length / limits.level0CompactionTables });
  for (let level = 1; level < BOTTOM; level++) {
    const bytes = totalBytes(version.levels[level]!);
    if (bytes > 0) scores.push({ level, score: bytes / targets.bytes[level]! });
  }
  scores.sort((a, b) => b.score - a.score || a.level - b.level);
  for (const { level, score } of scores) {
    if (score < 1) break;
    const choice = level === 0 ? pickLevel0(version, limits) : pickLevel(version, level, limits);
    if (choice.kind !== 'none') return choice;
  }
  return NONE;
}

/**
 * Merges all tables that overlap `[start, end)` (undefined: unbounded) into the bottom level. The range is extended
 * until it contains all of them completely, so that newer data never end up below older data.
 */
export function pickRange<T extends PickTable>(
  version: PickVersion<T>,
  start: Uint8Array | undefined,
  end: Uint8Array | undefined,
): Choice<T> {
  let low = start;
  let high = end;
  let isHighIncluded = false;
  let inputs: (readonly T[])[] = [];
  for (let count = -1, previous = -2; count !== previous;) {
    previous = count;
    inputs = version.levels.map((level) =>
      level.filter(({ meta }) => {
        if (low !== undefined && compareBytes(meta.largestKey, low) < 0) return false;
        if (high === undefined) return true;
        const order = compareBytes(meta.smallestKey, high);
        return isHighIncluded ? order <= 0 : order < 0;
      }),
    );
    count = 0;
    for (const { meta } of inputs.flat()) {
      count++;
      if (low !== undefined && compareBytes(meta.smallestKey, low) < 0) low = meta.smallestKey;
      if (high !== undefined && compareBytes(meta.largestKey, high) >= (isHighIncluded ? 1 : 0)) {
        high = meta.largestKey;
        isHighIncluded = true;
      }
    }
  }
  const all = inputs.flat();
  if (all.length === 0 || all.some(({ isCompacting }) => isCompacting)) return NONE;
  return { kind: 'merge', level: 0, outputLevel: BOTTOM, runs: groupRuns(inputs) };
}

function emptied<T extends PickTable>({ levels, rangeTombstones }: PickVersion<T>): readonly T[] {
  if (rangeTombstones.length === 0) return [];
  return levels
    .flat()
    .filter(
      (table) =>
        !table.isCompacting && rangeTombstones.some((tombstone) => coversTable(tombstone, table.meta)),
    );
}

/** Level 0 into the base level. */
export function pickLevel0<T extends PickTable>(version: PickVersion<T>, limits: PickLimits): Choice<T> {
  const { baseLevel } = levelTargets(version.levels, limits);
  const level0 = version.levels[0]!;
  if (level0.some(({ isCompacting }) => isCompacting)) return NONE;
  const oldest = level0.at(-1);
  if (oldest !== undefined && limits.canMove(0, baseLevel)) {
    const isAlone = level0.every((other) => other === oldest || !overlap(other.meta, oldest.meta));
    if (isAlone && overlapping(version.levels[baseLevel]!, [oldest]).length === 0) {
      return { kind: 'move', level: 0, outputLevel: baseLevel, tables: [oldest] };
    }
  }
  const below = overlapping(version.levels[baseLevel]!, level0);
  if (below.some(({ isCompacting }) => isCompacting)) return NONE;
  return { kind: 'merge', level: 0, outputLevel: baseLevel, runs: groupRuns([level0, below]) };
}

function pickLevel<T extends PickTable>(
  version: PickVersion<T>,
  level: number,
  limits: PickLimits,
): Choice<T> {
  let best: { readonly table: T; readonly below: readonly T[]; readonly ratio: number } | undefined;
  for (const table of version.levels[level]!) {
    if (table.isCompacting) continue;
    const below = overlapping(version.levels[level + 1]!, [table]);
    if (below.some(({ isCompacting }) => isCompacting)) continue;
    const ratio = totalBytes(below) / table.meta.fileBytes;
    if (best === undefined || ratio < best.ratio) best = { table, below, ratio };
  }
  if (best === undefined) return NONE;
  const { table, below } = best;
  if (below.length === 0 && limits.canMove(level, level + 1)) {
    return { kind: 'move', level, outputLevel: level + 1, tables: [table] };
  }
  return { kind: 'merge', level, outputLevel: level + 1, runs: groupRuns([[], [table], below]) };
}

export function overlapping<T extends PickTable>(
  level: readonly T[],
  tables: readonly PickTable[],
): readonly T[] {
  const [first] = tables;
  if (first === undefined) return [];
  let { smallestKey, largestKey } = first.meta;
  for (const { meta } of tables) {
    if (compareBytes(meta.smallestKey, smallestKey) < 0) smallestKey = meta.smallestKey;
    if (compareBytes(meta.largestKey, largestKey) > 0) largestKey = meta.largestKey;
  }
  return level.filter(({ meta }) => overlap(meta, { smallestKey, largestKey }));
}

type KeyRange = Pick<TableMeta, 'smallestKey' | 'largestKey'>;

function overlap(a: KeyRange, b: KeyRange): boolean {
  return compareBytes(a.smallestKey, b.largestKey) <= 0 && compareBytes(b.smallestKey, a.largestKey) <= 0;
}

export function totalBytes(tables: readonly PickTable[]): number {
  let bytes = 0;
  for (const { meta } of tables) bytes += meta.fileBytes;
  return bytes;
}
