import { expect, it } from 'vitest';
import { keepsHints } from './hint-window.ts';

it('hints end after their time, counted from the first one, or at their size', () => {
  const limits = { windowMs: 1000, bytesMax: 50 };
  expect(keepsHints({ sinceMs: 500, bytes: 50 }, 1500, limits)).toBe(true);
  expect(keepsHints({ sinceMs: 500, bytes: 50 }, 1501, limits)).toBe(false);
  expect(keepsHints({ sinceMs: 500, bytes: 51 }, 600, limits)).toBe(false);
});
