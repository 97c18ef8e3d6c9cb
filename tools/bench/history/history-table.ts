import type { RatioRow } from '../against/paired-ratios.ts';

/** One run of `npm run bench -- history`. A benchmark that ended without a result is absent. */
export interface HistoryEntry {
  /** `2027-01-31`. */
  readonly date: string;
  readonly revision: string;
  readonly cpu: string;
  readonly passed: boolean;
  /** This commit over the baseline of the gate. */
  readonly gate?: readonly RatioRow[] | undefined;
  /** This commit over that of the previous entry. Absent when both are the same. */
  readonly against?: readonly RatioRow[] | undefined;
}

/** The ratios of throughput as Markdown, the newest entry first. */
export function historyTable(entries: readonly HistoryEntry[]): string {
  const points = [...new Set(entries.flatMap(({ gate = [] }) => gate.map(({ workload }) => workload)))];
  const head = ['date', 'commit', ...points, 'least ratio to the previous commit', 'result'];
  const rows = entries.toReversed().map(({ date, revision, passed, gate = [], against = [] }) => {
    const [least] = against.toSorted((a, b) => a.ratio - b.ratio);
    return [
      date,
      revision.slice(0, 12),
      ...points.map((point) => gate.find(({ workload }) => workload === point)?.ratio.toFixed(2) ?? '-'),
      least === undefined ? '-' : `${least.ratio.toFixed(2)} (${least.workload})`,
      passed ? 'passed' : '**failed**',
    ];
  });
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}
