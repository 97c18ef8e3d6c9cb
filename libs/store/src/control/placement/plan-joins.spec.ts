import { nodeId, rangeId } from '@holdfast/io';
import type { RangeReport } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { planJoins } from './plan-joins.ts';

function report(id: number, start: string, end: string, voters: readonly number[]): RangeReport {
  return {
    id: rangeId(id),
    start,
    end,
    generation: 1,
    leader: nodeId(voters[0]!),
    voters: voters.map(nodeId),
    learners: [],
    isJoint: false,
    confRevision: 0,
    isDurable: true,
    bytes: 0,
    isSmall: true,
    isMergeable: true,
  };
}

it('pairs small neighbours, each range once', () => {
  const [a, b, c, d] = [
    report(2, '0a', '0b', [1, 2]),
    report(3, '0b', '0c', [2, 3]),
    report(4, '0c', '0d', [3, 4]),
    report(5, '0d', '0e', [4, 5]),
  ] as const;
  expect([...planJoins([d, b, a, c])]).toEqual([
    [2, [1, 2]],
    [3, [1, 2]],
    [4, [3, 4]],
    [5, [3, 4]],
  ]);
  expect([...planJoins([a, { ...b, isSmall: false }, c, { ...d, isMergeable: false }])]).toEqual([]);
  expect([...planJoins([{ ...a, isJoint: true }, b, d])]).toEqual([]);
});
