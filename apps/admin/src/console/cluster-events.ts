import type { ClusterEvent, GatewayFigures, NodeFigures, RangeRow } from './messages.ts';

/** The input for the detection of events. */
export interface EventView {
  readonly nodes: readonly NodeFigures[];
  readonly ranges: readonly RangeRow[];
  readonly gateways: readonly GatewayFigures[];
}

type Found = Pick<ClusterEvent, 'level' | 'text'>;

/** Detects events by comparing two consecutive states of a cluster. */
export function eventsBetween(before: EventView, now: EventView): readonly Found[] {
  return [
    ...now.nodes.flatMap((node) =>
      nodeEvents(
        before.nodes.find(({ id }) => id === node.id),
        node,
      ),
    ),
    ...leaderEvents(before.ranges, now.ranges),
    ...now.gateways.flatMap((gateway) => {
      const earlier = before.gateways.find(({ url }) => url === gateway.url);
      if (earlier === undefined || earlier.isUp === gateway.isUp) return [];
      return gateway.isUp
        ? [note(`gateway ${formatHost(gateway)} responds`)]
        : [warning(`gateway ${formatHost(gateway)} does not respond`)];
    }),
  ];
}

function nodeEvents(before: NodeFigures | undefined, now: NodeFigures): readonly Found[] {
  if (before === undefined) return [];
  const { id, state, version } = now;
  const events: Found[] = [];
  if (state !== before.state) {
    const known = before.state === 'down' ? 'responds' : `is ${state}`;
    events.push(state === 'down' ? warning(`node ${id} does not respond`) : note(`node ${id} ${known}`));
  } else if ((now.uptimeSeconds ?? 0) < (before.uptimeSeconds ?? 0)) {
    events.push(warning(`node ${id} was started again`));
  }
  if (version !== undefined && before.version !== undefined && version !== before.version) {
    events.push(note(`node ${id} runs version ${version}, before ${before.version}`));
  }
  // A starting node has no agreed clock until it has contacted the others.
  if (before.isClockAgreed && !now.isClockAgreed && state === 'serving' && before.state === 'serving') {
    events.push(warning(`node ${id} does not agree about the time`));
  }
  const isShort = now.activity?.isShortOfSpace;
  const wasShort = before.activity?.isShortOfSpace;
  if (isShort !== undefined && wasShort !== undefined && isShort !== wasShort) {
    const text = isShort ? `the disk of node ${id} is full` : `the disk of node ${id} has free space again`;
    events.push(isShort ? { level: 'critical', text } : note(text));
  }
  if ((now.activity?.stalled ?? 0) > 0 && before.activity?.stalled === 0) {
    events.push(warning(`writes wait for compaction on node ${id}`));
  }
  return events;
}

/** Ranges that move from one node to another at the same time are reported as one event. */
function leaderEvents(before: readonly RangeRow[], now: readonly RangeRow[]): readonly Found[] {
  const leaders = new Map(before.map(([id, leader]) => [id, leader]));
  const moves = new Map<string, { readonly from: number; readonly to: number; readonly ranges: number[] }>();
  for (const [id, to] of now) {
    const from = leaders.get(id);
    if (from === undefined || from === to) continue;
    const name = `${from}>${to}`;
    const move = moves.get(name) ?? { from, to, ranges: [] };
    move.ranges.push(id);
    moves.set(name, move);
  }
  return [...moves.values()].map(({ from, to, ranges }) => {
    const what = ranges.length === 1 ? `range ${ranges[0]}` : `${ranges.length} ranges`;
    if (to === 0) return warning(`${what} lost the leader, node ${from}`);
    return note(from === 0 ? `node ${to} leads ${what}` : `node ${to} leads ${what}, before node ${from}`);
  });
}

function formatHost({ url }: GatewayFigures): string {
  return url.replace(/^https?:\/\//, '');
}

const note = (text: string): Found => ({ level: 'note', text });
const warning = (text: string): Found => ({ level: 'warning', text });
