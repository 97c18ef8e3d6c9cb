import { compareBytes } from '@holdfast/io';
import { BOTTOM_LEVEL } from '../limits.ts';
import { type Choice, NONE, overlapping, type PickTable, type PickVersion } from './pick-compaction.ts';

/**
 * Moves a loaded table from level 0 to the bottom level, past the levels between them, which cannot have older versions of its keys. A table
 * there that reaches over it is first cut in two. If they still overlap then, it stays, and is merged like any other.
 */
export function pickIngestion<T extends PickTable & { readonly isLoaded: boolean }>({
  levels,
}: PickVersion<T>): Choice<T> {
  for (const table of levels[0]!.toReversed()) {
    if (!table.isLoaded || table.isCompacting) continue;
    const [below] = overlapping(levels[BOTTOM_LEVEL]!, [table]);
    if (below === undefined) return { kind: 'move', level: 0, outputLevel: BOTTOM_LEVEL, tables: [table] };
    const { smallestKey, largestKey } = table.meta;
    const reachesOver =
      compareBytes(below.meta.smallestKey, smallestKey) < 0 &&
      compareBytes(below.meta.largestKey, largestKey) > 0;
    if (reachesOver && !below.isCompacting)
      return {
        kind: 'merge',
        level: BOTTOM_LEVEL,
        outputLevel: BOTTOM_LEVEL,
        runs: [[below]],
        cutKey: smallestKey,
      };
  }
  return NONE;
}
