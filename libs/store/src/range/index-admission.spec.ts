import { expect, it } from 'vitest';
import { IndexAdmission, UNAPPLIED_INDEX_STEPS_MAX } from './index-admission.ts';
import { UNPACED } from './state/indexes/paced-work.ts';

function setUp() {
  const tree = { get: () => undefined, isNearStall: false };
  const range = { isLeader: true, descriptor: { indexes: [] } };
  const admission = new IndexAdmission({ tree, pacing: UNPACED }, range);
  const started: string[] = [];
  /** The tenant is the first letter of the name. @param share of what the range admits at a time */
  const add = (name: string, share: number, start = (): void => undefined): void =>
    admission.add(name[0], {
      estimate: () => share * UNAPPLIED_INDEX_STEPS_MAX,
      start() {
        started.push(name);
        start();
      },
    });
  return { tree, range, admission, started, add };
}

it('starts the next writes of a tenant when its earlier ones are applied, and those of others at once', () => {
  const { admission, started, add } = setUp();
  for (const name of ['a1', 'a2', 'a3', 'a4', 'b1']) add(name, 0.5);
  expect(started).toEqual(['a1', 'a2', 'b1']);
  admission.proposed(7);
  admission.applied(6);
  expect(started).toHaveLength(3);
  admission.applied(7);
  // Two tenants have half each.
  expect(started.slice(3)).toEqual(['a3']);
});

it('keeps a transaction charged until it has been proposed and applied', () => {
  const { admission, started, add } = setUp();
  let release: (() => void) | undefined;
  add('a1', 1, () => void (release = admission.hold()));
  add('a2', 1);
  admission.proposed(1);
  admission.applied(1);
  expect(started).toEqual(['a1']);
  release?.();
  admission.proposed(2);
  admission.applied(2);
  expect(started).toEqual(['a1', 'a2']);
});

it('slows down, but does not stop, while the tree is near a stall', () => {
  const { tree, admission, started, add } = setUp();
  tree.isNearStall = true;
  for (const name of ['a1', 'a2', 'a3']) add(name, 1);
  const counts = Array.from({ length: 8 }, (_, index) => {
    expect(admission.tick()).toBe(true);
    admission.proposed(index);
    admission.applied(index);
    return started.length;
  });
  expect(counts).toEqual([1, 1, 1, 2, 2, 2, 2, 3]);
});

it('leaves no write waiting when the range has lost its leader', () => {
  const { range, admission, started, add } = setUp();
  for (const name of ['a1', 'a2', 'a3']) add(name, 1);
  admission.proposed(9);
  range.isLeader = false;
  admission.applied(0);
  expect(started).toHaveLength(3);
  admission.proposed(9);
  admission.applied(0);
  expect(admission.tick()).toBe(false);
});
