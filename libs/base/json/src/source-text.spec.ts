import { utf8 } from '@holdfast/io';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SourceText } from './source-text.ts';

it('returns the text at byte positions, in any order', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string({ unit: 'binary' })), fc.array(fc.nat()), (parts, picks) => {
      const source = new SourceText(utf8(parts.join('')));
      const offset = (count: number): number => utf8(parts.slice(0, count).join('')).length;
      for (const pick of picks) {
        const i = pick % (parts.length + 1);
        expect(source.slice(offset(i), offset(i + 1))).toBe(parts[i] ?? '');
      }
    }),
  );
});

it('finds and decodes strings in short and long documents', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.string(), fc.nat(4000), (first, last, length) => {
      const value = first + 'x'.repeat(length) + last;
      const bytes = utf8(`[${JSON.stringify(value)}]`);
      const source = new SourceText(bytes);
      expect(source.skipString(1)).toBe(bytes.length - 1);
      expect(source.charIndex(bytes.length)).toBe(JSON.stringify([value]).length);
      expect(source.string(1, bytes.length - 1)).toBe(value);
    }),
  );
});

it('tells apart the names of a long document, however alike they are', async () => {
  const name = fc.string({ unit: fc.constantFrom('a', 'b', 'é', 'Ã', '©', '"', '\\'), maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(name, { size: 'large' }), (names) => {
      const texts = names.map((one) => JSON.stringify(one));
      const source = new SourceText(utf8(texts.join('').padEnd(10_000)));
      let at = 0;
      expect(texts.map((text) => source.name(at, (at += utf8(text).length)))).toEqual(names);
    }),
  );
});
