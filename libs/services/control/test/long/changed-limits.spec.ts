import { json, type Keyspace, type SetOptions } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { rangeId } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { wallMsOfRevision } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';

let cluster: SimulatedCluster;
let client: DirectClient;
let rows: Keyspace<unknown>;
beforeEach(async () => {
  cluster = new SimulatedCluster().startAll();
  client = cluster.connect(0);
  await cluster.settle(client.keyspaces.create('rows'));
  rows = client.keyspace('rows', json<unknown>());
});

describe('a changed default time to live', () => {
  const expires = async (through: DirectClient): Promise<boolean> => {
    const keys = through.keyspace<number>('rows');
    await cluster.settle(keys.set('key', 1));
    return (await cluster.settle(keys.get('key')))?.expiresAtMs !== undefined;
  };

  it('applies to the next write of the client that has changed it', async () => {
    for (const defaultTtlMs of [0, 3000, 0, 3000, 0]) {
      await cluster.settle(client.keyspaces.update('rows', { defaultTtlMs }));
      expect(await expires(client)).toBe(defaultTtlMs > 0);
    }
  });

  const WRITES = {
    'a put': (db: DirectClient, key: string) => db.keyspace('rows').set(key, 1),
    'an increment': (db: DirectClient, key: string) => db.keyspace('rows').increment(key),
    'a transaction': (db: DirectClient, key: string) => db.keyspace('rows').atomic().set(key, 1).commit(),
    'a transaction that another keyspace begins': (db: DirectClient, key: string) => {
      const transaction = db.keyspace('default').atomic().set('a', 1);
      transaction.in(db.keyspace('rows')).set(key, 1);
      return transaction.commit();
    },
    'a patch': (db: DirectClient, key: string) => db.keyspace('rows').update(key, { a: 1 }, { create: true }),
    'an INSERT': (db: DirectClient, key: string) =>
      db.query('INSERT INTO rows (_key, a) VALUES ($1, 1)', [key]),
  };

  it.each(Object.entries(WRITES))('applies at once to %s of another client', async (_, write) => {
    const other = cluster.connect(1);
    for (const [i, defaultTtlMs] of [0, 3000, 0, 60_000, 3000].entries()) {
      await cluster.settle(client.keyspaces.update('rows', { defaultTtlMs }));
      await cluster.settle(Promise.resolve(write(other, `key-${i}`)));
      const { expiresAtMs, revision } = await cluster.settle(rows.get(`key-${i}`));
      expect(expiresAtMs === undefined ? 0 : expiresAtMs - wallMsOfRevision(revision)).toBeCloseTo(
        defaultTtlMs,
        -3,
      );
    }
  });

  it('applies at once in a leaderless keyspace, and so does a limit', async () => {
    await cluster.settle(
      client.keyspaces.create('loose', { replication: { mode: 'leaderless' }, defaultTtlMs: 3000 }),
    );
    const keys = cluster.connect(1).keyspace('loose');
    await cluster.settle(keys.set('key', 1));
    await cluster.settle(client.keyspaces.update('loose', { defaultTtlMs: 0, valueBytesMax: 5 }));
    await cluster.settle(keys.set('key', 2));
    await cluster.pass(4000);
    expect(await cluster.settle(keys.get('key'))).toMatchObject({ value: 2 });
    await expect(cluster.settle(keys.set('key', 'too long'))).rejects.toMatchObject({
      code: 'HF_VALUE_TOO_LARGE',
    });
  });

  it.each([1, 2, 3])(
    'applies at a node that has missed it, and is elected as it returns (seed %i)',
    async (seed) => {
      cluster = new SimulatedCluster({ seed }).startAll();
      const [operator, other] = [cluster.connect(0), cluster.connect(1)];
      await cluster.settle(operator.keyspaces.create('rows', { defaultTtlMs: 3000 }));
      expect(await expires(other)).toBe(true);
      const leader = cluster.findLeader(rangeId(1));
      const absent = cluster.servers.find((server) => server !== leader);
      cluster.kill(absent, 'kill');
      await cluster.settle(operator.keyspaces.update('rows', { defaultTtlMs: 0 }));
      cluster.kill(leader, 'kill');
      await cluster.pass(10);
      cluster.start(absent);
      expect(await expires(other)).toBe(false);
    },
  );

  it('is acknowledged while a node is down, but not while one responds without it', async () => {
    await cluster.pass(2000);
    const [cut, ...others] = cluster.servers.toReversed();
    cluster.network.partition(
      [cut.machine.host],
      others.map(({ machine }) => machine.host),
    );
    await cluster.pass(5000);
    const update = () => cluster.settle(client.keyspaces.update('rows', { defaultTtlMs: 3000 }));
    await expect(update()).rejects.toThrow('node 3 still applies the previous ones');
    cluster.kill(cut, 'kill');
    expect(await update()).toMatchObject({ defaultTtlMs: 3000 });
  });
});

