import { expect, it } from 'vitest';
import { complete } from './completion.ts';

it.each([
  ['SEL', ['SELECT'], 'SEL'],
  ['select low', ['lower'], 'low'],
  ['SELECT a.sel', [], ''],
  ['SELECT ', [], ''],
  ['SELECT * FROM\n us', ['users'], 'us'],
  ['CREATE INDEX i ON u', ['users'], 'u'],
  ['SELECT * FROM a JOIN b ON uP', ['UPDATE', 'UPPER'], 'uP'],
  ['update "us', ['"users"'], '"us'],
  ['INSERT INTO or', ['"order"', '"order-items"'], 'or'],
])('completes %j', (typed, texts, word) => {
  expect(complete(typed, ['order', 'order-items', 'users'])).toEqual([texts, word]);
});
