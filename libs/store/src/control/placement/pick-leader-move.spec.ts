import { nodeId, rangeId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { type LeaderCandidate, type LedRange, pickLeaderMove } from './pick-leader-move.ts';

const led = (...operations: readonly number[]): readonly LedRange[] =>
  operations.map((count, i) => ({
    id: rangeId(i + 1),
    followers: [nodeId(2), nodeId(3)],
    operations: count,
  }));
const IDLE: LeaderCandidate = { isFit: true, isOnSameMachine: false, busy: 0, idle: 0.8 };
const pick = (busy: number, ranges: readonly LedRange[], two: Partial<LeaderCandidate> = {}): unknown =>
  pickLeaderMove(busy, ranges, (node) => (node === 2 ? { ...IDLE, ...two } : { ...IDLE, isFit: false }));

it('moves about half of the difference to a node with time', () => {
  expect(pick(0.9, led(50, 30, 20))).toEqual({ range: 1, to: 2 });
  expect(pick(0.9, led(90, 9, 1), { busy: 0.4 })).toEqual({ range: 2, to: 2 });
});

it.each([
  ['the node has time', 0.6, led(50, 50), {}],
  ['a single range makes all the load', 1, led(100, 0), {}],
  ['the others are as busy', 0.9, led(50, 50), { busy: 0.7 }],
  ['all nodes share one busy machine', 0.9, led(50, 50), { idle: 0.1 }],
  ['a move would use up their common machine', 0.9, led(50, 50), { idle: 0.4, isOnSameMachine: true }],
  ['no other node can lead', 0.9, led(50, 50), { isFit: false }],
  ['it leads one range only', 0.9, led(50), {}],
])('leaves the leaders together while %s', (_, busy, ranges, candidate) => {
  expect(pick(busy, ranges, candidate)).toBeUndefined();
});
