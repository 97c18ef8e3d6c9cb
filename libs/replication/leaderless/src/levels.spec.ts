import { expect, it } from 'vitest';
import { toLevel, quorumSize, requiredReplicas } from './levels.ts';
import { stampAfter } from './stamp.ts';

it('two quorums have a replica in common, and a level is never called stronger than it is', () => {
  for (let factor = 1; factor <= 7; factor++) {
    expect(2 * quorumSize(factor)).toBeGreaterThan(factor);
    for (let replicas = 1; replicas <= factor; replicas++) {
      expect(requiredReplicas(toLevel(replicas, factor), factor)).toBeLessThanOrEqual(replicas);
    }
  }
});

it('replicas never assign the same revision, and each one assigns higher ones than before', () => {
  const seen = new Set<number>();
  const last = [0, 17, 4096, 4097];
  for (let round = 0; round < 1000; round++) {
    last.forEach((after, place) => {
      const revision = stampAfter(after, place, 32);
      expect(revision).toBeGreaterThan(after);
      expect(seen.has(revision)).toBe(false);
      seen.add(revision);
      // A replica has seen the revisions of another one.
      last[place] = round % 3 === 0 ? Math.max(...last, revision) : revision;
    });
  }
});
