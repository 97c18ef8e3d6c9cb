import { isolate, SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';

const LEADERLESS = { replication: { mode: 'leaderless', factor: 3, write: 1, read: 1 } } as const;
const DOWN_MS = 60_000;

/** One node has been down for a minute, in which `writer` has written at the others. `reader` reaches only that node. */
async function withNodeDown() {
  const world = new SimulatedCluster().startAll();
  const [writer, reader] = [world.newClient(), world.newClient()];
  await world.settle(writer.keyspaces.create('carts', LEADERLESS));
  await world.pass(3_000);
  const [host, ...others] = world.serverHosts;
  isolate(world, world.clientHosts[1], others);
  await world.settle(reader.keyspace('carts').get('a'));
  await world.settle(writer.keyspace('carts').set('known', 'earlier', { consistency: 'all' }));
  const [server] = world.servers;
  server.wanted = false;
  world.kill(server, 'kill');
  await world.pass(DOWN_MS);
  await world.settle(writer.keyspace('carts').set('a', 'earlier'));
  const heal = isolate(world, host, others);
  world.start(server);
  return { world, writer, reader, heal };
}

describe('a node that has restarted and has not reached a majority', () => {
  it('does not call a revision of the cluster a future one', async () => {
    const { world, writer, reader, heal } = await withNodeDown();
    const { revision: minRevision } = await world.settle(writer.keyspace('default').set('a', 1));
    const read = () => reader.keyspace('default').get('a', { consistency: 'eventual', minRevision });
    const write = () => reader.keyspace('carts').set('a', 'later', { minRevision });
    await world.pass(4_000);
    for (const call of [read, write])
      await expect(world.settle<unknown>(call())).rejects.toMatchObject({ retryable: true });
    heal();
    await world.pass(5_000);
    expect((await world.settle(write())).revision).toBeGreaterThan(minRevision);
  });

  it('orders a leaderless write after earlier ones if it reaches the others soon', async () => {
    const { world, writer, reader, heal } = await withNodeDown();
    const write = (deadlineMs?: number) =>
      world.settle(reader.keyspace('carts').set('a', 'later', { deadlineMs }));
    // With more time, the client retries until the node accepts writes by itself.
    await expect(write(1_500)).rejects.toMatchObject({ code: 'HF_REPLICA_BEHIND', outcome: 'not_applied' });
    heal();
    await world.pass(1_000);
    await write();
    await world.pass(3_000);
    expect(await world.settle(writer.keyspace('carts').get('a', { consistency: 'all' }))).toMatchObject({
      value: 'later',
    });
  });

  it('accepts leaderless writes by itself, which replace its own values and have their whole time to live', async () => {
    const { world, writer, reader, heal } = await withNodeDown();
    await world.pass(4_000);
    await world.settle(reader.keyspace('carts').set('known', 'later', { ttlMs: DOWN_MS / 2 }));
    heal();
    await world.pass(10_000);
    const read = () => world.settle(writer.keyspace('carts').get('known', { consistency: 'all' }));
    expect(await read()).toMatchObject({ value: 'later' });
    await world.pass(DOWN_MS / 2);
    expect(await read()).toBeUndefined();
  });
});
