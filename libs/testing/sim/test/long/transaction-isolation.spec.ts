import { type AtomicResult, json, type Keyspace, type StoredItem, type WatchEvent } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { beforeEach, describe, expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import { findLeader, separate } from '../../testing/range-leader.ts';

let calm: CalmCluster;
let client: DirectClient;
let numbers: Keyspace<number>;
beforeEach(async () => {
  calm = new CalmCluster().start();
  client = calm.connect(0);
  numbers = client.keyspace('default', json<number>());
  // Keys in four ranges of the default keyspace.
  await calm.within(numbers.setMany(['ant', 'fox', 'owl', 'yak'].map((key) => [key, 0] as const)));
  // The first and the last of them get different leaders.
  const { server, replica } = findLeader(calm.cluster, 'yak');
  const { id } = calm.cluster.servers.find((other) => other !== findLeader(calm.cluster, 'ant').server)!;
  replica.raft.transferLeadership(id);
  server.node!.ranges.wake(replica);
  await calm.pass(100);
  await calm.within(numbers.get('yak'));
});

const until = (condition: () => boolean): Promise<unknown> =>
  calm.scheduler.runUntil(calm.scheduler.nowUs + 1_000_000, condition);

/**
 * Lets `commit` lock `ant`, and cuts the connection between the leader of `ant` and that of the deciding range once the latter
 * has the vote. So the transaction is decided, and `ant` stays locked until the network is healed.
 */
async function commitUnresolved<T>(commit: () => Promise<T>): Promise<T> {
  const { cluster } = calm;
  const participant = findLeader(cluster, 'ant');
  const { server, replica } = findLeader(cluster, 'yak');
  const { last } = replica.raft;
  const committed = commit();
  await until(() => replica.raft.last > last);
  separate(cluster, participant.server, server);
  return calm.within(committed);
}

describe('the locks of a transaction', () => {
  it.each([
    ['a failed check', 0, true],
    ['an increment that is not possible', 'words', false],
  ])('cover a key that `then` would write and `else` reads, after %s', async (_, value, failsAtAnt) => {
    await calm.within(client.keyspace('default', json<unknown>()).set('ant', value));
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
    await calm.pass(100);
    expect(isWritten).toBe(false);
    calm.cluster.network.healAll();
    await calm.within(writing);
  });
});

describe('a read-only transaction over several ranges', () => {
  const readAll = (keys: Keyspace<number> = numbers) =>
    keys.atomic().get('ant').get('fox').get('owl').get('yak');
  const valuesOf = ({ results }: AtomicResult): readonly (number | undefined)[] =>
    results.map((item) => (item as StoredItem<number> | undefined)?.value);
  const lastIndexes = (): readonly number[] =>
    ['ant', 'fox', 'owl', 'yak'].map((key) => findLeader(calm.cluster, key).replica.raft.last);

  it('writes no log entry, whichever branch it takes', async () => {
    const { revision } = await calm.within(numbers.set('yak', 7));
    const before = lastIndexes();
    const held = await calm.within(readAll().check('yak', { revision }).commit());
    expect([held.committed, ...valuesOf(held)]).toEqual([true, 0, 0, 0, 7]);
    expect(held.revision).toBeGreaterThanOrEqual(revision);
    const failing = readAll().check('yak', { value: 7 }).check('fox', { exists: false });
    const failed = await calm.within(
      failing.otherwise((steps) => steps.get('yak').get('no').get('ant')).commit(),
    );
    expect([failed.failedCheck, ...valuesOf(failed)]).toEqual([1, 7, undefined, 0]);
    expect(lastIndexes()).toEqual(before);
  });

  it('records its result under an idempotency key, in the deciding range only', async () => {
    const [ant, fox, owl, yak] = lastIndexes();
    const first = await calm.within(readAll().commit({ idempotencyKey: 'audit' }));
    expect(lastIndexes()).toEqual([ant, fox, owl, yak + 1]);
    await calm.within(numbers.set('ant', 1));
    const second = await calm.within(readAll().commit({ idempotencyKey: 'audit' }));
    expect(second).toEqual({ ...first, replayed: true });
  });

  it('does not delay writers while a range does not answer, and then reads at a later revision', async () => {
    const { cluster } = calm;
    separate(cluster, findLeader(cluster, 'ant').server, findLeader(cluster, 'yak').server);
    let isRead = false;
    const reading = numbers.atomic().get('ant').get('yak').commit();
    void reading.then(() => (isRead = true));
    await calm.pass(20);
    await calm.within(numbers.set('ant', 1));
    await calm.within(numbers.set('yak', 1));
    expect(isRead).toBe(false);
    cluster.network.healAll();
    expect(valuesOf(await calm.within(reading))).toEqual([1, 1]);
  });

  it('shows a transaction that is acknowledged, but not yet written in its ranges', async () => {
    // The deciding range is not among those that are read.
    await commitUnresolved(() => numbers.atomic().set('ant', 1).set('yak', 1).commit());
    const reading = numbers.atomic().get('ant').get('fox').commit();
    await calm.pass(50);
    calm.cluster.network.healAll();
    expect(valuesOf(await calm.within(reading))).toEqual([1, 0]);
  });

  it('hides a value as soon as it has expired', async () => {
    await calm.within(numbers.set('ant', 1, { ttlMs: 30 }));
    await calm.pass(31);
    expect(valuesOf(await calm.within(readAll().commit()))).toEqual([undefined, 0, 0, 0]);
  });

  it('sees the total of concurrent transfers, and locks nothing', async () => {
    const keys = ['ant', 'fox', 'owl', 'yak'];
    let transferring = 8;
    const writers = Array.from({ length: transferring }, async (_, i) => {
      const own = calm.connect(1 + i).keyspace('default', json<number>());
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
        findLeader(calm.cluster, key)
          .replica.locks.held.values()
          .some(({ reads }) => reads.length > 0),
      );
    await calm.scheduler.runUntil(
      calm.scheduler.nowUs + 20_000_000,
      () => transferring === 0 || hasReadLocks(),
    );
    expect(transferring).toBe(0);
    await calm.within(Promise.all([...writers, ...readers]));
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
    await calm.pass(100);
    await commitUnresolved(() => numbers.atomic().set('ant', 1).set('yak', 1).commit());
    await calm.pass(5);
    await calm.within(numbers.set('any', 2));
    await calm.within(client.cluster.split('default', 'am'));
    calm.cluster.network.healAll();
    await calm.pass(3000);
    stop.abort();
    await calm.within(watching);
    expect(events).toMatchObject([{ key: 'ant' }, { key: 'any' }]);
  });
});
