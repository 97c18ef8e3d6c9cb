import {
  levelTargets,
  type PickLimits,
  type PickVersion,
  totalBytes,
} from '../compaction/pick-compaction.ts';

/**
 * Merges below level 0 write about a dozen tables at most: one, and those it overlaps in the next level. This is twice
 * as much.
 */
const MERGED_TABLES = 24;

/**
 * Free disk space that a tree needs before it frees any: the memtables are written to level 0, and then merged with all
 * of level 0 and the base level, before the old tables are removed. Deeper merges are smaller.
 */
export function spaceNeeded(
  { levels }: PickVersion,
  memtableBytes: number,
  tableBytes: number,
  limits: PickLimits,
): number {
  const { baseLevel } = levelTargets(levels, limits);
  const shallow = memtableBytes + totalBytes(levels[0]!) + totalBytes(levels[baseLevel]!);
  const stored = levels.reduce((sum, level) => sum + totalBytes(level), 0);
  return memtableBytes + Math.max(shallow, Math.min(stored, MERGED_TABLES * tableBytes));
}
