import { nodeId } from '@holdfast/io';
import { changeConfiguration, type ConfState, createConfState, isJoint, LEAVE_JOINT } from '@holdfast/raft';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nextConfChange } from './next-change.ts';
import { isSettled } from '../../range/state/conf-state.ts';

const nodes = (...ids: number[]) => ids.map(nodeId);
const everybody = (): boolean => true;

describe('nextConfChange', () => {
  it('adds learners first, then swaps all votes in one joint change', () => {
    const wanted = nodes(1, 4, 5);
    const first = nextConfChange(createConfState(nodes(1, 2, 3)), wanted, everybody);
    expect(first?.steps).toEqual([
      { action: 'add-learner', node: 4 },
      { action: 'add-learner', node: 5 },
    ]);
    const learning = createConfState(nodes(1, 2, 3), nodes(4, 5));
    const second = nextConfChange(learning, wanted, everybody);
    expect(second?.steps).toEqual([
      { action: 'add-voter', node: 4 },
      { action: 'add-voter', node: 5 },
      { action: 'remove', node: 2 },
      { action: 'remove', node: 3 },
    ]);
    expect(isJoint(changeConfiguration(learning, second!) as ConfState)).toBe(true);
  });

  it('removes no node while the remaining ones are no majority', () => {
    const conf = createConfState(nodes(1, 2, 3));
    expect(nextConfChange(conf, nodes(1, 2), (node) => node === 1)).toBeUndefined();
    expect(nextConfChange(conf, nodes(1, 2), everybody)?.steps).toEqual([{ action: 'remove', node: 3 }]);
  });

  it('drops a learner that is not wanted any more', () => {
    const conf = createConfState(nodes(1, 2, 3), nodes(4));
    expect(nextConfChange(conf, nodes(1, 2, 3), everybody)?.steps).toEqual([{ action: 'remove', node: 4 }]);
  });

  it('demotes leaving voters to learners, and removes them when they are no longer needed', () => {
    const wanted = nodes(1, 2, 4);
    const learning = createConfState(nodes(1, 2, 3), nodes(4));
    const swap = nextConfChange(learning, wanted, everybody, nodes(3));
    expect(swap?.steps).toEqual([
      { action: 'add-voter', node: 4 },
      { action: 'add-learner', node: 3 },
    ]);
    const joint = changeConfiguration(learning, swap!) as ConfState;
    const listening = changeConfiguration(joint, LEAVE_JOINT) as ConfState;
    expect(listening).toEqual(createConfState(wanted, nodes(3)));
    expect(nextConfChange(listening, wanted, everybody, nodes(3))).toBeUndefined();
    expect(nextConfChange(listening, wanted, everybody)?.steps).toEqual([{ action: 'remove', node: 3 }]);
  });

  it('adds a new node as learner, and never leaves a majority of unreachable nodes', () => {
    const conf = createConfState(nodes(1, 2, 3));
    const wanted = nodes(1, 2, 3);
    expect(nextConfChange(conf, wanted, everybody, nodes(4))?.steps).toEqual([
      { action: 'add-learner', node: 4 },
    ]);
    expect(nextConfChange(conf, nodes(1, 2), (node) => node === 1, nodes(3))).toBeUndefined();
  });

  it('waits while a joint configuration is being left, and when all is well', () => {
    const joint = { ...createConfState(nodes(1, 4)), votersOutgoing: nodes(1, 2), autoLeave: true };
    expect(nextConfChange(joint, nodes(1, 4), everybody)).toBeUndefined();
    expect(nextConfChange(createConfState(nodes(1, 2)), nodes(1, 2), everybody)).toBeUndefined();
  });

  it('reaches every wanted configuration from every other within a few changes', async () => {
    const ids = fc.uniqueArray(fc.constantFrom(...nodes(1, 2, 3, 4, 5, 6, 7)), {
      minLength: 1,
      maxLength: 7,
    });
    await fc.assert(
      fc.property(ids, fc.array(ids, { minLength: 1, maxLength: 4 }), (start, goals) => {
        let conf: ConfState = createConfState(start);
        for (const goal of goals) {
          const wanted = goal.toSorted((a, b) => a - b);
          for (let changes = 0; !isSettled(conf, wanted); changes++) {
            expect(changes).toBeLessThan(4);
            const change = isJoint(conf) ? LEAVE_JOINT : nextConfChange(conf, wanted, everybody);
            const next = changeConfiguration(conf, change!);
            expect(next).toBeTypeOf('object');
            conf = next as ConfState;
          }
        }
      }),
    );
  });
});
