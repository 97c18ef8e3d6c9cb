import { utf8 } from '@holdfast/io';
import { Condition, KEEP_TTL } from '@holdfast/wire';
import { expect, it } from 'vitest';
import type { RowWrite } from '../change/row-writes.ts';
import { toTransaction } from './write-operation.ts';

const write = (kind: RowWrite['kind'], key: string, lifetime: Partial<RowWrite> = {}): RowWrite => ({
  kind,
  key: utf8(key),
  revision: 7,
  contentType: 'application/json',
  expiresAtMs: 0,
  document: utf8('{}'),
  ...lifetime,
});

it('an update of several rows keeps the lifetime of each, and requires that none has changed', () => {
  const transaction = toTransaction([
    write('update', 'lasting'),
    write('update', 'expiring', { expiresAtMs: 5000 }),
    write('update', 'leased', { lease: 3 }),
    write('insert', 'new'),
  ]);
  expect(transaction.success.map(({ ttlMs, patchFlags }) => [ttlMs, patchFlags])).toEqual([
    ['never', undefined],
    [undefined, KEEP_TTL],
    [undefined, KEEP_TTL],
    [undefined, undefined],
  ]);
  const unchanged = { condition: Condition.revisionEquals, revision: 7 };
  expect(transaction.checks).toMatchObject([
    unchanged,
    unchanged,
    unchanged,
    { condition: Condition.absent },
  ]);
});
