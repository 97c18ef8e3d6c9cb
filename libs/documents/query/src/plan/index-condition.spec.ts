import { expect, it } from 'vitest';
import { toIndexCondition } from '../../testing/run-query.ts';

it.each([
  ['at > NOW()', /not such a test/],
  ['at > CURRENT_TIMESTAMP', /not such a test/],
  ['a = $1', /parameters/],
  ['a = 1 OR b = 1', /not such a test/],
  ["a = 'x' OR a::timestamptz > '2026-01-01'", /not such a test/],
  ["a IS MISSING OR a::timestamptz > '2026-01-01'", /not such a test/],
  ['a = b', /not such a test/],
  ['a + 1 = 2', /not such a test/],
  ["a LIKE 'x%'", /not such a test/],
  ["'x' IN tags", /not such a test/],
  ['a = [1]', /not such a test/],
  ["_key > 'a'", /not such a test/],
  ['_expires_at IS NULL', /not such a test/],
  ['TRUE', /not such a test/],
  ['a = 1 AND a = 2', /no row/],
  ['a = NULL', /IS NULL/],
  ['a = 1 LIMIT 1', /the end of the condition/],
  ['users.a = 1', /without its keyspace/],
  [`a = '${'x'.repeat(254)}'`, /more than 256 bytes/],
  [`a IN (${Array.from({ length: 33 }, (_, i) => i).join()})`, /at most 32 values/],
  [Array.from({ length: 9 }, (_, i) => `f${i}`).join(' AND '), /at most 8 fields/],
  [`a = 1${' '.repeat(1020)}`, /the limit is 1024/],
])('rejects the condition %s', (text, reason) => {
  expect(() => toIndexCondition(text)).toThrow(reason);
});

it('gives equivalent conditions the same form', () => {
  expect(toIndexCondition('_value.b and (a = 2 OR 1.0 = a)')).toEqual(
    toIndexCondition('a IN (1, 2) AND b = TRUE'),
  );
});
