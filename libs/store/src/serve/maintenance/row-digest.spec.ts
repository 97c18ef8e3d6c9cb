import { utf8 } from '@holdfast/io';
import type { Reads } from '@holdfast/lsm';
import type { RowDigest } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { dataKey } from '../../base/tree-keys.ts';
import { digestRows } from './row-digest.ts';

interface Row {
  readonly key: string;
  readonly value: string;
  readonly revision: number;
}

const bounds = { start: dataKey(1, utf8('')), end: dataKey(2, utf8('')) };

/** Computes the digest of rows in memory. */
function digestOf(rows: readonly Row[]): Promise<RowDigest> {
  let at = -1;
  const cursor = {
    next: () => ++at < rows.length,
    load: () => Promise.resolve(false),
    close: () => undefined,
    get key() {
      return dataKey(1, utf8(rows[at].key));
    },
    get value() {
      return utf8(rows[at].value);
    },
    get revision() {
      return rows[at].revision;
    },
  };
  return digestRows({ iterator: () => cursor } as unknown as Reads, bounds, 9);
}

const rows: readonly Row[] = [
  { key: 'a', value: 'xy', revision: 3 },
  { key: 'b', value: '', revision: 7 },
];

it('is the same for the same rows, and another one for any difference', async () => {
  const digest = await digestOf(rows);
  expect(digest).toMatchObject({ rows: 2, next: undefined });
  expect(await digestOf(rows)).toEqual(digest);
  const others = [
    [rows[0]],
    [{ ...rows[0], revision: 4 }, rows[1]],
    [{ ...rows[0], value: 'xz' }, rows[1]],
    [{ ...rows[0], key: 'ax', value: 'y' }, rows[1]],
    [rows[1], rows[0]],
  ];
  const checksums = await Promise.all(others.map(async (one) => (await digestOf(one)).checksum));
  expect(new Set([digest.checksum, ...checksums]).size).toBe(others.length + 1);
});

it('ends after the given number of rows, and returns where the next one begins', async () => {
  const many = Array.from({ length: 10_001 }, (_, i) => ({
    key: `k${String(i).padStart(5, '0')}`,
    value: '',
    revision: i + 1,
  }));
  expect(await digestOf(many)).toMatchObject({ rows: 10_000, next: utf8('k10000') });
});
