import { type NodeReport, nodeReportSchema } from './node-report.ts';

/** A node whose report is requested. */
export interface NodeTarget {
  readonly id: number;
  /** `http://127.0.0.1:7721`. */
  readonly url: string;
  /** Its address in the cluster, if the port of `url` is a guess. */
  readonly address?: string;
}

/** The state of a node; `down` without a report. */
export interface NodeView {
  readonly id: number;
  readonly url: string;
  readonly state: NodeReport['state'] | 'down';
  readonly ready: boolean;
  readonly pid?: number;
  readonly address?: string;
  readonly report?: NodeReport;
}

export interface RangeView {
  readonly id: number;
  /** Its leader; 0 when no responding node is. */
  readonly leader: number;
  readonly term: number;
}

export interface ClusterView {
  readonly nodes: readonly NodeView[];
  readonly ranges: readonly RangeView[];
}

/** Requests the reports of all nodes concurrently and combines them. Does not throw when nodes are down. */
export async function viewCluster(targets: readonly NodeTarget[], timeoutMs: number): Promise<ClusterView> {
  const nodes = await Promise.all(targets.map((target) => viewNode(target, timeoutMs)));
  return { nodes, ranges: collectRanges(nodes) };
}

async function viewNode({ id, url, address: expected }: NodeTarget, timeoutMs: number): Promise<NodeView> {
  try {
    const response = await fetch(`${url}/status`, { signal: AbortSignal.timeout(timeoutMs) });
    const report = nodeReportSchema.parse(await response.json());
    // Several nodes can run on one host, so this can be the port of another one, also of another cluster.
    if (report.id !== id || report.address !== (expected ?? report.address))
      return { id, url, state: 'down', ready: false };
    const { state, ready, pid, address } = report;
    return { id, url, state, ready, pid, address, report };
  } catch {
    return { id, url, state: 'down', ready: false };
  }
}

/**
 * The leader of a range is the node that reports to be, in the highest term, because an old leader may not know the new
 * one yet.
 */
export function collectRanges(nodes: readonly Pick<NodeView, 'id' | 'report'>[]): readonly RangeView[] {
  const ranges = new Map<number, { leader: number; term: number; ledIn: number }>();
  for (const { id: node, report } of nodes) {
    for (const { id, role, term } of report?.ranges ?? []) {
      const range = ranges.get(id) ?? { leader: 0, term: 0, ledIn: -1 };
      range.term = Math.max(range.term, term);
      if (role === 'leader' && term > range.ledIn) {
        range.leader = node;
        range.ledIn = term;
      }
      ranges.set(id, range);
    }
  }
  return [...ranges].map(([id, { leader, term }]) => ({ id, leader, term })).toSorted((a, b) => a.id - b.id);
}
