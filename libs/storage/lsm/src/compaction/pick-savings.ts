import { BOTTOM_LEVEL } from '../limits.ts';
import { type Choice, NONE, overlapping, type PickTable, type PickVersion } from './pick-compaction.ts';
import { hasPassed, type Horizon } from '../version/horizon.ts';
import { groupRuns } from '../version/version.ts';

/** A table is worth a rewrite when one of this many entries frees space. */
const ENTRIES_PER_SAVING = 16;

/**
 * For a disk that is nearly full: frees space with a few tables at a time, so that the compaction itself needs little.
 *
 * - Tombstones move down level by level and remove what they hide. The last level drops them.
 * - Versions that a newer one in the same table supersedes are dropped in place.
 *
 * Only tables that the horizon has passed completely: each compaction then leaves less to do, so the process ends.
 * Level 0 is excluded, because it is compacted anyway while space is short.
 */
export function pickSavings<T extends PickTable>({ levels }: PickVersion<T>, horizon: Horizon): Choice<T> {
  for (let level = 1; level <= BOTTOM_LEVEL; level++) {
    for (const table of levels[level]!) {
      const { entries, tombstones, superseded = 0 } = table.meta;
      if (table.isCompacting || !hasPassed(horizon, table.meta)) continue;
      if ((tombstones + superseded) * ENTRIES_PER_SAVING < entries) continue;
      const goesDown = tombstones > 0 && level < BOTTOM_LEVEL;
      const outputLevel = goesDown ? level + 1 : level;
      const below = goesDown ? overlapping(levels[outputLevel]!, [table]) : [];
      if (below.some(({ isCompacting }) => isCompacting)) continue;
      return { kind: 'merge', level, outputLevel, runs: groupRuns([[], [table], below]) };
    }
  }
  return NONE;
}
