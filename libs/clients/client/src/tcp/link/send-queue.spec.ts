import { utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { beforeEach, expect, it } from 'vitest';
import type { PendingOp } from '../engine/pending-op.ts';
import { createOp } from '../../../testing/pending-op.ts';
import { OpList } from '../../base/op-list.ts';
import { SendQueue } from './send-queue.ts';
import { TenantLoads } from './tenant-load.ts';

let queue: SendQueue;
let loads: TenantLoads;
beforeEach(() => {
  queue = new SendQueue();
  loads = new TenantLoads();
});

function push(tenant: number, valueBytes: number): PendingOp {
  const value = new Uint8Array(valueBytes);
  const op = createOp({ kind: OpKind.put, keyspace: 'default', key: utf8('k'), value }, tenant);
  op.load = loads.begun(tenant, op);
  queue.push(op);
  return op;
}

/** The tenant of the next operation, which is sent alone. */
function send(): number | undefined {
  const next = queue.next(0);
  const op = next?.ops.shift();
  if (op !== undefined) next?.lane?.sent(op.bytes);
  return op?.tag;
}

it('is one queue for a client that works for itself', () => {
  for (let i = 0; i < 5; i++) push(0, 100_000);
  expect(queue.next(0)).toMatchObject({ lane: undefined, ops: { length: 5 } });
});

it('sends small things of all tenants together, before a flood and between its parts', () => {
  for (let i = 0; i < 50; i++) push(1, 20_000);
  push(2, 100);
  push(3, 100);
  expect(queue.next(0)).toMatchObject({ lane: undefined });
  const order = Array.from({ length: 8 }, send);
  expect(order.indexOf(2)).toBeLessThan(5);
  expect(order.indexOf(3)).toBeLessThan(7);
});

it('sends a get beside a long write of its tenant', () => {
  push(1, 4_000_000);
  send();
  const get = createOp({ kind: OpKind.get, keyspace: 'default', key: utf8('other') }, 1);
  get.load = loads.begun(1, get);
  queue.push(get);
  push(1, 100);
  expect([send(), send()]).toEqual([1, undefined]);
});

it('lets floods take turns', () => {
  for (let i = 0; i < 10; i++) push(1, 40_000);
  for (let i = 0; i < 10; i++) push(2, 40_000);
  expect(Array.from({ length: 6 }, send)).toEqual([1, 2, 1, 2, 1, 2]);
});

it('sends a megabyte of one tenant, and the rest after the responses', () => {
  for (let i = 0; i < 40; i++) push(1, 100_000);
  let sent = 0;
  while (send() === 1) sent++;
  expect(sent).toBe(11);
  expect(queue.length).toBe(29);
});

it('gives a busy tenant half of the capacity beside others, and all of it without them', () => {
  for (let i = 0; i < 40; i++) push(1, 100_000);
  expect(send()).toBe(1);
  push(2, 100);
  expect(send()).toBe(2);
  const { lane } = queue.next(2000) ?? {};
  // All sent operations took ten milliseconds.
  lane?.ended(lane.underWay, 1990, 2000);
  push(2, 100);
  expect(queue.next(2000)?.ops.shift()?.tag).toBe(2);
  expect([queue.next(2000), queue.restMs(2000)]).toEqual([undefined, 10]);
  expect([queue.next(2009), queue.restMs(2009)]).toEqual([undefined, 1]);
  const next = queue.next(2010);
  expect(next?.lane).toBe(lane);
  next?.lane?.sent(100_000);
  expect([queue.next(2020), queue.restMs(2020)]).toEqual([undefined, undefined]);
  expect(queue.next(3001)?.lane).toBe(lane);
});

it('sends the small operations of a tenant in one frame when no other tenant is active', () => {
  for (let i = 0; i < 256; i++) push(1, 256);
  expect(queue.next(0)).toMatchObject({ lane: undefined, ops: { length: 256 } });
  push(2, 100);
  queue.next(0);
  for (let i = 0; i < 256; i++) push(3, 256);
  expect(queue.next(0)?.ops.length).toBeLessThan(320);
  expect(queue.next(0)?.lane?.load.tenant).toBe(3);
});

it('does not pause a tenant because of its own small operations', () => {
  push(1, 100);
  expect(send()).toBe(1);
  for (let i = 0; i < 40; i++) push(1, 100_000);
  const { lane } = queue.next(0) ?? {};
  lane?.sent(100_000);
  lane?.ended(100_000, 0, 10);
  expect([queue.next(10)?.lane, queue.restMs(10)]).toEqual([lane, undefined]);
  push(2, 100);
  expect(queue.next(10)?.ops.shift()?.tag).toBe(2);
  expect([queue.next(10), queue.restMs(10)]).toEqual([undefined, 10]);
});

it('gives everything back, and lets single operations go', () => {
  const ops = Array.from({ length: 6 }, (_, i) => push(i % 2, 40_000));
  expect(queue.remove(ops[3])).toBe(true);
  expect(queue.remove(ops[3])).toBe(false);
  const target = new OpList<PendingOp>();
  queue.moveTo(target);
  expect([target.length, queue.length]).toEqual([5, 0]);
});

it('expects large responses for a tenant that has had some, also after a pause', () => {
  const first = push(1, 100);
  send();
  first.load?.answered(1_000_000);
  loads.ended(first.load!, first);
  push(1, 100);
  expect(queue.next(0)?.lane?.load.tenant).toBe(1);
  push(2, 100);
  expect(queue.next(0)).toMatchObject({ lane: undefined });
});

it('forgets a tenant without large responses at once', () => {
  const first = push(1, 100);
  loads.ended(first.load!, first);
  expect(push(1, 100).load).not.toBe(first.load);
});

it('continues a lane beside other tenants after frames whose expected responses are fractions of bytes', () => {
  const { load } = push(1, 100_000);
  const { lane } = queue.next(0) ?? {};
  const costs = Array.from({ length: 20 }, (_, i) => {
    load?.answered(1001 + i);
    return load?.estimateCost({ bytes: 10, isWrite: false }) ?? 0;
  });
  for (const cost of costs) lane?.sent(cost);
  for (const cost of costs) lane?.ended(cost, 0, 0);
  push(2, 100);
  expect([send(), send()]).toEqual([2, 1]);
});
