import { Prng, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { add, type Numeric, numericText, parseNumeric } from './decimal.ts';
import { ExactSum } from './exact-sum.ts';
import { readValue } from './value.ts';
import { WorkBudget } from './work-budget.ts';

function drawNumber(random: Prng): string {
  const digits = (count: number): string =>
    Array.from({ length: count }, () => '0019'[random.nextU32() % 4]).join('');
  const fraction = digits(random.nextU32() % 9);
  return `${random.nextU32() % 3 === 0 ? '-' : ''}${BigInt(digits(1 + (random.nextU32() % 12)))}${fraction === '' ? '' : '.'}${fraction}`;
}

it('reads and adds short decimals like the general arithmetic does', () => {
  const random = new Prng(1);
  for (let round = 0; round < scaled(200); round++) {
    const sum = new ExactSum(false, new WorkBudget('a test'), 'operands');
    let expected: Numeric = 0;
    for (let i = 0; i < 50; i++) {
      const text = drawNumber(random);
      const value = readValue(utf8(text), 0, text.length);
      expect(value, text).toEqual(parseNumeric(text));
      sum.add(value);
      expected = add(expected, parseNumeric(text)) ?? Number.NaN;
    }
    expect(sum.part()[0]).toBe(numericText(expected));
  }
});
