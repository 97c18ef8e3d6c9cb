import { expect, it } from 'vitest';

it.each([
  ['SELECT _expires_at FROM t', true],
  ['SELECT _key FROM t WHERE _EXPIRES_AT IS NULL', false],
  ['SELECT _key FROM t ORDER BY t._expires_at', true],
  ['DELETE FROM t WHERE _expires_at IS NULL', true],
  ["SELECT _key FROM t WHERE note = '_expires_at'", false],
  ['SELECT _value._expires_at FROM t', false],
  ['SELECT token_expires_at FROM t', false],
  ['SELECT _expires_at FROM', false],
])('%s uses the column _expires_at: %s', (text, isUsed) => {
  expect(usesColumn(text, [], '_expires_at')).toBe(isUsed);
});
