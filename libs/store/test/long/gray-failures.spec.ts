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

describe('a slow leader', () => {
  const idle = { getRunnableMs: () => 0 };
  /** Each is called every 100 ms. */
  const faults = {
    /** A sync takes about 200 ms. */
    disk: ({ machine }: Server): void => {
      machine.faults.slowdown = 800;
    },
    /** The process stands still for 400 of every 500 ms. */
    pauses: ({ machine }: Server, step: number): void => {
      if (step % 5 === 0) machine.process!.pause();
      if (step % 5 === 4) machine.process!.resume();
    },
  };
  const causes = ['disk', 'pauses'] as const;

  it.each(causes)('gives up its ranges within 10 s, until it has recovered: %s', async (cause) => {
    const { world, leader, followers, write } = await start(idle);
    const fault = (step: number): void => faults[cause](leader, step);
    expect(await write(10_000, fault)).toBeLessThan(1);
    expect(leader.node!.status().slowness).toBe(cause);
    expect(countLed(leader)).toBe(0);
    expect(await write(3_000, fault)).toBe(1);

    leader.machine.faults.slowdown = 1;
    await world.pass(10_000);
    const handBack = async (): Promise<number> => {
      for (const { node } of followers)
        for (const replica of node!.ranges.values())
          if (replica.raft.transferLeadership(leader.id).ok) node!.ranges.wake(replica);
      await world.pass(3_000);
      return countLed(leader);
    };
    expect(await handBack()).toBe(0);
    await world.pass(55_000);
    expect(await handBack()).toBeGreaterThan(0);
  });

  it.each(causes)('is not blamed if all nodes are slow: %s', async (cause) => {
    const { world, write } = await start(idle);
    await write(9_000, (step) => {
      for (const server of world.servers) faults[cause](server, step);
    });
    for (const { node } of world.servers) expect(node!.status().slowness).toBeUndefined();
  });

  it('keeps its ranges if its turns are long because it is busy', async () => {
    let runnableMs = 0;
    const { leader, write } = await start({ getRunnableMs: () => runnableMs });
    const led = countLed(leader);
    await write(9_000, (step) => {
      faults.pauses(leader, step);
      if (step % 5 < 4) runnableMs += 100;
    });
    expect(leader.node!.status().slowness).toBeUndefined();
    expect(countLed(leader)).toBe(led);
  });
});
