import { expect, it } from 'vitest';
import { DefinitionError, parseIndexExpression } from './definition.ts';
import { parseInstant } from './instant.ts';

// Indexes store these results, so none of them can change.

it.each([
  ['2026-01-02T03:04:05Z', '2026-01-02T03:04:05.000Z'],
  ['2026-01-02 03:04:05+00:00', '2026-01-02T03:04:05.000Z'],
  ['2026-01-02 03:04:05.678901+02', '2026-01-02T01:04:05.678Z'],
  ['2026-01-02 03:04:05 -0530', '2026-01-02T08:34:05.000Z'],
  ['2026-01-02 03:04:05 UTC', '2026-01-02T03:04:05.000Z'],
  ['1890-01-02 03:04:05+00:29:46', '1890-01-02T02:34:19.000Z'],
  ['2026-01-02t03:04:05,5z', '2026-01-02T03:04:05.500Z'],
  ['2026-01-02T03:04+01:00[Europe/Zurich]', '2026-01-02T02:04:00.000Z'],
  ['2026-01-02T09:00-10:00', '2026-01-02T19:00:00.000Z'],
  ['2026-01-02T03:04:05Z[UTC]', '2026-01-02T03:04:05.000Z'],
  ['2026-01-02T03:04+01:00[CET]', '2026-01-02T02:04:00.000Z'],
  ['2026-01-02T03:04+01:00[GMT+01:00]', '2026-01-02T02:04:00.000Z'],
  ['2026-01-02T09:04:05+09:00[!Japan][u-ca=japanese]', '2026-01-02T00:04:05.000Z'],
  ['2026-01-02[u-ca=hebrew]', '2026-01-02T00:00:00.000Z'],
  ['2026-01-02T03:04:05', '2026-01-02T03:04:05.000Z'],
  ['2016-12-31T23:59:60Z', '2017-01-01T00:00:00.000Z'],
  ['1969-12-31T23:59:59.9999Z', '1969-12-31T23:59:59.999Z'],
  ['0050-02-28', '0050-02-28T00:00:00.000Z'],
  ['2024-02-29', '2024-02-29T00:00:00.000Z'],
])('%s is %s', (text, expected) => {
  expect(parseInstant(text)?.ms).toBe(Date.parse(expected));
});

it.each([
  '',
  '2026',
  '2026-02-29',
  '2026-13-01',
  '2026-01-00',
  '2026-01-02T24:00Z',
  '2026-01-02T03:60Z',
  '2026-01-02T03:04+24:00',
  '2026-01-02T03:04[Europe/Zurich]',
  '2026-01-02T03:04 CET',

  '2026-01-02T03:04Z\n',
  '02.01.2026',
])('"%s" is not a time', (text) => expect(parseInstant(text)).toBeUndefined());

it('knows every zone of the runtime, even after nanoseconds and before the longest calendar', () => {
  const parse = (zone: string) =>
    parseInstant(`1970-01-01T00:00:00.000000001+00:00[!${zone}][!u-ca=islamic-umalqura]`);
  expect(Intl.supportedValuesOf('timeZone').filter((zone) => parse(zone)?.ns !== 1)).toEqual([]);
});

it('keeps nanoseconds', () => {
  expect(parseInstant('1970-01-01T00:00:00.1234567899Z')).toMatchObject({ ms: 123, ns: 456_789 });
});

it('an index takes TIME_MS as its outermost function only', () => {
  expect(parseIndexExpression('time_ms(TRIM(due))').functions).toEqual(['TRIM', 'TIME_MS']);
  expect(() => parseIndexExpression('LOWER(TIME_MS(due))')).toThrow(DefinitionError);
});
