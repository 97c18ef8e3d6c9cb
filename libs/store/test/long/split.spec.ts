import { json, type Operation, type OpResult, sql } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, utf8 } from '@holdfast/io';
import { checkFinalState, SimulatedCluster } from '@holdfast/sim';
import { collect, keysOf, RangesCluster, SHORT_LOG } from '@holdfast/sim/testing/ranges-cluster';
import { OpKind } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';

let cluster: RangesCluster;
let client: DirectClient;

beforeAll(async () => {
  cluster = new RangesCluster();
  ({ client } = cluster);
  await cluster.settle(client.ready());
});

afterAll(() => checkFinalState(cluster));

it('both halves of a range serve at once, to clients with the old map as well', async () => {
  const keys = keysOf('serve');
  const other = cluster.connect(1);
  const [numbers, sameNumbers] = [client, other].map((one) => one.keyspace<number>('default'));
  await cluster.settle(numbers.setMany(keys.map((key, i) => [key, i] as const)));
  await cluster.settle(sameNumbers.get(keys[0]));
  const before = cluster.ranges;
  const sinceMs = cluster.scheduler.nowMs;
  await cluster.settle(client.cluster.split('default', keys[20]));
  // Again: nothing is left to do.
  await cluster.settle(client.cluster.split('default', keys[20]));
  for (const [i, key] of keys.entries()) {
    expect(await cluster.settle(sameNumbers.get(key))).toMatchObject({ value: i });
    await cluster.settle(sameNumbers.set(key, i + 100));
  }
  expect(cluster.scheduler.nowMs - sinceMs).toBeLessThan(1000);
  await cluster.pass(100);
  expect(cluster.ranges).toEqual(before.map((count) => count + 1));
  for (const reverse of [false, true]) {
    const rows = await cluster.settle(collect(numbers.scan({ prefix: 'm/serve/', reverse })));
    const values = rows.map(({ value }) => value);
    expect(reverse ? values.toReversed() : values).toEqual(keys.map((_, i) => i + 100));
  }
});

it('a client with the old map misses nothing in a scan that begins at the end', async () => {
  const keys = keysOf('reverse');
  const other = cluster.connect(2).keyspace<number>('default');
  await cluster.settle(other.setMany(keys.map((key, i) => [key, i] as const)));
  await cluster.settle(client.cluster.split('default', keys[10]));
  const rows = await cluster.settle(collect(other.scan({ prefix: 'm/reverse/', reverse: true })));
  expect(rows).toHaveLength(keys.length);
});

it('a repeated write is recognized in the half to which its key belongs now', async () => {
  const keys = keysOf('once');
  const numbers = client.keyspace<number>('default');
  const add = (key: string): Promise<{ readonly value: number }> =>
    cluster.settle(numbers.increment(key, 1, { idempotencyKey: `add ${key}` }));
  for (const key of keys) await add(key);
  await cluster.settle(client.cluster.split('default', keys[30]));
  for (const key of keys) expect(await add(key)).toMatchObject({ value: 1 });
});

it.each([
  ['an interval', 'm/delete/', 'm/delete/~'],
  ['the rest of the keyspace', 'z/delete/', ''],
])('a repeated deletion of %s deletes nothing that was written since', async (_, prefix, end) => {
  const keys = Array.from({ length: 20 }, (__, i) => `${prefix}${i + 10}`);
  const numbers = client.keyspace<number>('default');
  const fill = (): Promise<unknown> =>
    cluster.settle(numbers.setMany(keys.map((key, i) => [key, i] as const)));
  // In parts, as the gateway does it.
  const remove = async (): Promise<void> => {
    let key: Uint8Array | undefined = utf8(prefix);
    for (let part = 0; key !== undefined; part++) {
      const idempotencyKey = utf8(`delete ${prefix}#${part}`);
      const step: Operation = { kind: OpKind.deleteRange, keyspace: 'default', key, endKey: utf8(end) };
      const { resumeKey }: OpResult = await cluster.settle(client.execute({ ...step, idempotencyKey }));
      key = resumeKey && Uint8Array.from(resumeKey);
    }
  };
  await fill();
  await remove();
  await cluster.settle(client.cluster.split('default', keys[10]));
  await fill();
  await remove();
  expect(await cluster.settle(collect(numbers.scan({ prefix })))).toHaveLength(keys.length);
});