it('the next read has the level to which a leaderless keyspace was changed', async () => {
  await cluster.settle(client.keyspaces.create('levels', { replication: { mode: 'leaderless', write: 3 } }));
  const keys = client.keyspace<number>('levels');
  await cluster.settle(keys.set('key', 1));
  for (let change = 0; change < 6; change++) {
    const read = change % 2 === 0 ? 3 : 1;
    await cluster.settle(client.keyspaces.update('levels', { replication: { mode: 'leaderless', read } }));
    expect(await cluster.settle(keys.get('key'))).toMatchObject({ servedLevel: read === 3 ? 'all' : 'one' });
  }
});

describe('a write that is repeated under its idempotency key gets its first response', () => {
  it('after the limit on values was lowered', async () => {
    const set = (idempotencyKey: string) =>
      cluster.settle(rows.set('a', 'x'.repeat(100), { idempotencyKey }));
    const { revision } = await set('first');
    await cluster.settle(client.keyspaces.update('rows', { valueBytesMax: 10 }));
    await cluster.pass(2_000);
    await expect(set('second')).rejects.toMatchObject({ code: 'HF_VALUE_TOO_LARGE', outcome: 'not_applied' });
    expect(await set('first')).toMatchObject({ revision, replayed: true });
  });

  it.each([
    ['in one range', false],
    ['in two ranges', true],
  ])('after new indexes have made the transaction too large, %s', async (_, isSplit) => {
    if (isSplit) await cluster.settle(client.cluster.split('rows', 'y'));
    const commit = (idempotencyKey: string) => {
      const transaction = rows.atomic().increment('z');
      for (let i = 0; i < 400; i++) transaction.set('k', { tags: Array.from({ length: 256 }, (_, n) => n) });
      return cluster.settle(transaction.commit({ idempotencyKey }));
    };
    const { revision } = await commit('first');
    for (let i = 0; i < 9; i++)
      await cluster.settle(client.indexes.create('rows', `i${i}`, ['tags', `f${i}`]));
    await expect(commit('second')).rejects.toMatchObject({ code: 'HF_BATCH_TOO_LARGE' });
    expect(await commit('first')).toMatchObject({ revision, replayed: true });
  });
});

it('a transaction is not applied again to one keyspace after another of its keyspaces was recreated', async () => {
  await cluster.settle(client.keyspaces.create('other'));
  const commit = (): Promise<unknown> => {
    const transaction = rows.atomic().increment('paid');
    transaction.in(client.keyspace('other', json<number>())).set('receipt', 1);
    return cluster.settle(transaction.commit({ idempotencyKey: 'payment' }));
  };
  await commit();
  await cluster.settle(client.keyspaces.delete('other'));
  await cluster.settle(client.keyspaces.create('other'));
  await expect(commit()).rejects.toMatchObject({ code: 'HF_IDEMPOTENCY_MISMATCH' });
});

it.each([
  ['a put', (options: SetOptions) => rows.set('a', 1, options)],
  [
    'a transaction',
    ({ ttlMs, idempotencyKey }: SetOptions) =>
      rows.atomic().set('a', 1, { ttlMs }).commit({ idempotencyKey }),
  ],
])(
  '%s without a time to live is repeated after the default has changed, and differs from one that never expires',
  async (_, write) => {
    const idempotencyKey = 'once';
    await cluster.settle<unknown>(write({ idempotencyKey }));
    await cluster.settle(client.keyspaces.update('rows', { defaultTtlMs: 60_000 }));
    await cluster.pass(2_000);
    expect(await cluster.settle<unknown>(write({ idempotencyKey }))).toMatchObject({ replayed: true });
    await expect(cluster.settle<unknown>(write({ idempotencyKey, ttlMs: 'never' }))).rejects.toMatchObject({
      code: 'HF_IDEMPOTENCY_MISMATCH',
    });
  },
);
