import { compareBytes, utf8 } from '@holdfast/io';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { middleKey } from './middle-key.ts';

test('divides evenly distributed keys into halves', () => {
  const keys = Array.from({ length: 1000 }, (_, i) => utf8(`user/${String(i).padStart(6, '0')}`));
  const middle = middleKey(keys[0], keys[999])!;
  expect(keys.filter((key) => compareBytes(key, middle) < 0)).toHaveLength(500);
});

test('is between any two keys, or there is none', async () => {
  const key = fc.uint8Array({ minLength: 1, maxLength: 12 });
  await fc.assert(
    fc.property(key, key, (a, b) => {
      const [first, last] = [a, b].sort(compareBytes);
      const middle = middleKey(first, last);
      if (middle === undefined) return;
      expect(compareBytes(first, middle)).toBeLessThan(0);
      expect(compareBytes(middle, last)).toBeLessThan(0);
    }),
  );
});
