import { RaftInvariants, SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import type { NodeId } from '@holdfast/io';

const SPLITS = 40;

function start(): { readonly world: SimulatedCluster; readonly sent: () => number } {
  const splits = Array.from({ length: SPLITS }, (_, i) => `k${String(i).padStart(2, '0')}`);
  const world = new SimulatedCluster({ settings: { splits } });
  let messages = 0;
  const { invariants } = world;
  const observerOf = (node: NodeId) => RaftInvariants.prototype.of.call(invariants, node);
  invariants.of = (node) => {
    const observer = observerOf(node);
    return {
      ...observer,
      sent: (message) => {
        messages++;
        observer.sent(message);
      },
    };
  };
  world.startAll();
  return { world, sent: () => messages };
}

describe('ranges without work', () => {
  it('send nothing, wake up for a write, and sleep again', async () => {
    const { world, sent } = start();
    await world.pass(10_000);
    const asleep = sent();
    await world.pass(20_000);
    expect(sent() - asleep).toBe(0);
    const client = world.connect(0);
    let written = false;
    void client
      .keyspace('default')
      .set('k07/x', 1)
      .then(() => (written = true));
    await world.pass(200);
    expect(written).toBe(true);
    await world.pass(10_000);
    const again = sent();
    // One range was active for two seconds, and the others slept.
    expect(again - asleep).toBeLessThan(300);
    await world.pass(20_000);
    expect(sent() - again).toBe(0);
  });

  it('miss a leader that dies or vanishes, and a follower that comes back gets what it missed', async () => {
    const { world } = start();
    await world.pass(10_000);
    const [first] = world.servers;
    world.kill(first, 'power');
    await world.pass(15_000);
    const leaders = world.servers[1].node?.status().ranges.map(({ leader }) => leader) ?? [];
    expect(leaders.length).toBeGreaterThan(SPLITS);
    expect(leaders.filter((leader) => leader === 0 || leader === first.id)).toEqual([]);
    world.start(first);
    await world.pass(10_000);
    const applied = world.servers.map(({ node }) =>
      node?.status().ranges.map((range) => `${range.id}: ${range.applied}`),
    );
    expect(applied[0]).toEqual(applied[1]);
  });
});
