import { rangeId } from '@holdfast/io';
import { expect, it, vi } from 'vitest';
import type { NodeContext } from '../base/node-context.ts';
import type { NodeLog } from '../log/node-log.ts';
import type { Ranges } from './ranges.ts';
import type { Replica } from './replica.ts';
import { SubsumedRanges } from './subsumed-ranges.ts';

it('a merge does not take over a replica while a snapshot is replacing its keys', () => {
  const hold = vi.fn<(isHeld: boolean) => void>();
  const right = {
    applied: { index: 7 },
    applier: { applying: false, hold },
    raft: { learnCommit: () => true },
  } as unknown as Replica;
  const ranges = { get: () => right, wake: () => undefined } as unknown as Ranges;
  const subsumed = new SubsumedRanges({} as NodeContext, ranges, {} as NodeLog);
  const left = {} as Replica;

  subsumed.superseded.add(right);
  expect(subsumed.findEnd(left, rangeId(3), 7, 1)).toBe('ahead');
  expect(hold).not.toHaveBeenCalled();

  // The installation has failed, so the replica still has its own state.
  subsumed.superseded.delete(right);
  expect(subsumed.findEnd(left, rangeId(3), 7, 1)).toBe('reached');
  expect(hold).toHaveBeenCalledWith(true);
});
