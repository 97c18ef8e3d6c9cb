import { expect, it } from 'vitest';
import { SettlingWatch } from './settling-watch.ts';

it('a late version disturbs the comparison that it belongs to, and no other one', () => {
  const watch = new SettlingWatch();
  expect(watch.isCalm(100)).toBe(false);
  watch.begin(100);
  watch.received(101);
  expect(watch.isCalm(100)).toBe(true);
  watch.received(100);
  watch.begin(100);
  expect(watch.isCalm(100)).toBe(false);
  watch.begin(200);
  expect(watch.isCalm(200)).toBe(true);
  expect(watch.isCalm(100)).toBe(false);
});
