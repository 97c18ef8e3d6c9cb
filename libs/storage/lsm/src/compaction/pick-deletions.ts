import { BOTTOM_LEVEL, LEVEL_COUNT, REVISION_MAX } from '../limits.ts';
import {
  type Choice,
  NONE,
  overlapping,
  pickLevel0,
  type PickLimits,
  type PickTable,
  type PickVersion,
} from './pick-compaction.ts';
import { hasPassed, type Horizon } from '../version/horizon.ts';
import { groupRuns } from '../version/version.ts';

/** A table is worth a compaction when one of this many entries is a tombstone, or superseded in the same table. */
const ENTRIES_PER_DELETION = 4;

/**
 * Finds tables with entries that no reader can see any more, because the horizon has passed the whole table: versions
 * that newer ones in the table supersede, and tombstones.
 */
export function findDeletions<T extends PickTable>(
  { levels }: PickVersion<T>,
  horizon: Horizon,
): { readonly table: T; readonly level: number } | undefined {
  // When only the newest versions count, every flush would qualify. Level 0 follows the number of its tables instead.
  for (let level = horizon.horizon === REVISION_MAX ? 1 : 0; level < LEVEL_COUNT; level++) {
    for (const table of levels[level]!) {
      const { entries, tombstones, superseded = 0 } = table.meta;
      if ((tombstones + superseded) * ENTRIES_PER_DELETION < entries || table.isCompacting) continue;
      // A table of level 0 has keys from everywhere, so one hold must not keep all of its history.
      if (hasPassed(level === 0 ? { horizon: horizon.horizon } : horizon, table.meta))
        return { table, level };
    }
  }
  return undefined;
}

/**
 * Compacts what {@link findDeletions} has found. Only when sizes require no compaction. Each compaction moves tombstones
 * down one level, and the last one drops them together with what they hide. Superseded versions are dropped in place.
 */
export function pickDeletions<T extends PickTable>(
  version: PickVersion<T>,
  limits: PickLimits,
  horizon: Horizon,
): Choice<T> {
  const found = findDeletions(version, horizon);
  if (found === undefined) return NONE;
  const { table, level } = found;
  if (level === 0) return pickLevel0(version, limits);
  if (table.meta.tombstones === 0)
    return { kind: 'merge', level, outputLevel: level, runs: groupRuns([[], [table]]) };
  const outputLevel = Math.min(level + 1, BOTTOM_LEVEL);
  const below = level === BOTTOM_LEVEL ? [] : overlapping(version.levels[outputLevel]!, [table]);
  if (below.some(({ isCompacting }) => isCompacting)) return NONE;
  const isLast = version.levels
    .slice(outputLevel)
    .every((deeper) => overlapping(deeper, [table]).length === 0);
  // A move is cheaper than a rewrite.
  if (below.length === 0 && !isLast && level < BOTTOM_LEVEL && limits.canMove(level, outputLevel))
    return { kind: 'move', level, outputLevel, tables: [table] };
  return { kind: 'merge', level, outputLevel, runs: groupRuns([[], [table], below]) };
}
