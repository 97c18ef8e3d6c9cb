import { effect, signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { navigate, past } from '../app/address.ts';
import { colour, paint } from '../app/theme.ts';
import { events, series, state, times } from '../live/live.ts';
import type { Explained } from '../parts/explanations.ts';
import { Term } from '../parts/term.tsx';
import { type ChartLine, buildLegend, choosePen } from './chart-lines.ts';

/** The step under the pointer, shared by all charts; null = the latest one. */
const pointed = signal<number | null>(null);

const HEIGHT = 132;
/** Fewest steps of a selected time. */
const SELECTED_MIN = 3;
const FONT = '11px system-ui, sans-serif';
/** Half of the width of a time label, as a share of the chart. */
const LABEL_MARGIN = 0.07;
const QUIET_STEPS_MAX = 6;

interface ChartProps {
  readonly title: string;
  readonly of: Explained;
  readonly lines: readonly ChartLine[];
  readonly unit: (value: number | null | undefined) => string;
  /** The scale reaches at least this value, so that noise near zero is not magnified. */
  readonly least: number;
}

/** Series over time. The legend shows the values under the pointer. */
export function Chart({ title, of, lines, unit, least }: ChartProps) {
  const place = useRef<HTMLDivElement>(null);
  const names = lines.map(({ series: name }) => name).join(' ');
  useEffect(() => {
    if (place.current === null) return undefined;
    return draw(place.current, { lines, unit, least });
    // Lines are new objects after every rendering, so their names are compared.
  }, [names]);
  return (
    <section class="chart" aria-label={title}>
      <header>
        <h2>
          <Term of={of}>{title}</Term>
        </h2>
        <Legend lines={lines} unit={unit} />
      </header>
      <div ref={place} class="plot" />
    </section>
  );
}

function Legend({ lines, unit }: Pick<ChartProps, 'lines' | 'unit'>) {
  const { value: window } = series;
  const isNow = pointed.value === null && past.value === undefined;
  const isDown = ({ node }: ChartLine): boolean =>
    isNow && state.value?.nodes.find(({ id }) => id === node)?.state === 'down';
  const valueOf = (line: ChartLine): number | null => {
    const { series: name } = line;
    if (isDown(line)) return null;
    const values = window?.series[name] ?? [];
    if (pointed.value !== null) return values[pointed.value] ?? null;
    // The same figure as elsewhere on the page: the last step of the chart is a mean over a longer time.
    const latest = past.value === undefined ? state.value?.latest[name] : undefined;
    // Only as far back as the line continues without data: an older value would pass for a current one.
    return latest ?? values.slice(-QUIET_STEPS_MAX).findLast((one) => one !== null) ?? null;
  };
  return (
    <ul class="legend">
      {buildLegend(lines, valueOf).map(({ line, value }) => (
        <li key={line.series}>
          <svg width="14" height="8" aria-hidden="true">
            <line
              x1="0"
              x2="14"
              y1="4"
              y2="4"
              class="pen"
              style={{ stroke: `var(${choosePen(line).colour})` }}
              stroke-dasharray={choosePen(line).dash.join(' ')}
            />
          </svg>
          {line.label} <b>{isDown(line) ? 'down' : unit(value)}</b>
        </li>
      ))}
    </ul>
  );
}

type Drawn = Pick<ChartProps, 'lines' | 'unit' | 'least'>;

function draw(place: HTMLElement, drawn: Drawn): () => void {
  const { lines } = drawn;
  const plot = new uPlot(chartOptions(place.clientWidth, drawn), toChartData(lines), place);
  const sizes = new ResizeObserver(() => plot.setSize({ width: place.clientWidth, height: HEIGHT }));
  sizes.observe(place);
  const stopData = effect(() => plot.setData(toChartData(lines)));
  const stopPaint = effect(() => {
    if (paint.value > 0) plot.redraw(false, true);
  });
  return () => {
    stopData();
    stopPaint();
    sizes.disconnect();
    plot.destroy();
  };
}

function toChartData(lines: readonly ChartLine[]): uPlot.AlignedData {
  const all = series.value?.series ?? {};
  const empty = times.value.map(() => null);
  return [times.value, ...lines.map(({ series: name }) => [...(all[name] ?? empty)])] as uPlot.AlignedData;
}

function chartOptions(width: number, { lines, unit, least }: Drawn): uPlot.Options {
  const axis: uPlot.Axis = {
    font: FONT,
    stroke: () => colour('--faint'),
    grid: { stroke: () => colour('--grid'), width: 1 },
    ticks: { show: false },
  };
  // The lines of nodes have no filled area, because none of them is the main one.
  const isArea = lines[0]?.node === undefined;
  return {
    width,
    height: HEIGHT,
    padding: [6, 4, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      points: { size: 5 },
      sync: { key: 'time' },
      drag: { x: true, y: false, setScale: false },
    },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max(least, max * 1.08)] } },
    axes: [
      {
        ...axis,
        size: 20,
        gap: 3,
        space: 70,
        values: (plot, splits) => splits.map((seconds) => clockAt(plot, seconds)),
      },
      { ...axis, size: 52, gap: 4, space: 34, values: (_plot, splits) => splits.map((value) => unit(value)) },
    ],
    series: [
      {},
      ...lines.map((line, i): uPlot.Series => {
        const { colour: name, dash } = choosePen(line);
        return {
          stroke: () => colour(name),
          width: 1.5,
          dash: [...dash],
          gaps: longGaps,
          points: { show: false },
          ...(i === 0 && isArea ? { fill: () => colour('--line-area') } : {}),
        };
      }),
    ],
    hooks: {
      setCursor: [(plot) => (pointed.value = plot.cursor.idx ?? null)],
      setSelect: [select],
      drawClear: [markEvents],
    },
  };
}

