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

/** Rewriting a version counts as one read, and as one more for this many of its bytes. */
const BYTES_PER_READ = 256;

/**
 * Merges a table into the next level once scans have spent as much on the older versions of its keys as the merge costs. Those
 * versions then become history, which scans do not read. LevelDB's seek compactions and Pebble's read compactions have the same rule.
 */
export function pickShadowing<T extends PickTable>(version: PickVersion<T>, limits: PickLimits): Choice<T> {
  for (let level = 0; level < LEVEL_COUNT - 1; level++) {
    const tables = version.levels[level]!;
    // The tables of level 0 are merged together.
    for (const upper of level === 0 ? [tables] : tables.map((table) => [table])) {
      if (!paysFor(upper, upper)) continue;
      const below = overlapping(version.levels[level + 1]!, upper);
      const choice: Choice<T> =
        level === 0
          ? pickLevel0(version, limits)
          : { kind: 'merge', level, outputLevel: level + 1, runs: groupRuns([[], upper, below]) };
      if (choice.kind === 'move' || (choice.kind === 'merge' && paysFor(upper, choice.runs.flat())))
        return choice;
    }
  }
  return NONE;
}

function paysFor(upper: readonly PickTable[], inputs: readonly PickTable[]): boolean {
  const cost = inputs.reduce((sum, { meta }) => sum + meta.entries + meta.fileBytes / BYTES_PER_READ, 0);
  const reads = upper.reduce((sum, { shadowedReads }) => sum + shadowedReads, 0);
  return reads > cost && !inputs.some(({ isCompacting }) => isCompacting);
}
