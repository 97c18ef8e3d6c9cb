import { type NodeId, nodeId } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { rankTransferees } from './rank-transferees.ts';

const [SELF, A, B, C] = [1, 2, 3, 4].map(nodeId);

/** A range with ten entries, led by node 1. @param peers node, entries that it has, ticks since its last message */
function led(
  ...peers: readonly (readonly [NodeId, number, number?])[]
): Parameters<typeof rankTransferees>[0][0] {
  const progress = peers.map(([id, match, silentTicks = 0]) => ({ id, match, silentTicks }));
  const rest = {
    learner: false,
    state: 'replicate',
    next: 11,
    inflightMessages: 0,
    inflightBytes: 0,
  } as const;
  return {
    id: SELF,
    last: 10,
    peers: [{ id: SELF, match: 10, silentTicks: 0 }, ...progress].map((peer) => ({ ...rest, ...peer })),
  };
}

describe('the next leader', () => {
  it('is the node with the most complete logs over all ranges', () => {
    expect(rankTransferees([led([A, 7], [B, 9]), led([A, 10], [B, 10])], () => true)).toEqual([B, A]);
  });

  it('is not a node that has just been silent, although its logs are complete', () => {
    expect(rankTransferees([led([A, 10, 5], [B, 4])], () => true)).toEqual([B, A]);
  });

  it('has disk space, if any node has', () => {
    expect(rankTransferees([led([A, 10], [B, 1, 9])], (node) => node === B)).toEqual([B, A]);
    expect(rankTransferees([led([A, 10], [B, 1])], () => false)).toEqual([A, B]);
  });

  it('is the same node for ranges with different voters, where it votes', () => {
    expect(rankTransferees([led([A, 10], [B, 10]), led([B, 10], [C, 10])], () => true)).toEqual([A, B, C]);
  });
});
