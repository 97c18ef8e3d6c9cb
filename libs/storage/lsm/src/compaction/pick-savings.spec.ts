import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { LEVEL_COUNT } from '../limits.ts';
import type { PickTable, PickVersion } from './pick-compaction.ts';
import { pickSavings } from './pick-savings.ts';

const HORIZON = 100;

function table(number: number, range: string, what: Partial<PickTable['meta']> = {}): PickTable {
  const [smallest = '', largest = ''] = range.split('-');
  const keys = { smallestKey: utf8(smallest), largestKey: utf8(largest) };
  const sizes = { fileBytes: 10, entries: 160, tombstones: 0, rawBytes: 0 };
  return {
    isCompacting: false,
    shadowedReads: 0,
    meta: { number, binding: 0, revisionMin: 1, revisionMax: 50, ...sizes, ...keys, ...what },
  };
}

function picked(levels: Readonly<Record<number, readonly PickTable[]>>): string {
  const version: PickVersion = {
    levels: Array.from({ length: LEVEL_COUNT }, (_, level) => levels[level] ?? []),
    rangeTombstones: [],
  };
  const choice = pickSavings(version, { horizon: HORIZON });
  if (choice.kind !== 'merge') return choice.kind;
  const runs = choice.runs.map((run) => run.map(({ meta }) => meta.number).join(','));
  return `${runs.join(' | ')} ${choice.level}>${choice.outputLevel}`;
}

it.each([
  ['nothing to gain', { 5: [table(1, 'a-f')], 6: [table(2, 'a-z')] }, 'none'],
  [
    'tombstones go down',
    { 5: [table(1, 'c-f', { tombstones: 10 })], 6: [table(2, 'a-d'), table(3, 'e-k'), table(4, 'x-z')] },
    '1 | 2,3 5>6',
  ],
  ['they leave the last level', { 6: [table(1, 'a-f', { tombstones: 10 })] }, '1 6>6'],
  [
    'old versions are dropped where they are',
    { 5: [table(1, 'a-f', { superseded: 10 })], 6: [table(2, 'a-z')] },
    '1 5>5',
  ],
  ['a few are not worth it', { 5: [table(1, 'a-f', { tombstones: 5, superseded: 4 })] }, 'none'],
  [
    'what the horizon has not passed waits',
    { 6: [table(1, 'a-f', { superseded: 99, revisionMax: 101 })] },
    'none',
  ],
  [
    'what is being compacted is left alone',
    { 5: [table(1, 'a-f', { tombstones: 99 })], 6: [{ ...table(2, 'a-z'), isCompacting: true }] },
    'none',
  ],
] as const)('%s', (_, levels, expected) => {
  expect(picked(levels)).toBe(expected);
});
