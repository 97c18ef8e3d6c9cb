import { type NodeId, nodeId, pureKernels, rangeId } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { encodeHello, type Hello, PeerRole } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { isolate } from '../../src/cluster/isolation.ts';
import type { Server } from '../../src/cluster/server.ts';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';
import { findLeader } from '../../testing/range-leader.ts';
import { clientHello, RawClient } from '../../testing/raw-client.ts';

class World extends SimulatedCluster {
  readonly client = this.startAll().connect(0);
  readonly numbers = this.client.keyspace<number>('default');

  /** Returns the leader of the key `n`, which is 0. */
  async prepare(): Promise<Server> {
    await this.settle(this.numbers.set('n', 0));
    await this.pass(2000);
    await this.settle(this.numbers.set('n', 0));
    return findLeader(this, 'n').server;
  }

  async read(): Promise<number | undefined> {
    return (await this.settle(this.numbers.get('n')))?.value;
  }
}

describe('a client that is cut from a leader', () => {
  it.each(['requests', 'responses'])('writes exactly once within 3 s when its %s are lost', async (lost) => {
    const world = new World();
    const { id, machine } = await world.prepare();
    const hosts = [world.clientHosts[0], machine.host];
    const [from, to] = lost === 'requests' ? hosts : hosts.toReversed();
    world.network.link(from, to).sever();
    await world.settle(world.numbers.increment('n', 1, { idempotencyKey: 'once' }), 3000);
    const { members } = await world.settle(world.client.cluster.status());
    expect(members.filter(({ relayedVia }) => relayedVia !== undefined)).toMatchObject([
      { id, connected: true },
    ]);
    world.network.healAll();
    await world.pass(2000);
    expect(await world.read()).toBe(1);
  });

  it('completes a query within 3 s, and keeps its lock', async () => {
    const world = new World();
    const { machine } = await world.prepare();
    const lock = await world.settle(world.client.lock('job', { ttlMs: 10_000 }));
    isolate(world, machine.host, world.clientHosts);
    const rows = Array.fromAsync(world.client.query('SELECT COUNT(*) AS n FROM "default"'));
    expect(await world.settle(rows, 3000)).toEqual([{ n: 1 }]);
    await world.pass(20_000);
    expect(lock.signal.aborted).toBe(false);
  });

  it('takes no relay to a leader that no node reaches', async () => {
    const world = new World();
    isolate(world, (await world.prepare()).machine.host, [...world.serverHosts, ...world.clientHosts]);
    await world.settle(world.numbers.set('n', 1, { idempotencyKey: 'one' }));
    world.network.healAll();
    const isRelayed = (): boolean => world.client.topology?.relayed.length !== 0;
    await world.pass(5000, isRelayed);
    expect(isRelayed()).toBe(false);
  });

  it('returns to the direct connection without repeating a write or missing a change', async () => {
    const world = new World();
    const { machine } = await world.prepare();
    const lost: string[] = [];
    const client = world.connect(1, { retried: (code) => void lost.push(code) });
    const numbers = client.keyspace<number>('default');
    const seen: unknown[] = [];
    const watching = (async (): Promise<void> => {
      for await (const change of numbers.watch({ prefix: 'n' })) {
        if (change.type !== 'put') return;
        seen.push(change.value);
      }
    })();
    await world.pass(500);
    const heal = isolate(world, machine.host, [world.clientHosts[1]]);
    await world.settle(world.numbers.increment('n'));
    await world.pass(5000);
    expect(seen).toEqual([1]);
    expect(client.topology?.relayed).toHaveLength(1);

    heal();
    for (const host of world.serverHosts) world.network.link(host, world.clientHosts[1]).clogMs = 50;
    const write = async (): Promise<void> => {
      for (let i = 0; i < 100; i++) await numbers.increment('n');
    };
    await world.settle(write());
    expect(client.topology?.relayed).toEqual([]);
    await world.settle(numbers.delete('n'));
    await world.settle(watching);
    expect(seen).toEqual(Array.from({ length: 101 }, (_, i) => i + 1));
    expect(lost).toEqual([]);
  });

  it('carries large values, and takes another relay when the first one dies', FULL_SCALE_ONLY, async () => {
    const world = new World();
    isolate(world, (await world.prepare()).machine.host, world.clientHosts);
    const texts = world.client.keyspace<string>('default');
    const large = 'x'.repeat(900_000);
    await expect(world.settle(texts.set('n', 'lost'))).rejects.toMatchObject({ outcome: 'unknown' });
    await world.settle(texts.set('n', large));
    expect((await world.settle(texts.get('n')))?.value).toBe(large);
    world.kill(
      world.servers.find(({ id }) => id === world.client.topology?.relayed[0].via)!,
      'kill',
    );
    await world.settle(world.numbers.set('n', 2, { idempotencyKey: 'two' }), 3000);
    expect(await world.read()).toBe(2);
  });
});

it('a leader that is cut from one follower keeps writing, and the follower knows that it is alive', async () => {
  const world = new World();
  const leader = await world.prepare();
  const { machine, node } = world.servers.find((server) => server !== leader)!;
  isolate(world, leader.machine.host, [machine.host]);
  for (let second = 0; second < 60; second++) {
    await world.pass(1000);
    await world.settle(world.numbers.increment('n'), 1000);
    expect(node!.peers().map(({ verdict }) => verdict)).not.toContain('dead');
  }
  expect(node!.status().connected).not.toContain(leader.id);
  expect(node!.replication().underReplicated).toBe(0);
});

