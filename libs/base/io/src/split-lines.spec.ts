import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { splitLines } from './split-lines.ts';

it('gives the same lines, wherever the stream is cut', async () => {
  const line = fc.string({ unit: fc.constantFrom('a', 'é', '😀', ' ') });
  await fc.assert(
    fc.property(
      fc.array(line),
      fc.constantFrom('\n', '\r\n'),
      fc.integer({ min: 1, max: 7 }),
      async (lines, end, size) => {
        const text = lines.map((one) => one + end).join('');
        const pieces = async function* () {
          for (let at = 0; at < text.length; at += size) yield text.slice(at, at + size);
        };
        const seen: string[] = [];
        for await (const one of splitLines(pieces())) seen.push(one);
        expect(seen).toEqual(lines);
      },
    ),
  );
});

it('gives a last line without an end, and truncates one that is too long', async () => {
  const of = async (...texts: readonly string[]): Promise<string[]> => {
    const pieces = async function* () {
      yield* texts;
    };
    const seen: string[] = [];
    for await (const one of splitLines(pieces(), 2)) seen.push(one);
    return seen;
  };
  expect(await of('a\n', 'b')).toEqual(['a', 'b']);
  expect(await of('')).toEqual([]);
  expect(await of('ab', 'cd', 'ef', 'g\nhi\r', '\n')).toEqual(['abcd', 'hi']);
});
