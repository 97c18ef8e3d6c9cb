import type { Heatmap } from '../../../src/console/messages.ts';

/** Maximum number of labels beside the map. */
const NAMES_MAX = 26;

/** The rows with a label beside the map: the busiest ones whose labels do not overlap. */
export function namedRows({ rows, columns, cells }: Heatmap): readonly number[] {
  const distance = Math.ceil(rows.length / NAMES_MAX);
  const sums = rows.map((_, row) =>
    cells.slice(row * columns, (row + 1) * columns).reduce((sum, cell) => sum + cell, 0),
  );
  const named: number[] = [];
  for (const row of [...rows.keys()].toSorted((a, b) => (sums[b] ?? 0) - (sums[a] ?? 0))) {
    if (named.every((other) => Math.abs(other - row) >= distance)) named.push(row);
  }
  return named.toSorted((a, b) => a - b);
}
