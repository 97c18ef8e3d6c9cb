import { json, type Keyspace } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { listRangeKeys } from '@holdfast/sim/testing/counting-cluster';
import { findLeader, separate } from '@holdfast/sim/testing/range-leader';
import { beforeEach, describe, expect, it } from 'vitest';

interface Order {
  readonly user: string;
  readonly note?: number;
}

const INSERT = 'INSERT INTO default (_key, user, note) VALUES ($1, $2, $3)';

let cluster: SimulatedCluster;
let db: DirectClient;
let orders: Keyspace<Order>;

async function start(different: ConstructorParameters<typeof SimulatedCluster>[0] = {}): Promise<void> {
  cluster = new SimulatedCluster(different).startAll();
  db = cluster.connect(0);
  orders = db.keyspace('default', json<Order>());
  await cluster.settle(db.query('CREATE INDEX by_user ON default (user)').all());
}

/** A range with hardly any rows would read them all, and lock their keys. */
async function addOldOrders(prefixes: readonly string[]): Promise<void> {
  for (let i = 0; i < 10; i++)
    await cluster.settle(
      orders.setMany(prefixes.map((key) => [`${key}/old/${i}`, { user: `old-${i}` }] as const)),
    );
}

/** Inserts an order that notes how many its user had before. */
function order(user: string, key: string): Promise<number> {
  return db.transaction(async (tx) => {
    const [{ n }] = await tx.query<{ n: number }>('SELECT COUNT(*) AS n FROM default WHERE user = $1', [
      user,
    ]);
    await tx.query(INSERT, [key, user, n]);
    return n;
  });
}

describe('a lock on an interval of an index', () => {
  beforeEach(async () => {
    await start();
    await cluster.settle(
      orders.setMany([
        ['ant', { user: 'ann' }],
        ['ape', { user: 'bob' }],
      ]),
    );
    // The first and the last range get different leaders.
    const { server, replica } = findLeader(cluster, 'yak');
    replica.raft.transferLeadership(
      cluster.servers.find((other) => other !== findLeader(cluster, 'ant').server)!.id,
    );
    server.node!.ranges.wake(replica);
    await cluster.pass(100);
    await cluster.settle(orders.get('yak'));
  });

  /** Commits a transaction whose locks in the first range stay until the network is healed. */
  async function commitUnresolved(commit: () => Promise<unknown>): Promise<void> {
    const { server, replica } = findLeader(cluster, 'yak');
    const { last } = replica.raft;
    const committed = commit();
    await cluster.pass(1000, () => replica.raft.last > last);
    separate(cluster, findLeader(cluster, 'ant').server, server);
    await cluster.settle(committed);
  }

  /** Whether the work ends only after the locks. */
  async function waits(work: Promise<unknown>): Promise<boolean> {
    let isDone = false;
    const done = work.then(() => (isDone = true));
    const { raft } = findLeader(cluster, 'ant').replica;
    const { last } = raft;
    await cluster.pass(100);
    const hasWaited = !isDone;
    // It is not proposed again and again meanwhile.
    expect(raft.last - last).toBeLessThan(4);
    cluster.network.healAll();
    await cluster.settle(done);
    return hasWaited;
  }

  it.each<[string, boolean, () => Promise<unknown>]>([
    ['a put into it', true, () => orders.set('asp', { user: 'ann' })],
    ['a put that moves a row out of it', true, () => orders.set('ant', { user: 'cy' })],
    ['a patch that moves a row into it', true, () => orders.update('ape', { user: 'ann' })],
    ['a patch of another field of one of its rows', true, () => orders.update('ant', { note: 1 })],
    ['a deletion of one of its rows', true, () => orders.delete('ant')],
    ['a deletion of an interval of keys', true, () => orders.deleteRange({ prefix: 'an' })],
    ['a put beside it', false, () => orders.set('asp', { user: 'bob' })],
    ['a patch beside it', false, () => orders.update('ape', { user: 'cy' })],
    ['a deletion beside it', false, () => orders.delete('ape')],
  ])('%s waits: %s', async (_, expected, write) => {
    await commitUnresolved(() => order('ann', 'yak'));
    expect(await waits(write())).toBe(expected);
  });

  it.each([
    ['ann', true],
    ['bob', false],
  ])('is in both halves of a split, where a row of %s waits: %s', async (user, expected) => {
    await commitUnresolved(() => order('ann', 'yak'));
    await cluster.settle(db.cluster.split('default', 'ap'));
    const { held } = findLeader(cluster, 'ant').replica.locks;
    expect(held.ofIndexes).toHaveLength(1);
    await cluster.pass(20);
    expect(await waits(orders.set('asp', { user }))).toBe(expected);
  });

  it('covers all its rows once the index is dropped', async () => {
    await commitUnresolved(() => order('ann', 'yak'));
    await cluster.settle(db.indexes.delete('default', 'by_user'));
    expect(await waits(orders.set('asp', { user: 'ann' }))).toBe(true);
  });
});

