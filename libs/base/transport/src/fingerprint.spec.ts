import { pureKernels, toHex, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { computeFingerprint } from './fingerprint.ts';

const hash = (request: object): string => toHex(computeFingerprint(pureKernels, request));

it('ignores the order of members and those that are undefined', () => {
  expect(hash({ key: utf8('a'), lease: 7, ttlMs: undefined })).toBe(hash({ lease: 7, key: utf8('a') }));
  expect(hash({})).toHaveLength(32);
});

it('distinguishes requests that differ in a value, a type or an order of steps', () => {
  const requests = [
    { value: 'a' },
    { value: utf8('a') },
    { value: utf8('b') },
    { value: ['a', 'b'] },
    { value: ['b', 'a'] },
    { value: [['a', 'b']] },
    { value: { a: 'b' } },
    { value: [] },
    { value: {} },
    { value: 1 },
    { value: '1' },
    { key: 'a' },
  ];
  expect(new Set(requests.map(hash)).size).toBe(requests.length);
});
