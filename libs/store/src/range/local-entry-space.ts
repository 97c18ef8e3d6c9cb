import type { KeyInterval, RangeId } from '@holdfast/io';
import type { Ranges } from './ranges.ts';
import type { Replica } from './replica.ts';
import { entrySpaceAt } from './state/split/entry-space.ts';

/**
 * The space in which this node has the index entries of the rows at the revision; undefined if there is none.
 *
 * The space of another range has them only if this node has applied the split and all later writes of both halves itself. A
 * snapshot of one half does not contain what the other one has written there.
 *
 * @param horizon of the tree. Only rows are kept beyond it.
 */
export function findLocalEntrySpace(
  ranges: Pick<Ranges, 'get'>,
  horizon: number,
  replica: Replica,
  revision: number,
  rows: KeyInterval,
): RangeId | undefined {
  if (!hasVersionsAt(replica, revision, horizon)) return undefined;
  const { descriptor, applier } = replica;
  return entrySpaceAt(descriptor, revision, rows, ({ range, until }) => {
    const origin = ranges.get(range);
    return origin?.isMember === true && origin.applier.baseRevision < until && applier.baseRevision <= until;
  });
}

/** Whether the tree has the state of a range at a revision. It never drops the latest versions. @param horizon of the tree */
export function hasVersionsAt({ applied }: Replica, revision: number, horizon: number): boolean {
  return revision >= Math.min(horizon, applied.revision);
}
