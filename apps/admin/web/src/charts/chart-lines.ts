/** The style of a line: width and dashes, so that lines differ without colours too. */
export type LineRole = 'main' | 'second' | 'third' | 'one-of-many';

export interface ChartLine {
  /** Name of the series. */
  readonly series: string;
  readonly label: string;
  readonly role: LineRole;
}

interface Pen {
  readonly colour: `--${string}`;
  readonly width: number;
  readonly dash: readonly number[];
}

export const PENS: { readonly [role in LineRole]: Pen } = {
  main: { colour: '--line-main', width: 1.5, dash: [] },
  second: { colour: '--line-second', width: 1.25, dash: [] },
  third: { colour: '--line-third', width: 1.25, dash: [3, 3] },
  'one-of-many': { colour: '--line-many', width: 1, dash: [] },
};

const ROLES: readonly LineRole[] = ['main', 'second', 'third'];

/** One line per node, all in the same style if there are more than three. */
export function linesOfNodes(nodes: readonly number[], name: string): readonly ChartLine[] {
  return nodes.map((id, i) => ({
    series: `node/${id}/${name}`,
    label: `node ${id}`,
    role: nodes.length > ROLES.length ? 'one-of-many' : (ROLES[i] ?? 'third'),
  }));
}

/** The lines in the legend: all if there are few, otherwise those with the highest values. */
export function buildLegend(
  lines: readonly ChartLine[],
  valueOf: (line: ChartLine) => number | null,
): readonly { readonly line: ChartLine; readonly value: number | null }[] {
  const values = lines.map((line) => ({ line, value: valueOf(line) }));
  if (lines.length <= ROLES.length) return values;
  return values.toSorted((a, b) => (b.value ?? -1) - (a.value ?? -1)).slice(0, 2);
}
