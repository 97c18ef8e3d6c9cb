import { LEVEL_COUNT } from '../limits.ts';
import { groupRuns } from '../version/version.ts';
import {
  type Choice,
  NONE,
  overlapping,
  pickLevel0,
  type PickLimits,
  type PickTable,
  type PickVersion,
} from './pick-compaction.ts';

/** Scans skip about this many versions in the time in which a compaction rewrites one. */
const READS_PER_REWRITE = 4;

/**
 * Merges a table into the next level once scans have spent as much on the older versions of its keys as the merge costs. Those
 * versions then become history, which scans do not read. LevelDB's seek compactions and Pebble's read compactions have the same rule.
 */
export function pickShadowing<T extends PickTable>(version: PickVersion<T>, limits: PickLimits): Choice<T> {
  for (let level = 0; level < LEVEL_COUNT - 1; level++) {
    for (const table of version.levels[level]!) {
      if (!paysFor(table, [table])) continue;
      const below = overlapping(version.levels[level + 1]!, [table]);
      const choice: Choice<T> =
        level === 0
          ? pickLevel0(version, limits)
          : { kind: 'merge', level, outputLevel: level + 1, runs: groupRuns([[], [table], below]) };
      if (choice.kind === 'move' || (choice.kind === 'merge' && paysFor(table, choice.runs.flat())))
        return choice;
    }
  }
  return NONE;
}

function paysFor({ shadowedReads }: PickTable, inputs: readonly PickTable[]): boolean {
  const entries = inputs.reduce((sum, { meta }) => sum + meta.entries, 0);
  return shadowedReads >= READS_PER_REWRITE * entries && !inputs.some(({ isCompacting }) => isCompacting);
}
