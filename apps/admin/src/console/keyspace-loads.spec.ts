import { expect, it } from 'vitest';
import { computeKeyspaceLoads } from './keyspace-loads.ts';

const treeKey = (keyspace: number): string => Buffer.of(1, 0, 0, 0, keyspace, 0x61).toString('base64url');
const sampled = (count: number, ...keyspaces: readonly number[]) => ({ count, keys: keyspaces.map(treeKey) });

it('attributes load to the keyspaces of the sampled keys, not to the one in which the range begins', () => {
  const range = { id: 2, start: treeKey(1) };
  const leader = {
    window: 1,
    ranges: [{ ...range, reads: sampled(400, 3, 5, 5, 5), writes: sampled(50, 3) }],
  };
  const follower = { window: 4, ranges: [{ ...range, reads: sampled(20, 5), writes: sampled(0) }] };
  expect(computeKeyspaceLoads([leader, follower]).get(2)).toEqual([
    [5, 32, 0],
    [3, 10, 5],
  ]);
});
