import { describe, expect, it } from 'vitest';
import { TestRun } from '../../src/rig/test-run.ts';
import { LeaseWorkload } from '../../src/workloads/lease-workload.ts';
import { WideTransactionWorkload } from '../../src/workloads/wide-transaction-workload.ts';
import type { Workload } from '../../src/workloads/workload.ts';
import type { Cluster } from '../../src/rig/cluster.ts';
import { CalmCluster } from '../../testing/calm-cluster.ts';

/** Runs only the setup and the final check of a workload, without any fault. @param minMs the latency in each direction */
async function check(minMs: number, create: (cluster: Cluster) => Workload): Promise<void> {
  const { cluster } = new CalmCluster({
    latency: { minMs, meanMs: 0.5, spikes: 0, bandwidth: 100_000 },
  }).start();
  const run = new TestRun({ cluster, workloads: [create(cluster)], operationsMin: 0 });
  await run.start();
  await run.check();
}

describe.each([
  {
    title: 'two conflicting transactions over 20 ranges both commit',
    create: (cluster: Cluster) => new WideTransactionWorkload(cluster, 20),
    stall: 'liveness-transaction',
  },
  {
    title: 'a lease of 500 ms ends when nobody renews it',
    create: ({ clock }: Cluster) => new LeaseWorkload(clock),
    stall: 'liveness-lease',
  },
])('$title', ({ create, stall }) => {
  it('on a fast network', async () => {
    await expect(check(1, create)).resolves.toBeUndefined();
  });

  // A known fault of the store. When it is repaired, this test fails, and then requires the same as the one above.
  it('but not yet with a latency of 80 ms', async () => {
    await expect(check(80, create)).rejects.toThrow(stall);
  });
});
