import { expect, it } from 'vitest';
import type { OpenJob } from '../record/job-store.ts';
import { chooseJobs, hasSlot } from './job-turns.ts';

/** The first letter of a name is the tenant, and `r` is an administrator. */
const toOwner = (name: string) => ({ id: name, tenant: name[0], isAdministrator: name.startsWith('r') });
const job = (id: string, more: Partial<OpenJob> = {}): OpenJob => ({
  id,
  owner: toOwner(id),
  target: id,
  dueAtMs: 0,
  isLeased: false,
  ...more,
});
const choose = (open: OpenJob[], ...served: string[]): string =>
  chooseJobs(open, served, 10)
    .map(({ id }) => id)
    .join(' ');

it('chooses all jobs of administrators, and then one of each tenant in turn', () => {
  const open = ['a1', 'a2', 'b1', 'c1', 'r1', 'r2'].map((id) => job(id));
  expect(choose(open, 'b', 'a')).toBe('r1 r2 c1 b1 a1');
});

it('lets only other tenants overtake a paused job at its target', () => {
  const target = 't';
  const open = [
    job('a1', { target, dueAtMs: 20, isPaused: true }),
    job('a2', { target }),
    job('b1', { target }),
  ];
  expect(choose(open)).toBe('b1');
});

it.each([
  ['a', '', 1, true],
  ['a', 'a', 4, false],
  ['c', 'ab', 4, true],
  ['d', 'abc', 4, false],
  ['r', 'abc', 4, true],
  ['a', 'rrr', 4, true],
  ['a', 'aaaaaa', 16, true],
  ['a', 'aaaaaaa', 16, false],
])('gives %s a slot beside %j, of %i: %s', (name, running, slots, expected) => {
  expect(hasSlot(toOwner(name), running.split('').map(toOwner), slots)).toBe(expected);
});
