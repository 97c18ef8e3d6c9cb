import type { RangeRow } from '../../../src/dashboard/messages.ts';

export const COLUMNS = ['range', 'start', 'leader', 'replicas', 'reads', 'writes', 'size', 'behind'] as const;
export type Column = (typeof COLUMNS)[number];

/** Index of the column in a row. */
const PLACE: { readonly [column in Column]: 0 | 1 | 2 | 3 | 4 | 5 | 6 | 8 } = {
  range: 0,
  leader: 1,
  replicas: 2,
  reads: 3,
  writes: 4,
  size: 5,
  behind: 6,
  start: 8,
};
/** Columns that are sorted in ascending order. */
const ASCENDING: ReadonlySet<Column> = new Set(['range', 'start', 'leader', 'replicas']);

/**
 * Filters and sorts ranges; those with equal values are sorted by number.
 *
 * @param find part of a key, `node 2` for the ranges with a replica on it, or the number of a range
 */
export function orderedRanges(rows: readonly RangeRow[], column: Column, find: string): readonly RangeRow[] {
  const at = PLACE[column];
  const sign = ASCENDING.has(column) ? 1 : -1;
  const wanted = find.trim().toLowerCase();
  const node = /^node (\d+)$/.exec(wanted)?.[1];
  const matches = ([id, , , , , , , , start, nodes]: RangeRow): boolean => {
    if (wanted === '') return true;
    if (node !== undefined) return nodes.includes(Number(node));
    return String(id) === wanted || start?.toLowerCase().includes(wanted) === true;
  };
  return rows.filter(matches).toSorted((a, b) => sign * compare(a[at], b[at]) || a[0] - b[0]);
}

function compare(a: string | number | null | undefined, b: typeof a): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  return String(a) < String(b) ? -1 : Number(a !== b);
}
