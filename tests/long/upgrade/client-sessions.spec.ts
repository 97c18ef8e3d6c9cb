import { DirectClient } from '@holdfast/client/direct';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { CLUSTER_ID, SimulatedCluster } from '@holdfast/sim';
import { type HoldfastError, PROTOCOL_VERSION_MAX, PROTOCOL_VERSION_MIN } from '@holdfast/wire';
import { expect, it } from 'vitest';

const SEEDS = Array.from(
  { length: Number(process.env['HOLDFAST_TEST_SESSION_SEEDS'] ?? 4) },
  (_, i) => i + 1,
);
/** In one range of a new cluster. */
const KEYS = ['m1', 'm2', 'm3', 'm4'];
const WRITERS = 12;
const CHANGES = 30;

// The cluster begins with the oldest version, and is upgraded to the newest one after a third of the changes.
it.each(SEEDS)(
  'increments count once across lost responses, splits, merges and an upgrade (seed %i)',
  async (seed) => {
    const random = new Prng(seed);
    const faults = random.fork();
    let isFaulty = false;
    const world = new SimulatedCluster({
      seed,
      latency: { minMs: 1, meanMs: 5, spikes: 0.01, bandwidth: 100_000 },
      settings: {
        commandVersion: PROTOCOL_VERSION_MIN,
        finalize: 'manual',
        stepRows: randomPick(random, [50, 1_000]),
        buggify: (point) => isFaulty && point === 'answer-lost' && randomChance(faults, 0.1),
      },
    }).startAll();
    const connect = (index: number): DirectClient =>
      new DirectClient({
        ...world.addClientMachine(index),
        seeds: world.addresses,
        clusterId: CLUSTER_ID,
        deadlineMs: 20_000,
        exactlyOnce: true,
      });
    const [operator, ...clients] = [0, 1, 2].map(connect);
    await world.pass(2_000);

    const counters = KEYS.map((key) => ({ key, values: [] as number[], unknown: 0 }));
    let replayed = 0;
    const write = async (writer: number): Promise<void> => {
      const counter = counters[writer % KEYS.length];
      const rows = clients[writer % 3 === 0 ? 0 : 1].keyspace<number>('default');
      for (;;) {
        if (!isFaulty) return;
        try {
          const result = await rows.increment(counter.key);
          counter.values.push(result.value);
          if (result.replayed) replayed++;
        } catch (error) {
          if ((error as HoldfastError).outcome !== 'not_applied') counter.unknown++;
        }
      }
    };
    isFaulty = true;
    const writing = Promise.all(Array.from({ length: WRITERS }, (_, i) => write(i)));
    const bounds = new Set<string>();
    for (let i = 0; i < CHANGES; i++) {
      const key = randomPick(random, KEYS.slice(1));
      const isBound = bounds.delete(key) || !bounds.add(key);
      const changes = [operator.cluster[isBound ? 'merge' : 'split']('default', key)];
      if (i === CHANGES / 3) changes.push(operator.cluster.change({ finalize: true }));
      if (randomChance(random, 0.2)) {
        await world.pass(randomInteger(random, 0, 50));
        const server = randomPick(random, world.servers);
        world.kill(server, 'kill');
        world.start(server);
      }
      await world.settle(Promise.allSettled(changes), 60_000);
    }
    isFaulty = false;
    await world.settle(writing);

    expect((await world.settle(operator.cluster.status())).formats).toBe(PROTOCOL_VERSION_MAX);
    expect(replayed).toBeGreaterThan(50);
    for (const { key, values, unknown } of counters) {
      const final = (await world.settle(operator.keyspace<number>('default').get(key)))!.value;
      expect(new Set(values).size).toBe(values.length);
      expect(final).toBeGreaterThanOrEqual(values.length);
      expect(final).toBeLessThanOrEqual(values.length + unknown);
    }
  },
);