describe('a transaction over several ranges', () => {
  const KEYS = ['a', 'd', 'n', 'z'];
  const commit = (world: World): Promise<unknown> =>
    world.settle(
      KEYS.reduce((atomic, key) => atomic.set(key, 1), world.numbers.atomic()).commit({ deadlineMs: 1000 }),
    );
  const moveLeader = async (world: World, key: string, to: NodeId): Promise<void> => {
    const { server, replica } = findLeader(world, key);
    replica.raft.transferLeadership(to);
    server.node!.ranges.wake(replica);
    await world.pass(100);
    expect(findLeader(world, key).server.id).toBe(to);
  };

  it('commits while their leaders are cut from each other', async () => {
    const world = new World({ settings: { leaders: 'spread' } });
    await world.prepare();
    for (const [i, key] of KEYS.entries()) await moveLeader(world, key, nodeId(1 + (i % 2)));
    isolate(world, world.serverHosts[0], [world.serverHosts[1]]);
    for (let i = 0; i < 10; i++) {
      await world.settle(world.numbers.setMany(KEYS.map((key) => [key, 0] as const)));
      await world.pass(500);
    }
    await commit(world);
    expect(await world.read()).toBe(1);
  });

  it(
    'commits after their leaders have left and returned, on more nodes than replicas',
    FULL_SCALE_ONLY,
    async () => {
      const world = new World({ nodes: 5, settings: { leaders: 'spread' } });
      await world.prepare();
      await world.pass(32_000);
      const moves = KEYS.map((key) => {
        const { server, replica } = findLeader(world, key);
        return { key, home: server.id, away: replica.descriptor.conf.voters.find((id) => id !== server.id)! };
      });
      for (const place of ['away', 'home'] as const) {
        for (const move of moves) await moveLeader(world, move.key, move[place]);
        await world.pass(2500);
      }
      await commit(world);
      expect(await world.read()).toBe(1);
    },
  );
});

it(
  'a client learns of a split although the source of its map has a stalled disk',
  FULL_SCALE_ONLY,
  async () => {
    const world = new World({ getRunnableMs: () => 0 });
    await world.prepare();
    await world.settle(world.client.cluster.status());
    world.findLeader(rangeId(1))!.machine.faults.stalledSyncs = true;
    await world.settle(world.numbers.set('n', 1, { idempotencyKey: 'one' }));
    await world.pass(10_000);
    await world.settle(world.connect(1).cluster.split('default', 'm'));
    await world.settle(world.numbers.set('n', 2));
    expect(await world.read()).toBe(2);
  },
);

describe('a relay', () => {
  const RELAYED = { wantsRelay: true, toNodeId: nodeId(2) };

  it('needs a token of both nodes, and connects only clients, and only to its peers', async () => {
    const world = new World();
    await world.prepare();
    world.servers[0].node!.replaceTokens(['both', 'relay']);
    world.servers[1].node!.replaceTokens(['both', 'target']);
    const { network } = world.addClientMachine(1);
    const greet = async (hello: Partial<Hello>): Promise<unknown> => {
      const raw = new RawClient(network, world.addresses[0], { ...RELAYED, token: 'both', ...hello });
      await world.pass(100);
      return raw.ack?.refusal ?? raw.ack?.nodeId;
    };
    expect(await greet({})).toBe(2);
    expect(await greet({ token: 'relay' })).toBe('HF_UNAUTHENTICATED');
    expect(await greet({ token: 'target' })).toBe('HF_UNAUTHENTICATED');
    expect(await greet({ toNodeId: nodeId(1) })).toBe('HF_UNAVAILABLE');
    expect(await greet({ toNodeId: nodeId(9) })).toBe('HF_UNAVAILABLE');
    expect(
      await greet({
        role: PeerRole.node,
        nodeId: nodeId(3),
        clusterId: world.servers[0].node!.self.clusterId,
      }),
    ).toBe('HF_WRONG_NODE');
  });

  it('is refused while a node has 256', FULL_SCALE_ONLY, async () => {
    const world = new World();
    await world.prepare();
    const { network } = world.addClientMachine(1);
    const clients = Array.from({ length: 257 }, () => new RawClient(network, world.addresses[0], RELAYED));
    await world.pass(500);
    expect(clients.flatMap(({ ack }) => ack?.refusal ?? [])).toEqual(['HF_UNAVAILABLE']);
  });

  it('stops reading while its target takes nothing', async () => {
    const world = new World();
    await world.prepare();
    const connection = world.addClientMachine(1).network.connect(world.addresses[0]);
    connection.start({ onOpen() {}, onData() {}, onDrain() {}, onClose() {} });
    connection.write(encodeHello(pureKernels, 1, clientHello(RELAYED)));
    await world.pass(100);
    world.network.link(world.serverHosts[0], world.serverHosts[1]).sever();
    const chunk = new Uint8Array(100_000);
    for (let i = 0; i < 100; i++) connection.write(chunk);
    await world.pass(1000);
    expect(connection.bytesQueued).toBeGreaterThan(70 * chunk.length);
  });
});
