import { compareBytes, concatBytes, type KeyInterval, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { ORDERED_BYTES_MAX, OrderedWriter } from './ordered-writer.ts';
import {
  EVERYTHING,
  intersectSpans,
  isOneValue,
  joinSpans,
  keysIn,
  MISSING,
  NOT_NULL,
  spanFrom,
  spanOfPrefix,
  spanOfType,
  typeSpan,
  spanUpTo,
} from './span.ts';

const VALUES = ['-', 'null', 'false', 'true', '-1', '0', '1', '2', '10', '"a"', '"ab"', '"b"', '[1]', '{}'];
const PREFIX = Uint8Array.of(7);

function written(json: string, descending = false): Uint8Array {
  const writer = new OrderedWriter();
  if (json === '-') writer.missing(descending);
  else writer.value(utf8(json), 0, descending);
  return writer.view().slice();
}

/** The values in a span, as an index returns them. */
function found(span: KeyInterval | undefined, descending: boolean): readonly string[] {
  if (span === undefined) return [];
  const { start, end } = keysIn(PREFIX, span, descending);
  return VALUES.filter((json) => {
    const key = concatBytes([PREFIX, written(json, descending), utf8('row')]);
    return compareBytes(key, start) >= 0 && compareBytes(key, end) < 0;
  });
}

const one = (json: string): KeyInterval => spanOfPrefix(written(json));
const typed = (json: string, span: KeyInterval): KeyInterval | undefined =>
  intersectSpans(typeSpan(written(json)), span);

it.each([false, true])('finds the values of a span, descending: %s', (descending) => {
  expect(found(typed('0', spanFrom(written('0'), false)), descending)).toEqual(['1', '2', '10']);
  expect(found(typed('0', spanFrom(written('0'), true)), descending)).toEqual(['0', '1', '2', '10']);
  expect(found(typed('1', spanUpTo(written('1'), false)), descending)).toEqual(['-1', '0']);
  expect(found(one('"a"'), descending)).toEqual(['"a"']);
  expect(found(typed('"a"', spanFrom(written('"a"'), false)), descending)).toEqual(['"ab"', '"b"']);
  expect(found(spanOfPrefix(written('"a"').subarray(0, 2)), descending)).toEqual(['"a"', '"ab"']);
  expect(found(spanOfType('boolean'), descending)).toEqual(['false', 'true']);
  expect(found(spanOfType('null'), descending)).toEqual(['-', 'null']);
  expect(found(MISSING, descending)).toEqual(['-']);
  expect(found(NOT_NULL, descending)).toEqual(VALUES.slice(2));
  expect(found(EVERYTHING, descending)).toEqual(VALUES);
  expect(found(intersectSpans(one('1'), one('2')), descending)).toEqual([]);
});

it('takes in all that agree with a value that was cut', () => {
  const long = written(JSON.stringify('x'.repeat(ORDERED_BYTES_MAX)));
  for (const span of [spanFrom(long, false), spanUpTo(long, false)]) {
    expect(compareBytes(span.start, long)).toBeLessThanOrEqual(0);
    expect(compareBytes(span.end, long)).toBeGreaterThan(0);
  }
});

it('recognizes spans of one value', () => {
  for (const json of ['null', 'false', '1', '""', '"a"', '[]'])
    expect(isOneValue(one(json)), json).toBe(true);
  expect(isOneValue(MISSING)).toBe(true);
  expect(
    [
      EVERYTHING,
      NOT_NULL,
      spanOfType('number'),
      spanOfType('null'),
      spanOfPrefix(written('"a"').subarray(0, 2)),
    ].some(isOneValue),
  ).toBe(false);
});

it('joins spans that touch', () => {
  const spans = [one('2'), spanOfType('string'), one('1'), one('"a"'), spanUpTo(written('1'), false)];
  expect(joinSpans(spans)).toEqual([spanUpTo(written('1'), true), one('2'), spanOfType('string')]);
});
