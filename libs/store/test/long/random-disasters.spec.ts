import { nodeId, Prng, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { dataKey, DEFAULT_KEYSPACE, RecoveryError } from '@holdfast/store';
import { expect, it } from 'vitest';
import { DisasterCluster } from '../../testing/disaster-cluster.ts';

const KEYS = ['ant', 'fox', 'owl', 'yak'];
/** `HOLDFAST_TEST_DISASTER_SEEDS=N` runs N seeds, beginning with `HOLDFAST_TEST_DISASTER_SEED`. */
const FIRST_SEED = Number(process.env['HOLDFAST_TEST_DISASTER_SEED'] ?? 1);
const SEEDS = Array.from(
  { length: Number(process.env['HOLDFAST_TEST_DISASTER_SEEDS'] ?? 6) },
  (_, i) => FIRST_SEED + i,
);

interface Write {
  readonly rows: readonly string[];
  /** The value that it writes. */
  readonly step: number;
  /** The writes that were acknowledged before it began. Others are concurrent, and can take effect later. */
  readonly earlier: readonly Write[];
}

it.each(SEEDS)(
  'a recovery during moves, splits and merges ends, and loses only what it names (seed %i)',
  async (seed) => {
    const random = new Prng(seed);
    const draw = (count: number): number => randomInteger(random, 0, count - 1);
    const nodes = Array.from({ length: 3 + draw(4) }, (_, i) => i + 1);
    const pick = (count: number): number[] =>
      nodes
        .map((node) => [random.nextU32(), node])
        .sort(([a], [b]) => a - b)
        .slice(0, count)
        .map(([, node]) => node)
        .sort((a, b) => a - b);
    const survivors = pick(1 + draw(nodes.length - 2));
    const world = new DisasterCluster(nodes.length);
    await world.startNodes();
    const before = world.client();
    const acknowledged: Write[] = [];
    const keyspace = before.keyspace('default');
    for (const key of KEYS) {
      await world.settle(keyspace.set(key, 0));
      acknowledged.push({ rows: [key], step: 0, earlier: [] });
    }
    await world.pass(randomPick(random, [1_000, 30_000]));
    const lagsFrom = draw(10);
    const isTimed = draw(2) === 0;
    for (let step = 1; step <= 6; step++) {
      if (step === lagsFrom) world.powerOff(survivors[0]);
      const key = randomPick(random, ['c', 'g', 'k', 'p', 's']);
      const { cluster } = before;
      const move = () => cluster.move(randomPick(random, cluster.ranges().slice(1)).id, pick(3).map(nodeId));
      const reshapes = [() => cluster.split('default', key), () => cluster.merge('default', key)];
      const change = randomPick(random, step === 6 && isTimed ? reshapes : [move, move, ...reshapes]);
      change().catch(() => undefined);
      // A transaction over all ranges holds locks, which delay merges and outlive their coordinator.
      const writes = draw(3) === 0 ? [KEYS] : KEYS.map((row) => [row]);
      const earlier = [...acknowledged];
      for (const rows of writes) {
        rows
          .reduce((atomic, row) => atomic.set(row, step), keyspace.atomic())
          .commit()
          .then(
            () => acknowledged.push({ rows, step, earlier }),
            () => undefined,
          );
      }
      if (step < 6 || !isTimed) await world.pass(draw(randomPick(random, [30, 300, 4_000])));
    }
    if (isTimed) {
      // The critical part of a split or a merge lasts only milliseconds.
      const countRanges = (): number =>
        [...world.nodes.values()].flatMap(({ ranges }) =>
          [...ranges.values()].filter(({ descriptor }) => descriptor.frozen === undefined),
        ).length;
      const count = countRanges();
      await world.scheduler.runUntil(world.scheduler.nowUs + 3_000_000, () => countRanges() !== count);
      await world.scheduler.runUntil(
        world.scheduler.nowUs + draw(randomPick(random, [1_000, 15_000])),
        () => false,
      );
    }
    world.powerOff(...world.nodes.keys());
    await world.settle(before.close());
    const plan = await world.plan(...survivors).catch((error: unknown) => {
      if (!(error instanceof RecoveryError)) throw error;
      expect(error.message).toContain('no recovery is needed');
    });
    if (plan === undefined) return;
    // The command can end at any moment on one machine. The operator then begins again, which must lose nothing more.
    const interrupted = survivors.at(draw(2 * survivors.length));
    for (const id of survivors) if (id < (interrupted ?? Infinity)) await world.apply(id, plan);
    if (interrupted !== undefined) {
      await world.interrupt(interrupted, plan, draw(60_000));
      await world.recoverFrom(...survivors);
    }

    await world.startNodes(survivors);
    const client = world.client();
    await world.pass(3_000);
    await world.settle(client.cluster.settled(120_000), 130_000);
    expect((await world.settle(client.cluster.members())).map(({ id }) => id)).toEqual(survivors);
    const findState = (key: string): string => {
      const hex = Buffer.from(dataKey(DEFAULT_KEYSPACE.id, utf8(key))).toString('hex');
      return plan.ranges.find(({ start, end }) => start <= hex && hex < end)!.state;
    };
    const safe = acknowledged.filter(({ rows }) => rows.every((row) => findState(row) === 'intact'));
    for (const key of KEYS) {
      const value = (await world.settle(client.keyspace<number>('default').get(key)))?.value ?? -1;
      const hasKey = ({ rows }: Write): boolean => rows.includes(key);
      const overwritten = safe.filter(hasKey).flatMap(({ earlier }) => earlier.filter(hasKey));
      expect(overwritten.map(({ step }) => step)).not.toContain(value);
      // Whatever a minority has lost, it has a row that all replicas had before the first change.
      expect(value === -1).toBe(findState(key) === 'lost');
      await world.settle(client.keyspace('default').set(key, 9));
    }
    for (const key of ['d', 'q']) await world.settle(client.cluster.split('default', key), 60_000);
    expect([...world.errors]).toEqual([]);
  },
);
