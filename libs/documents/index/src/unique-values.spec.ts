import { keyText, utf8 } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { parsePath } from './json-path.ts';
import { UNIQUE_VALUES_MAX, UniqueValues } from './unique-values.ts';

const BEYOND_LIMITS: readonly string[] = ['beyond the limits'];
const valuesOf = (document: unknown, ...paths: readonly string[]): readonly string[] => {
  const fields = paths.map((path) => ({ path: parsePath(path), descending: false }));
  const text = typeof document === 'string' ? document : JSON.stringify(document);
  return new UniqueValues({ fields }).of(utf8(text))?.map(keyText) ?? BEYOND_LIMITS;
};
const isSame = (a: unknown, b: unknown, ...paths: readonly string[]): boolean =>
  valuesOf(a, ...paths).some((value) => valuesOf(b, ...paths).includes(value));

describe('the values of a row in a unique index', () => {
  it.each([
    ['{"a":1}', '{"a":1.0}', true],
    ['{"a":1e2}', '{"a":100}', true],
    ['{"a":9007199254740993}', '{"a":9007199254740992}', false],
    ['{"a":1}', '{"a":"1"}', false],
    ['{"a":"\\u0061"}', '{"a":"a"}', true],
    ['{"a":"a"}', '{"a":"A"}', false],
    ['{"a":true}', '{"a":1}', false],
    ['{"a":{"x":1,"y":2}}', '{"a":{"y":2,"x":1}}', true],
    ['{"a":["x","y"]}', '{"a":"y"}', true],
    ['{"a":["x","y"]}', '{"a":["z","x"]}', true],
    ['{"a":["x"]}', '{"a":["y"]}', false],
  ])('%s and %s: %s', (a, b, same) => {
    expect(isSame(a, b, 'a')).toBe(same);
  });

  it.each([{}, { a: null }, { a: [] }, { a: [null] }, 'not JSON', '7'])('are none in %j', (document) => {
    expect(valuesOf(document, 'a')).toEqual([]);
  });

  it('are none when one of several fields is missing', () => {
    expect(valuesOf({ a: 1 }, 'a', 'b')).toEqual([]);
    expect(isSame({ a: 'x', b: 'yz' }, { a: 'xy', b: 'z' }, 'a', 'b')).toBe(false);
    expect(isSame({ a: 1, b: [1, 2] }, { a: 1, b: 2 }, 'a', 'b')).toBe(true);
    expect(isSame({ a: 1, b: [1, 2] }, { a: 2, b: 2 }, 'a', 'b')).toBe(false);
  });

  it('are all combinations of the elements of several arrays', () => {
    const row = { a: [1, 2], b: ['x', 'y'] };
    expect(valuesOf(row, 'a', 'b')).toHaveLength(4);
    expect(isSame(row, { a: [2, 3], b: ['y', 'z'] }, 'a', 'b')).toBe(true);
    expect(isSame(row, { a: 1, b: 'y' }, 'a', 'b')).toBe(true);
    expect(isSame(row, { a: [1, 2], b: ['z'] }, 'a', 'b')).toBe(false);
    const many = Array.from({ length: 1000 }, (_, i) => i);
    expect(valuesOf({ a: many, b: many }, 'a', 'b')).toBe(BEYOND_LIMITS);
    expect(valuesOf({ a: many, b: [] }, 'a', 'b')).toEqual([]);
  });

  it('are compared to their end', () => {
    const long = 'x'.repeat(100_000);
    expect(isSame({ a: `${long}1` }, { a: `${long}2` }, 'a')).toBe(false);
    expect(isSame({ a: long }, { a: long }, 'a')).toBe(true);
  });

  it('do not repeat a long field in each combination', () => {
    const values = valuesOf({ a: 'x'.repeat(5000), b: Array.from({ length: 100 }, (_, i) => i) }, 'a', 'b');
    expect(new Set(values).size).toBe(100);
    expect(Math.max(...values.map(({ length }) => length))).toBeLessThan(64);
  });

  it('differ where only something deep differs', () => {
    const deep = (end: number): string => `{"a":${'['.repeat(30)}${end}${']'.repeat(30)}}`;
    expect(isSame(deep(1), deep(2), 'a')).toBe(false);
    expect(isSame(deep(1), deep(1), 'a')).toBe(true);
    expect(isSame(deep(1), deep(1).replace('[', '[7,'), 'a')).toBe(true);
  });

  it('are found once each, and not without end', () => {
    expect(valuesOf({ a: [1, 1, 2] }, 'a')).toHaveLength(2);
    const distinct = (length: number): number[] => Array.from({ length }, (_, i) => i);
    expect(valuesOf({ a: distinct(UNIQUE_VALUES_MAX) }, 'a')).toHaveLength(UNIQUE_VALUES_MAX);
    expect(valuesOf({ a: distinct(UNIQUE_VALUES_MAX + 1) }, 'a')).toBe(BEYOND_LIMITS);
    expect(valuesOf({ a: Array<number>(100_000).fill(1) }, 'a')).toBe(BEYOND_LIMITS);
    expect(valuesOf({ a: { b: 'x'.repeat(70_000) } }, 'a')).toBe(BEYOND_LIMITS);
  });
});
