import { type NodeId, nodeId, rangeId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { TICK_MS } from '../../base/settings.ts';
import { WriteThrottle, type WriteThrottleParts } from './write-throttle.ts';

const KIB = 1024;
const [SHARED, OTHER] = [rangeId(2), rangeId(3)];

/** Four nodes that gossip without delay. The fourth one has a replica of one of the two ranges. */
function createNodes() {
  const ids = [1, 2, 3, 4].map(nodeId);
  const voters = new Map([
    [SHARED, [ids[0], ids[1], ids[3]]],
    [OTHER, ids.slice(0, 3)],
  ]);
  const published = new Map<NodeId, number | undefined>();
  const gossip = { changes: 0, dead: new Set<NodeId>() };
  const nodes = ids.map((id) => {
    const tree: { level0Headroom: number | undefined } = { level0Headroom: undefined };
    const due = { facts: false };
    const parts = {
      tree,
      ranges: { get: (range: typeof SHARED) => ({ descriptor: { conf: { voters: voters.get(range) } } }) },
      memberList: { members: ids.map((member) => ({ id: member })) },
      liveness: {
        get changes() {
          return gossip.changes;
        },
        getHealth: (node: NodeId) => ({
          verdict: gossip.dead.has(node) ? 'dead' : 'alive',
          facts: { writeBytesPerSecond: published.get(node) },
        }),
        publishFacts: () => (due.facts = true),
      },
    };
    return { id, tree, due, throttle: new WriteThrottle(id, parts as unknown as WriteThrottleParts) };
  });
  const pass = (ms = 2 * TICK_MS): void => {
    for (let tick = 0; tick < ms / TICK_MS; tick++) {
      for (const { id, throttle, due } of nodes) {
        throttle.tick();
        if (!due.facts) continue;
        due.facts = false;
        published.set(id, throttle.publishedRate);
        gossip.changes++;
      }
    }
  };
  return { leader: nodes[0].throttle, slow: nodes[3], gossip, pass };
}

it('halves the rate of a range with each table of its slowest voter, down to a minimum', () => {
  const { leader, slow, pass } = createNodes();
  const rates = [7, 6, 2, 1, 0, -9, undefined].map((headroom) => {
    slow.tree.level0Headroom = headroom;
    pass();
    expect(leader.getRate(OTHER)).toBe(Infinity);
    return leader.getRate(SHARED) / KIB;
  });
  expect(rates).toEqual([Infinity, 16_384, 1024, 512, 512, 512, Infinity]);
  expect(leader.isActive).toBe(false);
});

it('ignores a voter whose compactions make no progress, until they do', () => {
  const { leader, slow, pass } = createNodes();
  slow.tree.level0Headroom = -3;
  pass(301_000);
  expect([leader.getRate(SHARED), slow.throttle.getRate(SHARED)]).toEqual([Infinity, 512 * KIB]);
  slow.tree.level0Headroom = -1;
  pass();
  expect(leader.getRate(SHARED)).toBe(512 * KIB);
});

it('ignores a dead voter', () => {
  const { leader, slow, gossip, pass } = createNodes();
  slow.tree.level0Headroom = 1;
  gossip.dead.add(slow.id);
  pass();
  expect(leader.getRate(SHARED)).toBe(Infinity);
});
