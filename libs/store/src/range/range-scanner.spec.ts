import { describe, expect, it } from 'vitest';
import type { Replica } from './replica.ts';
import { RangeScanner } from './range-scanner.ts';

function replicas(count: number): Map<number, Replica> {
  return new Map(Array.from({ length: count }, (_, id) => [id, { id } as unknown as Replica]));
}

describe('RangeScanner', () => {
  it('visits all ranges of a small node every time, in their order', () => {
    const all = replicas(5);
    const rounds = new RangeScanner(all, new Set([all.get(3)!]), 5);
    expect(rounds.next()).toEqual([...all.values()]);
    expect(rounds.next()).toEqual([...all.values()]);
  });

  it('visits awake ranges every time, and each sleeping one once in a round', () => {
    const all = replicas(10_000);
    const awake = new Set([all.get(7)!, all.get(9_999)!]);
    const rounds = new RangeScanner(all, awake, 10);
    const visits = new Map<Replica, number>();
    for (let call = 0; call < 100; call++) {
      const due = rounds.next();
      expect(due.length).toBeLessThanOrEqual(102);
      for (const replica of due) visits.set(replica, (visits.get(replica) ?? 0) + 1);
    }
    expect(visits.size).toBe(10_000);
    for (const [replica, count] of visits) expect(count).toBe(awake.has(replica) ? 100 : 1);
  });

  it('forgets none while ranges come and go', () => {
    const all = replicas(30);
    const rounds = new RangeScanner(all, new Set(), 4);
    const seen = new Set<Replica>();
    for (let call = 0; call < 20; call++) {
      for (const replica of rounds.next()) seen.add(replica);
      all.delete(call);
      all.set(100 + call, { id: 100 + call } as unknown as Replica);
    }
    for (let call = 0; call < 8; call++) for (const replica of rounds.next()) seen.add(replica);
    for (const replica of all.values()) expect(seen.has(replica)).toBe(true);
  });
});
