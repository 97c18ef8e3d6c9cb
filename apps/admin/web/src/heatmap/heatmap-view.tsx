import { useSignal, useSignalEffect } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { Heatmap, HeatRow } from '../../../src/console/messages.ts';
import { request } from '../api/request.ts';
import { navigate, parameters, show, timeQuery } from '../app/address.ts';
import { paint } from '../app/theme.ts';
import type { View } from '../app/views.ts';
import { findKeyspace, keyspaceName } from '../keyspaces/keyspaces.ts';
import { heatAtMs } from '../live/live.ts';
import { count, timeOfDay } from '../parts/format.ts';
import { Term } from '../parts/term.tsx';
import { paintHeat } from './paint-heat.ts';
import { quietShare } from './quiet-share.ts';

const KINDS = ['reads', 'writes'] as const;
const BUSIEST = 12;
/** A row is at least as high as its label, in pixels. */
const ROW_PX_MIN = 13;
/** A shorter empty part explains itself. */
const QUIET_SHARE_MIN = 0.25;

/** The key space over time. */
export function HeatmapView() {
  const kind = parameters.value.get('kind') === 'writes' ? 'writes' : 'reads';
  const map = useSignal<Heatmap | undefined>(undefined);
  const problem = useSignal('');
  useSignalEffect(() => {
    // Load the heatmap again when there are new keys, or the time changes.
    void heatAtMs.value;
    const abort = new AbortController();
    const wanted = parameters.value.get('kind') === 'writes' ? 'writes' : 'reads';
    request(`v1/dashboard/heatmap?kind=${wanted}&${timeQuery.value}`, { signal: abort.signal })
      .then(async (response) => {
        map.value = (await response.json()) as Heatmap;
        problem.value = '';
      })
      .catch((error: unknown) => {
        if (!abort.signal.aborted) problem.value = error instanceof Error ? error.message : String(error);
      });
    return () => abort.abort();
  });
  return (
    <section class="heatmap" aria-label="Heatmap">
      <div class="tools">
        <h2>
          <Term of="heatmap">Keys over time</Term>
        </h2>
        <div class="segments" role="group" aria-label="Operations">
          {KINDS.map((name) => (
            <button
              key={name}
              type="button"
              aria-pressed={kind === name}
              onClick={() => navigate({ kind: name }, { replace: true })}
            >
              {name}
            </button>
          ))}
        </div>
        {map.value !== undefined && map.value.rows.length > 0 && <Scale map={map.value} />}
        {problem.value !== '' && <span class="problem">{problem.value}</span>}
      </div>
      {map.value === undefined ? (
        problem.value === '' && <p class="empty loading">Loading …</p>
      ) : map.value.rows.length === 0 ? (
        <p class="empty">No {kind} in this time. Nodes report their keys every ten seconds.</p>
      ) : (
        <div class="heat">
          <HeatCanvas map={map.value} />
          <Busiest map={map.value} kind={kind} />
        </div>
      )}
    </section>
  );
}

function Scale({ map: { cells } }: { readonly map: Heatmap }) {
  return (
    <span class="heat-scale">
      0 <i /> {count(cells.reduce((max, cell) => Math.max(max, cell), 0))} per second
    </span>
  );
}

interface Pointed {
  readonly row: number;
  readonly column: number;
  readonly x: number;
  readonly y: number;
}

function HeatCanvas({ map }: { readonly map: Heatmap }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const pointed = useSignal<Pointed | undefined>(undefined);
  const { value: version } = paint;
  useEffect(() => {
    const { current } = canvas;
    if (current === null) return undefined;
    const repaint = (): void => paintHeat(current, map);
    const sizes = new ResizeObserver(repaint);
    sizes.observe(current);
    return () => sizes.disconnect();
  }, [map, version]);
  const point = (event: MouseEvent): void => {
    const { left, top, width, height } = (event.currentTarget as HTMLElement).getBoundingClientRect();
    const [x, y] = [event.clientX - left, event.clientY - top];
    pointed.value = {
      x: event.clientX,
      y: event.clientY,
      column: Math.min(map.columns - 1, Math.floor((x / width) * map.columns)),
      row: Math.min(map.rows.length - 1, Math.floor((y / height) * map.rows.length)),
    };
  };
  const middle = map.fromMs + (map.columns * map.stepMs) / 2;
  return (
    <div class="heat-canvas">
      <div class="heat-names" aria-hidden="true">
        {map.rows.map((row, i) => (
          <span key={i} style={{ top: `${((i + 0.5) / map.rows.length) * 100}%` }}>
            <bdi dir="ltr">{formatName({ ...row, last: row.first })}</bdi>
          </span>
        ))}
      </div>
      <canvas
        ref={canvas}
        style={{ minHeight: `${map.rows.length * ROW_PX_MIN}px` }}
        role="img"
        aria-label="Operations by key and time; the table beside it has the busiest keys"
        onMouseMove={point}
        onMouseLeave={() => (pointed.value = undefined)}
        onClick={() => {
          const row = map.rows[pointed.value?.row ?? -1];
          if (row !== undefined) openRow(row);
        }}
      />
      <Quiet map={map} />
      <div class="heat-times" aria-hidden="true">
        {[map.fromMs, middle, map.fromMs + map.columns * map.stepMs].map((ms) => (
          <span key={ms}>{timeOfDay(ms).slice(0, 5)}</span>
        ))}
      </div>
      <HeatTip map={map} pointed={pointed.value} />
    </div>
  );
}