/** Seconds without operations have no latency, and the line continues over them. Longer times without data are gaps. */
const longGaps: uPlot.Series.GapsRefiner = ({ bbox }, _series, _first, _last, gaps) => {
  const step = bbox.width / Math.max(1, times.value.length - 1);
  return gaps.filter(([from, to]) => to - from > QUIET_STEPS_MAX * step);
};

/** Empty if the label would extend beyond the chart. */
function clockAt({ scales }: uPlot, seconds: number): string {
  const { min = 0, max = 0 } = scales['x'] ?? {};
  const place = (seconds - (min ?? 0)) / ((max ?? 0) - (min ?? 0));
  if (place < LABEL_MARGIN || place > 1 - LABEL_MARGIN) return '';
  const text = new Date(seconds * 1000).toTimeString();
  return seconds % 60 === 0 ? text.slice(0, 5) : text.slice(0, 8);
}

/** Sets the selected part as the time of the page. */
function select(plot: uPlot): void {
  const { left, width } = plot.select;
  const [from, to] = [plot.posToIdx(left), plot.posToIdx(left + width)];
  const [first, last] = [times.value[from], times.value[to]];
  plot.setSelect({ left: 0, width: 0, top: 0, height: 0 }, false);
  if (width === 0 || to - from < SELECTED_MIN || first === undefined || last === undefined) return;
  navigate({ from: String(first * 1000), to: String(last * 1000) });
}

/** Draws a line for each event that is more than informational, because it can explain the curves. */
function markEvents(plot: uPlot): void {
  const { ctx, bbox } = plot;
  const { min, max } = plot.scales['x'] ?? {};
  if (min === undefined || max === undefined || min === null || max === null) return;
  ctx.save();
  ctx.strokeStyle = colour('--quiet');
  ctx.setLineDash([2 * devicePixelRatio, 3 * devicePixelRatio]);
  ctx.beginPath();
  for (const { atMs, level } of events.peek()) {
    if (level === 'note' || atMs / 1000 < min || atMs / 1000 > max) continue;
    const x = Math.round(plot.valToPos(atMs / 1000, 'x', true)) + 0.5;
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
  }
  ctx.stroke();
  ctx.restore();
}
