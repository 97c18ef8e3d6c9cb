import { expect, it } from 'vitest';
import { usesColumn } from './result-columns.ts';

it.each([
  ['SELECT expires_at FROM t', true],
  ['SELECT key FROM t WHERE EXPIRES_AT IS NULL', false],
  ['SELECT key FROM t ORDER BY t.expires_at', true],
  ['DELETE FROM t WHERE expires_at IS NULL', true],
  ["SELECT key FROM t WHERE note = 'expires_at'", false],
  ['SELECT value.expires_at FROM t', false],
  ['SELECT token_expires_at FROM t', false],
  ['SELECT expires_at FROM', false],
])('%s uses the column expires_at: %s', (text, isUsed) => {
  expect(usesColumn(text, [], 'expires_at')).toBe(isUsed);
});
