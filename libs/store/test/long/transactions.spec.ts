import { json, type Keyspace } from '@holdfast/client';
import { rangeId } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { separate } from '@holdfast/sim/testing/range-leader';
import { beforeEach, describe, expect, it } from 'vitest';

/** Keys in four ranges of the default keyspace. */
const KEYS = ['ant', 'fox', 'owl', 'yak'] as const;

let cluster: SimulatedCluster;
let numbers: Keyspace<number>;
beforeEach(async () => {
  cluster = new SimulatedCluster().startAll();
  numbers = cluster.connect(0).keyspace('default', json<number>());
  await cluster.settle(numbers.setMany(KEYS.map((key, i) => [key, i] as const)));
});

const values = async (): Promise<readonly (number | undefined)[]> =>
  (await cluster.settle(numbers.getMany([...KEYS]))).map((item) => item?.value);

/** Locks that any node still has. */
const locks = (): number =>
  cluster.servers.reduce(
    (sum, { node }) =>
      sum + [...(node?.ranges.values() ?? [])].reduce((all, { locks: { held } }) => all + held.size, 0),
    0,
  );

it('a watch reports only the final state of a key that a transaction writes twice', async () => {
  const { revision: from } = await cluster.settle(numbers.set('ant', 1));
  const events = numbers.watch({ from });
  const first = events.next();
  await cluster.pass(200);
  await cluster.settle(numbers.atomic().set('ant', 2).delete('ant').set('ant', 3).commit());
  await cluster.settle(numbers.set('ant', 4));
  const seen = [await cluster.settle(first), await cluster.settle(events.next())];
  expect(seen.map(({ value }) => value)).toMatchObject([{ value: 3 }, { value: 4 }]);
});

describe('a transaction over several ranges', () => {
  it('has one revision, and its results are in the order of its steps', async () => {
    const done = await cluster.settle(
      numbers
        .atomic()
        .check('yak', { value: 3 })
        .check('ant', { exists: true })
        .set('yak', 30)
        .get('fox')
        .increment('ant', 5)
        .get('yak')
        .delete('owl')
        .commit(),
    );
    expect(done).toMatchObject({ committed: true, failedCheck: undefined, replayed: false });
    const { revision } = done;
    expect(done.results).toMatchObject([
      { revision, existed: true },
      { value: 1 },
      { revision, value: 5 },
      { revision, value: 30 },
      { revision, existed: true },
    ]);
    const items = await cluster.settle(numbers.getMany([...KEYS]));
    expect(items.map((item) => item?.value)).toEqual([5, 1, undefined, 30]);
    expect([items[0]?.revision, items[3]?.revision]).toEqual([revision, revision]);
    await cluster.pass(1000);
    expect(locks()).toBe(0);
  });

  it('does the other steps when a check fails in any range', async () => {
    const refused = await cluster.settle(
      numbers
        .atomic()
        .check('yak', { value: 3 })
        .check('fox', { value: 7 })
        .set('yak', 30)
        .set('ant', 30)
        .otherwise((steps) => steps.get('owl').increment('fox'))
        .commit(),
    );
    expect(refused).toMatchObject({
      committed: false,
      failedCheck: 1,
      results: [{ value: 2 }, { value: 2 }],
    });
    expect(await values()).toEqual([0, 2, 2, 3]);
  });

  it('applies nothing when a step is not possible', async () => {
    await cluster.settle(cluster.connect(1).keyspace('default', json<string>()).set('fox', 'words'));
    const failing = numbers.atomic().set('ant', 9).increment('fox').set('yak', 9).commit();
    await expect(cluster.settle(failing)).rejects.toMatchObject({
      code: 'HF_VALUE_NOT_INTEGER',
      outcome: 'not_applied',
    });
    expect(await values()).toEqual([0, 'words', 2, 3]);
  });

  it('is applied once under an idempotency key', async () => {
    const pay = (): Promise<unknown> =>
      cluster.settle(numbers.atomic().increment('ant').increment('yak').commit({ idempotencyKey: 'pay' }));
    const first = await pay();
    expect(await pay()).toEqual({ ...(first as object), replayed: true });
    expect(await values()).toEqual([1, 1, 2, 4]);
  });

  it('is never seen in part, while 8 clients use the same keys', async () => {
    const clients = Array.from({ length: 8 }, (_, i) =>
      cluster.connect(i + 1).keyspace('default', json<number>()),
    );
    let done = 0;
    const transfers = clients.map(async (accounts, i) => {
      for (let round = 0; round < 10; round++) {
        const [from, to] = [KEYS[(i + round) % 4], KEYS[(i + 3 * round + 1) % 4]];
        if (from !== to) await accounts.atomic().increment(from, -1).increment(to, 1).commit();
        const reads = accounts.atomic();
        for (const key of KEYS) reads.get(key);
        const { results } = await reads.commit();
        expect(results.reduce((sum: number, item) => sum + (item as { value: number }).value, 0)).toBe(6);
        done++;
      }
    });
    await cluster.settle(Promise.all(transfers));
    expect(done).toBe(80);
    expect((await values()).reduce((sum: number, value) => sum + (value ?? 0), 0)).toBe(6);
  });

  it('has an age of its locks that rises while it cannot be decided, and is 0 afterwards', async () => {
    const { scheduler } = cluster;
    const ageMs = (): number =>
      Math.max(...cluster.servers.map(({ node }) => node?.status().oldestLockMs ?? 0));
    expect(ageMs()).toBe(0);
    const committed = numbers.atomic().increment('ant').increment('yak').commit();
    await scheduler.runUntil(scheduler.nowUs + 1_000_000, () => locks() > 0);
    separate(cluster, ...cluster.servers);
    await cluster.pass(100);
    const earlierMs = ageMs();
    expect(earlierMs).toBeGreaterThanOrEqual(100);
    await cluster.pass(200);
    expect(ageMs() - earlierMs).toBeCloseTo(200, -1);
    cluster.network.healAll();
    await cluster.settle(committed);
    await cluster.pass(1000);
    expect([locks(), ageMs()]).toEqual([0, 0]);
  });

  it('leaves nothing behind when the node that coordinates it ends', async () => {
    const leader = cluster.servers.find(({ node }) => node?.ranges.get(rangeId(5))?.isLeader);
    const commits = Array.from({ length: 20 }, () =>
      numbers.atomic().increment('ant').increment('yak').commit(),
    );
    const outcomes = Promise.allSettled(commits);
    await cluster.scheduler.runUntil(cluster.scheduler.nowUs + 10_000_000, () => locks() > 0);
    if (leader !== undefined) cluster.kill(leader, 'kill');
    await cluster.settle(outcomes);
    await cluster.pass(3000);
    expect(locks()).toBe(0);
    const [ant, , , yak] = await values();
    expect(yak).toBe((ant ?? 0) + 3);
  });
});
