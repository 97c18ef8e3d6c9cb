import { Caller, scopedKey } from '@holdfast/access';
import { expect, it } from 'vitest';
import { idempotencyKeyText, readScope } from './idempotency.ts';

const findCaller = (tenant: string): Caller => new Caller({ id: 'x', tenant, grants: [], limits: {} });

it('takes keys of 1 to 255 bytes', () => {
  expect(idempotencyKeyText(undefined)).toBeUndefined();
  expect(idempotencyKeyText('a\u00ff')).toBe('a\u00ff');
  for (const bad of ['', 'x'.repeat(256)]) {
    expect(() => idempotencyKeyText(bad)).toThrow('HF_IDEMPOTENCY_KEY_INVALID');
  }
  expect(() => idempotencyKeyText(['a', 'b'])).toThrow('more than once');
});

it('keeps tenants apart, and a tenant together', () => {
  expect(scopedKey(findCaller('a'), undefined)).toBeUndefined();
  expect(scopedKey(findCaller('a'), 'order')).toEqual(scopedKey(findCaller('a'), 'order'));
  expect(scopedKey(findCaller('a'), 'order')).not.toEqual(scopedKey(findCaller('b'), 'order'));
  expect(scopedKey(findCaller('a'), 'order')).not.toEqual(scopedKey(findCaller('a'), 'orders'));
});

it('has a key remembered for a day, unless minutes are enough', () => {
  const brief = (window: string | string[]): ReturnType<typeof readScope> =>
    readScope({ 'holdfast-idempotency-window': window });
  expect(readScope({})).toBeUndefined();
  for (const short of ['300', '5m', '1s']) expect(brief(short)).toBe('call');
  for (const long of ['301', '6m', '24h']) expect(brief(long)).toBeUndefined();
  for (const bad of ['25h', 'long', '', '0']) expect(() => brief(bad)).toThrow('Holdfast-Idempotency-Window');
  expect(() => brief(['5m', '5m'])).toThrow('more than once');
});
