import { json, sql } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { checkFinalState, SimulatedCluster } from '@holdfast/sim';
import { leaderFrom } from '@holdfast/sim/testing/range-leader';
import { collect, keysOf, RangesCluster, SHORT_LOG } from '@holdfast/sim/testing/ranges-cluster';
import { encodeMaintenanceRequest, OpKind } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';

let cluster: RangesCluster;
let client: DirectClient;

beforeAll(async () => {
  cluster = new RangesCluster();
  ({ client } = cluster);
  await cluster.settle(client.ready());
});

afterAll(() => checkFinalState(cluster));

it('one range serves the keys of both, also to clients with the old map', async () => {
  const keys = keysOf('serve');
  const other = cluster.connect(1).keyspace<number>('default');
  const numbers = client.keyspace<number>('default');
  const before = cluster.ranges;
  await cluster.settle(client.cluster.split('default', keys[20]));
  await cluster.settle(numbers.setMany(keys.map((key, i) => [key, i] as const)));
  await cluster.settle(other.get(keys[30]));
  const sinceMs = cluster.scheduler.nowMs;
  await cluster.settle(client.cluster.merge('default', keys[20]));
  // Again: nothing is left to do.
  await cluster.settle(client.cluster.merge('default', keys[20]));
  for (const [i, key] of keys.entries()) {
    expect(await cluster.settle(other.get(key))).toMatchObject({ value: i });
    await cluster.settle(other.set(key, i + 100));
  }
  expect(cluster.scheduler.nowMs - sinceMs).toBeLessThan(1000);
  await cluster.pass(100);
  expect(cluster.ranges).toEqual(before);
  const rows = await cluster.settle(collect(numbers.scan({ prefix: 'm/serve/' })));
  expect(rows.map(({ value }) => value)).toEqual(keys.map((_, i) => i + 100));
});

it('the range with the records of the cluster takes over no other one', async () => {
  await expect(cluster.settle(client.cluster.merge('default', ''))).rejects.toThrow('HF_BAD_REQUEST');
});

it('a repeated write of either range is recognized', async () => {
  const keys = keysOf('once');
  const numbers = client.keyspace<number>('default');
  await cluster.settle(client.cluster.split('default', keys[25]));
  const add = (key: string): Promise<{ readonly value: number }> =>
    cluster.settle(numbers.increment(key, 1, { idempotencyKey: `add ${key}` }));
  for (const key of keys) await add(key);
  await cluster.settle(client.cluster.merge('default', keys[25]));
  for (const key of keys) expect(await add(key)).toMatchObject({ value: 1 });
  // The record has moved, and is found by its name alone.
  expect(await cluster.settle(client.operation(`add ${keys[39]}`))).toBeDefined();
});

it('values of both ranges expire, and watches of both continue without a gap', async () => {
  const keys = keysOf('expire');
  await cluster.settle(client.cluster.split('default', keys[15]));
  await cluster.expireDuring(keys, () => client.cluster.merge('default', keys[15]));
});

it('an index is complete at once, and pages of a query continue where they were', async () => {
  const keys = keysOf('index');
  const rows = client.keyspace('default', json<{ readonly n: number }>());
  for (const [i, key] of keys.entries()) await cluster.settle(rows.set(key, { n: i % 4 }));
  await cluster.settle(client.indexes.create('default', 'by_n', ['n']));
  await cluster.pass(2_000);
  await cluster.settle(client.cluster.split('default', keys[22]));
  const query = client.query(sql`SELECT _key FROM "default" WHERE n = ${3}`, [], { pageSize: 2 });
  const pages = query[Symbol.asyncIterator]();
  const found = [await cluster.settle(pages.next()), await cluster.settle(pages.next())];
  const { revision } = await cluster.settle(rows.set(keys[0], { n: 0 }));
  await cluster.settle(client.cluster.merge('default', keys[22]));
  const value = encodeMaintenanceRequest({ kind: 'verify', index: 1, from: EMPTY_BYTES });
  const verify = { kind: OpKind.maintenance, keyspace: 'default', key: utf8(keys[0]), value, revision };
  // The entries of the right range are still in its own space at this revision.
  // Once the map has the merge, a new client asks for both halves at once.
  await cluster.pass(1_000);
  const forWholeRange = cluster.connect(9).execute({ ...verify, deadlineMs: 500 });
  await expect(cluster.settle(forWholeRange)).rejects.toThrow('HF_UNAVAILABLE');
  await cluster.settle(rows.set(keys[3], { n: 7 }));
  while (found.at(-1)?.done !== true) found.push(await cluster.settle(pages.next()));
  // All of the same revision.
  expect(found).toHaveLength(10 + 1);
  const verified = await cluster.settle(client.indexes.verify('default', 'by_n'));
  expect(verified).toMatchObject({ missing: [], foreign: [], entries: verified.rows });
  expect(
    await cluster.settle(client.query(sql`SELECT _key FROM "default" WHERE n = ${3}`).all()),
  ).toHaveLength(9);
});

