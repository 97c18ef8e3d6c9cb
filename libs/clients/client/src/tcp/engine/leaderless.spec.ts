import { type NodeId, pureKernels } from '@holdfast/io';
import { Consistency, DataResponseBuilder, OpKind, PROTOCOL_VERSION_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { FakeCluster } from '../../../testing/fake-cluster.ts';
import { get } from '../../../testing/ops.ts';

it('a client stays with one replica of a leaderless keyspace, and leaves it when it is behind', async () => {
  const cluster = await FakeCluster.start(3);
  const replicas = [1, 2, 3] as NodeId[];
  cluster.keyspaces = [{ ...cluster.keyspaces[0], replication: 'leaderless', factor: 3, replicas }];
  const asked: number[] = [];
  let behind = 0;
  for (const node of cluster.nodes.values()) {
    node.script = ({ requestId, send }) => {
      asked.push(node.nodeId);
      const out = new DataResponseBuilder();
      if (node.nodeId === behind) out.refused(0, 'HF_REPLICA_BEHIND', { retryAfterMs: 10 });
      else out.absent(0, 0, Consistency.one, 0);
      send(out.toFrame(pureKernels, requestId, PROTOCOL_VERSION_MAX, 0, false));
      return true;
    };
  }
  const client = await cluster.readyClient();
  const read = () => cluster.clock.settle(client.execute(get('a', { consistency: Consistency.one })));
  await read();
  await read();
  const [first] = asked;
  expect(asked).toEqual([first, first]);
  behind = first;
  expect((await read()).found).toBe(false);
  await read();
  expect(asked.slice(2)).toEqual([first, asked[3], asked[3]]);
  expect(asked[3]).not.toBe(first);
  await client.close();
});

it('an increment that may have been counted before is not counted again', async () => {
  const cluster = await FakeCluster.start(3);
  const replicas = [1, 2, 3] as NodeId[];
  cluster.keyspaces = [{ ...cluster.keyspaces[0], replication: 'leaderless', factor: 3, replicas }];
  let asked = 0;
  for (const node of cluster.nodes.values()) node.script = () => ++asked > 0;
  const client = await cluster.readyClient();
  const increment = {
    kind: OpKind.increment,
    keyspace: 'users',
    key: Uint8Array.of(1),
    value: new Uint8Array(8),
    repeatedSince: 0,
  };
  const outcome = cluster.clock.settle(client.execute(increment));
  await expect(outcome).rejects.toMatchObject({ code: 'HF_TIMEOUT', outcome: 'unknown' });
  expect(asked).toBe(0);
  await client.close();
});

it('a watch is refused at once, whatever the nodes do', async () => {
  const cluster = await FakeCluster.start(3);
  const replicas = [1, 2, 3] as NodeId[];
  cluster.keyspaces = [{ ...cluster.keyspaces[0], replication: 'leaderless', factor: 3, replicas }];
  const client = await cluster.readyClient();
  const events = client.keyspace(cluster.keyspaces[0].name).watch()[Symbol.asyncIterator]();
  await expect(cluster.clock.settle(events.next())).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
  await client.close();
});
