import type { KeyInterval, RangeId } from '@holdfast/io';
import type { Ranges } from './ranges.ts';
import type { Replica } from './replica.ts';
import { entrySpaceAt } from './state/split/entry-space.ts';

/**
 * The space in which this node has the index entries of the rows at the revision; undefined if there is none.
 *
 * The space of another range has them only if this node has applied the split and all later writes of both halves itself. A
 * snapshot of one half does not contain what the other one has written there.
 */
export function findLocalEntrySpace(
  ranges: Pick<Ranges, 'get'>,
  { descriptor, applier }: Replica,
  revision: number,
  rows: KeyInterval,
): RangeId | undefined {
  return entrySpaceAt(descriptor, revision, rows, ({ range, until }) => {
    const origin = ranges.get(range);
    return origin?.isMember === true && origin.applier.baseRevision < until && applier.baseRevision <= until;
  });
}
