import { keyText, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { computeKey, toTimeKey } from './collation.ts';
import { parseIndexField } from './definition.ts';
import { EntryMaker, findSpelling } from './entries.ts';
import { UniqueValues } from './unique-values.ts';
import * as fc from 'fast-check';

const [FIRST_DAY, LAST_DAY] = ['0000-01-01', '9999-12-31'].map((date) => Date.parse(date) / 86_400_000);

function toKey(text: string): string {
  return keyText(toTimeKey(utf8(text), 0, text.length) ?? utf8('no time'));
}

// Indexes store these keys, so no row may change.
it.each([
  ['2026-01-02T03:04:05.678Z', '2026-01-02T03:04:05.678Z'],
  ['2026-01-02', '2026-01-02T00:00:00.000Z'],
  ['2026-01-01 00:30+02', '2025-12-31T22:30:00.000Z'],
  ['2026-01-02T03:04:05.67 Z', '2026-01-02T03:04:05.670Z'],
  ['2016-12-31T23:59:60.000Z', '2017-01-01T00:00:00.000Z'],
  ['2026-01-02T03:04:05.678901Z', '2026-01-02T03:04:05.678Z\x89\x80\x81\x80\x80\x80'],
  ['0000-01-01T00:00:00+01:00', '/499280471T23:00:00.000Z'],
  ['9999-12-31T23:00:00-05:00', ':502932897T04:00:00.000Z'],
  ['+010000-01-01T04:00Z', ':502932897T04:00:00.000Z'],
  ['2026-02-30', 'no time'],
  ['2026-02-30T00:00:00.000Z', 'no time'],
  ['2026-01-02T03:04:05Z#a', 'no time'],
])('%s is ordered as %s', (text, key) => {
  expect(toKey(text)).toBe(key);
});

it('has shortcuts that agree with the parser, also for texts that are nearly times', async () => {
  const seconds = fc.constantFrom(
    '05',
    '59',
    '05.',
    '05.6',
    '05.678',
    '05.678000',
    '05.678901',
    '05.123456789',
    '05.1234567891',
  );
  const clock = fc
    .tuple(seconds, fc.constantFrom('Z', '+00:00', '', '+01:00'))
    .map(([second, zone]) => `T23:04:${second}${zone}`);
  await fc.assert(
    fc.property(
      fc.constantFrom('2026-02-28', '2026-10-10', '2026-04-30'),
      fc.oneof(fc.constant(''), clock),
      fc.nat(45),
      fc.constantFrom(...'0123469 :-.,TtZ'.split('')),
      (date, time, at, char) => {
        const text = (date + time)
          .split('')
          .map((own, i) => (i === at ? char : own))
          .join('');
        expect(toKey(text)).toBe(keyText(computeKey(text) ?? utf8('no time')));
      },
    ),
    { numRuns: scaled(10_000) },
  );
});

it('has the calendar of Date', async () => {
  const days = fc.integer({ min: FIRST_DAY, max: LAST_DAY });
  await fc.assert(
    fc.property(days, (day) => {
      const midnight = new Date(day * 86_400_000).toISOString();
      expect(toKey(midnight.slice(0, 10))).toBe(midnight);
    }),
    { numRuns: scaled(5000), examples: [[FIRST_DAY], [LAST_DAY], [11_016], [FIRST_DAY + 59]] },
  );
});

it('an entry keeps the spelling of its times', () => {
  const fields = ['a', 'b', 'c', 'd'].map((name) => ({
    path: [name],
    descending: false,
    collation: 'time' as const,
  }));
  const document = utf8('{"a":"2026-01-02 03:04+01","c":"2026-01-02T03:04:05.678Z","d":"2026-01-02"}');
  const [{ value }] = new EntryMaker({ fields }).buildEntries(utf8('k'), document, false);
  expect([0, 1, 2, 3].map((i) => findSpelling(value, i))).toEqual([
    '"2026-01-02 03:04+01"',
    undefined,
    undefined,
    '"2026-01-02"',
  ]);
});

it.each([
  ['a::timestamptz', 1],
  ['a', 2],
])('a unique index on %s has %i values for two spellings of an instant', (field, count) => {
  const values = new UniqueValues({ fields: [{ ...parseIndexField(field), descending: false }] });
  expect(values.of(utf8('{"a":["2026-01-02","2026-01-02T01:00:00+01:00"]}'))).toHaveLength(count);
});
