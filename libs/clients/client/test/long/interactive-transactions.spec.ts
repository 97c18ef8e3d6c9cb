import { json, type Keyspace, text, type Transaction } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { findLeader } from '@holdfast/sim/testing/range-leader';
import { Condition, OpKind, SeenRowsBuilder } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';

let cluster: SimulatedCluster;
let db: DirectClient;
let numbers: Keyspace<number>;
beforeEach(async () => {
  cluster = new SimulatedCluster().startAll();
  db = cluster.connect(0);
  numbers = db.keyspace('default', json<number>());
  await cluster.settle(
    numbers.setMany([
      ['ant', 1],
      ['fox', 2],
      ['yak', 3],
    ]),
  );
});

describe('an interactive transaction', () => {
  it('refuses an option of a scan that it does not support', async () => {
    const options = { limit: 1, reverse: true };
    const last = db.transaction((tx) => tx.in(numbers).scan(options).next());
    await expect(cluster.settle(last)).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
  });

  it('is aborted by a read that fails, even if the function catches the error', async () => {
    const missing = db.keyspace('missing', json<number>());
    const fallback = db.transaction(async (tx) => {
      await tx.in(numbers).get('ant');
      const item = await tx
        .in(missing)
        .get('ant')
        .catch(() => undefined);
      tx.in(numbers).set('ant', item?.value ?? 0);
    });
    await expect(cluster.settle(fallback)).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
    expect((await cluster.settle(numbers.get('ant')))?.value).toBe(1);
  });

  it('runs again when a value that it could not decode has changed', async () => {
    await cluster.settle(db.keyspace('default', text).set('ant', '{x'));
    let runs = 0;
    const increment = db.transaction(async (tx) => {
      const item = await tx
        .in(numbers)
        .get('ant')
        .catch(() => undefined);
      if (++runs === 1) await numbers.set('ant', 100);
      tx.in(numbers).set('ant', (item?.value ?? 0) + 1);
    });
    await cluster.settle(increment);
    expect((await cluster.settle(numbers.get('ant')))?.value).toBe(101);
  });

  it('sees one state and its own writes, and runs again when that has changed', async () => {
    let runs = 0;
    const sum = await cluster.settle(
      db.transaction(async (tx) => {
        const keys = tx.in(numbers);
        const ant = await keys.get('ant');
        if (++runs === 1) await numbers.set('yak', 30);
        const yak = await keys.get('yak');
        expect(yak?.value).toBe(runs === 1 ? 3 : 30);
        keys.set('ant', (ant?.value ?? 0) + (yak?.value ?? 0));
        keys.delete('fox');
        expect(await keys.get('fox')).toBeUndefined();
        return (await keys.get('ant'))?.value;
      }),
    );
    expect([runs, sum]).toEqual([2, 31]);
    const items = await cluster.settle(numbers.getMany(['ant', 'fox', 'yak']));
    expect(items.map((item) => item?.value)).toEqual([31, undefined, 30]);
  });

  it('runs again when a row was added to what it has scanned, over several ranges', async () => {
    const counts: number[] = [];
    await cluster.settle(
      db.transaction(async (tx) => {
        const keys = tx.in(numbers);
        let count = 0;
        for await (const { value } of keys.scan()) count += value > 0 ? 1 : 0;
        counts.push(count);
        if (counts.length === 1) await numbers.set('owl', 4);
        keys.set('zoo', count);
      }),
    );
    expect(counts).toEqual([3, 4]);
    expect((await cluster.settle(numbers.get('zoo')))?.value).toBe(4);
  });

  it('gets its own outcome when it is repeated after a split of what it has scanned', async () => {
    const seen = new SeenRowsBuilder();
    seen.add(utf8('fox'), (await cluster.settle(numbers.get('fox')))!.revision);
    const [start, end] = [utf8('f'), utf8('g')];
    const operation = {
      kind: OpKind.transaction,
      keyspace: 'default',
      key: start,
      transaction: {
        checks: [{ key: start, condition: Condition.sameRows, value: seen.encode(end) }],
        success: [{ kind: OpKind.put, key: utf8('fly'), value: utf8('1') }],
        failure: [],
      },
      idempotencyKey: utf8('scanned'),
    };
    const first = await cluster.settle(db.execute(operation));
    await cluster.settle(db.cluster.split('default', 'fm'));
    expect(await cluster.settle(db.execute(operation))).toMatchObject({
      succeeded: true,
      revision: first.revision,
    });
    const other = db.execute({ ...operation, idempotencyKey: utf8('another') });
    await expect(cluster.settle(other)).rejects.toThrow('HF_PRECONDITION_FAILED');
  });

  it('applies nothing after an exception, or when every attempt meets a conflict', async () => {
    const failing = db.transaction((tx) => {
      tx.in(numbers).set('ant', 100);
      throw new Error('sold out');
    });
    await expect(cluster.settle(failing)).rejects.toThrow('sold out');
    const beaten = db.transaction(
      async (tx) => {
        const keys = tx.in(numbers);
        const ant = await keys.get('ant');
        await numbers.increment('ant');
        keys.set('ant', (ant?.value ?? 0) * 100);
      },
      { deadlineMs: 500 },
    );
    await expect(cluster.settle(beaten)).rejects.toMatchObject({
      code: 'HF_CONFLICT',
      outcome: 'not_applied',
    });
    expect((await cluster.settle(numbers.get('ant')))?.value).toBeLessThan(100);
  });

  it('runs again when it throws because of a value that has changed, and applies no write of either run', async () => {
    const seen: unknown[] = [];
    const failing = db.transaction(async (tx) => {
      const keys = tx.in(numbers);
      await keys.get('yak');
      if (seen.length === 0) await numbers.set('ant', 0);
      seen.push((await keys.get('ant'))?.value);
      keys.set('fox', 100);
      throw new Error(`${String(seen.at(-1))} left`);
    });
    await expect(cluster.settle(failing)).rejects.toThrow('0 left');
    expect(seen).toEqual([1, 0]);
    expect((await cluster.settle(numbers.get('fox')))?.value).toBe(2);
  });

  it('protects the rows of a scan that is read with next() and never closed', async () => {
    await cluster.settle(numbers.setMany([0, 1].map((i) => [`job/${i}`, i] as const)));
    const take = (): Promise<string | undefined> =>
      db.transaction(async (tx) => {
        const jobs = tx.in(numbers);
        const { value: job } = await jobs.scan({ prefix: 'job/' }).next();
        if (job !== undefined) jobs.delete(job.keyBytes);
        return job?.key;
      });
    expect(new Set(await cluster.settle(Promise.all([take(), take()])))).toEqual(new Set(['job/0', 'job/1']));
  });

  it.each([1, 100])('commits 100 concurrent updates of one key from %i clients', async (count) => {
    const clients = Array.from({ length: count }, (_, i) => cluster.connect(i + 1));
    let runs = 0;
    const updates = Array.from({ length: 100 }, (_, i) =>
      clients[i % count].transaction(async (tx) => {
        runs++;
        const keys = tx.in(clients[i % count].keyspace('default', json<number>()));
        keys.set('ant', ((await keys.get('ant'))?.value ?? 0) + 1);
      }),
    );
    await cluster.settle(Promise.all(updates));
    expect((await cluster.settle(numbers.get('ant')))?.value).toBe(101);
    expect(runs).toBeLessThan(count === 1 ? 210 : 800);
  });

  it('does not wait for ever behind a transaction that waits for it', async () => {
    const add = (meanwhile: (run: number) => Promise<unknown> | undefined): Promise<void> => {
      let runs = 0;
      return db.transaction(async (tx) => {
        const keys = tx.in(numbers);
        const ant = await keys.get('ant');
        await meanwhile(++runs);
        keys.set('ant', (ant?.value ?? 0) + 1);
      });
    };
    const conflictOnce = (run: number) => (run === 1 ? numbers.increment('ant') : undefined);
    await cluster.settle(add((run) => (run === 2 ? add(conflictOnce) : conflictOnce(run))));
    expect((await cluster.settle(numbers.get('ant')))?.value).toBe(5);
  });

  it('ends with its signal while it waits for a retry, and lets the others go on', async () => {
    const stop = new AbortController();
    let runs = 0;
    const updates = Array.from({ length: 20 }, (_, i) =>
      db.transaction(
        async (tx) => {
          if (++runs === 22) stop.abort();
          tx.in(numbers).set('ant', ((await tx.in(numbers).get('ant'))?.value ?? 0) + 1);
        },
        i % 2 === 0 ? {} : { signal: stop.signal },
      ),
    );
    const outcomes = await cluster.settle(Promise.allSettled(updates));
    const committed = outcomes.filter(({ status }) => status === 'fulfilled').length;
    expect(outcomes.filter((_, i) => i % 2 === 0).map(({ status }) => status)).not.toContain('rejected');
    expect(outcomes).toContainEqual({
      status: 'rejected',
      reason: expect.objectContaining({ code: 'HF_CANCELLED' }),
    });
    expect((await cluster.settle(numbers.get('ant')))?.value).toBe(1 + committed);
  });

  it('runs at most twice when it only reads, however often its keys change', async () => {
    let runs = 0;
    const difference = db.transaction(async (tx) => {
      runs++;
      const keys = tx.in(numbers);
      const ant = await keys.get('ant');
      await numbers.atomic().increment('ant').increment('yak').commit();
      return ((await keys.get('yak'))?.value ?? 0) - (ant?.value ?? 0);
    });
    expect([await cluster.settle(difference), runs]).toEqual([2, 2]);
  });

  it('names its deadline, not the cluster, when the function takes too long', async () => {
    const [paused, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const slow = db.transaction(
      async (tx) => {
        await tx.in(numbers).get('ant');
        paused.resolve();
        await resumed.promise;
        tx.in(numbers).set('ant', 9);
      },
      { deadlineMs: 100 },
    );
    await cluster.settle(paused.promise);
    await cluster.pass(200);
    resumed.resolve();
    await expect(cluster.settle(slow)).rejects.toMatchObject({
      code: 'HF_DEADLINE_EXCEEDED',
      outcome: 'not_applied',
    });
  });

  it('lets no two transactions each miss what the other writes', async () => {
    const clients = Array.from({ length: 6 }, (_, i) => cluster.connect(i + 1));
    // Each writes its own key, unless any key of the interval has a value.
    const outcomes = await cluster.settle(
      Promise.all(
        clients.map((client, i) =>
          client.transaction(async (tx) => {
            const keys = tx.in(client.keyspace('default', json<number>()));
            for await (const _ of keys.scan({ start: 'duty/', end: 'tuty0' }))
              if (_.key?.includes('duty')) return false;
            keys.set(`${'dkst'[i % 4]}uty/duty-${i}`, i);
            return true;
          }),
        ),
      ),
    );
    expect(outcomes.filter(Boolean)).toHaveLength(1);
  });
});

describe('an interactive transaction whose snapshot comes from a leader with a slow clock', () => {
  const WRITTEN = 7;
  type Perform = (tx: Transaction) => Promise<unknown>;
  const demand = (value: unknown): void => {
    if (value !== WRITTEN) throw new Error('sold out');
  };

  it.each<[string, Perform]>([
    [
      'an exception',
      async (tx) => {
        await tx.in(numbers).get('yak');
        demand((await tx.in(numbers).get('ant'))?.value);
      },
    ],
    [
      'an exception after a scan',
      async (tx) => {
        await tx.in(numbers).get('yak');
        for await (const { value } of tx.in(numbers).scan({ prefix: 'ant' })) demand(value);
      },
    ],
    [
      'the error of a statement',
      async (tx) => {
        await tx.in(numbers).get('yak');
        await tx.query('INSERT INTO default (_key, _value) VALUES ($1, 0)', ['bee']);
      },
    ],
    [
      'an exception while its first read is still under way',
      async (tx) => {
        void tx.in(numbers).get('yak');
        demand((await tx.in(numbers).get('ant'))?.value);
      },
    ],
  ])('does not end with %s because it has missed an acknowledged write', async (_, perform) => {
    const ahead = findLeader(cluster, 'ant').server;
    const behind = cluster.servers.find((server) => server !== ahead)!;
    const { server, replica } = findLeader(cluster, 'yak');
    replica.raft.transferLeadership(behind.id);
    server.node!.ranges.wake(replica);
    await cluster.pass(1000);
    const writer = cluster.connect(1).keyspace('default', json<number>());
    // Both clients find the leaders, so that nothing delays the transaction.
    for (const keys of [numbers, writer])
      await cluster.settle(keys.setMany(['bee', 'yak'].map((key) => [key, 0] as const)));
    await cluster.pass(100);
    const { host, clock } = ahead.machine;
    cluster.network.link(host, behind.machine.host).clogMs = 80;
    Object.assign(clock, { monotonicStartMs: clock.monotonicStartMs + 100 });
    await cluster.settle(writer.atomic().set('ant', WRITTEN).delete('bee').commit());
    await expect(cluster.settle(db.transaction(perform))).resolves.toBeUndefined();
  });
});

describe('an interactive transaction that lasts longer than the retention', () => {
  /** Lets the default retention pass after the first run has read `ant`, and returns what each run has read. */
  async function outlast(meanwhile: () => Promise<unknown>, later?: string): Promise<readonly unknown[]> {
    const runs: unknown[][] = [];
    const [paused, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const done = db.transaction(
      async (tx) => {
        const keys = tx.in(numbers);
        const seen = [(await keys.get('ant'))?.value];
        runs.push(seen);
        paused.resolve();
        await resumed.promise;
        if (later !== undefined) seen.push((await keys.get(later))?.value);
        keys.set('zoo', runs.length);
      },
      { deadlineMs: 60_000 },
    );
    await cluster.settle(paused.promise);
    await cluster.settle(meanwhile());
    cluster.suspend(11 * 60_000);
    await cluster.settle(numbers.set('owl', 0));
    await cluster.pass(3_000);
    resumed.resolve();
    await cluster.settle(done);
    expect((await cluster.settle(numbers.get('zoo')))?.value).toBe(runs.length);
    return runs;
  }

  it('runs again when it reads a state that is gone', async () => {
    expect(await outlast(() => numbers.set('fox', 20), 'fox')).toEqual([[1], [1, 20]]);
  });

  it('fails its check of a key that was deleted so long ago', async () => {
    expect(await outlast(() => numbers.delete('ant'))).toEqual([[1], [undefined]]);
  });

  it('commits when all that it has read is still current', async () => {
    expect(await outlast(() => numbers.set('fox', 20))).toEqual([[1]]);
  });
});
