import { compareBytes, Prng, randomInteger, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { Condition } from './data-ops.ts';
import { ProtocolError } from './holdfast-error.ts';
import { KEY_BYTES_MAX, ROW_BLOCK_ROWS_MAX, VALUE_BYTES_MAX } from './limits.ts';
import {
  countRows,
  joinResult,
  listRows,
  RowBlockBuilder,
  splitResult,
  verifyRowBlock,
} from './row-block.ts';

const TYPE = utf8('text/plain');

const verify = (rows, key, condition: Condition = Condition.none, result?: Uint8Array): void =>
  verifyRowBlock({ rows, key, condition, result });

function build(keys: readonly string[], value = utf8('v')): RowBlockBuilder {
  const rows = new RowBlockBuilder(16);
  for (const key of keys) rows.add(utf8(key), TYPE, value);
  return rows;
}

it('has its rows in the order of their bytes', () => {
  const random = new Prng(1);
  const draw = (): string => ['', 'a', 'é', '\0', '😀', '\uffff'][randomInteger(random, 0, 5)];
  const keys = [...new Set(Array.from({ length: 300 }, () => `k${draw()}${draw()}${draw()}`))];
  const { block, lastKey, repeatedKey } = build(keys).finish();
  verify(block, lastKey);
  expect(repeatedKey).toBeUndefined();
  expect(listRows(block)).toEqual(
    keys
      .map(utf8)
      .toSorted(compareBytes)
      .map((key) => ({ key, contentType: TYPE, value: utf8('v') })),
  );
});

it.each([[['a', 'b', 'b']], [['b', 'a', 'b']]])('finds the repeated key of %j', (keys) => {
  const { block, lastKey, repeatedKey } = build(keys).finish();
  expect(repeatedKey).toEqual(utf8('b'));
  expect(() => verify(block, lastKey)).toThrow(ProtocolError);
});

it('refuses a block that is cut anywhere, and counts its rows without hanging', () => {
  const { block, lastKey } = build(['a', 'b']).finish();
  for (let length = 0; length < block.length; length++) {
    expect(() => verify(block.subarray(0, length), lastKey)).toThrow(ProtocolError);
    expect(countRows(block.subarray(0, length))).toBeLessThan(3);
  }
});

it.each([
  ['rows', ROW_BLOCK_ROWS_MAX, 8, 0],
  ['keys', 256, KEY_BYTES_MAX, 0],
  ['bytes', 3, 8, VALUE_BYTES_MAX],
])('agrees with a node about the limit of %s', async (_, most, keyBytes, valueBytes) => {
  for (const count of [most, most + 1]) {
    const keys = Array.from({ length: count }, (__, i) => String(i).padStart(keyBytes, '0'));
    const rows = build(keys, new Uint8Array(valueBytes));
    const { block, lastKey } = rows.finish();
    expect(rows.isWithinLimits).toBe(count === most);
    const verified = Promise.try(() => verify(block, lastKey));
    expect(
      await verified.then(
        () => true,
        () => false,
      ),
    ).toBe(count === most);
  }
});

it.each([
  ['a value with a revision', utf8('v'), 5, true],
  ['a deletion with a revision', undefined, 5, true],
  ['a deletion without one', undefined, 0, false],
])('accepts %s only if revisions are compared and it has one', (_, value, revision, isValid) => {
  const rows = new RowBlockBuilder(16);
  rows.add(utf8('a'), TYPE, value, revision);
  const { block, lastKey } = rows.finish();
  expect(() => verify(block, lastKey)).toThrow(ProtocolError);
  const compare = (): void => verify(block, lastKey, Condition.revisionEquals);
  if (isValid) compare();
  else expect(compare).toThrow(ProtocolError);
});

it('has its result on a key that no row follows', () => {
  const value = joinResult(utf8('saved'), build(['b']).finish().block);
  const { rows, result } = splitResult(value, true);
  expect(result).toEqual(utf8('saved'));
  verify(rows, utf8('c'), Condition.none, result);
  expect(() => verify(rows, utf8('a'), Condition.none, result)).toThrow(ProtocolError);
  expect(() => verify(rows, utf8('c'))).toThrow(ProtocolError);
  for (let length = 0; length < value.length; length++) {
    const cut = splitResult(value.subarray(0, length), true);
    expect(() => verify(cut.rows, utf8('c'), Condition.none, cut.result)).toThrow(ProtocolError);
  }
});
