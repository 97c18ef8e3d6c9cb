import { OpenAccess } from '@holdfast/access';
import { expect, it } from 'vitest';
import type { ResponseWriter } from './response-writer.ts';
import { RequestContext } from './request-context.ts';
import { HeldBytes, OVERDRAFT_REQUESTS_MAX } from './held-bytes.ts';
import { createServices } from '../../../test/create-app.ts';

/** Reserves one byte at a time until there is no memory left. */
function takeAll(memory: HeldBytes, principal: string): number {
  for (let bytes = 0; ; bytes++) {
    try {
      memory.take(principal, 1);
    } catch {
      return bytes;
    }
  }
}

it('lends one principal half, two a third each, and always keeps capacity for the next', () => {
  const memory = new HeldBytes(1200);
  expect(takeAll(memory, 'a')).toBe(600);
  expect(takeAll(memory, 'b')).toBe(300);
  memory.giveBack('a', 200);
  expect(takeAll(memory, 'b')).toBe(100);
  expect(takeAll(memory, 'a')).toBe(0);
  expect(takeAll(memory, 'c')).toBe(200);
  expect(memory.total).toBe(1000);
});

it('names the cause', () => {
  const memory = new HeldBytes(100);
  expect(() => memory.take('a', 101)).toThrow('no memory left');
  memory.take('a', 40);
  expect(() => memory.take('a', 20)).toThrow('in progress take 40 bytes');
  memory.giveBack('a', 40);
  expect(memory.total).toBe(0);
  memory.take('a', 50);
});

it('lends nothing to a principal at its limit until it has returned a quarter', () => {
  const memory = new HeldBytes(1200);
  expect(takeAll(memory, 'a')).toBe(600);
  memory.giveBack('a', 149);
  expect(takeAll(memory, 'a')).toBe(0);
  expect(takeAll(memory, 'b')).toBeGreaterThan(0);
  memory.giveBack('a', 300);
  expect(takeAll(memory, 'a')).toBeGreaterThan(0);
});

it('lends nothing to an exchange that has ended, for a value that its reader did not wait for', () => {
  const memory = new HeldBytes();
  const caller = new OpenAccess().authenticate();
  const exchange = new RequestContext({} as ResponseWriter, {
    caller,
    accounts: undefined,
    memory,
    services: createServices(),
  });
  exchange.holdLarge(50_000);
  exchange.settle();
  exchange.holdLarge(100_000);
  expect(memory.total).toBe(0);
});

it('grants two overdrafts at a time, one per principal, and lets principals take turns', () => {
  const memory = new HeldBytes();
  const granted: string[] = [];
  const [a1, , b1, c1] = ['a1', 'a2', 'b1', 'c1'].map((name) =>
    memory.requestOverdraft(name[0], () => granted.push(name)),
  );
  expect(granted).toEqual(['a1', 'b1', 'c1'].slice(0, OVERDRAFT_REQUESTS_MAX));
  a1();
  expect(granted).toEqual(['a1', 'b1', 'c1']);
  b1();
  c1();
  expect(granted).toEqual(['a1', 'b1', 'c1', 'a2']);
});

it('refuses a read that has waited too long for an overdraft', async () => {
  const memory = new HeldBytes(100);
  const caller = new OpenAccess().authenticate();
  memory.requestOverdraft(caller.principal.id, () => undefined);
  const exchange = new RequestContext({} as ResponseWriter, {
    caller,
    accounts: undefined,
    memory,
    services: createServices(),
  });
  const read = exchange.readInParts(async (reserve) => [40, 40].map(reserve), 1);
  await expect(read).rejects.toMatchObject({ code: 'HF_OVERLOADED' });
  expect(memory.total).toBe(0);
});
