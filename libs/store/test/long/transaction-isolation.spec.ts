import { type AtomicResult, json, type Keyspace, type StoredItem, type WatchEvent } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { findLeader, separate } from '@holdfast/sim/testing/range-leader';
import { beforeEach, describe, expect, it } from 'vitest';

let cluster: SimulatedCluster;
let client: DirectClient;
let numbers: Keyspace<number>;
beforeEach(async () => {
  cluster = new SimulatedCluster().startAll();
  client = cluster.connect(0);
  numbers = client.keyspace('default', json<number>());
  // Keys in four ranges of the default keyspace.
  await cluster.settle(numbers.setMany(['ant', 'fox', 'owl', 'yak'].map((key) => [key, 0] as const)));
  // The first and the last of them get different leaders.
  const { server, replica } = findLeader(cluster, 'yak');
  const { id } = cluster.servers.find((other) => other !== findLeader(cluster, 'ant').server)!;
  replica.raft.transferLeadership(id);
  server.node!.ranges.wake(replica);
  await cluster.pass(100);
  await cluster.settle(numbers.get('yak'));
});

const until = (condition: () => boolean): Promise<unknown> =>
  cluster.scheduler.runUntil(cluster.scheduler.nowUs + 1_000_000, condition);

/**
 * Lets `commit` lock `ant`, and cuts the connection between the leader of `ant` and that of the deciding range once the latter
 * has the vote. So the transaction is decided, and `ant` stays locked until the network is healed.
 */
async function commitUnresolved<T>(commit: () => Promise<T>): Promise<T> {
  const participant = findLeader(cluster, 'ant');
  const { server, replica } = findLeader(cluster, 'yak');
  const { last } = replica.raft;
  const committed = commit();
  await until(() => replica.raft.last > last);
  separate(cluster, participant.server, server);
  return cluster.settle(committed);
}

describe('the locks of a transaction', () => {
  it.each([
    ['a failed check', 0, true],
    ['an increment that is not possible', 'words', false],
  ])('cover a key that `then` would write and `else` reads, after %s', async (_, value, failsAtAnt) => {
    await cluster.settle(client.keyspace('default', json<unknown>()).set('ant', value));
    const { committed } = await commitUnresolved(() =>
      numbers
        .atomic()
        .check(failsAtAnt ? 'ant' : 'yak', { exists: false })
        .increment('ant')
        .otherwise((steps) => steps.get('ant').set('yak', 1))
        .commit(),
    );
    expect(committed).toBe(false);
    let isWritten = false;
    const writing = numbers.set('ant', 7).then(() => (isWritten = true));
    await cluster.pass(100);
    expect(isWritten).toBe(false);
    cluster.network.healAll();
    await cluster.settle(writing);
  });
});

