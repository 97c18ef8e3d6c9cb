import { json, type Operation, type OpResult, sql } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import { collect, keysOf, RangesCluster, SHORT_LOG } from '../../testing/ranges-cluster.ts';
import { checkFinalState } from '../../src/cluster/final-state.ts';

let calm: RangesCluster;
let client: DirectClient;

beforeAll(async () => {
  calm = new RangesCluster();
  ({ client } = calm);
  await calm.within(client.ready());
});

afterAll(() => checkFinalState(calm.cluster));

it('both halves of a range serve at once, to clients with the old map as well', async () => {
  const keys = keysOf('serve');
  const other = calm.connect(1);
  const [numbers, sameNumbers] = [client, other].map((one) => one.keyspace<number>('default'));
  await calm.within(numbers.setMany(keys.map((key, i) => [key, i] as const)));
  await calm.within(sameNumbers.get(keys[0]));
  const before = calm.ranges;
  const sinceMs = calm.scheduler.nowMs;
  await calm.within(client.cluster.split('default', keys[20]));
  // Again: nothing is left to do.
  await calm.within(client.cluster.split('default', keys[20]));
  for (const [i, key] of keys.entries()) {
    expect(await calm.within(sameNumbers.get(key))).toMatchObject({ value: i });
    await calm.within(sameNumbers.set(key, i + 100));
  }
  expect(calm.scheduler.nowMs - sinceMs).toBeLessThan(1000);
  await calm.pass(100);
  expect(calm.ranges).toEqual(before.map((count) => count + 1));
  for (const reverse of [false, true]) {
    const rows = await calm.within(collect(numbers.scan({ prefix: 'm/serve/', reverse })));
    const values = rows.map(({ value }) => value);
    expect(reverse ? values.toReversed() : values).toEqual(keys.map((_, i) => i + 100));
  }
});

it('a client with the old map misses nothing in a scan that begins at the end', async () => {
  const keys = keysOf('reverse');
  const other = calm.connect(2).keyspace<number>('default');
  await calm.within(other.setMany(keys.map((key, i) => [key, i] as const)));
  await calm.within(client.cluster.split('default', keys[10]));
  const rows = await calm.within(collect(other.scan({ prefix: 'm/reverse/', reverse: true })));
  expect(rows).toHaveLength(keys.length);
});

it('a repeated write is recognized in the half to which its key belongs now', async () => {
  const keys = keysOf('once');
  const numbers = client.keyspace<number>('default');
  const add = (key: string): Promise<{ readonly value: number }> =>
    calm.within(numbers.increment(key, 1, { idempotencyKey: `add ${key}` }));
  for (const key of keys) await add(key);
  await calm.within(client.cluster.split('default', keys[30]));
  for (const key of keys) expect(await add(key)).toMatchObject({ value: 1 });
});

it.each([
  ['an interval', 'm/delete/', 'm/delete/~'],
  ['the rest of the keyspace', 'z/delete/', ''],
])('a repeated deletion of %s deletes nothing that was written since', async (_, prefix, end) => {
  const keys = Array.from({ length: 20 }, (__, i) => `${prefix}${i + 10}`);
  const numbers = client.keyspace<number>('default');
  const fill = (): Promise<unknown> => calm.within(numbers.setMany(keys.map((key, i) => [key, i] as const)));
  // In parts, as the gateway does it.
  const remove = async (): Promise<void> => {
    let key: Uint8Array | undefined = utf8(prefix);
    for (let part = 0; key !== undefined; part++) {
      const idempotencyKey = utf8(`delete ${prefix}#${part}`);
      const step: Operation = { kind: OpKind.deleteRange, keyspace: 'default', key, endKey: utf8(end) };
      const { resumeKey }: OpResult = await calm.within(client.execute({ ...step, idempotencyKey }));
      key = resumeKey && Uint8Array.from(resumeKey);
    }
  };
  await fill();
  await remove();
  await calm.within(client.cluster.split('default', keys[10]));
  await fill();
  await remove();
  expect(await calm.within(collect(numbers.scan({ prefix })))).toHaveLength(keys.length);
});

it('a client with the old map finds the record of a write in a new range', async () => {
  const keys = keysOf('lookup');
  const other = calm.connect(3);
  await calm.within(other.ready());
  await calm.within(client.cluster.split('default', keys[30]));
  await calm.within(
    client.keyspace<number>('default').set(keys[35], 1, { idempotencyKey: 'after the split' }),
  );
  expect(await calm.within(other.operation('after the split'))).toBeDefined();
  expect(await calm.within(other.operation('never used'))).toBeUndefined();
});

