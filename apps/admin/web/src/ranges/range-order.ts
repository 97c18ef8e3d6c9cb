import type { RangeRow } from '../../../src/console/messages.ts';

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
 * @param find part of a first key, `node 2` for the ranges with a replica on it, or the number of a range
 * @param containing the numbers of further ranges that match
 */
export function orderedRanges(
  rows: readonly RangeRow[],
  column: Column,
  find: string,
  containing: readonly number[] = [],
): readonly RangeRow[] {
  const at = PLACE[column];
  const sign = ASCENDING.has(column) ? 1 : -1;
  const wanted = find.trim().toLowerCase();
  const node = /^node (\d+)$/.exec(wanted)?.[1];
  const matches = ([id, , , , , , , , start, nodes]: RangeRow): boolean => {
    if (wanted === '' || containing.includes(id)) return true;
    if (node !== undefined) return nodes.includes(Number(node));
    return String(id) === wanted || start?.toLowerCase().includes(wanted) === true;
  };
  return rows.filter(matches).toSorted((a, b) => sign * compare(a[at], b[at]) || a[0] - b[0]);
}

/**
 * The numbers of the ranges that contain a key: `shop/users/42` in the keyspace `shop`, or any other text in each keyspace.
 * A keyspace has no result if the caller may not see where all its ranges begin.
 */
export function findContaining(
  rows: readonly RangeRow[],
  keyspaces: readonly { readonly id: number; readonly name: string }[],
  find: string,
): readonly number[] {
  if (/^(?:node )?\d*$/.test(find)) return [];
  const named = keyspaces.find(({ name }) => find.startsWith(`${name}/`));
  const key = named === undefined ? find : find.slice(named.name.length + 1);
  const starts = rows
    .map(([id, , , , , , , keyspace, start]) => ({
      id,
      keyspace,
      start: start === null ? undefined : toSortable(start),
    }))
    .toSorted((a, b) => a.keyspace - b.keyspace || compare(a.start, b.start));
  // Only the first range begins in the system keyspace. Any other one there has not reported its start yet.
  if (starts[1]?.keyspace === 0) return [];
  return (named === undefined ? keyspaces : [named]).flatMap(({ id }) => {
    if (starts.some(({ keyspace, start }) => keyspace === id && start === undefined)) return [];
    const last = starts.findLast(
      ({ keyspace, start = '' }) => keyspace < id || (keyspace === id && start <= toSortable(key)),
    );
    return last?.id ?? [];
  });
}

/** Keys are ordered by their bytes in UTF-8, and strings by their units in UTF-16. */
function toSortable(key: string): string {
  return Array.from(new TextEncoder().encode(key), (byte) => String.fromCharCode(byte)).join('');
}

function compare(a: string | number | null | undefined, b: typeof a): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  return String(a) < String(b) ? -1 : Number(a !== b);
}
