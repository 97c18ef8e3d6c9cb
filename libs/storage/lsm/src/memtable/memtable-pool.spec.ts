import { expect, it } from 'vitest';
import { MemtablePool } from './memtable-pool.ts';

it.each([4096, 4097, 4098, 4099])(
  'reuses a memtable of %i bytes, but not one for a larger batch',
  (capacity) => {
    const pool = new MemtablePool(capacity, 2, false);
    const [ordinary, large] = [pool.take(0), pool.take(2 * capacity)];
    pool.give(ordinary);
    pool.give(large);
    expect(pool.take(0)).toBe(ordinary);
    expect(pool.take(0)).not.toBe(large);
  },
);
