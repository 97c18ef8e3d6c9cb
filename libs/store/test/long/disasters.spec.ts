import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { decodeIndexRecord, encodeIndexRequest } from '@holdfast/catalog';
import type { DirectClient } from '@holdfast/client/direct';
import { concatBytes, nodeId, Prng, rangeId, utf8 } from '@holdfast/io';
import { SimDisk, uncompressedCodec } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { collect } from '@holdfast/sim/testing/ranges-cluster';
import { dataKey, DEFAULT_KEYSPACE } from '@holdfast/store';
import { encodeExportedVersions, encodeRestoredRowsHeader, OpKind, StoredRowsBuilder } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { getAddress, DisasterCluster } from '../../testing/disaster-cluster.ts';

/** One in each range of the default keyspace. */
const KEYS = ['ant', 'fox', 'owl', 'yak'];

async function startWithRows(nodes: number): Promise<DisasterCluster> {
  const world = new DisasterCluster(nodes);
  await world.startNodes();
  // With more than three nodes, the ranges give up their extra replicas.
  await world.pass(nodes > 3 ? 30_000 : 2_000);
  await write(world, world.client(), 1);
  await world.pass(500);
  return world;
}

async function write(world: DisasterCluster, client: DirectClient, value: number): Promise<void> {
  for (const key of KEYS) await world.settle(client.keyspace('default').set(key, value));
}

async function values(world: DisasterCluster, client: DirectClient): Promise<readonly unknown[]> {
  const items = await world.settle(client.keyspace('default').getMany(KEYS));
  return items.map((item) => item?.value);
}

async function memberIds(world: DisasterCluster, client: DirectClient): Promise<readonly number[]> {
  await world.pass(3_000);
  await world.settle(client.cluster.settled(60_000), 70_000);
  return (await world.settle(client.cluster.members())).map(({ id }) => id);
}

