import { json } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { RangesCluster } from '@holdfast/sim/testing/ranges-cluster';
import { describe, expect, it } from 'vitest';

type StatementPage = Awaited<ReturnType<DirectClient['statements']['page']>>;

interface Row {
  readonly a: number;
  readonly u: number;
}

const ROWS = 400;
const keyOf = (i: number): string => `k${String(i).padStart(3, '0')}`;
const valueOf = (i: number): number => (i * 37) % ROWS;
const NUMBERS = Array.from({ length: ROWS }, (_, i) => i);
/** The rows with `a < 40`, in key order. */
const MATCHING = NUMBERS.filter((i) => valueOf(i) < 40);

/** Rows with an index on `a`, whose order is unrelated to that of the keys. */
class IndexedCluster extends RangesCluster {
  async load(...bounds: readonly string[]): Promise<this> {
    const rows = this.client.keyspace('default', json<Row>());
    await this.settle(rows.setMany(NUMBERS.map((i) => [keyOf(i), { a: valueOf(i), u: 0 }] as const)));
    await this.settle(this.client.indexes.create('default', 'by_a', ['a']));
    await this.pass(500);
    for (const bound of bounds) await this.settle(this.client.cluster.split('default', bound));
    await this.pass(500);
    return this;
  }

  /** Follows the cursor to the end. `change` runs after the first page, and its cleanup has time to finish. */
  async pages(text: string, change: Change): Promise<readonly StatementPage[]> {
    const pages: StatementPage[] = [];
    let cursor: string | undefined;
    do {
      const page = await this.settle(
        this.client.statements.page({ text, parameters: [], rowsMax: 7, cursor }),
      );
      if (pages.push(page) === 1) {
        await this.settle(change(this));
        await this.pass(4_000);
      }
      ({ cursor } = page);
    } while (cursor !== undefined);
    return pages;
  }

  async count(where: string, revision?: number): Promise<number | undefined> {
    const text = `SELECT COUNT(*) AS n FROM "default" WHERE ${where}`;
    return (await this.settle(this.client.query<{ n: number }>(text, [], { revision }).first()))?.n;
  }
}

type Change = (cluster: IndexedCluster) => Promise<unknown>;

const CHANGES: readonly (readonly [string, Change])[] = [
  ['a split', ({ client }) => client.cluster.split('default', 'k100')],
  ['a merge', ({ client }) => client.cluster.merge('default', 'k300')],
  ['a rebuild of the index', ({ client }) => client.indexes.rebuild('default', 'by_a')],
  ['the deletion of the index', ({ client }) => client.indexes.delete('default', 'by_a')],
];

describe.each(CHANGES)('a cursor survives %s', (_, change) => {
  const keysOf = (pages: readonly StatementPage[]): readonly string[] =>
    pages.flatMap(({ rows }) => rows.map((row) => (JSON.parse(row) as { _key: string })._key));

  it('in an UPDATE, which changes each row once', async () => {
    const cluster = await new IndexedCluster().load('k300');
    const pages = await cluster.pages('UPDATE "default" SET u = u + 1 WHERE a < 40', change);
    expect(pages.reduce((sum, { changes }) => sum + (changes?.changed ?? 0), 0)).toBe(40);
    expect(await cluster.count('u = 1')).toBe(40);
    // A covering index at the revision before the change.
    expect(await cluster.count('a < 40', pages[0].revision)).toBe(40);
  });

  it('in a SELECT without an order', async () => {
    const cluster = await new IndexedCluster().load('k300');
    const pages = await cluster.pages('SELECT _key FROM "default" WHERE a < 40 LIMIT 35', change);
    expect(keysOf(pages)).toEqual(MATCHING.slice(0, 35).map(keyOf));
  });

  it('in a SELECT in the order of the index', async () => {
    const cluster = await new IndexedCluster().load('k300');
    const pages = await cluster.pages('SELECT _key FROM "default" WHERE a < 40 ORDER BY a DESC', change);
    expect(keysOf(pages)).toEqual(MATCHING.toSorted((x, y) => valueOf(y) - valueOf(x)).map(keyOf));
  });
});

it('counts each row once, and verifies each entry once, while a range is split and merged', async () => {
  const cluster = await new IndexedCluster().load('k200', 'k300', 'k350');
  const other = cluster.connect(1);
  let isOver = false;
  const changing = (async () => {
    for (let i = 0; i < 6; i++) {
      await cluster.client.cluster.split('default', 'k100');
      await cluster.client.cluster.merge('default', 'k100');
    }
  })().finally(() => (isOver = true));
  const seen = new Set<number | undefined>();
  const repeat = async (count: () => Promise<number | undefined>): Promise<void> => {
    for (;;) {
      seen.add(await count());
      if (isOver) return;
    }
  };
  const query = cluster.client.query<{ n: number }>('SELECT COUNT(*) AS n FROM "default"');
  const counting = repeat(async () => (await query.first())?.n);
  const verifying = repeat(async () => (await other.indexes.verify('default', 'by_a')).entries);
  await cluster.settle(Promise.all([changing, counting, verifying]), 120_000);
  expect([...seen]).toEqual([ROWS]);
});

it('finishes an UPDATE whose first revision has left the retention window', async () => {
  const simulated = new SimulatedCluster({ settings: { retentionMs: 1_000 } }).startAll();
  const client = simulated.connect(0);
  await simulated.settle(
    client.keyspace('default').setMany(['a', 'b', 'c'].map((key) => [key, { u: 0 }] as const)),
  );
  const request = {
    text: 'UPDATE "default" SET u = u + 1 WHERE TRUE',
    parameters: [],
    rowsMax: 2,
    atomic: false,
  };
  const { cursor } = await simulated.settle(client.statements.page(request));
  expect(cursor).toBeDefined();
  await simulated.pass(2_000);
  expect(await simulated.settle(client.statements.page({ ...request, cursor }))).not.toHaveProperty('cursor');
  expect(await simulated.settle(client.query('SELECT u FROM "default"').all())).toEqual([
    { u: 1 },
    { u: 1 },
    { u: 1 },
  ]);
});

it('continues after keys that begin with the byte FF, and after the longest keys', async () => {
  const simulated = new SimulatedCluster().startAll();
  const client = simulated.connect(0);
  const keys = [
    new Uint8Array(4096).fill(0x61),
    Uint8Array.of(0xff),
    Uint8Array.of(0xff, 1),
    Uint8Array.of(0xff, 2),
  ];
  await simulated.settle(client.keyspace('default').setMany(keys.map((key, n) => [key, { n }] as const)));
  const rows = await simulated.settle(client.query('SELECT n FROM "default"', [], { pageSize: 1 }).all());
  expect(rows).toEqual(keys.map((_, n) => ({ n })));
});
