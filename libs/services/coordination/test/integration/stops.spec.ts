import { encodeRetentionHold, retentionHoldKey, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { FeedEvent, NewFeed } from '@holdfast/client';
import { type KeyspaceId, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimulatedCluster } from '@holdfast/sim';
import { dataKey } from '@holdfast/store';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const MINUTE_MS = 60_000;
const WEEK_MS = 7 * 24 * 60 * MINUTE_MS;

async function start(nodes: number, retentionMs = 10 * MINUTE_MS) {
  const cluster = new SimulatedCluster({ nodes, settings: { retentionMs } }).startAll();
  const db = cluster.newClient({ exactlyOnce: true });
  const { id } = await cluster.settle(db.keyspaces.create('shop'));
  const shop = db.keyspace<number>('shop');
  const receiveAll = async (): Promise<unknown[]> => {
    const [message] = await shop.queue<FeedEvent>('events').receive({ waitMs: 3000 });
    await message?.acknowledge();
    return message === undefined ? [] : [message.body.new?.value, ...(await receiveAll())];
  };
  return {
    cluster,
    db,
    id,
    shop,
    define: (limits: Partial<NewFeed> = {}) =>
      cluster.settle(shop.feeds.put('all', { queue: 'events', ...limits })),
    write: (value: number) => cluster.settle(shop.set('a', value)),
    drain: () => cluster.settle(receiveAll()),
    inspect: () => cluster.settle(shop.feeds.get('all')),
  };
}

describe.each([
  ['a stop', (cluster: SimulatedCluster, ms: number) => cluster.stopFor(ms)],
  ['a suspension', (cluster: SimulatedCluster, ms: number) => cluster.suspend(ms)],
])('after %s of the whole cluster', (_, stop) => {
  it.each([
    [3, 22 * MINUTE_MS],
    [1, 5 * WEEK_MS],
  ])('a feed that has caught up continues: %i nodes, %i ms', async (nodes, stopMs) => {
    const { cluster, define, write, drain, inspect } = await start(nodes);
    await define();
    await write(1);
    expect(await drain()).toEqual([1]);
    stop(cluster, stopMs);
    await cluster.pass(10_000);
    await write(2);
    expect(await inspect()).toMatchObject({ state: 'running' });
    expect(await drain()).toEqual([2]);
  });

  it('a blocked feed has the lag that it had before, and fails when the rest is used up', async () => {
    const { cluster, define, write, inspect } = await start(1);
    await define({ maxBacklog: 1, maxLagMs: MINUTE_MS });
    for (const value of [1, 2]) await write(value);
    await cluster.pass(32_000);
    stop(cluster, WEEK_MS);
    await cluster.pass(12_000);
    const feed = await inspect();
    expect(feed?.state).toBe('blocked');
    expect(feed?.lagMs).toBeGreaterThan(35_000);
    expect(feed?.lagMs).toBeLessThan(46_000);
    await cluster.pass(35_000);
    expect(await inspect()).toMatchObject({ failure: 'lag_exceeded' });
  });

  it('a hold that nobody renews lasts for the rest of its time', FULL_SCALE_ONLY, async () => {
    const { cluster, db, id, shop, write } = await start(1, 5000);
    const { revision } = await write(1);
    const value = encodeRetentionHold({ revision, keyspace: id, ttlMs: 40_000 });
    const keyspace = SYSTEM_KEYSPACE_ID as KeyspaceId;
    await cluster.settle(db.execute({ kind: OpKind.put, keyspace, key: retentionHoldKey('left'), value }));
    await write(2);
    await cluster.pass(22_000);
    stop(cluster, WEEK_MS);
    await cluster.pass(12_000);
    expect(await cluster.settle(shop.get('a', { revision }))).toMatchObject({ value: 1 });
    await cluster.pass(20_000);
    await expect(cluster.settle(shop.get('a', { revision }))).rejects.toMatchObject({ code: 'HF_COMPACTED' });
  });
});

it(
  'a node that has missed the creation of a feed keeps its changes after a stop',
  FULL_SCALE_ONLY,
  async () => {
    const { cluster, id, define, write, drain } = await start(3);
    const [absent, other] = cluster.servers;
    cluster.kill(absent, 'kill');
    await define({ maxBacklog: 1 });
    await write(1);
    const { revision } = await write(2);
    cluster.stopFor(WEEK_MS);
    await cluster.pass(5000);
    cluster.kill(other, 'kill');
    await cluster.pass(3000);
    const key = dataKey(id, utf8('a'));
    expect(absent.node?.tree.horizon).toBeGreaterThan(revision);
    expect(absent.node?.tree.horizonOf(key)).toBeLessThan(revision);
    expect(await drain()).toEqual([1, 2]);
  },
);

it(
  'a blocked feed whose limit of lag is raised keeps its changes for that long',
  FULL_SCALE_ONLY,
  async () => {
    const { cluster, define, write, drain } = await start(1, 5000);
    await define({ maxBacklog: 1, maxLagMs: MINUTE_MS });
    for (const value of [1, 2]) await write(value);
    await cluster.pass(5000);
    await define({ maxBacklog: 1, maxLagMs: 60 * MINUTE_MS });
    await cluster.pass(3.5 * MINUTE_MS);
    expect(await drain()).toEqual([1, 2]);
  },
);
