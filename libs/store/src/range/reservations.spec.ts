import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { dataKey } from '../base/tree-keys.ts';
import { Reservations, RESERVATIONS_MAX } from './reservations.ts';
import { NO_KEYS } from './state/transactions/used-keys.ts';

const CLOCK = { monotonicMs: () => 0, schedule: () => () => undefined, defer: (task: () => void) => task() };

it('divides the reservations of a full range equally among its keyspaces', () => {
  const reservations = new Reservations();
  const keysOf = (keyspace: number): readonly Uint8Array[] =>
    Array.from({ length: RESERVATIONS_MAX }, (_, i) => dataKey(keyspace, utf8(`key-${i}`)));
  let beganAt = 0;
  for (const keyspace of [2, 3, 2])
    for (const key of keysOf(keyspace)) reservations.reserve(++beganAt, { ...NO_KEYS, reads: [key] }, CLOCK);

  const isReserved = (key: Uint8Array): boolean =>
    reservations.delays({ keys: [key], beganAt: beganAt + 1, endsAtMs: 60_000 });
  expect([2, 3].map((keyspace) => keysOf(keyspace).filter(isReserved).length)).toEqual([32, 32]);
});
