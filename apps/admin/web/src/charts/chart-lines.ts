export interface ChartLine {
  /** Name of the series. */
  readonly series: string;
  readonly label: string;
  /** The position of its style in the palette. */
  readonly pen: number;
  /** The node that the series describes. */
  readonly node?: number;
}

/** The number of `--series-…` colours. */
const COLOURS = 6;
/** Dashes tell lines apart without colours, and when the colours repeat. */
const DASHES: readonly (readonly number[])[] = [[], [], [5, 3], [], [2, 2], [8, 3, 2, 3], [5, 3]];
/** A legend with more lines names only the highest ones. */
const LEGEND_MAX = 5;

export function choosePen({ pen }: ChartLine): {
  readonly colour: `--${string}`;
  readonly dash: readonly number[];
} {
  return { colour: `--series-${(pen % COLOURS) + 1}`, dash: DASHES[pen % DASHES.length] ?? [] };
}

/** One line per node. A node has the same style in every chart. */
export function linesOfNodes(nodes: readonly number[], name: string): readonly ChartLine[] {
  return nodes.map((node, pen) => ({ series: `node/${node}/${name}`, label: `node ${node}`, pen, node }));
}

/** The lines in the legend: all if there are few, otherwise those with the highest values. */
export function buildLegend(
  lines: readonly ChartLine[],
  valueOf: (line: ChartLine) => number | null,
): readonly { readonly line: ChartLine; readonly value: number | null }[] {
  const values = lines.map((line) => ({ line, value: valueOf(line) }));
  if (lines.length <= LEGEND_MAX) return values;
  return values.toSorted((a, b) => (b.value ?? -1) - (a.value ?? -1)).slice(0, 3);
}
