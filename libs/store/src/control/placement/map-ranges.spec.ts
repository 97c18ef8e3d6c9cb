import { nodeId, rangeId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { mapRanges } from './map-ranges.ts';

it.each([
  { recorded: 3, named: 3 },
  { recorded: 1, named: 0 },
])('the map names a leader only if it has a replica: $recorded', ({ recorded, named }) => {
  const record = {
    id: rangeId(2),
    start: '01',
    end: '',
    generation: 6,
    confRevision: 0,
    voters: [2, 3, 4].map(nodeId),
    learners: [],
    leader: nodeId(recorded),
  };
  expect(mapRanges([], [record], () => false)).toMatchObject([{ replicas: [2, 3, 4], leader: named }]);
});
