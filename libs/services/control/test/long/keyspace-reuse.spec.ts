import { decodeKeyspaceEnd, endedKeyspaceKey } from '@holdfast/catalog';
import { type HoldfastError, type Keyspace, text } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { keyspaceId, utf8 } from '@holdfast/io';
import { CLUSTER_ID, SimulatedCluster } from '@holdfast/sim';
import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { dataKey } from '@holdfast/store';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

/** Two clients: one changes keyspaces, and the other one has an old map. Each test has a name of its own. */
class World extends SimulatedCluster {
  readonly admin: DirectClient = this.connect(0);
  readonly #late = this.connect(1);
  #tests = 0;
  /** Of the keyspace. */
  name = '';

  get late(): Keyspace<string> {
    return this.#late.keyspace(this.name, text);
  }

  /** A keyspace that both clients have used. */
  async withKeyspace(): Promise<void> {
    this.name = `carts-${++this.#tests}`;
    await this.settle(this.admin.keyspaces.create(this.name));
    await this.settle(this.late.set('old', 'of the first'));
  }

  /** The name that is in the map of the second client now belongs to another keyspace. */
  async withNewKeyspace(): Promise<void> {
    await this.withKeyspace();
    await this.settle(this.admin.keyspaces.delete(this.name));
    await this.settle(this.admin.keyspaces.create(this.name));
  }

  get batch() {
    return this.#late.batch();
  }

  async keys(): Promise<readonly (string | undefined)[]> {
    const keys: (string | undefined)[] = [];
    const read = async (): Promise<void> => {
      for await (const { key } of this.admin.keyspace(this.name, text).scan()) keys.push(key);
    };
    await this.settle(read());
    return keys;
  }
}

const world = new World().startAll();

describe('a client with an outdated map after its keyspace was deleted and created again', () => {
  it.each<[string, (world: World) => Promise<unknown>]>([
    ['a write', ({ late }) => late.set('new', 'v')],
    ['a write with an idempotency key', ({ late }) => late.set('new', 'v', { idempotencyKey: 'once' })],
    ['a conditional write', ({ late }) => late.compareAndSet('new', 'v', { ifAbsent: true })],
    ['an increment', ({ late }) => late.increment('new')],
    ['a transaction', ({ late }) => late.atomic().check('old', { exists: false }).set('new', 'v').commit()],
    ['a batch', ({ late, batch }) => batch.set(late, 'new', 'v').get(late, 'old').send()],
  ])('does %s in the new one', async (_, write) => {
    await world.withNewKeyspace();
    await world.settle(write(world));
    expect(await world.keys()).toEqual(['new']);
  });

  it('reads the new one', async () => {
    await world.withNewKeyspace();
    expect(await world.settle(world.late.get('old'))).toBeUndefined();
    expect(await world.settle(world.late.get('old', { consistency: 'eventual' }))).toBeUndefined();
    expect(await world.settle(world.late.count())).toBe(0);
  });
});

it('the lookup of an idempotency key forgets a write with its keyspace, as a repetition does', async () => {
  const { admin } = world;
  await world.withKeyspace();
  const update = () =>
    admin
      .query(`UPDATE "${world.name}" SET n = 1 WHERE FALSE`, [], { idempotencyKey: 'statement' })
      .changes();
  const increment = () => admin.keyspace(world.name).increment('n', 1, { idempotencyKey: 'increment' });
  const areFound = async (): Promise<boolean[]> => {
    const records = await world.settle(
      Promise.all(['statement', 'increment'].map((key) => admin.operation(key))),
    );
    return records.map((record) => record !== undefined);
  };
  await world.settle(Promise.all([update(), increment()]));
  expect(await areFound()).toEqual([true, true]);
  await world.settle(admin.keyspaces.delete(world.name));
  await world.settle(admin.keyspaces.create(world.name));
  expect(await areFound()).toEqual([false, false]);
  await world.settle(Promise.all([update(), increment()]));
  expect(await areFound()).toEqual([true, true]);
});

