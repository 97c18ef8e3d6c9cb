import { nodeId } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { type MemberView, nextScaleDownStep } from './next-scale-down-step.ts';

const member = (ordinal: number, others: Partial<MemberView> = {}): MemberView => ({
  id: nodeId(ordinal + 1),
  state: 'voter',
  ordinal,
  isConnected: true,
  isAbandoned: false,
  ...others,
});
const members = (count: number): MemberView[] => Array.from({ length: count }, (_, i) => member(i));

describe('the next step of the cluster', () => {
  it('removes the pods that are no longer wanted from the top', () => {
    expect(nextScaleDownStep(members(5), 3)).toEqual({ kind: 'remove', node: 5 });
    expect(nextScaleDownStep(members(3), 3)).toEqual({ kind: 'none' });
  });

  it('removes a stopped node before a running one', () => {
    const views = members(3).with(1, member(1, { isConnected: false }));
    expect(nextScaleDownStep(views, 1)).toEqual({ kind: 'remove', node: 2 });
  });

  it('removes nothing when the whole cluster is stopped', () => {
    expect(nextScaleDownStep(members(3), 0)).toEqual({ kind: 'none' });
  });

  it('leaves nodes alone that are not pods', () => {
    expect(nextScaleDownStep([...members(1), member(9, { ordinal: undefined })], 1)).toEqual({
      kind: 'none',
    });
  });

  it('keeps the last node until a wanted one has the data', () => {
    expect(nextScaleDownStep([member(2)], 1)).toMatchObject({ kind: 'wait' });
  });

  it('waits for a node that joins, unless it is not wanted or does not come', () => {
    const joining = (others: Partial<MemberView>): MemberView[] => [
      ...members(3),
      member(3, { state: 'joining', ...others }),
    ];
    expect(nextScaleDownStep(joining({}), 4)).toMatchObject({ kind: 'wait' });
    expect(nextScaleDownStep(joining({ isConnected: false }), 4)).toMatchObject({ kind: 'wait' });
    expect(nextScaleDownStep(joining({ isConnected: false, isAbandoned: true }), 4)).toEqual({
      kind: 'cancel',
    });
    expect(nextScaleDownStep(joining({ isConnected: false }), 3)).toEqual({ kind: 'cancel' });
  });
});

it('never costs a majority, and reaches the wanted nodes when all are connected', () => {
  let removals = 0;
  for (let count = 1; count <= 6; count++)
    for (let connected = 0; connected < 2 ** count; connected++)
      for (let wanted = 0; wanted <= 7; wanted++) {
        let views = members(count).map((view, i) => ({ ...view, isConnected: (connected >> i) % 2 === 1 }));
        for (;;) {
          const step = nextScaleDownStep(views, wanted);
          if (step.kind !== 'remove') break;
          const gone = views.find(({ id }) => id === step.node);
          expect(gone?.ordinal).toBeGreaterThanOrEqual(wanted);
          views = views.filter((view) => view !== gone);
          const reachable = views.filter(({ isConnected }) => isConnected).length;
          expect(reachable * 2).toBeGreaterThan(views.length);
          removals++;
        }
        if (connected === 2 ** count - 1 && wanted > 0) expect(views.length).toBe(Math.min(count, wanted));
      }
  expect(removals).toBeGreaterThan(500);
});
