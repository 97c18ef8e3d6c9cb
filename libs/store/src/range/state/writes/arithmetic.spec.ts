import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { type StoredNumber, writeNumber } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { step } from '../../../../testing/step.ts';
import { combined } from './arithmetic.ts';
import { MutationKind } from '../../../log/commands/command.ts';
import { encodeStoredValue, readStoredValue } from '../../../base/stored-value.ts';

const { sum, min, max } = MutationKind;
const u64 = (value: bigint): StoredNumber => ({ type: 'u64', value });
const bigint = (value: bigint): StoredNumber => ({ type: 'bigint', value });
const double = (value: number): StoredNumber => ({ type: 'double', value });

const storedOf = (number: StoredNumber, expiresAtMs = 0): Uint8Array => {
  const { contentType, value } = writeNumber(number);
  return encodeStoredValue(contentType, value, expiresAtMs);
};
const stepOf = (kind: MutationKind, value: Uint8Array) => step(kind, 'k', { value });

it.each([
  ['adds', sum, u64(5n), u64(7n), u64(12n)],
  ['wraps at 2^64', sum, u64(2n ** 64n - 1n), u64(3n), u64(2n)],
  ['keeps the smaller', min, u64(5n), u64(7n), u64(5n)],
  ['takes the smaller', min, u64(7n), u64(5n), u64(5n)],
  ['takes the greater', max, u64(5n), u64(7n), u64(7n)],
  ['adds long integers', sum, bigint(-(2n ** 80n)), bigint(1n), bigint(1n - 2n ** 80n)],
  ['adds fractions', sum, double(0.5), double(-2), double(-1.5)],
  ['adds a bigint to a KvU64, as Deno does', sum, u64(5n), bigint(7n), u64(12n)],
  ['but not a negative one', sum, u64(5n), bigint(-1n), undefined],
  ['and no KvU64 to a bigint', sum, bigint(5n), u64(1n), undefined],
  ['no number to a bigint', sum, bigint(5n), double(1), undefined],
  ['no result beyond a number', sum, double(1e308), double(1e308), undefined],
  ['no integer without end', sum, bigint(10n ** 399n * 9n), bigint(10n ** 399n * 9n), undefined],
] as const)('%s', (_, kind, before, operand, after) => {
  const live = { revision: 1, value: storedOf(before, 77) };
  expect(combined(stepOf(kind, storedOf(operand)), live)).toEqual(after && storedOf(after));
});

it('begins with the operand, and gives its expiry only to a new key', () => {
  const operand = storedOf(u64(5n), 99);
  expect(combined(stepOf(sum, operand), { revision: 0, value: undefined })).toEqual(operand);
  const expiryAfter = (given: number, before: number): number | undefined => {
    const result = combined(stepOf(sum, storedOf(u64(5n), given)), {
      revision: 1,
      value: storedOf(u64(1n), before),
    });
    return result && readStoredValue(result).expiresAtMs;
  };
  expect([expiryAfter(99, 77), expiryAfter(99, 0), expiryAfter(0, 77)]).toEqual([77, 0, 0]);
});

it('refuses to add to what is no number', () => {
  const words = encodeStoredValue(EMPTY_BYTES, utf8('words'), 0);
  expect(combined(stepOf(sum, storedOf(u64(1n))), { revision: 1, value: words })).toBeUndefined();
});
