import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { KeyspaceLoad, NodeFigures, RangeRow } from '../../../src/console/messages.ts';
import { useResource } from '../api/resource.ts';
import { navigate, parameters } from '../app/address.ts';
import { activeKeyspaces, findKeyspace, keyspaceName } from '../keyspaces/keyspaces.ts';
import { ranges, state } from '../live/live.ts';
import { bytes, count, dateTime, NOTHING, percent } from '../parts/format.ts';
import type { Explained } from '../parts/explanations.ts';
import { Link } from '../parts/page.tsx';
import { Term } from '../parts/term.tsx';
import { type Column, COLUMNS, findContaining, orderedRanges } from './range-order.ts';

const ROW_HEIGHT = 28;
/** Rows outside of the visible part, so that fast scrolling shows no gap. */
const SPARE_ROWS = 10;
const DECISION_POLL_MS = 5000;

const HEADS: { readonly [column in Column]: readonly [title: string, of?: Explained] } = {
  range: ['Range', 'range'],
  start: ['Begins at'],
  leader: ['Leader'],
  replicas: ['Replicas on', 'replicas'],
  reads: ['Reads/s'],
  writes: ['Writes/s'],
  size: ['Size', 'size'],
  behind: ['Behind', 'behind'],
};
const NUMBERS: ReadonlySet<Column> = new Set(['reads', 'writes', 'size', 'behind']);

export function RangesView() {
  return <RangeTable />;
}

/** All ranges, or those with a replica on a node. Only visible rows are rendered, because there can be thousands. */
export function RangeTable({ node }: { readonly node?: number }) {
  const find = parameters.value.get('find') ?? '';
  const sort = COLUMNS.find((column) => column === parameters.value.get('sort')) ?? 'range';
  const held = ranges.value.filter((row) => node === undefined || row[9].includes(node));
  const strong = activeKeyspaces().filter(({ replication }) => replication === 'raft');
  const rows = orderedRanges(held, sort, find, findContaining(ranges.value, strong, find));
  const explained = useSignal<number | undefined>(undefined);
  const box = useRef<HTMLDivElement>(null);
  const seen = useSignal({ top: 0, height: 800 });
  const poll = (): void => {
    const { scrollTop = 0, clientHeight = 800 } = box.current ?? {};
    seen.value = { top: scrollTop, height: clientHeight };
  };
  useEffect(() => {
    poll();
    addEventListener('resize', poll);
    return () => removeEventListener('resize', poll);
  }, []);
  const first = Math.max(0, Math.floor(seen.value.top / ROW_HEIGHT) - SPARE_ROWS);
  const last = Math.ceil((seen.value.top + seen.value.height) / ROW_HEIGHT) + SPARE_ROWS;
  const visible = rows.slice(first, last);
  const most = (at: 3 | 4): number => ranges.value.reduce((max, row) => Math.max(max, row[at]), 1);
  const peaks = { reads: most(3), writes: most(4) };
  return (
    <section class="ranges" aria-label="Ranges">
      <div class="tools">
        <input
          type="search"
          data-search
          placeholder="keyspace/key, number, or “node 2”"
          aria-label="Find ranges by key, number or node"
          value={find}
          onInput={({ currentTarget }) =>
            navigate({ find: currentTarget.value || undefined }, { replace: true })
          }
        />
        <span class="quiet-text" role="status">
          {rows.length === held.length
            ? count(rows.length)
            : `${count(rows.length)} of ${count(held.length)}`}{' '}
          {held.length === 1 ? 'range' : 'ranges'}
          {node !== undefined && ' with a replica on this node'}
        </span>
        {doubtful().map(({ id, verdict }) => (
          <span
            key={id}
            class="problem"
            title="The other nodes replace the copies of a dead node after some minutes"
          >
            node {id} is {verdict}
          </span>
        ))}
      </div>
      <p role="status">
        {explained.value === undefined ? (
          <span class="quiet-text">
            Select the number of a range to see why the cluster has last changed it.
          </span>
        ) : (
          <Decision range={explained.value} />
        )}
      </p>
      <div
        ref={box}
        class="scroll tall"
        onScroll={poll}
        tabIndex={0}
        role="group"
        aria-label="List of ranges"
      >
        <table class="fixed" aria-rowcount={rows.length}>
          <thead>
            <tr>
              {COLUMNS.map((column) => (
                <th
                  key={column}
                  scope="col"
                  class={`${column} ${NUMBERS.has(column) ? 'number' : ''}`}
                  aria-sort={column === sort ? (NUMBERS.has(column) ? 'descending' : 'ascending') : undefined}
                >
                  <button type="button" onClick={() => navigate({ sort: column }, { replace: true })}>
                    {HEADS[column][0]}
                  </button>
                  {HEADS[column][1] !== undefined && <Term of={HEADS[column][1]}>?</Term>}
                </th>
              ))}
              <th scope="col" class="load">
                <Term of="load">Load by keyspace</Term>
              </th>
            </tr>
          </thead>
          <tbody>
            {first > 0 && <tr style={{ height: `${first * ROW_HEIGHT}px` }} aria-hidden="true" />}
            {visible.map((row) => (
              <RangeItem key={row[0]} row={row} peaks={peaks} onExplain={() => (explained.value = row[0])} />
            ))}
            {last < rows.length && (
              <tr style={{ height: `${(rows.length - last) * ROW_HEIGHT}px` }} aria-hidden="true" />
            )}
          </tbody>
        </table>
        {rows.length === 0 && (
          <p class="empty">{find === '' ? 'No node has reported a range yet.' : 'No range matches.'}</p>
        )}
      </div>
    </section>
  );
}

