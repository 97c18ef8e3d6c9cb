import { json, sql } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { leaderFrom, type RangeLeader, separate } from '@holdfast/sim/testing/range-leader';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';

interface Row {
  readonly n: number;
  readonly part?: number;
  readonly text?: string;
}

const RANGES = 12;
const keyOf = (i: number): string => `q/${String(i).padStart(3, '0')}`;

/** Two values that are frequent in every other range, and rare in the others. */
const partOf = (i: number): number =>
  Math.floor(i / 10) % 2 === 1 ? (i % 2 === 0 ? 9 : 3) : i % 10 === 0 ? 3 : i;

// The clocks of the nodes differ by more than a request takes.
const cluster = new SimulatedCluster({ settings: { leaders: 'spread' }, skewMsMax: 50 });
let client: DirectClient;

beforeAll(async () => {
  cluster.startAll();
  client = cluster.connect(0);
  const rows = client.keyspace('default', json<Row>());
  await cluster.settle(
    rows.setMany(Array.from({ length: 120 }, (_, i) => [keyOf(i), { n: i, part: partOf(i) }] as const)),
  );
  await cluster.settle(client.indexes.create('default', 'by_n', ['n']));
  await cluster.settle(client.indexes.create('default', 'by_part', ['part']));
  for (let i = 1; i < RANGES; i++) await cluster.settle(client.cluster.split('default', keyOf(10 * i)));
  await cluster.pass(3_000);
});

const find = (n: number): Promise<readonly unknown[]> =>
  cluster.settle(client.query(sql`SELECT _key FROM "default" WHERE n = ${n}`).all());

it('a query by index asks all ranges at the same time, and one request goes to each node', async () => {
  const msOf = async (text: string): Promise<number> => {
    const sinceMs = cluster.scheduler.nowMs;
    for (let n = 0; n < 10; n++) {
      const rows = await cluster.settle(client.query({ text, parameters: [n] }).all());
      expect(rows).toEqual([{ _key: keyOf(n) }]);
    }
    return cluster.scheduler.nowMs - sinceMs;
  };
  const all = `SELECT _key FROM "default" WHERE n = $1`;
  await msOf(all);
  const inOne = await msOf(`${all} AND _key < '${keyOf(10)}'`);
  expect(await msOf(all)).toBeLessThan(1.5 * inOne);
});

it('pages that begin inside a range repeat no row, whichever index the range chooses next', async () => {
  const text = 'SELECT _key FROM "default" WHERE part IN (3, 9)';
  const keys = Array.from({ length: 120 }, (_, i) => i).filter((i) => [3, 9].includes(partOf(i)));
  for (const pageSize of [3, 7]) {
    const found = await cluster.settle(client.query<{ readonly _key: string }>(text, [], { pageSize }).all());
    expect(found.map(({ _key }) => _key).toSorted()).toEqual(keys.map(keyOf));
  }
});

it('finds every row that was written before, whichever clock is ahead', async () => {
  const rows = client.keyspace('default', json<Row>());
  for (let i = 0; i < 120; i += 7) {
    await cluster.settle(rows.set(keyOf(i), { n: 1_000 + i }));
    expect(await find(1_000 + i)).toEqual([{ _key: keyOf(i) }]);
    await cluster.settle(rows.set(keyOf(i), { n: i }));
    expect(await find(1_000 + i)).toEqual([]);
  }
});

it('pages, orders and groups are those of a single range', async () => {
  const over = (text: string): Promise<readonly unknown[]> =>
    cluster.settle(client.query(text, [], { pageSize: 7 }).all());
  const keys = (from: number, to: number): readonly unknown[] =>
    Array.from({ length: to - from }, (_, i) => ({ _key: keyOf(from + i) }));
  expect(await over('SELECT _key FROM "default" WHERE n >= 35 AND n < 95')).toEqual(keys(35, 95));
  expect(await over('SELECT _key FROM "default" WHERE n >= 35 ORDER BY n DESC LIMIT 50')).toEqual(
    keys(70, 120).toReversed(),
  );
  expect(await over('SELECT count(*) AS c FROM "default" WHERE n < 70')).toEqual([{ c: 70 }]);
  expect(
    await over('SELECT _key FROM "default" WHERE text IS NULL ORDER BY _key LIMIT 30 OFFSET 85'),
  ).toEqual(keys(85, 115));
});

it('rows that expire disappear in all ranges at once', async () => {
  const rows = client.keyspace('default', json<Row>());
  for (const i of [5, 55, 115]) await cluster.settle(rows.set(keyOf(i), { n: 7_000 }, { ttlMs: 500 }));
  expect(await find(7_000)).toHaveLength(3);
  await cluster.pass(500);
  expect(await find(7_000)).toEqual([]);
  await cluster.pass(3_000);
  expect(await find(7_000)).toEqual([]);
});

describe('a write that is acknowledged by a leader with a later clock', () => {
  const key = keyOf(105);
  /** Of the range with the key. */
  const leader = (): RangeLeader => leaderFrom(cluster, keyOf(100));

  const write = async (writer: DirectClient, n: number): Promise<void> => {
    await cluster.pass(5);
    const { time } = leader().node;
    time.observe(time.nowMs() + 10);
    await cluster.settle(writer.keyspace('default', json<Row>()).set(key, { n }));
  };

  const select = (where: string): Promise<readonly Row[]> =>
    cluster.settle(client.query<Row>(`SELECT n FROM "default" ${where}`).all());

  it('is shown by statements, scans and counts that begin in another range', async () => {
    const rows = client.keyspace('default', json<Row>());
    const scan = async (): Promise<readonly Row[]> => {
      const found: Row[] = [];
      for await (const { value } of rows.scan({ snapshot: true })) found.push(value);
      return found;
    };
    const first = leaderFrom(cluster, '');
    expect(first.server).not.toBe(leader().server);
    separate(cluster, first.server, leader().server);
    onTestFinished(() => cluster.network.healAll());
    const others = (await cluster.settle(rows.count())) - 1;
    for (let n = 8_000; n < 8_050; n += 10) {
      await write(client, n);
      expect(await select('')).toContainEqual({ n });
      await write(client, n + 1);
      expect(await cluster.settle(scan())).toContainEqual({ n: n + 1 });
      await cluster.settle(rows.delete(key));
      expect(await cluster.settle(rows.count({ snapshot: true }))).toBe(others);
    }
  });

  it('is shown by a query by index although the client does not know that leader', async () => {
    const first = leaderFrom(cluster, '');
    const { node, range, server } = leader();
    const next = cluster.servers.find((one) => one !== server && one !== first.server)!;
    const replica = node.ranges.get(range)!;
    expect(replica.raft.transferLeadership(next.id).ok).toBe(true);
    node.ranges.wake(replica);
    await cluster.pass(20);
    expect(leader().server).toBe(next);
    separate(cluster, server, next);
    onTestFinished(() => cluster.network.healAll());
    await write(cluster.connect(1), 9_000);
    expect(client.topology?.leaders).toContainEqual({ range, leader: server.id });
    expect(await select('WHERE n = 9000')).toEqual([{ n: 9_000 }]);
  });
});
