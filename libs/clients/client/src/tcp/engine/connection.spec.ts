import { utf8 } from '@holdfast/io';
import { rangeKey } from '@holdfast/transport';
import { describe, expect, it } from 'vitest';
import { FakeCluster, USERS } from '../../../testing/fake-cluster.ts';
import { put } from '../../../testing/ops.ts';

describe('the range map', () => {
  it('is requested again when a node reports that it is old', async () => {
    const cluster = await FakeCluster.start(3, ['m']);
    const client = await cluster.readyClient();
    cluster.ranges = [{ ...cluster.ranges[0], end: new Uint8Array(0), leader: 3, id: 99 }];
    cluster.generation++;
    await cluster.clock.settle(Promise.all(['a', 'b', 'x', 'y'].map((key) => client.execute(put(key)))));
    expect(cluster.node(3).ops).toBe(4);
    await client.close();
  });

  it('is found again after all nodes have exchanged their addresses', async () => {
    const cluster = await FakeCluster.start(2);
    const client = await cluster.readyClient();
    const [one, two] = [cluster.node(1), cluster.node(2)];
    const [first, second] = [one, two].map((node) => ({
      address: node.address,
      serve: node.serve.bind(node),
    }));
    Object.assign(one, second);
    Object.assign(two, first);
    cluster.generation++;
    for (const connection of [...one.connections, ...two.connections]) connection.close();
    await cluster.clock.run(100);
    expect((await cluster.clock.settle(client.execute(put('a')))).outcome).toBe('applied');
    await client.close();
  });

  it('is sent whole by another node than before, also with the same generation', async () => {
    const cluster = await FakeCluster.start(2);
    cluster.lead(0, 2);
    const client = await cluster.readyClient({ seeds: [cluster.node(1).address] });
    // The client has the map of node 1. Node 2 counts as many changes, and one of them is a split.
    const [whole] = cluster.ranges;
    const middle = rangeKey(USERS, utf8('m'));
    cluster.ranges = [
      { ...whole, end: middle },
      { ...whole, id: whole.id + 1, start: middle },
    ];
    const written = await cluster.clock.settle(client.execute(put('z')));
    expect(written.outcome).toBe('applied');
    await client.close();
  });

  it.each([
    ['the leader of the first range', 2, 2],
    ['the same node as before when that leader is unreachable', 3, 1],
  ])('is sent whole once by a node, and later only its changes: by %s', async (_, leader, whole) => {
    const cluster = await FakeCluster.start(3, ['m']);
    cluster.lead(0, leader);
    const asked: (readonly [node: number, known: number])[] = [];
    const mapFor = cluster.mapFor.bind(cluster);
    cluster.mapFor = (node, known) => {
      asked.push([node, known]);
      return mapFor(node, known);
    };
    const client = await cluster.readyClient({ seeds: [cluster.node(1).address] });
    if (leader === 3) cluster.kill(3);
    // The second range has another leader.
    cluster.lead(1, 2);
    for (let i = 0; i < 5; i++) {
      await cluster.clock.run(5_001);
      await cluster.clock.settle(client.execute(put('x')));
      await cluster.clock.run(5);
    }
    expect(asked.length).toBeGreaterThan(4);
    expect(asked.filter(([, known]) => known === 0)).toHaveLength(whole);
    await client.close();
  });

  it('is requested again, as a linearizable one, for an unknown keyspace, since a node can lag behind', async () => {
    const cluster = await FakeCluster.start(1);
    const client = await cluster.readyClient();
    const asked = cluster.node(1).maps;
    const error = await cluster.clock.failure(client.execute(put('a', { keyspace: 'orders' })));
    expect(error).toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND', outcome: 'not_applied' });
    expect(cluster.node(1).maps).toBe(asked + 2);
    cluster.keyspaces = [
      ...cluster.keyspaces,
      {
        keyspaceId: 8 as never,
        name: 'orders',
        replication: 'raft',
        factor: 0,
        defaultTtlMs: 0,
        keyBytesMax: 0,
        valueBytesMax: 0,
      },
    ];
    cluster.generation++;
    await cluster.clock.settle(client.execute(put('a', { keyspace: 'orders' })));
    await client.close();
  });

  it('is requested by many operations together', async () => {
    const cluster = await FakeCluster.start(1);
    const client = await cluster.readyClient();
    const asked = cluster.node(1).maps;
    const misses = Array.from({ length: 100 }, (_, i) => client.execute(put('a', { keyspace: `none${i}` })));
    await cluster.clock.settle(Promise.allSettled(misses));
    expect(cluster.node(1).maps - asked).toBeLessThan(misses.length / 2);
    await client.close();
  });
});