/** Says that the empty part before the first operation is no fault of the picture. */
function Quiet({ map }: { readonly map: Heatmap }) {
  const share = quietShare(map);
  if (share < QUIET_SHARE_MIN) return null;
  return (
    <p class="heat-quiet quiet-text" style={{ width: `${share * 100}%` }}>
      nothing recorded
    </p>
  );
}

function HeatTip({ map, pointed }: { readonly map: Heatmap; readonly pointed: Pointed | undefined }) {
  const row = pointed === undefined ? undefined : map.rows[pointed.row];
  if (pointed === undefined || row === undefined) return null;
  const atMs = map.fromMs + pointed.column * map.stepMs;
  const value = map.cells[pointed.row * map.columns + pointed.column] ?? 0;
  const style = { left: `${Math.min(pointed.x + 14, innerWidth - 320)}px`, top: `${pointed.y + 14}px` };
  return (
    <div class="tip" style={style}>
      <b>{count(value)} per second</b> at {timeOfDay(atMs)}
      <br />
      <code>{formatName(row)}</code>
    </div>
  );
}

/** The busiest keys as a table, for screen readers, with links to the keys. */
function Busiest({ map, kind }: { readonly map: Heatmap; readonly kind: string }) {
  const { rows, columns, cells } = map;
  const sums = rows
    .map((row, i) => {
      const own = cells.slice(i * columns, (i + 1) * columns);
      return { row, mean: own.reduce((sum, cell) => sum + cell, 0) / columns, peak: Math.max(...own) };
    })
    .toSorted((a, b) => b.mean - a.mean)
    .slice(0, BUSIEST);
  return (
    <table class="busiest">
      <thead>
        <tr>
          <th scope="col">Busiest keys</th>
          <th scope="col" class="number">
            {kind}/s
          </th>
          <th scope="col" class="number">
            Peak
          </th>
        </tr>
      </thead>
      <tbody>
        {sums.map(({ row, mean, peak }) => (
          <tr key={formatName(row)}>
            <td class="key">
              <button type="button" class="link" title={formatName(row)} onClick={() => openRow(row)}>
                {formatName(row)}
              </button>
            </td>
            <td class="number">{count(mean)}</td>
            <td class="number">{count(peak)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function formatName({ keyspace, first, last, isInternal }: HeatRow): string {
  if (isInternal === true) {
    const owner = findKeyspace(keyspace)?.name;
    return `${owner === undefined ? '' : `${owner}: `}${first}${first === last ? '' : ` … ${last}`}`;
  }
  const name = `${keyspaceName(keyspace)}/${first}`;
  if (first === last) return name;
  // Both keys are mostly in the same folder, whose name is shown once.
  const folder = first.slice(0, commonLength(first, last)).lastIndexOf('/') + 1;
  return `${name} … ${last.slice(folder)}`;
}

/** The view of an object, by the first word of its name. */
const OBJECT_VIEWS: Readonly<Record<string, View>> = {
  queue: 'queues',
  schedule: 'queues',
  lock: 'locks',
  election: 'locks',
  feed: 'feeds',
};

function openObject({ keyspace, first, last }: HeatRow): void {
  const [noun = '', ...words] = first.split(' ');
  const view = OBJECT_VIEWS[noun];
  const prefix = first === last ? words.join(' ').replace(/…$/, '') : undefined;
  const kind = noun === 'election' ? 'elections' : undefined;
  if (view !== undefined) show(view, { keyspace: keyspaceName(keyspace), prefix, kind });
}

function openRow(row: HeatRow): void {
  if (row.isInternal === true) return openObject(row);
  const { keyspace, first, last } = row;
  const isWhole = first === last && !first.endsWith('…');
  const start = first.replace(/…$/, '');
  const prefix = isWhole ? start : start.slice(0, commonLength(start, last));
  show('data', { keyspace: keyspaceName(keyspace), prefix, key: isWhole ? start : undefined });
}

function commonLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}
