/** One line or several lines of a chart: an expression, and the legend with labels in braces. */
interface Query {
  readonly expr: string;
  readonly legend: string;
}

export interface PanelText {
  readonly title: string;
  /** The meaning of the panel, and which values need attention. */
  readonly description: string;
  /** A unit of Grafana: `s`, `bytes`, `reqps`, `percentunit`, `short`. */
  readonly unit: string;
  readonly queries: readonly Query[];
  /** A single number instead of a chart. */
  readonly isNumber?: boolean;
  /** What a single number shows while its query has no samples. */
  readonly noValue?: string;
}

export interface DashboardText {
  /** File name, and part of the address in Grafana. */
  readonly name: string;
  readonly title: string;
  readonly description: string;
  /** The label that the reader can select besides the cluster, and a metric that has it. */
  readonly filter?: { readonly label: string; readonly metric: string };
  readonly rows: readonly { readonly title: string; readonly panels: readonly PanelText[] }[];
}

/** Selects the cluster. Matches everything where there is only one, and no such label. */
export const CLUSTER = 'cluster=~"$cluster"';
/** Needed for every metric that does not begin with `holdfast_`, because other services export these too. */
export const JOBS = 'job=~"holdfast.*"';
/** Leaves out watches and long polls, whose callers decide how long they last. */
export const WITHOUT_WAITS = 'http_route!~".*(/watch|[?]wait)"';
export const INSTANCE = `${CLUSTER}, instance=~"$instance"`;

/** The rate of a counter per second, added up over everything but the labels `by`. */
export function rate(metric: string, selector: string, ...by: readonly string[]): string {
  return `sum${byLabels(by)}(rate(${metric}{${selector}}[$__rate_interval]))`;
}

/** A quantile of a histogram. */
export function quantile(q: number, metric: string, selector: string, ...by: readonly string[]): string {
  return `histogram_quantile(${q}, ${rate(`${metric}_bucket`, selector, ...by, 'le')})`;
}

function byLabels(labels: readonly string[]): string {
  return labels.length === 0 ? ' ' : ` by (${labels.join(', ')}) `;
}
