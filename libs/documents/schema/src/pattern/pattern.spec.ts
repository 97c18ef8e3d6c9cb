import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Meter } from '../meter.ts';
import { lookUpProperty } from './code-points.ts';
import { Pattern } from './pattern.ts';

const compile = (source: string): Pattern =>
  new Pattern(
    source,
    (name) => lookUpProperty(name) ?? [],
    () => undefined,
  );

function search(pattern: Pattern, text: string, meter = new Meter()): boolean {
  const bytes = utf8(`"${text}"`);
  return pattern.test(bytes, 1, bytes.length - 1, meter);
}

const ATOMS =
  String.raw`a b é 😀 . \d \W \s [ab] [^a] [a-é] [\d-] [^] [] \x61 \u{1F600} \ud83d\ude00 \n \.`.split(' ');
const { source: anyPattern } = fc.letrec<{ source: string; term: string }>((tie) => ({
  source: fc
    .array(fc.array(tie('term'), { maxLength: 3 }), { minLength: 1, maxLength: 2 })
    .map((choices) => choices.map((terms) => terms.join('')).join('|')),
  term: fc.oneof(
    { maxDepth: 3 },
    fc
      .tuple(fc.constantFrom(...ATOMS), fc.constantFrom('', '', '*', '+?', '?', '{2}', '{1,}'))
      .map((parts) => parts.join('')),
    fc.constantFrom('^', '$', '\\b'),
    fc
      .tuple(tie('source'), fc.constantFrom('', '*', '+', '{0,2}'))
      .map(([inner, count]) => `(${inner})${count}`),
    fc
      .tuple(fc.constantFrom('=', '!', '<=', '<!'), tie('source'))
      .map(([kind, inner]) => `(?${kind}${inner})`),
  ),
}));
const anyText = fc.string({
  unit: fc.constantFrom('a', 'a', 'b', '1', ' ', '\n', 'é', '😀', '.'),
  maxLength: 6,
});

it('agrees with the engine of the runtime, and charges the same steps with and without its cache', async () => {
  await fc.assert(
    fc.property(anyPattern, fc.array(anyText, { minLength: 6 }), (source, texts) => {
      // Without the prefix, V8 also tries an empty match in the middle of a surrogate pair.
      const native = new RegExp(`^[^]*?(?:${source})`, 'u');
      const [cached, uncached] = [compile(source), compile(source)];
      for (const text of texts) {
        const [warm, cold] = [new Meter(), Object.assign(new Meter(), { cacheFills: 0 })];
        expect([search(cached, text, warm), search(uncached, text, cold)]).toEqual([
          native.test(text),
          native.test(text),
        ]);
        expect(warm.steps).toBe(cold.steps);
      }
    }),
    { numRuns: scaled(500) },
  );
});

it.each(['^(a+)+$', '^(a|a)*$', '(?=(a*)*b)', 'a*a*a*b', '^(?!.*b)(a|aa)+$'])(
  'searches %s in linear time',
  (source) => {
    const meter = new Meter();
    expect(search(compile(source), `${'a'.repeat(10_000)}!`, meter)).toBe(false);
    expect(meter.steps).toBeLessThan(300_000);
  },
);

it('gives the same answers while its cache overflows and is emptied', FULL_SCALE_ONLY, () => {
  const pattern = compile('a[ab]{16}$');
  const bits = (i: number): string =>
    (Math.imul(i, 0x9e3779b1) >>> 0).toString(2).replaceAll('0', 'a').replaceAll('1', 'b');
  const texts = Array.from({ length: 3000 }, (_, i) => bits(i));
  expect(texts.filter((text) => search(pattern, text))).toEqual(texts.filter((text) => text.at(-17) === 'a'));
});

it('knows Unicode properties beyond the first plane', FULL_SCALE_ONLY, () => {
  const pattern = compile(String.raw`^\p{Lu}\P{Lu}$`);
  expect(['Éa', '𝐀😀', 'aa', 'A𝐀'].map((text) => search(pattern, text))).toEqual([true, true, false, false]);
});

it.each([
  [String.raw`(a)\1`, 'backreferences'],
  ['(?i)a', 'flags'],
  [String.raw`\Aa`, 'not an escape'],
  ['[[:alpha:]]', 'POSIX'],
  ['a{,2}', 'write "{0,n}"'],
  ['a**', 'nothing to repeat'],
  ['(a', 'not closed'],
  ['[a', 'ends too early'],
  ['[b-a]', 'out of order'],
  ['('.repeat(65) + ')'.repeat(65), 'deeper than 64'],
  ['(?=a)'.repeat(25), 'at most 24'],
])('refuses %s', (source, message) => {
  expect(() => compile(source)).toThrow(message);
});
