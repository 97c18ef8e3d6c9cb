import { nodeId, Prng, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { dataKey, DEFAULT_KEYSPACE, RecoveryError } from '@holdfast/store';
import { expect, it } from 'vitest';
import { DisasterCluster } from '../../testing/disaster-cluster.ts';

const KEYS = ['ant', 'fox', 'owl', 'yak'];
/** Each of these has found a fault. `DISASTER_SEEDS=N` runs the seeds from 1 to N as well. */
const SEEDS = [
  17,
  27,
  76,
  134,
  213,
  310,
  328,
  505,
  ...Array.from({ length: Number(process.env['DISASTER_SEEDS'] ?? 0) }, (_, i) => i + 1),
];

it.each(SEEDS)(
  'a recovery during moves, splits and merges ends, and loses only what it names (seed %i)',
  async (seed) => {
    const random = new Prng(seed);
    const draw = (count: number): number => randomInteger(random, 0, count - 1);
    const nodes = Array.from({ length: 4 + draw(3) }, (_, i) => i + 1);
    const pick = (count: number): number[] =>
      nodes
        .map((node) => [random.nextU32(), node])
        .sort(([a], [b]) => a - b)
        .slice(0, count)
        .map(([, node]) => node)
        .sort((a, b) => a - b);
    const survivors = pick(1 + draw(Math.floor(nodes.length / 2)));
    const world = new DisasterCluster(nodes.length);
    await world.startNodes();
    const before = world.client();
    const acknowledged = new Map(KEYS.map((key) => [key, 0]));
    for (const key of KEYS) await world.within(before.keyspace('default').set(key, 0));
    await world.pass(randomPick(random, [1_000, 30_000]));
    const lagsFrom = draw(10);
    for (let step = 1; step <= 6; step++) {
      if (step === lagsFrom) world.powerOff(survivors[0]);
      const key = randomPick(random, ['c', 'g', 'k', 'p', 's']);
      const { cluster } = before;
      const move = () => cluster.move(randomPick(random, cluster.ranges().slice(1)).id, pick(3).map(nodeId));
      const change = randomPick(random, [
        move,
        move,
        () => cluster.split('default', key),
        () => cluster.merge('default', key),
      ]);
      change().catch(() => undefined);
      for (const row of KEYS) {
        before
          .keyspace('default')
          .set(row, step)
          .then(
            () => acknowledged.set(row, Math.max(step, acknowledged.get(row)!)),
            () => undefined,
          );
      }
      await world.pass(draw(randomPick(random, [300, 4_000])));
    }
    world.powerOff(...world.nodes.keys());
    await world.within(before.close());
    const plan = await world.recover(...survivors).catch((error: unknown) => {
      if (!(error instanceof RecoveryError)) throw error;
      // The operator leaves out the survivor that lags, or needs no recovery.
      expect(error.message).toMatch(/leave the directory of one|no recovery is needed/);
    });
    if (plan === undefined) return;

    await world.startNodes(survivors);
    const client = world.client();
    await world.pass(3_000);
    await world.within(client.cluster.settled(120_000), 130_000);
    expect((await world.within(client.cluster.members())).map(({ id }) => id)).toEqual(survivors);
    for (const key of KEYS) {
      const hex = Buffer.from(dataKey(DEFAULT_KEYSPACE.id, utf8(key))).toString('hex');
      const states = plan.ranges
        .filter(({ start, end }) => start <= hex && hex < end)
        .map(({ state }) => state);
      const value = (await world.within(client.keyspace<number>('default').get(key)))?.value ?? -1;
      if (states.every((state) => state === 'intact'))
        expect(value).toBeGreaterThanOrEqual(acknowledged.get(key)!);
      if (states.includes('lost')) expect(value).toBe(-1);
      await world.within(client.keyspace('default').set(key, 9));
    }
    expect([...world.errors]).toEqual([]);
  },
);
