import { expect, it } from 'vitest';
import { bytes, count, duration, milliseconds, NOTHING, percent, visibleText } from './format.ts';

it('writes figures shortly, with their units', () => {
  expect([0, 0.123, 7.25, 42.4, 9999, 12_345, 4_560_000].map(count)).toEqual([
    '0',
    '0.12',
    '7.3',
    '42',
    '9,999',
    '12.3k',
    '4.56M',
  ]);
  expect([0, 512, 1500, 3_210_000_000].map(bytes)).toEqual(['0 B', '512 B', '1.5 KB', '3.21 GB']);
  expect([0.4234, 12.34, 345.6, 1234].map(milliseconds)).toEqual(['0.42 ms', '12.3 ms', '346 ms', '1.23 s']);
  expect([0, 0.0123, 0.5].map(percent)).toEqual(['0 %', '1.2 %', '50 %']);
  expect([0.4, 8.9, 125, 7300, 273_600].map(duration)).toEqual([
    '< 1 s',
    '8 s',
    '2 min',
    '2 h 1 min',
    '3 d 4 h',
  ]);
  expect([null, undefined].map(count)).toEqual([NOTHING, NOTHING]);
});

it('shows white space that a page would hide', () => {
  expect(['a b', ' b', 'b ', 'a  b', 'a\nb', 'a\u00a0b', '" b"'].map(visibleText)).toEqual([
    'a b',
    '" b"',
    '"b "',
    String.raw`"a\u0020 b"`,
    String.raw`"a\nb"`,
    String.raw`"a\u00a0b"`,
    String.raw`"\" b\""`,
  ]);
});
