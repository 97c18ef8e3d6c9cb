import { expect, it } from 'vitest';
import { SimulatedCluster } from './simulated-cluster.ts';

it('a monotonic clock stands still while its machine is suspended, whatever its drift', () => {
  const cluster = new SimulatedCluster({ seed: 1, driftMax: 1e-4 });
  const { clock } = cluster.addClientMachine(0);
  const beforeMs = clock.monotonicMs();
  cluster.suspend(21 * 86_400_000);
  expect(clock.monotonicMs()).toBeCloseTo(beforeMs);
});
