import { expect, it } from 'vitest';
import { eventsBetween, type EventView } from './cluster-events.ts';
import type { NodeFigures, RangeRow } from './messages.ts';

const node = (id: number, change: Partial<NodeFigures> = {}): NodeFigures => ({
  id,
  state: 'serving',
  ready: true,
  leads: 0,
  replicas: 2,
  entriesBehind: 0,
  isClockAgreed: true,
  uptimeSeconds: 10,
  ...change,
});
const range = (id: number, leader: number): RangeRow => [id, leader, 3, 0, 0, 0, 0, 0, '', [], []];

const view = (nodes: readonly NodeFigures[], leaders: readonly number[]): EventView => ({
  nodes,
  ranges: leaders.map((leader, i) => range(i + 1, leader)),
  gateways: [],
});
const texts = (before: EventView, now: EventView): readonly string[] =>
  eventsBetween(before, now).map(({ text }) => text);

it('reports a failover: the node, then all ranges that moved, together', () => {
  const before = view([node(1), node(2)], [1, 1, 1, 2]);
  const killed = view([node(1, { state: 'down' }), node(2)], [0, 0, 0, 2]);
  const after = view([node(1), node(2)], [2, 2, 2, 2]);
  expect(texts(before, killed)).toEqual(['node 1 does not respond', '3 ranges lost the leader, node 1']);
  expect(texts(killed, after)).toEqual(['node 1 responds', 'node 2 leads 3 ranges']);
  expect(texts(before, after)).toEqual(['node 2 leads 3 ranges, before node 1']);
  expect(texts(after, after)).toEqual([]);
});

it('notices a restart between two polls, and a new version', () => {
  const before = view([node(1, { version: '1' })], [1]);
  const now = view([node(1, { version: '2', uptimeSeconds: 1 })], [1]);
  expect(texts(before, now)).toEqual(['node 1 was started again', 'node 1 runs version 2, before 1']);
});
