import { expect, it } from 'vitest';
import type { GatewayReading } from './cluster-reading.ts';
import { WebhookFailures } from './webhook-failures.ts';

it('counts from the first to the last failure, until any gateway delivers or the requests end', () => {
  const failures = new WebhookFailures();
  let before: readonly GatewayReading[] = [];
  /** @param counts of each gateway: the delivered and the undelivered requests */
  const read = (minute: number, ...counts: readonly [number, number][]): readonly number[] => {
    const now = counts.map(([delivered, undelivered], i) => ({
      url: `gateway-${i}`,
      atMs: 0,
      webhooks: new Map([['shop/mails', { delivered, undelivered }]]),
    }));
    failures.record(before, now, minute * 60_000);
    before = now;
    return [...failures.durationsMs.values()].map((ms) => ms / 60_000);
  };
  expect(read(0, [5, 9], [0, 0])).toEqual([]);
  expect(read(1, [5, 10], [0, 0])).toEqual([0]);
  expect(read(7, [5, 10], [0, 1])).toEqual([6]);
  // The first gateway has restarted.
  expect(read(8, [0, 0], [0, 1])).toEqual([6]);
  expect(read(9, [1, 0], [0, 2])).toEqual([]);
  expect(read(10, [1, 1], [0, 2])).toEqual([0]);
  expect(read(26, [1, 1], [0, 2])).toEqual([]);
});
