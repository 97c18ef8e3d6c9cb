import { expect, it } from 'vitest';
import { parseQuery } from './parse-query.ts';

it.each([
  ['SELECT _expires_at FROM t', true],

  ['SELECT _key FROM t ORDER BY t._expires_at', true],
  ['DELETE FROM t WHERE _expires_at IS NULL', true],
  ["SELECT _key FROM t WHERE note = '_expires_at'", false],
  ['SELECT _value._expires_at FROM t', false],
  ['SELECT token_expires_at FROM t', false],
  ['INSERT INTO u (_key, a) SELECT _key, _expires_at FROM t', true],
])('%s uses the column _expires_at: %s', (text, isUsed) => {
  expect(parseQuery(text).rowColumns.has('_expires_at')).toBe(isUsed);
});
