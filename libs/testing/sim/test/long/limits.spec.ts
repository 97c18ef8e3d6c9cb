import { describe, it } from 'vitest';
import { LIMIT_CASES } from '../../testing/limit-cases.ts';
import { LimitsCluster } from '../../testing/limits-cluster.ts';

describe('requests at their limits, all in one range', () => {
  const world = new LimitsCluster();

  it.each(Object.keys(LIMIT_CASES))('%s: is accepted, and one beyond is refused', (name) =>
    world.expectLimit(name),
  );
});
