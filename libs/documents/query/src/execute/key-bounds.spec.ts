import { parsePath } from '@holdfast/index';
import type { KeyInterval } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runQuery } from '../../testing/run-query.ts';

const KEYS = [[0], [0, 0xff], [0x61], [0xfe, 1], [0xff], [0xff, 0], [0xff, 2], [0xff, 0xff]];
const ROWS = [
  ...KEYS.map((key, i) => makeRow(Uint8Array.from(key), { i, g: 1, n: -1, t: [1] })),
  // The other rows make the indexes selective.
  ...Array.from({ length: 100 }, (_, i) => makeRow(`f${i}`, { i: 9, g: 2 + i, n: i, t: [2] })),
];

describe.each(['', '+g', '-g', '+g +n', '-n +g', '+g -n', '+t', '-t'])('with the index "%s"', (index) => {
  const fields = index
    .split(' ')
    .filter((field) => field !== '')
    .map((field) => ({ path: parsePath(field.slice(1)), descending: field.startsWith('-') }));
  const source = new MemorySource(ROWS, index === '' ? [] : [fields]);
  const found = async (rest: string, keys?: readonly KeyInterval[]): Promise<string> => {
    const rows = await runQuery(`SELECT i FROM k WHERE ${rest}`, [source], [], 1, keys);
    return rows.map((row) => (JSON.parse(row) as { i: number }).i).join('');
  };

  it('finds rows whatever bytes their keys have', async () => {
    for (const where of ['g = 1', 'g IN (0, 1)', 'g = 1 AND n = -1', '1 IN t']) {
      expect(await found(where), where).toBe('01234567');
      expect(await found(`${where} ORDER BY _key DESC`), where).toBe('76543210');
    }
  });

  it('keeps to granted keys that end at or after the byte FF', async () => {
    const granted = (start: number, ...end: readonly number[]): readonly KeyInterval[] => [
      { start: Uint8Array.of(start), end: Uint8Array.from(end) },
    ];
    for (const where of ['g = 1', 'g = 1 AND n = -1']) {
      expect(await found(where, granted(0xfe, 0xff)), where).toBe('3');
      expect(await found(where, granted(0xff, 0xff, 2)), where).toBe('45');
    }
  });
});

it('sorts groups by their complete values', async () => {
  const source = new MemorySource(['a', 'b', 'c'].map((last, i) => makeRow('L'.repeat(600) + last, { i })));
  const rows = await runQuery('SELECT MIN(i) AS i FROM k GROUP BY _key ORDER BY _key DESC', [source]);
  expect(rows).toEqual(['{"i":2}', '{"i":1}', '{"i":0}']);
});
