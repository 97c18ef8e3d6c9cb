import { describe, expect, it } from 'vitest';
import { runPart } from '../../testing/stress-parts.ts';
import { allocateCounters, SharedCounters } from './shared-counters.ts';

const THREADS = [0, 1, 2];

describe('SharedCounters', () => {
  it('carries beyond 32 bits', () => {
    const counters = new SharedCounters(allocateCounters(2));
    for (let i = 0; i < 5; i++) counters.add(1, 2 ** 31 - 1);
    expect(counters.read(1)).toBe(5 * (2 ** 31 - 1));
    expect(counters.read(0)).toBe(0);
    expect(() => counters.add(0, -1)).toThrow(/grows/);
  });

  it('loses nothing between threads', async () => {
    const memory = allocateCounters(4);
    const amount = 123_456_789;
    await Promise.all(THREADS.map(() => runPart({ kind: 'counters', memory, rounds: 20_000, amount })));
    const counters = new SharedCounters(memory);
    for (let i = 0; i < 4; i++) expect(counters.read(i)).toBe(THREADS.length * 5_000 * amount);
  });
});