it('a range with many index entries and records is merged in parts', async () => {
  const world = new SimulatedCluster({ settings: { stepRows: 8 } }).startAll();
  const writer = world.connect(0);
  const keyOf = (i: number): string => `m/${String(i).padStart(3, '0')}`;
  const rows = writer.keyspace('default', json<{ readonly n: number }>());
  await world.settle(rows.setMany(Array.from({ length: 100 }, (_, i) => [keyOf(i), { n: i }] as const)));
  await world.settle(writer.indexes.create('default', 'by_n', ['n']));
  const counters = writer.keyspace<number>('default');
  const add = (i: number): Promise<{ readonly value: number }> =>
    world.settle(counters.increment(`n/${i % 40}`, 1, { idempotencyKey: `add ${i}` }));
  for (let i = 0; i < 120; i++) await add(i);
  await world.pass(500);
  const countOf = (): number => world.servers[0].node?.status().ranges.length ?? 0;
  const before = countOf();
  await world.settle(writer.cluster.split('default', keyOf(10)));
  await world.pass(1_000);
  // One entry of the log moves 160 local keys.
  await world.settle(writer.cluster.merge('default', keyOf(10), { deadlineMs: 30_000 }));
  await world.pass(1_000);
  expect(countOf()).toBe(before);
  for (let i = 0; i < 120; i += 7) expect(await add(i)).toMatchObject({ value: Math.floor(i / 40) + 1 });
  const verified = await world.settle(writer.indexes.verify('default', 'by_n'));
  expect(verified).toMatchObject({ missing: [], foreign: [], entries: verified.rows });
  expect(await world.settle(collect(rows.scan({ prefix: 'm/' })))).toHaveLength(100);
  await checkFinalState(world);
});

it('a node that loses power after a merge does not bring the old range back', async () => {
  const world = new SimulatedCluster({ settings: SHORT_LOG }).startAll();
  const third = world.servers[2];
  const writer = world.connect(0);
  const texts = writer.keyspace<string>('default');
  await world.settle(writer.cluster.split('default', 'm/n'));
  await world.settle(texts.set('m/right', 'before'));
  await world.settle(writer.cluster.merge('default', 'm/n'));
  world.kill(third, 'power');
  // The others drop their log meanwhile, so the node gets a snapshot of the merged range.
  for (let i = 0; i < 60; i++) await world.settle(texts.set(`m/left/${i}`, 'x'.repeat(1024)));
  await world.settle(texts.set('m/right', 'after'));
  await world.pass(2_000);
  world.start(third);
  await checkFinalState(world);
});

it('a leader that was replaced does not report bounds that have changed since', async () => {
  const world = new RangesCluster();
  await world.settle(world.client.cluster.split('default', 'm/n'));
  await world.settle(world.client.keyspace('default').set('m/right', 1));
  await world.pass(5_000);
  const { old, other } = await world.replaceLeaderUnnoticed();
  await world.settle(other.cluster.split('default', 'm/p'));
  expect([...old.node!.ranges.values()].every(({ isLeader }) => isLeader)).toBe(true);
  // The others cannot merge without the old leader, which finds nothing to do.
  const merging = world.client.cluster.merge('default', 'm/p', { deadlineMs: 1000 });
  await expect(world.settle(merging)).rejects.toThrow(/HF_/);
});

it('a merge is refused with the name of a node that is down, and succeeds after its return', async () => {
  const world = new SimulatedCluster().startAll();
  const writer = world.connect(0);
  await world.settle(writer.cluster.split('default', 'm/n'));
  world.kill(world.servers[2], 'kill');
  // Within the default deadline of the gateway.
  const merging = writer.cluster.merge('default', 'm/n', { deadlineMs: 5000 });
  await expect(world.settle(merging)).rejects.toMatchObject({
    code: 'HF_CONFLICT',
    outcome: 'not_applied',
    message: expect.stringContaining('node 3 is not reachable') as string,
  });
  world.start(world.servers[2]);
  await world.pass(2_000);
  await world.settle(writer.cluster.merge('default', 'm/n'));
  await checkFinalState(world);
});