describe('a recovery from the loss of a majority', () => {
  it('keeps what the survivor has in its log, rejects the old members, and lets the cluster grow again', async () => {
    const world = await startWithRows(3);
    const before = world.client();
    await world.settle(before.keyspaces.create('carts', { replication: { mode: 'leaderless', factor: 3 } }));
    await world.settle(before.keyspace('carts').set('ada', 1, { consistency: 'all' }));
    world.powerOff(1, 2, 3);
    // A restart without a majority applies nothing.
    await world.startNodes([3]);
    await world.pass(2_000);
    world.powerOff(3);
    const plan = await world.recoverFrom(3);
    expect(plan.lostNodes).toEqual([1, 2]);
    expect(new Set(plan.ranges.map(({ state }) => state))).toEqual(new Set(['minority']));

    await world.startNodes([3]);
    const client = world.client();
    expect(await values(world, client)).toEqual([1, 1, 1, 1]);
    await write(world, client, 2);
    await world.startNodes([1, 2]);
    expect(await memberIds(world, client)).toEqual([3]);
    expect([1, 2].map((id) => world.nodes.get(id)?.state)).not.toContain('serving');
    world.powerOff(1, 2);

    await world.startNodes([4, 5]);
    await world.settle(
      client.cluster.change({ add: [4, 5].map((id) => ({ id: nodeId(id), address: getAddress(id) })) }),
    );
    expect(await memberIds(world, client)).toEqual([3, 4, 5]);
    await world.settle(client.cluster.split('default', 'm'));
    expect(await world.settle(client.keyspace('carts').get('ada'))).toMatchObject({ value: 1 });
    // The client has only node 3 as its seed, and reads the map every five seconds while it is in use.
    await world.pass(6_000);
    await values(world, client);
    await world.pass(100);
    world.powerOff(3);
    expect(await values(world, client)).toEqual([2, 2, 2, 2]);
  });

  it('ends the watches and revisions from before it, because they can have lost writes', async () => {
    const world = await startWithRows(3);
    const rows = world.client().keyspace('default');
    world.powerOff(3);
    const { revision } = await world.settle(rows.set('ant', 'lost'));
    const watching = collect(rows.watch({ prefix: 'ant', from: revision })).catch((error: unknown) => error);
    await world.pass(1_000);
    world.powerOff(1, 2);
    await world.pass(1_000);
    await world.recoverFrom(3);
    await world.startNodes([3]);
    expect(await world.settle(watching, 60_000)).toMatchObject({ code: 'HF_COMPACTED' });
    await expect(world.settle(rows.get('ant', { revision }))).rejects.toMatchObject({ code: 'HF_COMPACTED' });
    const changes = rows.watch({ prefix: 'ant' })[Symbol.asyncIterator]();
    const next = changes.next();
    await world.pass(3_000);
    await world.settle(rows.set('ant', 'new'));
    expect(await world.settle(next)).toMatchObject({ value: { value: 'new' } });
  });

  it('rejects an old member that the survivor has never known, even if it is added', async () => {
    const world = await startWithRows(3);
    const add = { add: [{ id: nodeId(4), address: getAddress(4) }] };
    world.powerOff(3);
    await world.startNodes([4]);
    await world.settle(world.client().cluster.change(add));
    await world.pass(10_000);
    await write(world, world.client(), 2);
    world.powerOff(1, 2, 4);
    await world.recoverFrom(3);
    await world.startNodes([3]);
    const client = world.client();
    expect(await memberIds(world, client)).toEqual([3]);
    await world.settle(client.cluster.change(add));
    await world.startNodes([4]);
    await world.pass(10_000);
    expect(world.nodes.get(4)?.state).not.toBe('serving');
    expect(world.errors.get(3)).toBeUndefined();
    expect(await world.settle(client.cluster.members())).toMatchObject([
      { state: 'voter' },
      { state: 'joining' },
    ]);
    expect(await values(world, client)).toEqual([1, 1, 1, 1]);
  });

  it('takes each range from the survivor that is further ahead', async () => {
    const world = new DisasterCluster(5);
    await world.startNodes();
    const before = world.client();
    await world.settle(before.cluster.change({ replicas: 5 }));
    await world.pass(20_000);
    world.powerOff(4);
    await write(world, before, 7);
    await world.pass(500);
    world.powerOff(1, 2, 3, 5);
    await world.recoverFrom(4, 5);
    await world.startNodes([4, 5]);
    const client = world.client();
    expect(await values(world, client)).toEqual([7, 7, 7, 7]);
    expect(await memberIds(world, client)).toEqual([4, 5]);
  });

  it.each([[[1]], [[3, 4]], [[1, 3, 4, 6]]])(
    'with more nodes than replicas, loses only the ranges that it names when %j survive',
    async (survivors) => {
      const world = await startWithRows(7);
      const before = world.client();
      await world.settle(before.indexes.create('default', 'by-mail', ['mail'], { unique: true }));
      await world.pass(2_000);
      world.powerOff(1, 2, 3, 4, 5, 6, 7);
      const plan = await world.recoverFrom(...survivors);
      const isLost = (key: string): boolean => {
        const hex = Buffer.from(dataKey(DEFAULT_KEYSPACE.id, utf8(key))).toString('hex');
        return plan.ranges.some(({ state, start, end }) => state === 'lost' && start <= hex && hex < end);
      };
      await world.startNodes(survivors);
      const client = world.client();
      expect(await memberIds(world, client)).toEqual(survivors);
      expect(await values(world, client)).toEqual(KEYS.map((key) => (isLost(key) ? undefined : 1)));

      expect(await settleIndexes(world, client)).toBe('ready');
      const users = client.keyspace('default');
      for (const key of KEYS) await world.settle(users.set(key, { mail: key }));
      await expect(world.settle(users.set('zebra', { mail: 'ant' }))).rejects.toMatchObject({
        code: 'HF_NOT_UNIQUE',
      });
      expect(await world.settle(collect(users.scan()))).toHaveLength(KEYS.length);
      expect([...world.errors]).toEqual([]);
    },
  );

  it('elects leaders again when a survivor has become a learner of a range, but has no replica of it yet', async () => {
    const world = await startWithRows(4);
    world.powerOff(1, 2, 3, 4);
    const plan = await world.recoverFrom(3, 4);
    const { range, nodes } = plan.ranges.find((outcome) => outcome.nodes.length === 1)!;
    await world.startNodes([3, 4]);
    const hasLearner = (): boolean =>
      world.nodes.get(nodes[0])!.ranges.get(range)!.descriptor.conf.learners.length > 0;
    await world.scheduler.runUntil(world.scheduler.nowUs + 60_000_000, hasLearner);
    expect(hasLearner()).toBe(true);
    world.powerOff(7 - nodes[0]);
    await world.pass(5_000);
    await world.startNodes([7 - nodes[0]]);
    const client = world.client();
    expect(await memberIds(world, client)).toEqual([3, 4]);
    expect(await values(world, client)).toEqual([1, 1, 1, 1]);
  });

  it('continues with an outdated replica of a range that the other survivor has left', async () => {
    const world = await startWithRows(5);
    const before = world.client();
    const move = async (...nodes: number[]): Promise<void> => {
      await world.settle(before.cluster.move(rangeId(3), nodes.map(nodeId)), 60_000);
      await world.pass(10_000);
    };
    await move(1, 4, 5);
    world.powerOff(4);
    await move(1, 2, 3);
    world.powerOff(1, 2, 3, 5);
    const plan = await world.recoverFrom(4, 5);
    expect(plan.ranges).toContainEqual(expect.objectContaining({ state: 'minority', range: 3, nodes: [4] }));
    await world.startNodes([4, 5]);
    const client = world.client();
    expect(await memberIds(world, client)).toEqual([4, 5]);
    expect(await world.settle(client.keyspace('default').get('fox'))).toMatchObject({ value: 1 });
    await write(world, client, 2);
    expect([...world.errors]).toEqual([]);
  });

  it.each([[[5]], [[4, 5]]])(
    'keeps a range that was leaving the survivors %j for lost nodes',
    async (survivors) => {
      const world = await startWithRows(5);
      const { cluster } = world.client();
      await world.settle(cluster.move(rangeId(3), [1, 4, 5].map(nodeId)), 60_000);
      await world.pass(10_000);
      cluster.move(rangeId(3), [1, 2, 3].map(nodeId)).catch(() => undefined);
      const isJoint = (): boolean =>
        world.nodes.get(5)!.ranges.get(rangeId(3))!.descriptor.conf.votersOutgoing.length > 0;
      await world.scheduler.runUntil(world.scheduler.nowUs + 60_000_000, isJoint);
      world.powerOff(1, 2, 3, 4, 5);
      const plan = await world.recoverFrom(...survivors);
      expect(plan.ranges.find(({ range }) => range === 3)?.state).toBe('minority');
      await world.startNodes(survivors);
      const client = world.client();
      expect(await memberIds(world, client)).toEqual(survivors);
      expect(await world.settle(client.keyspace('default').get('fox'))).toMatchObject({ value: 1 });
      await write(world, client, 2);
    },
  );

  it('does not let a node start after an interruption, until it has been repeated', async () => {
    const world = await startWithRows(3);
    world.powerOff(1, 2, 3);
    const plan = await world.plan(3);
    for (let afterUs = 500; afterUs < 20_000 && !world.errors.has(3); afterUs += 500) {
      world.powerOff(3);
      await world.interrupt(3, plan, afterUs);
      await world.startNodes([3]);
    }
    expect(String(world.errors.get(3))).toContain('was interrupted');
    world.powerOff(3);
    await world.recoverFrom(3);
    await world.startNodes([3]);
    expect(await values(world, world.client())).toEqual([1, 1, 1, 1]);
  });

  it('reports the losses of the first run again when it is repeated, with the names of new keyspaces', async () => {
    const world = await startWithRows(7);
    await world.settle(
      world.client().keyspaces.create('carts', { replication: { mode: 'leaderless', factor: 7 } }),
    );
    await world.pass(100);
    world.powerOff(...world.nodes.keys());
    const first = await world.recoverFrom(1);
    expect(first.keyspaces).toContainEqual(
      expect.objectContaining({ name: 'carts', leaderlessOn: expect.arrayContaining([1]) as number[] }),
    );
    expect(first.losses.some(({ lastWriteMs }) => lastWriteMs === undefined)).toBe(true);
    expect((await world.recoverFrom(1)).losses).toEqual(first.losses);
  });

  it.each(['settles', 'sets it again'])(
    'accepts no value that violates a schema, and valid ones when a client %s',
    async (way) => {
      const world = await startWithRows(5);
      const before = world.client();
      await world.settle(before.schemas.set('default', { type: 'integer' }));
      for (const { id } of before.cluster.ranges().slice(1))
        await world.settle(before.cluster.move(id, [2, 3, 4].map(nodeId)), 60_000);
      await world.pass(20_000);
      world.powerOff(...world.nodes.keys());
      await world.recoverFrom(1);
      await world.startNodes([1]);
      const client = world.client();
      const rows = client.keyspace('default');
      const writeInvalid = async (): Promise<void> => {
        for (let code = ''; code !== 'HF_SCHEMA_VIOLATION';) {
          code = await rows.set('yak', 'text').then(
            () => 'accepted',
            (error) => error.code,
          );
          expect(code).not.toBe('accepted');
        }
      };
      await expect(world.settle(rows.set('yak', 'text'))).rejects.toThrow(/HF_CONFLICT.*schema/);
      await world.pass(3_000);
      const repair =
        way === 'settles' ? client.schemas.settle() : client.schemas.set('default', { type: 'integer' });
      await world.settle(Promise.all([writeInvalid(), repair]));
      await world.pass(1_000);
      await world.settle(rows.set('yak', 1));
    },
  );

  /** Recovers from a node that has all rows of a unique index, but not the last range, which has the claims. */
  async function loseClaims(): Promise<DisasterCluster> {
    const world = await startWithRows(5);
    const before = world.client();
    const { cluster } = before;
    await world.settle(before.indexes.create('default', 'by-mail', ['mail'], { unique: true }));
    await world.pass(2_000);
    await world.settle(before.indexes.settle());
    const ranges = cluster.ranges().slice(1);
    for (const { id } of ranges)
      await world.settle(
        cluster.move(id, (id === ranges.at(-1)!.id ? [3, 4, 5] : [1, 2, 3]).map(nodeId)),
        60_000,
      );
    await world.pass(20_000);
    await world.settle(before.keyspace('default').set('ant', { mail: 'same' }));
    await world.pass(500);
    world.powerOff(...world.nodes.keys());
    await world.recoverFrom(1);
    await world.startNodes([1]);
    return world;
  }

  async function settleIndexes(world: DisasterCluster, client: DirectClient): Promise<string> {
    for (let i = 0; i < 2; i++) {
      await world.settle(client.indexes.settle());
      await world.pass(3_000);
    }
    return (await world.settle(client.indexes.describe('default', 'by-mail'))).state;
  }

  it('accepts no duplicate of a unique value at any moment, and other writes again after the rebuild', async () => {
    const world = await loseClaims();
    const client = world.client();
    const users = client.keyspace('default');
    const duplicate = { mail: 'same' };
    const refusal = { code: 'HF_CONFLICT', detail: expect.stringContaining('unique index by-mail') };
    await expect(world.settle(users.set('yak', duplicate))).rejects.toMatchObject(refusal);
    await world.pass(3_000);
    await expect(world.settle(users.atomic().set('yak', duplicate).commit())).rejects.toMatchObject(refusal);
    await world.settle(users.delete('fox'));
    await world.settle(client.keyspaces.create('other').then(() => client.keyspace('other').set('a', 1)));
    const writeDuplicates = async (): Promise<void> => {
      for (let code = ''; code !== 'HF_NOT_UNIQUE'; await client.indexes.settle()) {
        code = await users.set('yak', duplicate).then(
          () => 'accepted',
          (error) => error.code,
        );
        expect(code).not.toBe('accepted');
      }
    };
    await world.settle(writeDuplicates());
    await world.settle(users.set('yak', { mail: 'other' }));
  });

  it('does not fall back to the old unique index, and refuses writes until the duplicates are gone', async () => {
    const world = await loseClaims();
    await world.pass(3_000);
    const client = world.client();
    const users = client.keyspace('default');
    expect(await world.settle(client.indexes.describe('default', 'by-mail'))).toMatchObject({
      state: 'building',
    });
    // As if the range of this row had lost the write that took the value from it.
    const { id } = decodeIndexRecord(
      (await world.settle(client.execute({ kind: OpKind.get, keyspace: 0, key: utf8('index/1/by-mail') })))
        .value,
    )!;
    const inRange = { keyspace: 'default', key: utf8('yak') };
    await world.settle(
      client.execute({ kind: OpKind.index, ...inRange, value: encodeIndexRequest({ do: 'drop', id }) }),
    );
    const row = new StoredRowsBuilder();
    row.add(inRange.key, utf8('\0\x10application/json{"mail":"same"}'), 1);
    const rows = concatBytes([encodeRestoredRowsHeader(0), row.bytes]);
    await world.settle(client.execute({ kind: OpKind.restoreRows, ...inRange, value: rows }));
    expect(await settleIndexes(world, client)).toBe('failed');
    await expect(world.settle(users.set('owl', { mail: 'same' }))).rejects.toThrow(
      /HF_CONFLICT.*by-mail.*has failed/,
    );

    // A backup has the duplicate, and can be restored all the same.
    const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
    const source = {
      client,
      objects,
      clock: world.addClientMachine(99).clock,
      random: new Prng(1),
      codec: uncompressedCodec,
    };
    const { id: backup } = await world.settle(createBackup(source));
    const target = new BackupCluster(2, objects);
    const warnings: string[] = [];
    await target.settle(
      restoreBackup(target.backups, { backup, onWarning: (text) => warnings.push(text) }),
      60_000,
    );
    // The ranges of the two rows race for the value.
    expect(warnings).toEqual([expect.stringMatching(/"ant" and "yak"|"yak" and "ant"/)]);
    await target.settle(target.client.keyspace('default').delete('yak'));

    await world.settle(users.delete('yak'));
    await world.settle(client.indexes.rebuild('default', 'by-mail'));
    expect(await settleIndexes(world, client)).toBe('ready');
    await world.settle(users.set('yak', { mail: 'other' }));
  });

  it('does not export the changes since a revision from before it, which a backup would take for all', async () => {
    const world = await startWithRows(3);
    const { revision: after } = await world.settle(world.client().keyspace('default').set('ant', 2));
    world.powerOff(1, 2, 3);
    await world.recoverFrom(3);
    await world.startNodes([3]);
    const client = world.client();
    const { revision } = await world.settle(client.keyspace('default').set('ant', 3));
    const since = (first: number): Promise<unknown> => {
      const value = encodeExportedVersions({ after: first, below: 0 });
      return world.settle(
        client.execute({ kind: OpKind.exportRows, keyspace: 'default', key: utf8('a'), value, revision }),
      );
    };
    await expect(since(after)).rejects.toMatchObject({ code: 'HF_COMPACTED' });
    await expect(since(revision - 1)).resolves.toBeDefined();
  });

  it('is refused when the survivors have a majority', async () => {
    const world = await startWithRows(3);
    world.powerOff(1, 2, 3);
    await expect(world.recoverFrom(1, 2)).rejects.toThrow('no recovery is needed');
  });
});

