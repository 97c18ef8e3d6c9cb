import { SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';

const KEYS = 20;

describe('a disk that is lost when the power fails everywhere', () => {
  it('is not taken for a new one by a node that lacks the last writes', async () => {
    const world = new SimulatedCluster().startAll();
    const { coverage } = world;
    const [lost, behind, whole] = world.servers;
    const values = world.connect(0).keyspace('default');
    await world.pass(3_000);
    world.kill(behind, 'power');
    for (let i = 0; i < KEYS; i++) await world.settle(values.set(`k${i}`, `v${i}`));
    for (const server of [lost, whole]) world.kill(server, 'power');
    world.wipe(lost);
    for (const server of [lost, behind]) world.start(server);
    // Enough for any election. The two would be a majority if the empty disk counted.
    await world.pass(10_000);
    expect(coverage.count('empty disk refused')).toBe(1);
    expect(behind.node?.status().ranges.some(({ leader }) => leader !== 0)).toBe(false);
    world.start(whole);
    for (let i = 0; i < KEYS; i++)
      expect(await world.settle(values.get(`k${i}`))).toMatchObject({ value: `v${i}` });
  });
});
