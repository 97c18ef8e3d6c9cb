import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compareBytes, EMPTY_BYTES } from './bytes.ts';
import { compareToBound } from './key-order.ts';
import { utf8 } from './text.ts';

const key = fc.uint8Array({ maxLength: 4 });
const keyspace = fc.constantFrom(0, 1, 7, 8, 255, 256, 2 ** 31, 2 ** 32 - 1);
const joined = (id: number, bytes: Uint8Array): Uint8Array =>
  Uint8Array.of(id >>> 24, id >>> 16, id >>> 8, id, ...bytes);
/** Any bytes, or the beginning of a key: random bytes rarely have the same keyspace. */
const bound = fc.oneof(
  fc.uint8Array({ maxLength: 9 }),
  fc.tuple(keyspace, key, fc.nat(8)).map(([id, bytes, length]) => joined(id, bytes).subarray(0, length)),
);

describe('compareToBound', () => {
  it('agrees with comparing the joined bytes, at any offset', async () => {
    await fc.assert(
      fc.property(keyspace, key, bound, key, (id, bytes, other, before) => {
        const order = Math.sign(compareBytes(joined(id, bytes), other));
        expect(Math.sign(compareToBound(id, bytes, other))).toBe(order);
        expect(Math.sign(compareToBound(id, bytes, Uint8Array.of(...before, ...other), before.length))).toBe(
          order,
        );
      }),
      { numRuns: 2000 },
    );
  });

  it('orders a keyspace above 2^31 behind the others', () => {
    expect(compareToBound(2 ** 31, EMPTY_BYTES, joined(7, utf8('z')))).toBeGreaterThan(0);
  });
});
