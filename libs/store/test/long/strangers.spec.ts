import { SimulatedCluster } from '@holdfast/sim';
import { RawClient } from '@holdfast/sim/testing/raw-client';
import { SESSIONS_MAX, STRANGERS_MAX } from '@holdfast/store';
import { expect, it } from 'vitest';

/** Less than the time that a new connection has for its hello. */
const SOON_MS = 2_000;

class World {
  readonly cluster = new SimulatedCluster().startAll();

  /** All nodes lose their connections, and can still write afterwards. */
  reunite(): void {
    const hosts = new Set(this.cluster.servers.map(({ machine }) => machine.host));
    this.cluster.network.breakConnections((from, to) => hosts.has(from) && hosts.has(to));
  }

  open(count: number, hello: 'none' | object): readonly RawClient[] {
    const { network } = this.cluster.addClientMachine(9);
    return this.cluster.addresses.flatMap((address) =>
      Array.from({ length: count }, () => new RawClient(network, address, hello)),
    );
  }
}

it('silent connections keep neither nodes nor clients out', async () => {
  const world = new World();
  await world.cluster.pass(3_000);
  world.open(STRANGERS_MAX + 5, 'none');
  await world.cluster.pass(100);
  world.reunite();
  await world.cluster.settle(world.cluster.connect(0).keyspace('default').set('k', 1), SOON_MS);
});

it('clients in any number keep no node out', async () => {
  const world = new World();
  await world.cluster.pass(3_000);
  const own = world.cluster.connect(0).keyspace('default');
  await world.cluster.settle(own.set('k', 1));
  const clients: RawClient[] = [];
  // In parts: together they would exceed the limit of connections without a handshake.
  for (let each = 0; each <= SESSIONS_MAX; each += STRANGERS_MAX / 2) {
    clients.push(...world.open(STRANGERS_MAX / 2, {}));
    await world.cluster.pass(100);
  }
  // Established connections take no place from new ones in their handshake.
  expect(clients.filter(({ ack }) => ack === undefined)).toHaveLength(0);
  expect(clients[0]?.ack?.refusal).toBeUndefined();
  expect(clients.at(-1)?.ack?.refusal).toBe('HF_OVERLOADED');
  world.reunite();
  await world.cluster.settle(own.set('k', 2), SOON_MS);
});
