import { nodeId, rangeId } from '@holdfast/io';
import { createConfState } from '@holdfast/raft';
import { expect, it } from 'vitest';
import type { DiskReport, ReplicaReport } from './disk-report.ts';
import { planRecovery } from './plan-recovery.ts';

const BOUNDS = { meta: '0200000000', a: '0200000001', m: '02000000016d', z: '03' };
type Bound = keyof typeof BOUNDS;
const NAMES = new Map(Object.entries(BOUNDS).map(([name, bound]) => [bound, name]));
const voters = (...nodes: number[]): Pick<ReplicaReport, 'confs'> => ({
  confs: [createConfState(nodes.map(nodeId))],
});

function replica(range: number, start: Bound, end: Bound, rest: Partial<ReplicaReport> = {}): ReplicaReport {
  const state = { generation: 1, term: 1, index: 1, isStable: true, isComplete: true, lastWriteMs: 0 };
  return {
    range: rangeId(range),
    start: BOUNDS[start],
    end: BOUNDS[end],
    ...state,
    ...voters(1, 2, 3),
    ...rest,
  };
}

/** The outcome for all keys outside of `meta`, when nodes 1 and 2 of five survive with these replicas. */
function plan(...nodes: readonly (readonly ReplicaReport[])[]): readonly string[] {
  const reports = nodes.map((replicas, i): DiskReport => ({
    clusterId: 'c',
    node: nodeId(i + 1),
    isStale: false,
    isRecovering: false,
    losses: [],
    members: [1, 2, 3, 4, 5].map(nodeId),
    membersRevision: 1,
    lostNodes: [],
    keyspaces: [],
    replicas: [replica(1, 'meta', 'a', voters(3, 4, 5)), ...replicas],
  }));
  expect(planRecovery(reports.toReversed())).toEqual(planRecovery(reports));
  return planRecovery(reports)
    .ranges.slice(1)
    .map(
      ({ range, start, end, state, nodes: on, isRewritten }) =>
        `${NAMES.get(start)}-${NAMES.get(end)}: ${range > 9 ? 'new' : range} ${state} ${isRewritten ? 'rewritten' : 'left'} on ${on.join()}`,
    );
}

it('leaves a stable range that has kept its majority', () => {
  expect(plan([replica(2, 'a', 'z')], [replica(2, 'a', 'z', { index: 5 })])).toEqual([
    'a-z: 2 intact left on 1,2',
  ]);
});

it('prefers a later term to a longer log', () => {
  const minority = voters(1, 2, 3, 4, 5);
  expect(
    plan([replica(2, 'a', 'z', { ...minority, index: 9 })], [replica(2, 'a', 'z', { ...minority, term: 2 })]),
  ).toEqual(['a-z: 2 minority rewritten on 2']);
});

it('does not count a replica whose log could not be replayed to its end', () => {
  expect(plan([replica(2, 'a', 'z', { isComplete: false })], [replica(2, 'a', 'z', { index: 5 })])).toEqual([
    'a-z: 2 minority rewritten on 2',
  ]);
});

it.each([
  [2, ['a-m: 2 intact rewritten on 1', 'm-z: 3 minority rewritten on 1']],
  [1, ['a-z: 2 intact rewritten on 2']],
])(
  'follows a split that only one log has, in term %i, unless a later leader has replaced it',
  (term, outcome) => {
    const split = { generation: 2, isStable: false };
    const halves = [
      replica(2, 'a', 'm', { ...split, term, index: 9 }),
      replica(3, 'm', 'z', { ...split, term: 0, index: 0, parent: rangeId(2) }),
    ];
    expect(plan(halves, [replica(2, 'a', 'z', { term: 2 })])).toEqual(outcome);
  },
);

it('takes the keys of a lost half from a replica that has missed the split', () => {
  expect(plan([replica(2, 'a', 'z')], [replica(2, 'a', 'm', { generation: 2, index: 5 })])).toEqual([
    'a-m: 2 intact rewritten on 2',
    'm-z: new minority rewritten on 1',
  ]);
});

it('takes only the left half from such a replica when the right one has survived', () => {
  expect(plan([replica(2, 'a', 'z')], [replica(3, 'm', 'z', { generation: 5 })])).toEqual([
    'a-m: new minority rewritten on 1',
    'm-z: 3 minority rewritten on 2',
  ]);
});

it('ignores a replica that has missed the merge of its range', () => {
  expect(plan([replica(3, 'm', 'z', { term: 7 })], [replica(2, 'a', 'z', { generation: 3 })])).toEqual([
    'a-z: 2 minority rewritten on 2',
  ]);
});

it('creates an empty range for keys without a replica', () => {
  expect(plan([replica(2, 'a', 'm')], [])).toEqual([
    'a-m: 2 minority rewritten on 1',
    'm-z: new lost rewritten on 2',
  ]);
});