it('a merge is given up when a node does not respond, and both ranges accept writes again', async () => {
  const world = new SimulatedCluster().startAll();
  const writer = world.connect(0);
  const texts = writer.keyspace<string>('default');
  await world.settle(writer.cluster.split('default', 'm/n'));
  await world.settle(texts.set('m/right', 'before'));
  const follower = world.servers.find(({ node }) =>
    [...node!.ranges.values()].every((one) => !one.isLeader),
  )!;
  follower.machine.process!.pause();
  await expect(world.settle(writer.cluster.merge('default', 'm/n'))).rejects.toThrow('HF_CONFLICT');
  await world.settle(texts.set('m/right', 'after'));
  follower.machine.process!.resume();
  await world.pass(2_000);
  await world.settle(writer.cluster.merge('default', 'm/n'));
  expect(await world.settle(texts.get('m/right'))).toMatchObject({ value: 'after' });
  await checkFinalState(world);
});

it('a node that has missed a merge catches up without reporting damaged data', async () => {
  const world = new SimulatedCluster().startAll();
  const writer = world.connect(0);
  await world.settle(writer.cluster.split('default', 'm/n'));
  await world.pass(1000);
  const { range } = leaderFrom(world, 'm/n');
  const { ranges } = world.servers.find(({ node }) =>
    [...node!.ranges.values()].every((one) => !one.isLeader),
  )!.node!;
  const right = ranges.get(range)!;
  const left = ranges.findLeftNeighbor(right)!;
  const merging = writer.cluster.merge('default', 'm/n');
  // The follower does not reach the end of the right range, so it needs a snapshot of the left one.
  right.applier.hold(true);
  await world.settle(merging);
  await world.scheduler.runUntil(world.scheduler.nowUs + 10_000_000, () => left.applier.isStuck);
  expect(left.applier.isStuck).toBe(true);
  await world.pass(10_000);
  expect([left.applier.isStuck, ranges.get(range)]).toEqual([false, undefined]);
  expect(world.coverage.count('damaged table repaired')).toBe(0);
  await checkFinalState(world);
});

it('a frozen range responds to a read only after the end of its merge', async () => {
  const world = new SimulatedCluster().startAll();
  const { scheduler } = world;
  const writer = world.connect(0);
  const texts = writer.keyspace<string>('default');
  await world.settle(writer.cluster.split('default', 'm/n'));
  await world.settle(texts.set('m/right', 'before'));
  const { server, node, range } = leaderFrom(world, 'm/n');
  const isFrozen = (): boolean => node.ranges.get(range)?.descriptor.frozen !== undefined;
  // The merge waits for this node.
  const late = world.servers.find((other) => other !== server)!;
  world.network.link(server.machine.host, late.machine.host).clogMs = 200;
  const merging = writer.cluster.merge('default', 'm/n');
  await scheduler.runUntil(scheduler.nowUs + 5_000_000, isFrozen);
  expect(isFrozen()).toBe(true);
  expect(await world.settle(texts.get('m/right'))).toMatchObject({ value: 'before' });
  expect(isFrozen()).toBe(false);
  await world.settle(merging);
});

it('a transaction is applied completely, although its leader does not know of the merge yet', async () => {
  const world = new SimulatedCluster({ settings: { leaders: 'spread' } }).startAll();
  const writer = world.connect(0);
  const numbers = writer.keyspace<number>('default');
  // The last one is in a range with another leader, which decides.
  const keys = ['m/a', 'm/z', 'z'];
  let written = 0;
  for (let round = 0; round < 3; round++) {
    await world.settle(writer.cluster.split('default', 'm/n'));
    let isMerged = false;
    const merging = writer.cluster.merge('default', 'm/n').then(() => (isMerged = true));
    for (let later = 0; later < 8; later += Number(isMerged)) {
      const value = ++written;
      const transaction = keys.reduce((all, key) => all.set(key, value), numbers.atomic());
      await world.settle(transaction.commit());
      const found = await world.settle(Promise.all(keys.map((key) => numbers.get(key))));
      expect(found.map((entry) => entry?.value)).toEqual(keys.map(() => value));
    }
    await world.settle(merging);
  }
  await checkFinalState(world);
});