it('a client with the old map finds the record of a write in a new range', async () => {
  const keys = keysOf('lookup');
  const other = cluster.connect(3);
  await cluster.settle(other.ready());
  await cluster.settle(client.cluster.split('default', keys[30]));
  await cluster.settle(
    client.keyspace<number>('default').set(keys[35], 1, { idempotencyKey: 'after the split' }),
  );
  expect(await cluster.settle(other.operation('after the split'))).toBeDefined();
  expect(await cluster.settle(other.operation('never used'))).toBeUndefined();
});

it('values of both halves expire, and watches continue in both', async () => {
  const keys = keysOf('expire');
  await cluster.expireDuring(keys, () => client.cluster.split('default', keys[15]));
});

it('the right half gets a leader with the vote of a node that has only a snapshot of the left one', async () => {
  const world = new SimulatedCluster({ settings: SHORT_LOG }).startAll();
  const [first, , third] = world.servers;
  const writer = world.connect(0);
  const texts = writer.keyspace<string>('default');
  await world.settle(texts.set('m/right', 'before'));
  await world.pass(1_000);
  world.kill(third, 'power');
  await world.settle(writer.cluster.split('default', 'm/n'));
  for (let i = 0; i < 60; i++) await world.settle(texts.set(`m/left/${i}`, 'x'.repeat(1024)));
  await world.pass(2_000);
  world.kill(first, 'power');
  world.start(third);
  await world.pass(5_000);
  await world.settle(texts.set('m/left', 'after'));
  await world.settle(texts.set('m/right', 'after'));
  world.start(first);
  await world.pass(2_000);
  expect(await world.settle(texts.get('m/right'))).toMatchObject({ value: 'after' });
  await checkFinalState(world);
});

it('indexes of both halves are complete at once', async () => {
  const keys = keysOf('index');
  const rows = client.keyspace('default', json<{ readonly n: number }>());
  for (const [i, key] of keys.entries()) await cluster.settle(rows.set(key, { n: i % 4 }));
  await cluster.settle(client.indexes.create('default', 'by_n', ['n']));
  await cluster.pass(2_000);
  await cluster.settle(client.cluster.split('default', keys[22]));
  const found = await cluster.settle(client.query(sql`SELECT _key FROM "default" WHERE n = ${3}`).all());
  expect(found).toHaveLength(10);
  await cluster.settle(rows.set(keys[39], { n: 7 }));
  await cluster.settle(rows.set(keys[0], { n: 7 }));
  expect(
    await cluster.settle(client.query(sql`SELECT _key FROM "default" WHERE n = ${7}`).all()),
  ).toHaveLength(2);
  const verified = await cluster.settle(client.indexes.verify('default', 'by_n'));
  // Each row has one entry, also without the field.
  expect(verified).toMatchObject({ missing: [], foreign: [], entries: verified.rows });
  expect(await cluster.settle(client.indexes.describe('default', 'by_n'))).toMatchObject({
    state: 'ready',
    rows: verified.rows,
  });
});

it('a node starts again and again while a snapshot replaces the damaged range that it had divided', async () => {
  const world = new SimulatedCluster().startAll();
  const { scheduler } = world;
  const server = world.servers[2];
  const writer = world.connect(0);
  const numbers = writer.keyspace<number>('default');
  const add = (key: string): Promise<unknown> =>
    world.settle(numbers.increment(key, 1, { idempotencyKey: key }));
  for (let i = 0; i < 40; i++) await add(`m/${i}`);
  await world.pass(1_000);
  await world.settle(server.node!.tree.flush());
  const before = new Set(Array.from(server.node!.ranges.values(), ({ id }) => id));
  await world.settle(writer.cluster.split('default', 'm/2'));
  await add('m/30');
  await world.pass(1_000);
  const right = [...server.node!.ranges.values()].find(({ id }) => !before.has(id))!.id;
  world.kill(server, 'power');
  const random = new Prng(1);
  for (let hits = 0; hits < 8;) if (world.damage.table(server, random)) hits++;
  const hasLeft = (): boolean =>
    [...(server.node?.ranges.values() ?? [])].some(({ descriptor: { end } }) => keyOf(end) === 'm/2');
  world.start(server);
  await scheduler.runUntil(scheduler.nowUs + 20_000_000, hasLeft);
  expect([hasLeft(), server.node?.ranges.get(right)?.descriptor.generation ?? 0]).toEqual([true, 0]);
  world.kill(server, 'power');
  world.start(server);
  await world.pass(5_000);
  expect(server.out).toBe(false);
  await checkFinalState(world);
});

function keyOf(bound: Uint8Array): string {
  return new TextDecoder().decode(bound.subarray(5));
}
