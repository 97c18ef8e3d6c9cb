import { expect, it } from 'vitest';
import type { RangeRow } from '../../../src/console/messages.ts';
import { findContaining, orderedRanges } from './range-order.ts';

const rows: readonly RangeRow[] = [
  [1, 2, 3, 10, 1, 500, 0, 0, '', [1, 2], []],
  [2, 1, 3, 90, 5, 100, 4, 1, 'users/a', [1, 3], []],
  [3, 1, 3, 90, 2, 900, 0, 1, 'orders/', [1, 3], []],
];
const ids = (column: Parameters<typeof orderedRanges>[1], find = ''): readonly number[] =>
  orderedRanges(rows, column, find).map(([id]) => id);

it('puts the busiest and largest first, and numbers and keys in their order', () => {
  expect(ids('range')).toEqual([1, 2, 3]);
  expect(ids('reads')).toEqual([2, 3, 1]);
  expect(ids('size')).toEqual([3, 1, 2]);
  expect(ids('start')).toEqual([1, 3, 2]);
});

it('finds by number, key and node', () => {
  expect(ids('range', '2')).toEqual([2]);
  expect(ids('range', 'Users')).toEqual([2]);
  expect(ids('range', 'node 3')).toEqual([2, 3]);
});

it('finds the range that contains a key', () => {
  const keyspaces = [
    { id: 1, name: 'shop' },
    { id: 2, name: 'later' },
  ];
  const found = ['shop/a', 'shop/orders/', 'shop/p', 'shop/users/b', 'later/a', 'p', '7'].map((find) =>
    findContaining(rows, keyspaces, find),
  );
  expect(found).toEqual([[1], [3], [3], [2], [2], [3, 2], []]);
});
