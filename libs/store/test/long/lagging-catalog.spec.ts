import { type KeyspaceId, utf8 } from '@holdfast/io';
import { isolate, SimulatedCluster } from '@holdfast/sim';
import { Consistency, OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const LEADERLESS = { replication: { mode: 'leaderless', factor: 3, write: 1, read: 1 } } as const;
const UNCONFIRMED = {
  code: 'HF_DEADLINE_EXCEEDED',
  outcome: 'not_applied',
  detail: expect.stringContaining('no majority has confirmed') as string,
};

/** A cluster in which `reader` reaches only one node, and `creator` only the other two. */
async function divided() {
  const world = new SimulatedCluster().startAll();
  const [creator, reader] = [world.newClient(), world.newClient()];
  await world.settle(creator.keyspaces.create('carts', LEADERLESS));
  await world.pass(2_000);
  const [lagging, ...others] = world.serverHosts.toReversed();
  const heal = isolate(world, lagging, [...others, world.clientHosts[0]]);
  isolate(world, world.clientHosts[1], others);
  return { world, creator, reader, heal };
}

describe('a client that reaches only a node without a majority', () => {
  it('does not deny a keyspace that this node has missed, and finds it after the partition', async () => {
    const { world, creator, reader, heal } = await divided();
    await world.settle(creator.keyspaces.create('orders', {}, { deadlineMs: 20_000 }));
    await world.settle(creator.keyspace('orders').set('a', 1, { deadlineMs: 20_000 }));
    const orders = reader.keyspace('orders');
    const eventual = { consistency: 'eventual', deadlineMs: 10_000 } as const;
    await expect(world.settle(orders.get('a', eventual))).rejects.toMatchObject(UNCONFIRMED);
    await expect(world.settle(orders.set('b', 2))).rejects.toMatchObject(UNCONFIRMED);
    heal();
    expect(await world.settle(orders.get('a', { deadlineMs: 20_000 }))).toMatchObject({ value: 1 });
    await expect(world.settle(reader.keyspace('absent').get('a'))).rejects.toMatchObject({
      code: 'HF_KEYSPACE_NOT_FOUND',
    });
  });

  it('does not take an unknown id for that of a strong keyspace', async () => {
    const { world, creator, reader } = await divided();
    const { id } = await world.settle(creator.keyspaces.create('visits', LEADERLESS, { deadlineMs: 20_000 }));
    const read = reader.execute({
      kind: OpKind.get,
      keyspace: id as KeyspaceId,
      key: utf8('a'),
      consistency: Consistency.eventual,
    });
    await expect(world.settle(read)).rejects.toMatchObject(UNCONFIRMED);
  });

  it('keeps writing to a leaderless keyspace while other calls wait for the confirmation', async () => {
    const { world, reader } = await divided();
    const waiting = reader.keyspace('absent').get('a', { deadlineMs: 29_000 });
    const refused = expect(waiting).rejects.toMatchObject(UNCONFIRMED);
    for (let i = 0; i < 4; i++) {
      await world.settle(reader.keyspace('carts').set('a', i));
      await world.pass(6_000);
    }
    await world.settle(refused);
  });
});
