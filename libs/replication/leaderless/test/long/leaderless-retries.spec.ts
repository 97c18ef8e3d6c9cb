import { type KeyspaceValues, REPLICA_PLACES } from '@holdfast/catalog';
import type { Keyspace } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';

const ALL = { consistency: 'all' } as const;

/** A keyspace with overlapping quorums, and the replica that its client uses. */
async function start(values: KeyspaceValues) {
  const cluster = new SimulatedCluster({ skewMsMax: 10_000 }).startAll();
  const client = cluster.connect(0);
  const replication = { mode: 'leaderless', factor: 3, write: 2, read: 2, values } as const;
  const created = await cluster.settle(client.keyspaces.create('data', { replication }));
  const data = client.keyspace<unknown>('data');
  await cluster.pass(1000);
  // A revision names the place of the replica that has assigned it.
  const { revision } = await cluster.settle(data.delete('probe'));
  const { node } = (created.replication === 'raft' ? [] : created.replication.replicas)[
    revision % REPLICA_PLACES
  ]!;
  return { cluster, data, used: cluster.servers.find(({ id }) => id === node)! };
}

interface Case {
  readonly values: KeyspaceValues;
  readonly before?: (data: Keyspace<unknown>) => Promise<unknown>;
  /** Its first attempt goes to the replica that is paused. */
  readonly retried: (data: Keyspace<unknown>) => Promise<unknown>;
  readonly next: (data: Keyspace<unknown>) => Promise<unknown>;
  readonly expected: unknown;
}

const put = (value: string) => (data: Keyspace<unknown>) => data.set('k', value);
const remove = (data: Keyspace<unknown>) => data.delete('k');
const removeAll = (data: Keyspace<unknown>) => data.deleteRange({ prefix: 'k' });
const change = (elements: { add?: string[]; remove?: string[] }) => (data: Keyspace<unknown>) =>
  data.change('k', elements);

const CASES: Readonly<Record<string, Case>> = {
  'put, delete': { values: 'latest', retried: put('old'), next: remove, expected: undefined },
  'put, put': { values: 'latest', retried: put('old'), next: put('new'), expected: 'new' },
  'delete, put': { values: 'latest', before: put('old'), retried: remove, next: put('new'), expected: 'new' },
  'range deletion, put': {
    values: 'latest',
    before: put('old'),
    retried: removeAll,
    next: put('new'),
    expected: 'new',
  },
  'batch with a time to live, delete': {
    values: 'latest',
    retried: (data) => data.setMany(Object.entries({ j: 'old', k: 'old' }), { ttlMs: 60_000 }),
    next: remove,
    expected: undefined,
  },
  'add an element, remove it': {
    values: 'set',
    retried: change({ add: ['x', 'y'] }),
    next: change({ remove: ['x'] }),
    expected: ['y'],
  },
  'remove an element, add it': {
    values: 'set',
    before: change({ add: ['x'] }),
    retried: change({ remove: ['x'] }),
    next: change({ add: ['x'] }),
    expected: ['x'],
  },
  'concurrent value, delete': {
    values: 'concurrent',
    retried: put('old'),
    next: remove,
    expected: undefined,
  },
  'concurrent value with a time to live, replacement': {
    values: 'concurrent',
    retried: (data) => data.set('k', 'old', { ttlMs: 60_000 }),
    next: async (data) => data.set('k', 'new', { context: (await data.getConcurrent('k')).context }),
    expected: 'new',
  },
  'delete a counter, increment': {
    values: 'counter',
    before: (data) => data.increment('k', 100),
    retried: remove,
    next: (data) => data.increment('k'),
    expected: 1,
  },
};

describe.each(Object.entries(CASES))('%s', (_name, { values, before, retried, next, expected }) => {
  // The replica is paused before the request arrives, or while it executes the request.
  it.each([0, 0.5, 1])('keeps its order when a replica is paused after %d ms', async (delayMs) => {
    const { cluster, data, used } = await start(values);
    if (before !== undefined) await cluster.settle(before(data));
    await cluster.pass(100);
    const first = retried(data);
    await cluster.pass(delayMs);
    used.machine.process!.pause();
    await cluster.pass(10);
    await cluster.settle(first);
    await cluster.settle(next(data));
    used.machine.process!.resume();
    await cluster.pass(4000);
    expect((await cluster.settle(data.get('k', ALL)))?.value).toEqual(expected);
  });
});

describe('a replica that has missed writes', () => {
  /** Restarts a replica without hints for it, and connects a client that can reach no other one. */
  async function afterAbsence(values: Case['values'], before: Case['next'], missed: Case['next']) {
    const cluster = new SimulatedCluster({ settings: { hintedHandoff: false } }).startAll();
    const client = cluster.connect(0);
    const replication = { mode: 'leaderless', factor: 3, values } as const;
    await cluster.settle(client.keyspaces.create('data', { replication }));
    const data = client.keyspace<unknown>('data');
    await cluster.settle(before(data));
    await cluster.pass(1000);
    const [first, ...others] = cluster.servers;
    first!.wanted = false;
    cluster.kill(first!, 'kill');
    await cluster.pass(100);
    await cluster.settle(missed(data));
    cluster.start(first!);
    await cluster.pass(700);
    const late = new DirectClient({ ...cluster.addClientMachine(1), seeds: [first!.address] });
    for (const { id } of others) cluster.network.link('10.0.1.1', `10.0.0.${id}`).sever();
    return { cluster, data: late.keyspace<unknown>('data') };
  }

  it('counts from a deletion that a quorum has', async () => {
    const { cluster, data } = await afterAbsence(
      'counter',
      (counters) => counters.increment('k', 100),
      (counters) => counters.delete('k', { consistency: 'quorum' }),
    );
    expect(await cluster.settle(data.get('k'))).toMatchObject({ value: 100 });
    expect(await cluster.settle(data.increment('k', 1, { consistency: 'quorum' }))).toMatchObject({
      value: 1,
    });
  });

  it.each([
    ['a range', (data: Keyspace<unknown>) => data.deleteRange({ prefix: 'k', consistency: 'quorum' }), 1],
    ['a key', async (data: Keyspace<unknown>) => (await data.delete('k', ALL)).existed, true],
  ])('deletes what a quorum has of %s', async (_what, deletion, expected) => {
    const { cluster, data } = await afterAbsence('latest', remove, (rows) =>
      rows.set('k', 'v', { consistency: 'quorum' }),
    );
    expect(await cluster.settle(data.get('k'))).toBeUndefined();
    expect(await cluster.settle<unknown>(deletion(data))).toBe(expected);
    expect(await cluster.settle(data.get('k', ALL))).toBeUndefined();
  });
});

it('every write fails when its level needs a replica that is down', async () => {
  const { cluster, data, used } = await start('counter');
  await cluster.settle(data.increment('k'));
  cluster.kill(used, 'kill');
  await cluster.pass(100);
  for (const write of [() => data.increment('k', 1, ALL), () => data.deleteRange({ prefix: 'k', ...ALL })]) {
    await expect(cluster.settle<unknown>(write())).rejects.toMatchObject({
      code: 'HF_NO_QUORUM',
      outcome: 'not_applied',
    });
  }
});
