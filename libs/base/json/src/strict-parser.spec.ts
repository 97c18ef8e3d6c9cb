import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { RawJson, type StrictJson, StrictParser } from './strict-parser.ts';

function parse(text: string): { json: StrictJson; steps: number } {
  const document = new StrictParser(utf8(text), new Set(['raw']), 100).document();
  for (let steps = 1; ; steps++) {
    const { done, value } = document.next();
    if (done === true) return { json: value, steps };
  }
}

/** 1.1 MB in units of 23 bytes, so that steps end at every place of a unit. */
const LONG = `"${String.raw`\n\ud83d\ude00語😀\"`.repeat(48_000)}"`;

it.each([LONG, `[${LONG},null]`, `{${LONG}:1}`, `{"a":${LONG}}`])(
  'decodes a long string with escape sequences in many steps: %$',
  (text) => {
    const { json, steps } = parse(text);
    expect(JSON.stringify(json)).toBe(JSON.stringify(JSON.parse(text)));
    expect(steps).toBeGreaterThan(30);
  },
);

it.each([LONG, `{${LONG}:1}`])('checks such a string in a raw member in many steps: %$', (raw) => {
  const { json, steps } = parse(`{"raw":${raw}}`);
  expect(json).toEqual({ raw: new RawJson(raw) });
  expect(steps).toBeGreaterThan(30);
});

it.each([
  [LONG.slice(0, -1), 'invalid character or escape'],
  [`${LONG.slice(0, -1)}\\ud83d"`, 'lone surrogate'],
  [`{"raw":{${LONG}:1,${LONG}:2}}`, 'duplicate member'],
  [`{"raw":"\\n${'a'.repeat(32 * 1024 - 3)}\\x"}`, 'invalid character or escape'],
])('rejects a long string that is invalid: %$', (text, reason) => {
  expect(() => parse(text)).toThrow(reason);
});