describe('the handshake', () => {
  it('refused for good fails at once', async () => {
    const cluster = await FakeCluster.start(1);
    const node = cluster.node(1);
    const accept = node.handshake;
    node.handshake = (hello) => ({ ...accept(hello), refusal: 'HF_UNAUTHENTICATED', version: 0 });
    const client = cluster.client({ token: 'wrong' });
    const write = client.execute(put('a'));
    write.catch(() => undefined);
    expect(await cluster.clock.failure(client.ready())).toMatchObject({ code: 'HF_UNAUTHENTICATED' });
    expect(await cluster.clock.failure(write)).toMatchObject({
      code: 'HF_UNAUTHENTICATED',
      outcome: 'not_applied',
    });
    await client.close();
  });

  it('reports a token that is no longer accepted, also to operations that wait for a newer map', async () => {
    const cluster = await FakeCluster.start(1);
    const client = await cluster.readyClient();
    const node = cluster.node(1);
    const accept = node.handshake;
    node.handshake = (hello) => ({ ...accept(hello), refusal: 'HF_UNAUTHENTICATED', version: 0 });
    cluster.kill(1);
    await node.start();
    await cluster.clock.run(100);
    expect(await cluster.clock.failure(client.execute(put('a')))).toMatchObject({
      code: 'HF_UNAUTHENTICATED',
      outcome: 'not_applied',
    });
    await client.close();
  });

  it('with another cluster is refused by the client', async () => {
    const cluster = await FakeCluster.start(1);
    const client = cluster.client({ clusterId: '0'.repeat(32) });
    expect(await cluster.clock.failure(client.ready())).toMatchObject({ code: 'HF_WRONG_CLUSTER' });
    await client.close();
  });

  it('goes to the next seed when one is dead', async () => {
    const cluster = await FakeCluster.start(2);
    cluster.kill(1);
    cluster.lead(0, 2);
    const client = await cluster.readyClient();
    await cluster.clock.settle(client.execute(put('a')));
    await client.close();
  });

  it('without a reachable node ends at the deadline', async () => {
    const cluster = await FakeCluster.start(2);
    cluster.kill(1);
    cluster.network.silence(cluster.node(2).address);
    const client = cluster.client();
    expect(await cluster.clock.failure(client.ready(2000))).toMatchObject({ code: 'HF_UNAVAILABLE' });
    await client.close();
  });
});

describe('closing', () => {
  it('fails everything under way with an honest outcome', async () => {
    const cluster = await FakeCluster.start(1);
    const client = await cluster.readyClient();
    cluster.node(1).script = () => true;
    const sent = client.execute(put('a'));
    await cluster.clock.run(5);
    const queued = client.execute(put('b'));
    await client.close();
    const late = client.execute(put('c'));
    for (const promise of [sent, queued, late]) promise.catch(() => undefined);
    expect(await cluster.clock.failure(sent)).toMatchObject({ code: 'HF_CANCELLED', outcome: 'unknown' });
    expect(await cluster.clock.failure(queued)).toMatchObject({
      code: 'HF_CANCELLED',
      outcome: 'not_applied',
    });
    expect(await cluster.clock.failure(late)).toMatchObject({ code: 'HF_CANCELLED', outcome: 'not_applied' });
    expect(client.pendingOps).toBe(0);
  });
});