describe('a read-only transaction over several ranges', () => {
  const readAll = (keys: Keyspace<number> = numbers) =>
    keys.atomic().get('ant').get('fox').get('owl').get('yak');
  const valuesOf = ({ results }: AtomicResult): readonly (number | undefined)[] =>
    results.map((item) => (item as StoredItem<number> | undefined)?.value);
  const lastIndexes = (): readonly number[] =>
    ['ant', 'fox', 'owl', 'yak'].map((key) => findLeader(cluster, key).replica.raft.last);

  it('writes no log entry, whichever branch it takes', async () => {
    const { revision } = await cluster.settle(numbers.set('yak', 7));
    const before = lastIndexes();
    const held = await cluster.settle(readAll().check('yak', { revision }).commit());
    expect([held.committed, ...valuesOf(held)]).toEqual([true, 0, 0, 0, 7]);
    expect(held.revision).toBeGreaterThanOrEqual(revision);
    const failing = readAll().check('yak', { value: 7 }).check('fox', { exists: false });
    const failed = await cluster.settle(
      failing.otherwise((steps) => steps.get('yak').get('no').get('ant')).commit(),
    );
    expect([failed.failedCheck, ...valuesOf(failed)]).toEqual([1, 7, undefined, 0]);
    expect(lastIndexes()).toEqual(before);
  });

  it('records its result under an idempotency key, in the deciding range only', async () => {
    const [ant, fox, owl, yak] = lastIndexes();
    const first = await cluster.settle(readAll().commit({ idempotencyKey: 'audit' }));
    expect(lastIndexes()).toEqual([ant, fox, owl, yak + 1]);
    await cluster.settle(numbers.set('ant', 1));
    const second = await cluster.settle(readAll().commit({ idempotencyKey: 'audit' }));
    expect(second).toEqual({ ...first, replayed: true });
  });

  it('does not delay writers while a range does not answer, and then reads at a later revision', async () => {
    separate(cluster, findLeader(cluster, 'ant').server, findLeader(cluster, 'yak').server);
    let isRead = false;
    const reading = numbers.atomic().get('ant').get('yak').commit();
    void reading.then(() => (isRead = true));
    await cluster.pass(20);
    await cluster.settle(numbers.set('ant', 1));
    await cluster.settle(numbers.set('yak', 1));
    expect(isRead).toBe(false);
    cluster.network.healAll();
    expect(valuesOf(await cluster.settle(reading))).toEqual([1, 1]);
  });

  it('shows a transaction that is acknowledged, but not yet written in its ranges', async () => {
    // The deciding range is not among those that are read.
    await commitUnresolved(() => numbers.atomic().set('ant', 1).set('yak', 1).commit());
    const reading = numbers.atomic().get('ant').get('fox').commit();
    await cluster.pass(50);
    cluster.network.healAll();
    expect(valuesOf(await cluster.settle(reading))).toEqual([1, 0]);
  });

  it('hides a value as soon as it has expired', async () => {
    await cluster.settle(numbers.set('ant', 1, { ttlMs: 30 }));
    await cluster.pass(31);
    expect(valuesOf(await cluster.settle(readAll().commit()))).toEqual([undefined, 0, 0, 0]);
  });

  it('sees the total of concurrent transfers, and locks nothing', async () => {
    const keys = ['ant', 'fox', 'owl', 'yak'];
    let transferring = 8;
    const writers = Array.from({ length: transferring }, async (_, i) => {
      const own = cluster.connect(1 + i).keyspace('default', json<number>());
      for (let n = 0; n < 20; n++) {
        await own
          .atomic()
          .increment(keys[(i + n) % 4], -1)
          .increment(keys[(i + n + 1 + (n % 3)) % 4])
          .commit();
      }
      transferring--;
    });
    const totals = new Set<number>();
    const readers = Array.from({ length: 4 }, async () => {
      while (transferring > 0) {
        totals.add(valuesOf(await readAll().commit()).reduce((sum: number, value) => sum + (value ?? 0), 0));
      }
    });
    const hasReadLocks = (): boolean =>
      keys.some((key) =>
        findLeader(cluster, key)
          .replica.locks.held.values()
          .some(({ reads }) => reads.length > 0),
      );
    await cluster.scheduler.runUntil(
      cluster.scheduler.nowUs + 20_000_000,
      () => transferring === 0 || hasReadLocks(),
    );
    expect(transferring).toBe(0);
    await cluster.settle(Promise.all([...writers, ...readers]));
    expect(totals).toEqual(new Set([0]));
  });
});

describe('a watch', () => {
  it('reports the write of a transaction whose lock a split gives to another range', async () => {
    const events: WatchEvent<number>[] = [];
    const stop = new AbortController();
    const watching = (async () => {
      for await (const event of numbers.watch({ prefix: 'an', signal: stop.signal })) events.push(event);
    })();
    await cluster.pass(100);
    await commitUnresolved(() => numbers.atomic().set('ant', 1).set('yak', 1).commit());
    await cluster.pass(5);
    await cluster.settle(numbers.set('any', 2));
    await cluster.settle(client.cluster.split('default', 'am'));
    cluster.network.healAll();
    await cluster.pass(3000);
    stop.abort();
    await cluster.settle(watching);
    expect(events).toMatchObject([{ key: 'ant' }, { key: 'any' }]);
  });
});
