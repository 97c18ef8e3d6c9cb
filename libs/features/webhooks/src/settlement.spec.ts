import { expect, it } from 'vitest';
import { decideSettlement } from './settlement.ts';

const NOW_MS = Date.UTC(2026, 0, 1);

it.each([
  [200, undefined, { outcome: 'delivered' }],
  [299, '5', { outcome: 'delivered' }],
  [101, undefined, { outcome: 'failed' }],
  [302, '5', { outcome: 'failed' }],
  [500, '5', { outcome: 'failed' }],
  [429, undefined, { outcome: 'failed' }],
  [429, '-5', { outcome: 'failed' }],
  [429, '5', { outcome: 'deferred', delayMs: 5000 }],
  [503, '0', { outcome: 'deferred', delayMs: 1000 }],
  [503, '9'.repeat(400), { outcome: 'deferred', delayMs: 3_600_000 }],
  [503, 'Thu, 01 Jan 2026 00:02:00 GMT', { outcome: 'deferred', delayMs: 120_000 }],
])('the status %i with Retry-After %s', (status, retryAfter, expected) => {
  expect(decideSettlement({ status, retryAfter }, NOW_MS)).toMatchObject(expected);
});
