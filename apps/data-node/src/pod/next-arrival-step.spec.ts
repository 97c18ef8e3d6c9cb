import type { ClusterMember, ClusterRecord } from '@holdfast/client';
import { nodeId } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { type ArrivalView, nextArrivalStep } from './next-arrival-step.ts';

const getAddress = (ordinal: number): string => `pod-${ordinal}:7711`;
const member = (id: number, ordinal: number, state: ClusterMember['state'] = 'voter'): ClusterMember => ({
  id: nodeId(id),
  address: getAddress(ordinal),
  state,
});
const clusterOf = (members: readonly ClusterMember[], removed: readonly number[] = []): ClusterRecord => ({
  members,
  removed: removed.map(nodeId),
  formats: 3,
});
const view = (ordinal: number, others: Partial<ArrivalView> = {}): ArrivalView => ({
  ordinal,
  address: getAddress(ordinal),
  directory: 'empty',
  wanted: 3,
  cluster: undefined,
  areOthersEmpty: false,
  ...others,
});

describe('a pod that is not a node yet', () => {
  it('creates a cluster when it is the first pod and no other has data', () => {
    expect(nextArrivalStep(view(0, { areOthersEmpty: true }))).toEqual({ kind: 'found', node: 1 });
  });

  it('joins under an id that was never used', () => {
    const cluster = clusterOf([member(1, 0)]);
    expect(nextArrivalStep(view(2, { cluster }))).toEqual({ kind: 'join', node: 3 });
    const later = clusterOf([member(1, 0), member(2, 1)], [3, 4, 5]);
    expect(nextArrivalStep(view(2, { cluster: later }))).toEqual({ kind: 'join', node: 6 });
  });

  it('replaces its predecessor, whose disk is lost, in two steps', () => {
    const cluster = clusterOf([member(1, 0), member(2, 1), member(3, 2)]);
    expect(nextArrivalStep(view(0, { cluster }))).toEqual({ kind: 'remove', node: 1 });
    const after = clusterOf([member(2, 1), member(3, 2)], [1]);
    expect(nextArrivalStep(view(0, { cluster: after }))).toEqual({ kind: 'join', node: 4 });
  });

  it('takes back the arrival of a predecessor that lost its disk before it was a voter', () => {
    const cluster = clusterOf([member(1, 0), member(2, 1, 'joining')]);
    expect(nextArrivalStep(view(1, { cluster }))).toEqual({ kind: 'cancel' });
  });
});

it('keeps its rules in every case', () => {
  const states = ['voter', 'joining', 'leaving'] as const;
  const clusters = [
    undefined,
    ...states.flatMap((state) =>
      [0, 1, 2].map((ordinal) => clusterOf([member(7, 3), member(ordinal + 1, ordinal, state)], [5, 9])),
    ),
  ];
  let cases = 0;
  for (const ordinal of [0, 1, 2, 3])
    for (const wanted of [undefined, 0, 1, 2, 3, 4])
      for (const directory of ['empty', 'removed'] as const)
        for (const areOthersEmpty of [true, false])
          for (const cluster of clusters) {
            const seen = view(ordinal, { wanted, directory, areOthersEmpty, cluster });
            const step = nextArrivalStep(seen);
            const members = cluster?.members ?? [];
            cases++;
            if (wanted === undefined || ordinal >= wanted) expect(step.kind).toBe('wait');
            if (step.kind === 'found') {
              expect([ordinal, cluster, directory, areOthersEmpty]).toEqual([0, undefined, 'empty', true]);
            }
            if (step.kind === 'remove' || step.kind === 'join')
              expect(members.every(({ state }) => state === 'voter')).toBe(true);
            if (step.kind === 'remove')
              expect(members.find(({ id }) => id === step.node)?.address).toBe(seen.address);
            if (step.kind === 'join') {
              expect([...members.map(({ id }) => id), ...(cluster?.removed ?? [])]).not.toContain(step.node);
              expect(members.map(({ address }) => address)).not.toContain(seen.address);
            }
          }
  expect(cases).toBe(960);
});
