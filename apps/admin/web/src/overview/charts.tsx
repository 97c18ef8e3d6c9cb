import { Chart } from '../charts/chart.tsx';
import { type ChartLine, linesOfNodes } from '../charts/chart-lines.ts';
import { state } from '../live/live.ts';
import { bytes, bytesPerSecond, count, milliseconds } from '../parts/format.ts';

const OPERATIONS: readonly ChartLine[] = [
  { series: 'reads', label: 'reads', pen: 0 },
  { series: 'writes', label: 'writes', pen: 1 },
];
const FAILURES: readonly ChartLine[] = [
  { series: 'failedUnapplied', label: 'not applied', pen: 0 },
  { series: 'failedUnknown', label: 'unknown', pen: 1 },
  { series: 'failedApplied', label: 'applied', pen: 2 },
];
const TABLES: readonly ChartLine[] = [
  { series: 'compacted', label: 'compaction', pen: 0 },
  { series: 'flushed', label: 'flush', pen: 1 },
];

function quantiles(name: string): readonly ChartLine[] {
  return [
    { series: `${name}P99`, label: 'p99', pen: 0 },
    { series: `${name}P50`, label: 'p50', pen: 1 },
    { series: `${name}P999`, label: 'p99.9', pen: 2 },
  ];
}

const [READ, WRITE, HTTP] = ['read', 'write', 'http'].map(quantiles) as [
  readonly ChartLine[],
  readonly ChartLine[],
  readonly ChartLine[],
];

export function Charts() {
  const nodes = (state.value?.nodes ?? []).map(({ id }) => id);
  return (
    <div class="charts">
      <Chart title="Operations per second" of="operations" lines={OPERATIONS} unit={count} least={1} />
      <Chart title="Read latency" of="readLatency" lines={READ} unit={milliseconds} least={1} />
      <Chart title="Write latency" of="writeLatency" lines={WRITE} unit={milliseconds} least={1} />
      <Chart title="Failures per second" of="failures" lines={FAILURES} unit={count} least={1} />
      <Chart title="HTTP latency" of="http" lines={HTTP} unit={milliseconds} least={1} />
      <Chart
        title="Log sync, p99"
        of="sync"
        lines={linesOfNodes(nodes, 'syncP99')}
        unit={milliseconds}
        least={1}
      />
      <Chart title="CPU, cores" of="cpu" lines={linesOfNodes(nodes, 'cpu')} unit={count} least={1} />
      <Chart title="Memory" of="memory" lines={linesOfNodes(nodes, 'memory')} unit={bytes} least={1e6} />
      <Chart title="Written to tables" of="compaction" lines={TABLES} unit={bytesPerSecond} least={1e6} />
    </div>
  );
}
