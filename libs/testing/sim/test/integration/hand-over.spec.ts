import type { Keyspace } from '@holdfast/client';
import { type NodeId, pureKernels, rangeId } from '@holdfast/io';
import type { Node } from '@holdfast/store';
import { encodeHello } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';
import { clientHello, RawClient } from '../../testing/raw-client.ts';
import type { Server } from '../../src/cluster/server.ts';

type Replica = NonNullable<ReturnType<Node['ranges']['get']>>;

/** The range of the written keys. */
const RANGE = rangeId(4);

class World {
  readonly cluster = new SimulatedCluster();
  /** The leaders that the client assumed, in order. */
  readonly heard: string[] = [];
  readonly #values: Keyspace<unknown>;

  constructor() {
    this.cluster.startAll();
    this.#values = this.cluster
      .connect(0, {
        leaderFound: (range, node) => void (range === RANGE && this.heard.push(`found ${node}`)),
        leaderLost: (range, node) => void (range === RANGE && this.heard.push(`lost ${node}`)),
      })
      .keyspace('default');
  }

  /** Writes and returns the duration in milliseconds. */
  async write(value: number): Promise<number> {
    const { scheduler } = this.cluster;
    const beganMs = scheduler.nowMs;
    await this.cluster.settle(this.#values.set('k', value));
    return scheduler.nowMs - beganMs;
  }

  async read(): Promise<unknown> {
    return (await this.cluster.settle(this.#values.get('k')))?.value;
  }

  get leader(): { readonly server: Server; readonly replica: Replica } {
    for (const server of this.cluster.servers) {
      const replica = server.node?.ranges.get(RANGE);
      if (replica?.isLeader === true) return { server, replica };
    }
    throw new Error('nobody leads');
  }

  /** Another node. */
  get transferee(): Server {
    const { server: leader } = this.leader;
    return this.cluster.servers.find((server) => server !== leader)!;
  }

  /** The leader transfers the range: its writes wait from now on. */
  give(transferee: NodeId): void {
    const { server, replica } = this.leader;
    expect(replica.raft.transferLeadership(transferee).ok).toBe(true);
    server.node?.ranges.wake(replica);
  }
}

describe('a write while the leadership is handed over', () => {
  it('is reported at its end, with the new leader', async () => {
    const world = new World();
    await world.cluster.pass(3_000);
    const usualMs = await world.write(1);
    await world.write(2);
    const { server } = world.leader;
    const { transferee } = world;
    world.heard.length = 0;
    world.give(transferee.id);
    // The time of an election and one more request, but no back-off of the client, which starts at 10 ms.
    expect(await world.write(3)).toBeLessThan(usualMs + 10);
    expect(world.leader.server).toBe(transferee);
    expect(world.heard).toEqual([`lost ${server.id}`, `found ${transferee.id}`]);
    expect(await world.read()).toBe(3);
  });

  it('waits for the end of one that comes to nothing, and the leader stays known', async () => {
    const world = new World();
    await world.cluster.pass(3_000);
    await world.write(1);
    const { server } = world.leader;
    const { transferee } = world;
    const { network } = world.cluster;
    network.link(server.machine.host, transferee.machine.host).sever();
    world.heard.length = 0;
    world.give(transferee.id);
    const tookMs = await world.write(2);
    // An election timeout.
    expect(tookMs).toBeGreaterThan(500);
    expect(tookMs).toBeLessThan(2_500);
    expect(world.heard).toEqual([]);
    expect(await world.read()).toBe(2);
  });
});

describe('a node that stops', () => {
  it('responds to a write that was on its way, so that its outcome is known', async () => {
    const world = new World();
    await world.cluster.pass(3_000);
    await world.write(1);
    const { server } = world.leader;
    const { network, clientHosts } = world.cluster;
    // The other nodes have taken over long before the write arrives.
    network.link(clientHosts[0], server.machine.host).clogMs = 100;
    const beganMs = world.cluster.scheduler.nowMs;
    const stopping = server.node!.stop().then(() => world.cluster.scheduler.nowMs - beganMs);
    await world.write(2);
    // The client has closed the connection; the longest wait would be 3 s.
    expect(await world.cluster.settle(stopping)).toBeLessThan(1000);
    expect(await world.read()).toBe(2);
  });

  it('rejects the hello of a client that was connected before and has missed the goAway', async () => {
    const { cluster } = new World();
    await cluster.pass(3_000);
    const [server] = cluster.servers;
    const { network } = cluster.addClientMachine(1);
    // The node waits for the first client to close its connection.
    const [known, late] = [
      new RawClient(network, server.address),
      new RawClient(network, server.address, 'none'),
    ];
    await cluster.pass(100);
    const stopping = server.node!.stop();
    late.send(encodeHello(pureKernels, 1, clientHello()));
    await cluster.settle(stopping);
    expect([known.ack?.refusal, late.ack?.refusal]).toEqual([undefined, 'HF_UNAVAILABLE']);
  });
});
