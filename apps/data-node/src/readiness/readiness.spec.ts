import type { NodeStatus } from '@holdfast/store';
import { describe, expect, it } from 'vitest';
import { Readiness } from './readiness.ts';
import { reasonNotReady } from './reason-not-ready.ts';

const range = (id: number, leader: number, hasCaughtUp = true) => ({
  id,
  leader,
  hasCaughtUp,
  voters: [1, 2, 3],
});
const statusOf = (parts: object): NodeStatus =>
  ({
    id: 1,
    state: 'serving',
    ready: false,
    isMember: true,
    connected: [2],
    ranges: [range(1, 2)],
    ...parts,
  }) as unknown as NodeStatus;
const NONE = new Map<number, never>();
const DEAD = new Set([3]);
const peers = () => [{ id: 3, verdict: 'dead' }] as never;
const refused = { code: 'HF_UNAUTHENTICATED', detail: 'no valid token', atMs: 0 };

describe('the reason why a node is not ready', () => {
  it.each([
    [{ ready: true }, undefined],
    [{ state: 'expelled' }, 'the node was removed from the cluster: stop it'],
    [{ isMember: false }, /^the node is not a member yet: `holdfast cluster add`/],
    [{ isDiskStalled: true }, /^the disk is stalled/],
    [
      {
        ranges: [
          range(1, 0),
          ...[4, 5].map((id) => ({ ...range(id, 0), stopped: { index: 9, reason: 'bug' } })),
        ],
      },
      /^ranges 4, 5 stopped: range 4 cannot apply entry 9 of its log \(bug\); start the build/,
    ],
    [{ connected: [] }, /^the node reaches no other node: check/],
    [
      { ranges: [range(1, 2), range(4, 0)] },
      'range 4 without a leader: start the nodes that are down; connected: 2',
    ],
    [{ ranges: Array.from({ length: 9 }, (_, i) => range(i, 0)) }, /^9 ranges \(0, 1, 2, 3, 4, …\) without/],
    [
      { id: 2, address: 'b:1', recordedAddress: 'a:1', ranges: [range(1, 0)] },
      /^the cluster connects to node 2 at a:1, and this process is at b:1: .* a copy/,
    ],
    [{ ranges: [range(3, 2, false), range(4, 2, false)] }, /^ranges 3, 4 without the latest writes/],
  ])('%j: %s', (parts, reason) => {
    const found = reasonNotReady(statusOf(parts), NONE, false, DEAD);
    if (reason instanceof RegExp) expect(found).toMatch(reason);
    else expect(found).toBe(reason);
  });

  it('is the link to a voter that others still reach, or an election if no link is down', () => {
    const status = statusOf({ ranges: [range(4, 0)] });
    expect(reasonNotReady(status, NONE, false, new Set())).toBe(
      'range 4 without a leader: this node has no connection to node 3, which the cluster does not consider down; check the network between them',
    );
    expect(reasonNotReady({ ...status, connected: [2, 3] } as never, NONE, false, new Set())).toMatch(
      /^range 4 without a leader, although this node is connected to all voters/,
    );
  });

  it('is the refusal of a peer, unless that has accepted the node since', () => {
    const refusals = new Map([[2, refused]]);
    expect(reasonNotReady(statusOf({ connected: [3] }), refusals, false, DEAD)).toBe(
      'node 2 rejects this node: no valid token (HF_UNAUTHENTICATED); correct HOLDFAST_NODE_TOKEN, or the addresses in its certificate',
    );
    expect(reasonNotReady(statusOf({ connected: [2] }), refusals, false, DEAD)).not.toContain('rejects');
  });
});

it('forgets the refusal of a peer that has accepted the node since, and is away now', () => {
  const status = statusOf({ connected: [3], ranges: [range(1, 0)] });
  const reasonAfter = (agoMs: number): string | undefined => {
    const refusals = new Map([[2, { ...refused, atMs: performance.now() - agoMs }]]);
    const node = { isReady: false, status: () => status, peers };
    return new Readiness(node, refusals, { hasExpired: false }, {} as never).reason;
  };
  expect(reasonAfter(1000)).toMatch(/^node 2 rejects this node/);
  expect(reasonAfter(60_000)).toMatch(/^range 1 without a leader/);
});

it('names an expired certificate before its effects', () => {
  expect(reasonNotReady(statusOf({ connected: [] }), NONE, true, DEAD)).toMatch(
    /^the certificate .* has expired/,
  );
});

it('logs when a node becomes ready, and why it is not for some time', () => {
  const lines: string[] = [];
  const log = {
    info: (fields: object, text: string) => void lines.push(`${text} ${JSON.stringify(fields)}`),
    warn: ({ reason }: { reason: string }, text: string) => void lines.push(`${text}: ${reason}`),
  };
  let ranges = [range(1, 0)];
  const node = {
    get isReady() {
      return ranges[0].leader !== 0;
    },
    status: () => statusOf({ ranges, ready: ranges[0].leader !== 0 }),
    peers,
  };
  const readiness = new Readiness(node, NONE, { hasExpired: false }, log as never);
  const checks: readonly (readonly [second: number, leader: number])[] = [
    [1, 0],
    [2, 2],
    // A change of the leader.
    [3, 0],
    [4, 2],
    [9, 0],
    [10, 0],
    [11, 2],
  ];
  for (const [second, leader] of checks) {
    ranges = [range(1, leader)];
    readiness.check(second * 1000);
  }
  expect(lines).toEqual([
    'ready {"afterMs":2000}',
    'not ready: range 1 without a leader: start the nodes that are down; connected: 2',
    'ready {"afterMs":7000}',
  ]);
});
