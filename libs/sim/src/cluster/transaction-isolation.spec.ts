import { type Client, json, type Keyspace, type WatchEvent } from '@holdfast/client';
import { beforeEach, describe, expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import { leaderOf, separate } from '../../testing/range-leader.ts';

let calm: CalmCluster;
let client: Client;
let numbers: Keyspace<number>;
beforeEach(async () => {
  calm = new CalmCluster().start();
  client = calm.connect(0);
  numbers = client.keyspace('default', json<number>());
  // Keys in four ranges of the default keyspace.
  await calm.within(numbers.setMany(['ant', 'fox', 'owl', 'yak'].map((key) => [key, 0] as const)));
  // The first and the last of them get different leaders.
  const { server, replica } = leaderOf(calm.cluster, 'yak');
  const { id } = calm.cluster.servers.find((other) => other !== leaderOf(calm.cluster, 'ant').server)!;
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
  const participant = leaderOf(cluster, 'ant');
  const { server, replica } = leaderOf(cluster, 'yak');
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
