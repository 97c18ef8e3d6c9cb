import { utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { findJsonProblem, JSON_DEPTH_MAX } from './scanner.ts';

const accepts = (text: string): boolean => findJsonProblem(Buffer.from(text)) === undefined;
const isJson = (text: string): boolean => {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
};

it.each([
  ['{"a":1,}', 'byte 7'],
  ['{"a":1', 'ends too early'],
  ['', 'ends too early'],
  [' [1 2]', 'byte 4'],
  ['"a\nb"', 'byte 2'],
  ['"\\u12x4"', 'byte 5'],
  ['01', 'byte 1'],
  ['[1}', 'byte 2'],
  ['nul', 'ends too early'],
  ['\ufeff{}', 'byte 0'],
])('%j is refused: %s', (text, where) => {
  expect(findJsonProblem(Buffer.from(text))).toContain(where);
});

it('refuses bytes that are not UTF-8', () => {
  expect(findJsonProblem(Buffer.from([0x22, 0xff, 0x22]))).toContain('not UTF-8');
});

it('accepts 256 levels and no more', () => {
  const nested = (levels: number): Buffer => Buffer.from('['.repeat(levels) + ']'.repeat(levels));
  expect(findJsonProblem(nested(JSON_DEPTH_MAX))).toBeUndefined();
  expect(findJsonProblem(nested(JSON_DEPTH_MAX + 1))).toBe('it is nested deeper than 256 levels');
  expect(findJsonProblem(nested(500_000))).toBe('it is nested deeper than 256 levels');
});

it('takes what JSON.parse takes, and nothing else', async () => {
  const part = fc.constantFrom(
    ...Array.from('{}[]",:\\ \t\n'),
    '"a"',
    '-',
    '0',
    '12',
    '.5',
    'e+3',
    'true',
    'null',
    '\\u00e9',
    'é',
  );
  const almost = fc.tuple(fc.json(), fc.nat(), fc.nat(3), part).map(([text, at, removed, put]) => {
    const place = at % (text.length + 1);
    return text.slice(0, place) + put + text.slice(place + removed);
  });
  const pieces = fc.array(part, { maxLength: 8 }).map((parts) => parts.join(''));
  await fc.assert(
    fc.property(fc.oneof(fc.json(), almost, pieces), (text) => {
      // Only the scanner limits exponents.
      fc.pre(text.isWellFormed() && !/e[+-]?\d{15}/i.test(text));
      expect(accepts(text)).toBe(isJson(text));
    }),
    { numRuns: scaled(5000) },
  );
});

it('names the limit of exponents', () => {
  expect(findJsonProblem(utf8(`[1e-${'1'.repeat(20)}]`))).toBe(
    'the exponent at byte 18 has more than 14 digits',
  );
});

it('finds the end or the fault of a long string at every alignment', () => {
  for (let offset = 0; offset < 4; offset++) {
    for (let length = 2040; length < 2060; length++) {
      const check = (tail: string) =>
        findJsonProblem(utf8(`${' '.repeat(offset)}"${'a'.repeat(length)}${tail}`).subarray(offset));
      expect([check('"'), check('\\né"'), check('')]).toEqual([undefined, undefined, 'it ends too early']);
      expect(check('\naaaaaaaa"')).toBe(`byte ${length + 1} is unexpected`);
    }
  }
});
