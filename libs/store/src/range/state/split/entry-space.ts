import { compareBytes, type KeyInterval, type RangeId } from '@holdfast/io';
import type { RangeDescriptor, Origin } from '../descriptor.ts';
import type { RangeIndex } from '../indexes/range-index.ts';

/** Most origins of a range. Pages of a query take minutes at most, and so many splits in a row hours. */
const ORIGINS_MAX = 8;

interface Origins {
  /** The latest first. */
  readonly origins: readonly Origin[];
  /** Complete as far as these go back. */
  readonly indexes: readonly RangeIndex[];
}

/** The origins of the right half of a split. */
export function originsAfter(
  { id, origins = [] }: Pick<RangeDescriptor, 'id' | 'origins'>,
  indexes: readonly RangeIndex[],
  until: number,
): Origins {
  return newest([{ range: id, until }, ...origins], indexes);
}

/** The origins of a range that has taken over its right neighbour. */
export function originsAfterMerge(
  left: RangeDescriptor,
  right: RangeDescriptor,
  indexes: readonly RangeIndex[],
  until: number,
): Origins {
  const within = ({ origins = [] }: RangeDescriptor, { start, end }: KeyInterval): readonly Origin[] =>
    origins.map((origin) => ({ start, end, ...origin }));
  const { start, end } = right;
  const all = [{ range: right.id, until, start, end }, ...within(right, right), ...within(left, left)];
  return newest(
    all.sort((a, b) => b.until - a.until),
    indexes,
  );
}

function newest(all: readonly Origin[], indexes: readonly RangeIndex[]): Origins {
  const forgotten = all.at(ORIGINS_MAX)?.until ?? 0;
  return {
    origins: all.slice(0, ORIGINS_MAX),
    indexes: indexes.map((index) =>
      index.completeAt === 0 ? index : { ...index, completeAt: Math.max(index.completeAt, forgotten) },
    ),
  };
}

/**
 * The range in whose space the index entries of some rows were at a revision.
 * @param rows inside the range
 * @param isHere whether this node has the space. Undefined when it does not, or when the rows were in different ranges:
 * no index can be used
 */
export function entrySpaceAt(
  { id, origins = [] }: Pick<RangeDescriptor, 'id' | 'origins'>,
  revision: number,
  rows: KeyInterval,
  isHere: (origin: Origin) => boolean,
): RangeId | undefined {
  const origin = origins.findLast(
    ({ until, start, end }) =>
      revision < until &&
      (start === undefined || compareBytes(start, rows.end) < 0) &&
      (end === undefined || compareBytes(rows.start, end) < 0),
  );
  if (origin === undefined) return id;
  const hasAll =
    hasRow(origin, rows.start) && (origin.end === undefined || compareBytes(rows.end, origin.end) <= 0);
  return hasAll && isHere(origin) ? origin.range : undefined;
}

/** Whether older entries of a row are there. @param row its tree key, in the range */
export function hasRow({ start, end }: Pick<Origin, 'start' | 'end'>, row: Uint8Array): boolean {
  return (
    (start === undefined || compareBytes(start, row) <= 0) &&
    (end === undefined || compareBytes(row, end) < 0)
  );
}