describe('transactions that count by an index and insert', () => {
  it.each([
    // Round trips of the commit: the client's, the request to the other ranges, and one for each round of consensus. Across ranges,
    // all but the first form a group, which waits for that one.
    [1, 2],
    [8, 7],
    [64, 7],
  ])('take a fixed number of rounds if their users differ, with %i ranges', async (ranges, trips) => {
    const keys = listRangeKeys(ranges);
    const latency = { minMs: 40, meanMs: 0, spikes: 0, bandwidth: 1_000_000 };
    await start({ latency, settings: { splits: keys.slice(1) } });
    await addOldOrders(keys);
    await cluster.pass(500);
    const commit = async (user: number): Promise<number> => {
      let beganMs = 0;
      // The flow control of one client would hold some of them back.
      await cluster.newClient().transaction(async (tx) => {
        await tx.query('SELECT COUNT(*) AS n FROM default WHERE user = $1', [`user-${user}`]);
        await tx.query(INSERT, [`${keys[user % ranges]}/${user}`, `user-${user}`, 0]);
        beganMs = cluster.clock.nowMs();
      });
      return Math.floor((cluster.clock.nowMs() - beganMs) / (2 * latency.minMs));
    };
    expect(
      Math.max(...(await cluster.settle(Promise.all([0, 1, 2, 3, 4, 5].map(commit))))),
    ).toBeLessThanOrEqual(trips);
  });

  it.each(['ant fox owl yak', 'ant ape asp', 'yak yam yew'])(
    'see each other if they have the same user, with rows at %s',
    async (prefixes) => {
      await start();
      await addOldOrders(['ant', 'fox', 'owl', 'yak']);
      const keys = prefixes.split(' ').flatMap((key) => [`${key}/1`, `${key}/2`]);
      const clients = keys.map((_, i) => cluster.connect(1 + i));
      const counts = keys.map((key, i) => {
        db = clients[i];
        return order('ann', key);
      });
      expect((await cluster.settle(Promise.all(counts))).toSorted((a, b) => a - b)).toEqual(
        keys.map((_, i) => i),
      );
    },
  );

  it('see each other within a group', async () => {
    await start({ latency: { minMs: 40, meanMs: 0, spikes: 0, bandwidth: 1_000_000 } });
    await addOldOrders(['ant', 'fox', 'owl', 'yak']);
    // The one that arrives first is alone, and its row is in the intervals of only one pair.
    const counts = ['ann', 'ann', 'bob', 'bob', 'cy', 'cy'].map((user, i) => {
      db = cluster.newClient();
      return order(user, `yak/${i}`);
    });
    expect((await cluster.settle(Promise.all(counts))).toSorted((a, b) => a - b)).toEqual([0, 0, 0, 1, 1, 1]);
  });

  it('do not starve a write into an interval that they keep locked in turns', async () => {
    await start();
    await addOldOrders(['ant', 'fox', 'owl', 'yak']);
    let isWritten = false;
    const readers = Array.from({ length: 12 }, async (_, i) => {
      const own = cluster.connect(1 + i);
      for (let n = 0; !isWritten; n++) {
        await own.transaction(async (tx) => {
          await tx.query("SELECT COUNT(*) AS n FROM default WHERE user = 'ann'");
          await tx.query(INSERT, [`yak/${i}/${n}`, 'bob', 0]);
        });
      }
    });
    await cluster.pass(30);
    const beganMs = cluster.clock.nowMs();
    await cluster.settle(orders.set('ant', { user: 'ann' }));
    isWritten = true;
    expect(cluster.clock.nowMs() - beganMs).toBeLessThan(100);
    await cluster.settle(Promise.all(readers));
  });
});
