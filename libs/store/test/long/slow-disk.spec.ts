import { type Server, SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { LoadedCluster } from '../../testing/loaded-cluster.ts';

it('large values are written in time when all disks are equally slow', async () => {
  const world = new SimulatedCluster().startAll();
  const { coverage, scheduler } = world;
  const client = world.connect(0);
  // The first elections would take several syncs more.
  await world.pass(2_000);
  // A sync takes half a second, or a little more.
  for (const { machine } of world.servers) machine.faults.slowdown = 2_000;
  const value = 'x'.repeat(900_000);
  const rows = Array.from({ length: 8 }, (_, i) => [`large/${i}`, value] as const);
  const steppedDown = coverage.count('leader stepped down');
  const sinceMs = scheduler.nowMs;
  await world.settle(client.keyspace<string>('default').setMany(rows));
  expect(scheduler.nowMs - sinceMs).toBeLessThan(5_000);
  expect(coverage.count('leader stepped down')).toBe(steppedDown);
});

describe('a leader whose disk hangs', () => {
  it('hands over leadership, and no write waits for its disk', async () => {
    const world = new LoadedCluster({ seed: 3 });
    const { coverage } = world;
    const { workers } = world.workload;
    const led = ({ node }: Server): number =>
      node?.status().ranges.filter(({ role }) => role === 'leader').length ?? 0;
    await world.pass(3_000);
    const slow = world.servers.find((server) => led(server) > 0)!;
    const before = led(slow);
    // Every sync takes a second or more.
    slow.machine.faults.slowdown = 10_000;
    // Requests in its log at that time reach their deadline.
    await world.pass(6_000);
    const written = workers.map(({ writes }) => writes);
    await world.pass(3_000);
    expect(coverage.count('ranges offered because of a slow disk')).toBeGreaterThan(0);
    // Ranges without writes keep their leader.
    expect(led(slow)).toBeLessThan(before);
    workers.forEach(({ writes }, i) => expect(writes).toBeGreaterThan(written[i] + 30));
  });
});
