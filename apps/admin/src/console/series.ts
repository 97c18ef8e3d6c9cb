/** How several values of a series are combined into one. */
export type Combine = 'mean' | 'max';

/** High quantiles are combined by their maximum, because their mean has no meaning. */
export function parseCombine(name: string): Combine {
  return /P99\d*$/.test(name) ? 'max' : 'mean';
}

/** The name of a series of one node. */
export function nodeSeries(node: number, name: 'cpu' | 'memory' | 'syncP99' | 'operations'): string {
  return `node/${node}/${name}`;
}

/** Possible intervals between two points of a chart, in milliseconds. */
const STEPS_MS = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800].map((seconds) => seconds * 1000);

/** The shortest interval that needs at most `pointsMax` points. */
export function stepFor(spanMs: number, pointsMax: number): number {
  return STEPS_MS.find((stepMs) => spanMs / stepMs <= pointsMax) ?? spanMs / pointsMax;
}