it('values of both halves expire, and watches continue in both', async () => {
  const keys = keysOf('expire');
  await calm.expireDuring(keys, () => client.cluster.split('default', keys[15]));
});

it('the right half gets a leader with the vote of a node that has only a snapshot of the left one', async () => {
  const world = new CalmCluster({ settings: SHORT_LOG }).start();
  const { cluster } = world;
  const [first, , third] = cluster.servers;
  const writer = world.connect(0);
  const texts = writer.keyspace<string>('default');
  await world.within(texts.set('m/right', 'before'));
  await world.pass(1_000);
  cluster.kill(third, 'power');
  await world.within(writer.cluster.split('default', 'm/n'));
  for (let i = 0; i < 60; i++) await world.within(texts.set(`m/left/${i}`, 'x'.repeat(1024)));
  await world.pass(2_000);
  cluster.kill(first, 'power');
  cluster.start(third);
  await world.pass(5_000);
  await world.within(texts.set('m/left', 'after'));
  await world.within(texts.set('m/right', 'after'));
  cluster.start(first);
  await world.pass(2_000);
  expect(await world.within(texts.get('m/right'))).toMatchObject({ value: 'after' });
  await checkFinalState(cluster);
});

it('indexes of both halves are complete at once', async () => {
  const keys = keysOf('index');
  const rows = client.keyspace('default', json<{ readonly n: number }>());
  for (const [i, key] of keys.entries()) await calm.within(rows.set(key, { n: i % 4 }));
  await calm.within(client.indexes.create('default', 'by_n', ['n']));
  await calm.pass(2_000);
  await calm.within(client.cluster.split('default', keys[22]));
  const found = await calm.within(client.query(sql`SELECT key FROM "default" WHERE n = ${3}`).all());
  expect(found).toHaveLength(10);
  await calm.within(rows.set(keys[39], { n: 7 }));
  await calm.within(rows.set(keys[0], { n: 7 }));
  expect(await calm.within(client.query(sql`SELECT key FROM "default" WHERE n = ${7}`).all())).toHaveLength(
    2,
  );
  const verified = await calm.within(client.indexes.verify('default', 'by_n'));
  // Each row has one entry, also without the field.
  expect(verified).toMatchObject({ missing: [], foreign: [], entries: verified.rows });
  expect(await calm.within(client.indexes.describe('default', 'by_n'))).toMatchObject({
    state: 'ready',
    rows: verified.rows,
  });
});

it('a node starts again and again while a snapshot replaces the damaged range that it had divided', async () => {
  const world = new CalmCluster().start();
  const { cluster, scheduler } = world;
  const server = cluster.servers[2];
  const writer = world.connect(0);
  const numbers = writer.keyspace<number>('default');
  const add = (key: string): Promise<unknown> =>
    world.within(numbers.increment(key, 1, { idempotencyKey: key }));
  for (let i = 0; i < 40; i++) await add(`m/${i}`);
  await world.pass(1_000);
  await world.within(server.node!.tree.flush());
  const before = new Set(Array.from(server.node!.ranges.values(), ({ id }) => id));
  await world.within(writer.cluster.split('default', 'm/2'));
  await add('m/30');
  await world.pass(1_000);
  const right = [...server.node!.ranges.values()].find(({ id }) => !before.has(id))!.id;
  cluster.kill(server, 'power');
  const random = new Prng(1);
  for (let hits = 0; hits < 8;) if (cluster.damage.table(server, random)) hits++;
  const hasLeft = (): boolean =>
    [...(server.node?.ranges.values() ?? [])].some(({ descriptor: { end } }) => keyOf(end) === 'm/2');
  cluster.start(server);
  await scheduler.runUntil(scheduler.nowUs + 20_000_000, hasLeft);
  expect([hasLeft(), server.node?.ranges.get(right)?.descriptor.generation ?? 0]).toEqual([true, 0]);
  cluster.kill(server, 'power');
  cluster.start(server);
  await world.pass(5_000);
  expect(server.out).toBe(false);
  await checkFinalState(cluster);
});

function keyOf(bound: Uint8Array): string {
  return new TextDecoder().decode(bound.subarray(5));
}
