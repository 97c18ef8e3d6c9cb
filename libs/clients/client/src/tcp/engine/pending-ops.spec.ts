import { Prng } from '@holdfast/io';
import { expect, it } from 'vitest';
import { put } from '../../../testing/ops.ts';
import { VirtualClock } from '../../../testing/virtual-clock.ts';
import { PENDING_BYTES_MAX } from '../../base/limits.ts';
import { PendingOps } from './pending-ops.ts';

it('one tenant leaves capacity for the operations of others', () => {
  const pending = new PendingOps(
    { clock: new VirtualClock(), random: new Prng(1) },
    { send: () => undefined },
    () => undefined,
  );
  const value = new Uint8Array(2 ** 20);
  /** Begins operations until one is refused. */
  const fill = (tenant: number): number => {
    let count = 0;
    for (; pending.refusal({ tenant }) === undefined; count++)
      pending.begin(put('a', { value, tenant }), 0, 1000, 0);
    return count;
  };
  const most = PENDING_BYTES_MAX / value.length;
  const [first, second] = [fill(7), fill(8)];
  expect(first).toBeGreaterThan(most / 2 - 2);
  expect(first).toBeLessThanOrEqual(most / 2 + 1);
  expect(second).toBeGreaterThan(most / 5);
  expect(pending.refusal({ tenant: 9 })).toBeUndefined();
  // A client with a single tenant uses all of it.
  expect(fill(0)).toBe(most - first - second);
});
