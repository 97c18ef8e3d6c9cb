import { expect, it } from 'vitest';
import { intersection, isWithin, type KeyInterval } from './key-interval.ts';
import { utf8 } from './text.ts';

const KEYS = ['', 'a', 'aa', 'b', 'c'].map((text) => utf8(text));
const INTERVALS: readonly KeyInterval[] = KEYS.flatMap((start) => KEYS.map((end) => ({ start, end })));

it('an interval has its start, but not its end', () => {
  const interval = { start: utf8('a'), end: utf8('b') };
  expect(KEYS.map((key) => isWithin(interval, key))).toEqual([false, true, true, false, false]);
});

it('an intersection has the keys that both intervals have', () => {
  for (const a of INTERVALS) {
    for (const b of INTERVALS) {
      expect(KEYS.filter((key) => isWithin(intersection(a, b), key))).toEqual(
        KEYS.filter((key) => isWithin(a, key) && isWithin(b, key)),
      );
    }
  }
});