describe('a deletion whose client dies in the middle', () => {
  it.each([1, 2, 3, 4, 5, 6, 8, 10])(
    'after %i ms is completed by the next client that creates the name',
    async (ms) => {
      await world.withKeyspace();
      const doomed = world.connect(1 + ms);
      await world.settle(doomed.ready());
      const deletion = doomed.keyspaces.delete(world.name).catch(() => undefined);
      await world.pass(ms);
      await Promise.all([world.settle(doomed.close()), deletion]);
      await world.settle(world.admin.keyspaces.delete(world.name).catch(() => undefined));
      await world.settle(world.admin.keyspaces.create(world.name));
      await world.settle(world.late.set('new', 'v'));
      expect(await world.keys()).toEqual(['new']);
    },
  );
});

describe('a watch', () => {
  it('ends with its keyspace, having seen what was written before', async () => {
    await world.withKeyspace();
    const events = world.late.watch({ progress: true });
    // The watch is established.
    expect((await world.settle(events.next())).value).toMatchObject({ type: 'progress' });
    await world.settle(world.admin.keyspace(world.name, text).set('last', 'v'));
    await world.settle(world.admin.keyspaces.delete(world.name));
    await world.settle(world.admin.keyspaces.create(world.name));
    const seen: unknown[] = [];
    const follow = async (): Promise<void> => {
      for await (const event of events) if (event.type !== 'progress') seen.push(event.key);
    };
    await expect(world.settle(follow())).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
    expect(seen).toEqual(['last']);
  });

  it('begins in the new keyspace for a client with an outdated map', async () => {
    await world.withNewKeyspace();
    const events = world.late.watch({ progress: true });
    expect((await world.settle(events.next())).value).toMatchObject({ type: 'progress' });
    await world.settle(world.admin.keyspace(world.name, text).set('new', 'v'));
    for (;;) {
      const { value } = await world.settle(events.next());
      if (value?.type === 'progress') continue;
      expect(value).toMatchObject({ type: 'put', key: 'new' });
      break;
    }
  });
});

it.each(['check', 'write'])(
  'a transaction whose response was lost is not applied again after the keyspace of a %s was recreated',
  async (use) => {
    const cluster = new SimulatedCluster().startAll();
    const { network, servers, addresses: seeds } = cluster;
    const admin = cluster.connect(0);
    const client = new DirectClient({ ...cluster.addClientMachine(1), seeds, clusterId: CLUSTER_ID });
    await cluster.settle(admin.keyspaces.create('accounts'));
    const { id } = await cluster.settle(admin.keyspaces.create('receipts'));
    // Newer keyspaces are in another range, which has no record of the transaction.
    await cluster.settle(admin.keyspaces.create('later'));
    await cluster.settle(admin.cluster.split('later', 'a'));
    const accounts = client.keyspace<number>('accounts');
    await cluster.settle(client.keyspace<number>('receipts').get('warm-up'));
    const leader = servers.find(({ node }) => node!.ranges.at(dataKey(id, utf8('receipt')))?.isLeader)!;
    const responses = network.link(leader.machine.host, '10.0.1.1');
    responses.sever();
    const transaction = accounts.atomic().increment('paid');
    const receipts = transaction.in(client.keyspace<number>('receipts'));
    if (use === 'check') receipts.check('receipt', { exists: false });
    else receipts.set('receipt', 1);
    const outcome = transaction.commit({ idempotencyKey: 'payment', deadlineMs: 25_000 }).then(
      () => 'applied',
      (error: HoldfastError) => error.outcome,
    );
    await cluster.pass(200);
    expect(await cluster.settle(admin.keyspace('accounts').get('paid'))).toMatchObject({ value: 1 });
    // Otherwise a follower would relay the second attempt before the client has the new map.
    const others = servers
      .filter((server) => server !== leader)
      .map(({ machine }) => network.link(machine.host, '10.0.1.1'));
    for (const link of others) link.sever();
    await cluster.settle(admin.keyspaces.delete('receipts'));
    await cluster.settle(admin.keyspaces.create('receipts'));
    await cluster.pass(10_000);
    for (const link of others) link.heal();
    // An unknown name makes the client fetch the new map.
    await cluster.settle(
      client
        .keyspace('unknown')
        .get('key')
        .catch(() => undefined),
    );
    responses.heal();
    expect(await cluster.settle(outcome)).not.toBe('not_applied');
    expect(await cluster.settle(admin.keyspace('accounts').get('paid'))).toMatchObject({ value: 1 });
  },
);

