import { scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createCalculator } from './arithmetic.ts';
import { numericText, parseNumeric, toInteger } from './decimal.ts';
import { toJsonText } from './value.ts';
import { LikePattern } from './like.ts';
import { WorkBudget } from './work-budget.ts';

const text = (value: Parameters<typeof numericText>[0] | undefined): string | undefined =>
  value === undefined ? undefined : numericText(value);
it.each([
  ['0.1 + 0.2', '0.3'],
  ['9007199254740991 + 2', '9007199254740993'],
  ['-1234567890123456 - 1', '-1234567890123457'],
  ['99999999999999 * 99999999999999', '9999999999999800000000000001'],
  ['27021597764222979 / 3', '9007199254740993'],
  [`${10n ** 200n} / ${2n ** 150n}`, String(10n ** 200n / 2n ** 150n)],
  ['-7 % 3', '-1'],
  ['7 / 2', '3.5'],
  ['5.5 % 2', '1.5'],
  ['1 / 3', String(1 / 3)],
  ['-2 / 3', String(-2 / 3)],
  ['3.3333333333333335 + 100', '103.33333333333333'],
  ['12345678901234567891 / 100', '1.2345678901234568e+17'],
  [`${10n ** 60n + 1n} / 2`, '5e+59'],
  ['1e300 + 1', '1e+300'],
  ['1e400 * 1e-399', '10'],
  ['1e-200 * 1e-200', 'null'],
  ['1e308 * 10', 'null'],
  [`${10n ** 999n} * 10`, 'null'],
  ['1e9000 + 1', 'null'],
  ['1 / 0', 'null'],
])('computes integers exactly, and all other results as doubles: case %#', (expression, expected) => {
  const [a, operator, b] = expression.split(' ');
  const calculate = createCalculator(operator as '+');
  expect(toJsonText(calculate(parseNumeric(a), parseNumeric(b), new WorkBudget('one row')))).toBe(expected);
});

it('rounds negative numbers to integers', () => {
  expect(
    ['floor', 'ceil', 'round'].map((to) => text(toInteger(parseNumeric('-2.5'), to as 'floor'))),
  ).toEqual(['-3', '-2', '-3']);
});

it('has a text for every number that JSON has', () => {
  expect(JSON.parse(`[${text(parseNumeric('1e999999999999999999999'))}]`)).toEqual([Infinity]);
  expect(JSON.parse(`[${text(parseNumeric('-5e-999999999999999999999'))}]`)).toEqual([-0]);
});

it('keeps the numbers that JavaScript keeps', async () => {
  await fc.assert(
    fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
      expect(numericText(parseNumeric(JSON.stringify(value)))).toBe(JSON.stringify(value));
    }),
    { numRuns: scaled(2000) },
  );
});

it('matches patterns as a regular expression does', async () => {
  const letters = fc.string({ unit: fc.constantFrom('a', 'b', '%', '_', '\u{1F600}'), maxLength: 8 });
  await fc.assert(
    fc.property(letters, letters, (subject, pattern) => {
      const expression = Array.from(pattern)
        .map((char) => ({ '%': '[^]*', _: '[^]' })[char] ?? char)
        .join('');
      expect(new LikePattern(pattern, '\\').matches(subject, new WorkBudget('one row'))).toBe(
        new RegExp(`^${expression}$`, 'u').test(subject),
      );
    }),
    { numRuns: scaled(5000) },
  );
  expect(new LikePattern('100\\%', '\\').matches('100%', new WorkBudget('one row'))).toBe(true);
  // Many wildcards cost at most the product of both lengths.
  expect(
    new LikePattern(`${'%a'.repeat(2000)}b`, '\\').matches('a'.repeat(4000), new WorkBudget('one row')),
  ).toBe(false);
});

it('the LIKEs of a statement share the steps for a row', () => {
  const like = new LikePattern(`%${'a_'.repeat(10)}b%`, '\\');
  const steps = new WorkBudget('one row');
  const text = 'a'.repeat(20_000);
  expect(like.matches(text, steps)).toBe(false);
  expect(() => like.matches(text, steps)).toThrow('one row needs more than the limit of 4194304 steps');
  steps.take();
  expect(like.matches(text, steps)).toBe(false);
});