/** Why the cluster has last moved, split or merged a range, as `holdfast range explain` shows it. */
function Decision({ range }: { readonly range: number }) {
  const { data, problem } = useResource<{
    readonly decision?: { readonly reason: string; readonly at: string };
  }>(`v1/gateway/cluster/ranges/${range}`, { pollMs: DECISION_POLL_MS });
  const decision = data?.decision;
  const text =
    decision === undefined
      ? 'the cluster has recorded no decision about it'
      : `${nameKeyspaces(decision.reason)} (${dateTime(decision.at)})`;
  return (
    <span class={problem === undefined ? undefined : 'problem'}>
      <b>Range {range}:</b> {problem ?? (data === undefined ? 'loading …' : text)}
    </span>
  );
}

/** The nodes give keyspaces by their ids. */
function nameKeyspaces(reason: string): string {
  return reason.replaceAll(/(?<=\bkeyspace )\d+/g, (id) => findKeyspace(Number(id))?.name ?? id);
}

/** Nodes that the others do not find alive. */
function doubtful(): readonly NodeFigures[] {
  return (state.value?.nodes ?? []).filter(({ verdict }) => verdict !== undefined);
}

interface RangeItemProps {
  readonly row: RangeRow;
  readonly peaks: { readonly reads: number; readonly writes: number };
  readonly onExplain: () => void;
}

function RangeItem({ row, peaks, onExplain }: RangeItemProps) {
  const [id, leader, , reads, writes, size, behind, keyspace, start, nodes, loads] = row;
  const name = keyspaceName(keyspace);
  return (
    <tr>
      <th scope="row">
        <button
          type="button"
          class="link"
          title="Why the cluster has last changed this range"
          onClick={onExplain}
        >
          {id}
        </button>
      </th>
      <td class="key" title={start ?? undefined}>
        {keyspace === 0 ? (
          <span class="quiet-text">{id === 1 ? 'the cluster itself' : 'not known yet'}</span>
        ) : start === null || findKeyspace(keyspace) === undefined ? (
          <span class="quiet-text">a key in {name}</span>
        ) : (
          <Link view="data" parameters={{ keyspace: name, prefix: start }}>
            {name}/{start}
          </Link>
        )}
      </td>
      <td>
        {leader === 0 ? (
          <b class="problem">none</b>
        ) : (
          <Link view="node" parameters={{ node: String(leader) }}>
            node {leader}
          </Link>
        )}
        {doubtful()
          .filter((node) => node.id === leader)
          .map((node) => (
            <b key={node.id} class="problem">
              {' '}
              {node.verdict}
            </b>
          ))}
      </td>
      <td title={nodes.join(', ')}>{nodes.join(', ')}</td>
      <Bar value={reads} peak={peaks.reads} />
      <Bar value={writes} peak={peaks.writes} />
      <td class="number">{bytes(size)}</td>
      <td class="number">{count(behind)}</td>
      <td title={describeLoads(loads)}>{describeLoads(loads)}</td>
    </tr>
  );
}

/** `shop 92 %, default 8 %`. Keyspaces without a name, such as those of locks and queues, count as internal. */
function describeLoads(loads: readonly KeyspaceLoad[]): string {
  const byName = new Map<string, number>();
  for (const [id, reads, writes] of loads) {
    const name = findKeyspace(id)?.name ?? '(internal)';
    byName.set(name, (byName.get(name) ?? 0) + reads + writes);
  }
  const total = [...byName.values()].reduce((sum, load) => sum + load, 0);
  if (total === 0) return NOTHING;
  return Array.from(byName, ([name, load]) => `${name} ${percent(load / total)}`).join(', ');
}

/** A number with a bar for its share of the highest one. */
function Bar({ value, peak }: { readonly value: number; readonly peak: number }) {
  return (
    <td class="number bar">
      <i style={{ width: `${(value / peak) * 100}%` }} />
      {count(value)}
    </td>
  );
}