it('the completion of index changes continues when a keyspace is deleted meanwhile', async () => {
  const cluster = new SimulatedCluster().startAll();
  const [admin, gateway] = [cluster.connect(0), cluster.connect(1)];
  for (let delayMs = 0; delayMs < 16; delayMs += 2) {
    const name = `users-${delayMs}`;
    await cluster.settle(admin.keyspaces.create(name));
    await cluster.settle(admin.indexes.create(name, 'by-mail', ['mail'], { unique: true }));
    const deletion = admin.keyspaces.delete(name);
    await cluster.pass(delayMs);
    await expect(cluster.settle(Promise.all([gateway.indexes.settle(), deletion]))).resolves.toHaveLength(2);
  }
});

it('a read at a revision of the earlier keyspace with the same name fails', async () => {
  await world.withKeyspace();
  const { revision } = await world.settle(world.late.set('old', 'again'));
  await world.settle(world.admin.keyspaces.delete(world.name));
  await world.settle(world.admin.keyspaces.create(world.name));
  await world.pass(200);
  await expect(world.settle(world.late.count({ revision }))).rejects.toMatchObject({
    code: 'HF_COMPACTED',
  });
  await expect(world.settle(world.late.get('old', { revision: 0 }))).rejects.toMatchObject({
    code: 'HF_BAD_REQUEST',
  });
});

it('no replica of a deleted leaderless keyspace acknowledges a write that is meant for the new one', async () => {
  const cluster = new SimulatedCluster().startAll();
  const [admin, late] = [cluster.connect(0), cluster.connect(1)];
  const settings = { replication: { mode: 'leaderless' } } as const;
  for (const name of ['first', 'second', 'third']) {
    await cluster.settle(admin.keyspaces.create(name, settings));
    await cluster.settle(late.keyspace(name).set('old', 1));
    await cluster.settle(admin.keyspaces.delete(name));
    await cluster.settle(admin.keyspaces.create(name, settings));
    await cluster.settle(late.keyspace(name).set('new', 2));
    await cluster.pass(500);
    expect(await cluster.settle(admin.keyspace(name).get('new', { consistency: 'all' }))).toMatchObject({
      value: 2,
    });
  }
});

it('a client with a stale map splits the keyspace that has the name now', () =>
  inCluster(async (db, world) => {
    const other = world.open().db;
    await db.keyspaces.create('orders');
    await db.keyspace('orders').set('a', 1);
    await other.keyspaces.delete('orders');
    await expect(db.cluster.split('orders', 'm')).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
    const { id } = await other.keyspaces.create('orders');
    await db.cluster.split('orders', 'm');
    const bounds = (await other.cluster.fetchRanges()).filter(
      ({ start }) => start.keyspace > 1 && start.key.length > 0,
    );
    expect(bounds.map(({ start }) => start.keyspace)).toEqual([id]);
  }));

it('does not date the end of a keyspace back if the clock of the client is behind', async () => {
  const world = new World().startAll();
  await world.withKeyspace();
  const beforeMs = world.admin.world.clock.wallMs();
  world.clientMachines[0].clock.wallOffsetMs -= 660_000;
  await world.pass(1000);
  await world.settle(world.admin.keyspaces.delete(world.name));
  const { value } = await world.settle(
    world.admin.execute({ kind: OpKind.get, keyspace: keyspaceId(0), key: endedKeyspaceKey(world.name) }),
  );
  expect(decodeKeyspaceEnd(value!).endedMs).toBeGreaterThan(beforeMs);
  expect((await world.settle(world.admin.cluster.status())).clockOffsetMs).toBeCloseTo(-660_000, -3);
});
