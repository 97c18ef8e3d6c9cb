import fc from 'fast-check';
import { expect, it } from 'vitest';
import { add, divide, multiply, numericText, parseNumeric, remainder, toInteger } from './decimal.ts';
import { LikePattern } from './like.ts';
import { WorkBudget } from './work-budget.ts';

const text = (value: Parameters<typeof numericText>[0] | undefined): string | undefined =>
  value === undefined ? undefined : numericText(value);
const calculate = (a: string, operation: typeof add, b: string): string | undefined =>
  text(operation(parseNumeric(a), parseNumeric(b)));

it('computes exactly', () => {
  expect(calculate('0.1', add, '0.2')).toBe('0.3');
  expect(calculate('9007199254740991', add, '2')).toBe('9007199254740993');
  expect(calculate('7', divide, '2')).toBe('3.5');
  expect(calculate('1', divide, '3')).toBe(String(1 / 3));
  expect(calculate('-2', divide, '3')).toBe(String(-2 / 3));
  expect(calculate('27021597764222979', divide, '3')).toBe('9007199254740993');
  expect(calculate('2e400', divide, '3')).toMatch(/^6\.6{32}7e\+399$/);
  expect(calculate('1', divide, '0')).toBeUndefined();
  expect(calculate('-7', remainder, '3')).toBe('-1');
  expect(calculate('5.5', remainder, '2')).toBe('1.5');
  expect(calculate('1e400', multiply, '1e-399')).toBe('10');
  expect(calculate('1e9000', add, '1')).toBeUndefined();
  expect(
    ['floor', 'ceil', 'round'].map((to) => text(toInteger(parseNumeric('-2.5'), to as 'floor'))),
  ).toEqual(['-3', '-2', '-3']);
});

it('has a text for every number that JSON has', () => {
  expect(JSON.parse(`[${text(parseNumeric('1e999999999999999999999'))}]`)).toEqual([Infinity]);
  expect(JSON.parse(`[${text(parseNumeric('-5e-999999999999999999999'))}]`)).toEqual([-0]);
});

it('keeps the numbers that JavaScript keeps', () => {
  fc.assert(
    fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
      expect(numericText(parseNumeric(JSON.stringify(value)))).toBe(JSON.stringify(value));
    }),
    { numRuns: 2000 },
  );
});

it('matches patterns as a regular expression does', () => {
  const letters = fc.string({ unit: fc.constantFrom('a', 'b', '%', '_', '\u{1F600}'), maxLength: 8 });
  fc.assert(
    fc.property(letters, letters, (subject, pattern) => {
      const expression = Array.from(pattern)
        .map((char) => ({ '%': '[^]*', _: '[^]' })[char] ?? char)
        .join('');
      expect(new LikePattern(pattern, '\\').matches(subject, new WorkBudget('one row'))).toBe(
        new RegExp(`^${expression}$`, 'u').test(subject),
      );
    }),
    { numRuns: 5000 },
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
  const text = 'a'.repeat(80_000);
  expect(like.matches(text, steps)).toBe(false);
  expect(() => like.matches(text, steps)).toThrow('one row needs more than the limit of 16777216 steps');
  steps.take();
  expect(like.matches(text, steps)).toBe(false);
});
