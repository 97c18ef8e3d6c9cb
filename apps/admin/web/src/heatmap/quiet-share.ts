import type { Heatmap } from '../../../src/console/messages.ts';

/** The share of the time before the first operation, from 0 to 1. */
export function quietShare({ columns, cells }: Pick<Heatmap, 'columns' | 'cells'>): number {
  let first = columns;
  for (const [i, cell] of cells.entries()) if (cell > 0) first = Math.min(first, i % columns);
  return first / columns;
}
