import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { TEXT_FUNCTIONS } from './text-functions.ts';

const { LOWER, CASEFOLD, TRIM } = TEXT_FUNCTIONS;

it.each([
  ['Ada@Example.ORG', 'ada@example.org', 'ada@example.org'],
  ['ÄÖẞ İ', 'äöß i̇', 'äöß i̇'],
  ['ΟΔΟΣ ΣΑΣ.Α Σ', 'οδος σασ.α σ', 'οδοσ σασ.α σ'],
  ['\u{10400}\ud800X\udc00', '\u{10428}\ud800x\udc00', '\u{10428}\ud800x\udc00'],
  // Unicode 17.0 has added this letter.
  ['\u{16ea0}', '\u{16ebb}', '\u{16ebb}'],
])('converts the case of %j', (text, lower, folded) => {
  expect([LOWER(text), CASEFOLD(text)]).toEqual([lower, folded]);
  expect(LOWER(`${text} `.repeat(3000))).toBe(`${lower} `.repeat(3000));
});

it('agrees with JavaScript for every character', FULL_SCALE_ONLY, ({ skip }) => {
  skip(process.versions['unicode'] !== '17.0', 'needs a Node.js with Unicode 17.0');
  const wrong: number[] = [];
  for (let code = 0; code < 0x110000; code++) {
    const one = String.fromCodePoint(code);
    // No other plane has characters with any of the properties.
    if (code >= 0x20000 && code >> 16 !== 14 && code % 97 !== 0) continue;
    const text = `${one}Σ a${one}Σ aΣ${one} aΣ${one}a ${one}`;
    const lower = text.toLowerCase();
    if (LOWER(text) !== lower || CASEFOLD(text) !== lower.replaceAll('ς', 'σ') || TRIM(text) !== text.trim())
      wrong.push(code);
  }
  expect(wrong).toEqual([]);
});