describe('new addresses', () => {
  const addresses = async (world: DisasterCluster): Promise<readonly string[]> => {
    await world.pass(3_000);
    return (await world.settle(world.client().cluster.members())).map(({ address }) => address);
  };

  it('are recorded when one node moves and back, although no setting has changed', async () => {
    const world = await startWithRows(3);
    for (const port of [7712, 7711]) {
      world.powerOff(2);
      await world.startNodes([2], port, 7711);
      await world.pass(5_000);
      expect(await addresses(world)).toEqual([getAddress(1), getAddress(2, port), getAddress(3)]);
      expect(world.nodes.get(2)?.isReady).toBe(true);
    }
  });

  it.each([1, 3])('are recorded when all %i nodes move at once', async (nodes) => {
    const world = await startWithRows(nodes);
    const ids = [...world.nodes.keys()];
    world.powerOff(...ids);
    await world.startNodes(ids, 7712);
    expect(await values(world, world.client())).toEqual([1, 1, 1, 1]);
    expect(await addresses(world)).toEqual(ids.map((id) => getAddress(id, 7712)));
  });
});

describe('a disk that is reverted to a snapshot', () => {
  const getApplied = (world: DisasterCluster, id: number): number =>
    world.nodes
      .get(id)!
      .status()
      .ranges.reduce((sum, { applied }) => sum + applied, 0);

  it.each([
    ['while the others run', false],
    ['while the whole cluster is stopped', true],
  ])('%s is rejected, also at later starts', async (_, isAllStopped) => {
    const world = await startWithRows(3);
    world.powerOff(2);
    const snapshot = await world.snapshot(2);
    await world.startNodes([2]);
    await write(world, world.client(), 2);
    // After a power loss, the leaders can take four seconds to notice that their connections are broken.
    while (getApplied(world, 2) < getApplied(world, 1)) await world.pass(10);
    if (isAllStopped) await world.pass(8_000);
    world.powerOff(...(isAllStopped ? [1, 2, 3] : [2]));
    await world.revert(2, snapshot);
    await world.startNodes(isAllStopped ? [1, 2] : [2]);
    await world.pass(6_000);
    expect([...world.errors]).toMatchObject([[2, { code: 'HF_NODE_DISK_STALE' }]]);
    world.powerOff(1, 2);
    await world.startNodes([2]);
    expect(world.errors.get(2)).toMatchObject({ code: 'HF_NODE_DISK_STALE' });
  });

  it('has an older epoch also when the node has only taken leaderless writes since', async () => {
    const world = await startWithRows(3);
    const client = world.client();
    await world.settle(
      client.keyspaces.create('hits', { replication: { mode: 'leaderless', values: 'counter', write: 3 } }),
    );
    await world.pass(30_000);
    const before = await world.epochOf(2);
    await world.settle(client.keyspace('hits').increment('k'));
    await world.pass(7_000);
    expect(await world.epochOf(2)).toBeGreaterThan(before);
  });
});

it('counts the ranges that lack replicas or a majority', async () => {
  const world = await startWithRows(3);
  const counts = async (): Promise<unknown> => {
    await world.pass(20_000);
    return world.nodes.get(1)?.replication();
  };
  const ranges = world.nodes.get(1)?.status().ranges.length;
  expect(await counts()).toEqual({ underReplicated: 0, unavailable: 0 });
  world.powerOff(2);
  expect(await counts()).toEqual({ underReplicated: ranges, unavailable: 0 });
  world.powerOff(3);
  expect(await counts()).toEqual({ underReplicated: ranges, unavailable: ranges });
});
