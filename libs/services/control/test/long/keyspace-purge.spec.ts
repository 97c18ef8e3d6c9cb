import { DirectClient } from '@holdfast/client/direct';
import { KeyspacePurger, PURGE_INTERVAL_MS } from '@holdfast/control';
import { Prng, randomPick } from '@holdfast/io';
import { CLUSTER_ID, SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';

const DOOMED_KEYS = 3000;
const KEPT_KEYS = 300;
const WAIT_MS_MAX = 5 * PURGE_INTERVAL_MS;

class World extends SimulatedCluster {
  client(index: number): {
    readonly client: DirectClient;
    readonly purger: (purged: string[]) => KeyspacePurger;
  } {
    const environment = this.addClientMachine(index);
    const client = new DirectClient({ ...environment, seeds: this.addresses, clusterId: CLUSTER_ID });
    const { clock } = environment;
    const purger = (purged: string[]): KeyspacePurger =>
      new KeyspacePurger({
        keyspaces: client.keyspaceAdmin,
        clock,
        random: new Prng(index + 1),
        purged: (name) => purged.push(name),
      });
    return { client, purger };
  }

  readonly settled = <T>(promise: Promise<T>): Promise<T> => this.settle(promise, WAIT_MS_MAX);

  async until(holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds() && waitedMs < WAIT_MS_MAX; waitedMs += 20) await this.pass(20);
    expect(holds()).toBe(true);
  }
}

/** Number of keys of a keyspace on a node. No client can read those of a deleted keyspace. */
async function count({ servers, settled }: World, id: number): Promise<number> {
  const { node } = servers.find((server) => server.node !== undefined) ?? {};
  if (node === undefined) throw new Error('no node is up');
  const start = Uint8Array.of(2, 0, 0, 0, id);
  const end = Uint8Array.of(2, 0, 0, 0, id + 1);
  const counted = async (): Promise<number> => {
    let keys = 0;
    for await (const _ of node.tree.scan({ start, end })) keys++;
    return keys;
  };
  return settled(counted());
}

describe('a deleted keyspace', () => {
  it.each([1, 3])(
    'goes to the last key although purgers and leaders die, and takes nothing else with it (seed %i)',
    async (seed) => {
      const world = new World({ seed }).startAll();
      const { client } = world.client(0);
      const doomed = await world.settled(client.keyspaces.create('doomed'));
      const kept = await world.settled(client.keyspaces.create('kept'));
      for (const [name, keys] of [
        ['doomed', DOOMED_KEYS],
        ['kept', KEPT_KEYS],
      ] as const) {
        const keyspace = client.keyspace<number>(name);
        const writes = Array.from({ length: keys }, (_, i) => keyspace.set(`key-${i}`, i));
        await world.settled(Promise.all(writes));
      }
      await world.settled(client.keyspaces.delete('doomed'));

      // One purger ends in the middle of its work, and so does a node.
      const first = world.client(1);
      const purger = first.purger([]);
      purger.wake();
      while ((await count(world, doomed.id)) === DOOMED_KEYS) await world.pass(1);
      purger.close();
      await first.client.close();
      const victim = randomPick(new Prng(seed), world.servers);
      world.kill(victim, 'power');
      await world.pass(3_000);
      const left = await count(world, doomed.id);
      expect(left).toBeGreaterThan(0);
      expect(left).toBeLessThan(DOOMED_KEYS);

      // Two other clients continue at the same time, without any information.
      const purged: string[] = [];
      const others = [world.client(2), world.client(3)];
      const purgers = others.map((other) => other.purger(purged));
      await world.until(() => purged.length > 0);
      expect(await world.settled(client.keyspaces.deleted())).toEqual([]);
      await world.pass(100);
      expect(await count(world, doomed.id)).toBe(0);
      expect(await count(world, kept.id)).toBe(KEPT_KEYS);
      for (const one of purgers) one.close();
      for (const other of others) await other.client.close();
    },
  );
});
