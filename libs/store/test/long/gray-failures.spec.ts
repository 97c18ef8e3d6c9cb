import { type Server, SimulatedCluster, type StoreClusterOptions } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';

const countLed = ({ node }: Server): number =>
  [...node!.ranges.values()].filter(({ isLeader }) => isLeader).length;

async function start(options: Partial<StoreClusterOptions>) {
  const world = new SimulatedCluster(options).startAll();
  const keys = world.connect(0).keyspace<string>('default');
  await world.pass(2_000);
  const [leader, ...followers] = world.servers.toSorted((a, b) => countLed(b) - countLed(a));
  /** Starts a write every 100 ms for this long. Returns the share of them that has succeeded within 100 ms. */
  const write = async (ms: number, beforeEach?: (step: number) => void): Promise<number> => {
    let prompt = 0;
    for (let step = 0; step < ms / 100; step++) {
      beforeEach?.(step);
      const outcomes: boolean[] = [];
      keys.set('key', 'value').then(
        () => outcomes.push(true),
        () => outcomes.push(false),
      );
      await world.pass(100);
      if (outcomes.includes(true)) prompt++;
    }
    return prompt / (ms / 100);
  };
  await write(500);
  return { world, leader, followers, write };
}

describe('a node whose syncs do not return', () => {
  const settings = { diskStallExitMs: 15_000 };

  it('is unready within 10 s and ends at the limit, while writes go on', async () => {
    const { followers, write } = await start({ settings });
    const node = followers[0].node!;
    followers[0].machine.faults.stalledSyncs = true;
    expect(await write(10_000)).toBe(1);
    expect(node.isReady).toBe(false);
    expect(node.status()).toMatchObject({ state: 'serving', ready: false, isDiskStalled: true });
    expect(node.status().oldestDiskOperationMs).toBeCloseTo(10_000, -3);
    expect(await write(6_000)).toBe(1);
    expect(node.state).toBe('failed');
  });

  it.each(['stalled', 'down'])('stays while a peer is %s, and recovers with its disk', async (fault) => {
    const { world, followers, write } = await start({ settings });
    const node = followers[0].node!;
    for (const { machine } of followers) machine.faults.stalledSyncs = true;
    if (fault === 'down') world.kill(followers[1], 'kill');
    await write(100);
    await world.pass(20_000);
    expect(node.status()).toMatchObject({ state: 'serving', isDiskStalled: true });
    for (const { machine } of followers) machine.faults.stalledSyncs = false;
    await world.pass(5_000);
    expect(node.isReady).toBe(true);
  });

  it('does not count a pause of its process', async () => {
    const { world, followers, write } = await start({ settings });
    const [{ machine, node }] = followers;
    machine.faults.stalledSyncs = true;
    await write(100);
    machine.process!.pause();
    await world.pass(20_000);
    machine.process!.resume();
    await world.pass(2_000);
    expect(node!.status()).toMatchObject({ state: 'serving', isDiskStalled: false });
  });
});
