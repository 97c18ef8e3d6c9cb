import { beforeEach, describe, expect, it } from 'vitest';
import { type ExpiryCall, expiring, expiryProblems, type ExpiryResult } from './expiry.ts';
import { History } from './history.ts';

const SECOND_US = 1_000_000;

let nowUs = 0;
let log: History<ExpiryCall, ExpiryResult>;
beforeEach(() => {
  nowUs = 0;
  log = new History(() => nowUs);
});
const write = (value: string, ttlMs: number): void =>
  log.ok(log.invoke(1, 'k', { kind: 'write', value, ttlMs }), { value });
const count = (value: number, ttlMs: number): void =>
  log.ok(log.invoke(1, 'k', { kind: 'count', ttlMs }), { value: String(value) });
const readAt = (seconds: number, value?: string): void => {
  nowUs = seconds * SECOND_US;
  log.ok(log.invoke(2, 'k', { kind: 'read' }), { value });
};
const problems = (): readonly string[] => expiryProblems(log.operations);

describe('accepts', () => {
  it('a value until its end, and nothing from then on', () => {
    readAt(0);
    write('a', 10_000);
    readAt(9, 'a');
    readAt(10);
    readAt(60);
    expect(problems()).toEqual([]);
  });

  it('what was written over it, for longer or for ever', () => {
    write('a', 1_000);
    write('b', 0);
    readAt(60, 'b');
    expect([problems(), expiring(log.operations).size]).toEqual([[], 0]);
  });

  it('a counter that ends when it was to, and begins anew', () => {
    count(1, 10_000);
    nowUs = 9 * SECOND_US;
    count(2, 10_000);
    readAt(10.5);
    count(1, 10_000);
    readAt(20, '1');
    count(2, 10_000);
    readAt(20.1, '2');
    expect(problems()).toEqual([]);
  });

  it('the value of an expired counter while an increment creates it again', () => {
    count(1, 1_000);
    readAt(60);
    const increment = log.invoke(1, 'k', { kind: 'count', ttlMs: 1_000 });
    readAt(60, '1');
    log.ok(increment, { value: '1' });
    expect(problems()).toEqual([]);
  });

  it('anything behind a write of unknown outcome', () => {
    write('a', 1_000);
    log.info(log.invoke(1, 'k', { kind: 'delete' }));
    readAt(60, 'a');
    readAt(61);
    expect(problems()).toEqual([]);
  });
});

describe('refuses', () => {
  it.each<[string, () => void]>([
    ['a value that goes too early', () => (write('a', 10_000), readAt(5))],
    ['a value that stays', () => (write('a', 10_000), readAt(20, 'a'))],
    ['a value that comes back', () => (write('a', 10_000), readAt(10), readAt(11, 'a'))],
    ['an older value', () => (write('a', 0), write('b', 0), readAt(1, 'a'))],
    ['a value that was hidden by the end of an older one', () => (write('a', 1), write('b', 0), readAt(9))],
    ['a counter that goes on behind its end', () => (count(1, 1_000), readAt(60), count(2, 1_000))],
    ['a counter that begins anew too early', () => (count(1, 60_000), count(1, 60_000))],
  ])('%s', (_, fill) => {
    fill();
    expect(problems()).toHaveLength(1);
  });
});
