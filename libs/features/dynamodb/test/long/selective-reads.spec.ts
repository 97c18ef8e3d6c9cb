import { text } from '@holdfast/client';
import { ALL_RIGHTS } from '@holdfast/dynamodb';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { type Item, type Output, Tables, toKeySchema } from '../../testing/tables.ts';

function start() {
  const world = new SimulatedCluster().startAll();
  const client = world.connect(0);
  return { world, client, tables: new Tables(world, client) };
}

it.each([undefined, 'inverted'])(
  'a parallel scan of the index %s receives each item about once, while ranges split',
  async (IndexName) => {
    const { world, client, tables } = start();
    const index = {
      IndexName: 'inverted',
      KeySchema: toKeySchema('sk', 'pk'),
      Projection: { ProjectionType: 'ALL' },
    };
    await tables.create({ pk: 'S', sk: 'S' }, { GlobalSecondaryIndexes: [index] });
    const items = Array.from({ length: 400 }, (_, i) => ({
      pk: `é${i % 100}`,
      sk: `s${i}`,
      text: 'x'.repeat(500),
    }));
    await world.settle(
      client.keyspace('items').setMany(items.map((item) => [`${item.pk}/${item.sk}`, item] as const)),
    );
    let bytes = 0;
    const rights = { ...ALL_RIGHTS, hold: (held: number) => void (bytes += held) };
    const scan = async (input: object): Promise<unknown[]> => {
      const found: Item[] = [];
      let ExclusiveStartKey: Item | undefined;
      do {
        const request = { TableName: 'items', IndexName, Limit: 10, ExclusiveStartKey, ...input };
        const page = (await tables.api.execute('DynamoDB_20120810.Scan', request, {
          rights,
          region: 'local',
          invocation: undefined,
        })) as Output;
        found.push(...page.Items);
        ExclusiveStartKey = page.LastEvaluatedKey;
      } while (ExclusiveStartKey !== undefined);
      return found.map((item) => item['sk']['S']);
    };
    const all = await world.settle(scan({}));
    const plainBytes = bytes;
    const found: unknown[] = [];
    for (let Segment = 0; Segment < 16; Segment++) {
      const split = Segment < 9 ? client.cluster.split('items', `é${Segment + 1}`) : undefined;
      found.push(...(await world.settle(Promise.all([scan({ Segment, TotalSegments: 16 }), split])))[0]);
    }
    expect([found.length, new Set(found)]).toEqual([400, new Set(all)]);
    expect(bytes - plainBytes).toBeLessThan(2 * plainBytes);
    expect(await world.settle(scan({ Segment: 0, TotalSegments: 1_000_000 }))).toEqual([]);
  },
);

it.each([
  ['S', 'sk', ['a', 'b', 'b/1', 'c'], ["'a'", "'b'", "'c'"]],
  ['N', 'sk', ['-10', '1.5', '2', '100'], ['-1e1', '1.50', '100']],
  ['B', 'sk."$hex"', ['AA==', 'AQ==', 'AQE=', '/w=='], ["'00'", "'01'", "'ff'"]],
] as const)(
  'statements read only the rows that key attributes of type %s select',
  async (type, sk, values, [a, b, c]) => {
    const { world, client, tables } = start();
    await tables.create({ pk: 'S', sk: type });
    for (const S of ['p', 'p/%', 'q', 'r', 'x'.repeat(300)])
      for (const value of values)
        await tables.send('PutItem', { Item: { pk: { S }, sk: { [type]: value } } });
    const run = (text: string, options = {}) =>
      world.settle(client.statements.page({ text, parameters: [], ...options }));
    /** The most rows that a step of its plan has read. */
    const countRead = async (text: string): Promise<number> => {
      const { plan } = await run(`EXPLAIN ANALYZE ${text}`);
      return Math.max(
        ...Array.from(JSON.stringify(plan).matchAll(/"rows":(\d+)/g), ([, rows]) => Number(rows)),
      );
    };
    const others = (count: number): string => Array.from({ length: count }, (_, i) => `'n${i}'`).join();
    for (const [where, count, isSelective = true] of [
      [`pk = 'p/%' AND ${sk} = ${b}`, 1],
      [`${a} = ${sk} AND pk = '${'x'.repeat(300)}'`, 1],
      ["pk = 'p'", 4],
      [`pk = 'p' AND ${sk} > ${a} AND ${c} > ${sk}`, 2],
      [`pk = 'p' AND ${sk} BETWEEN ${a} AND ${b}`, 2],
      [`pk IN ('p', 'q') AND (${sk} = ${a} OR ${sk} = ${c})`, 4],
      [`(pk, ${sk}) = ('p', ${a}) OR pk = 'q'`, 5],
      [`pk = 'p' AND ${sk} LIKE ${type === 'B' ? "'01%'" : "'b%'"}`, type === 'N' ? 0 : 2, type !== 'N'],
      [`pk = 'p' OR ${sk} = ${a}`, 8, false],
      [`NOT (pk = 'p' AND ${sk} = ${a})`, 19, false],
      [`pk = 'p' AND ${sk} < 1e600`, type === 'N' ? 4 : 0, false],
      ["pk IN ('p', 1, '')", 4, false],
      [`pk IN ('p', ${others(99)})`, 4],
      [`pk IN ('p', ${others(999)})`, 4, false],
      [`pk IN ('p', ${others(999)}) AND ${sk} = ${a}`, 1],
    ] as const) {
      const text = `SELECT pk FROM items WHERE ${where}`;
      expect((await run(text)).rows, where).toHaveLength(count);
      if (isSelective) expect(await countRead(text), where).toBe(count);
    }
    const paged = "SELECT pk FROM items WHERE pk = 'p'";
    const { cursor } = await run(paged, { rowsMax: 3 });
    expect(await run(paged, { cursor })).toMatchObject({ rows: ['{"pk":"p"}'] });
    const where = `pk = 'q' AND ${sk} = ${b}`;
    const join = `SELECT b.pk FROM items a JOIN items b ON b._key = a._key WHERE a.pk = 'q' AND a.${sk} = ${b}`;
    expect([(await run(join)).rows, await countRead(join)]).toEqual([['{"pk":"q"}'], 1]);
    expect(await countRead(`SELECT pk FROM items WHERE pk = (SELECT pk FROM items WHERE ${where})`)).toBe(4);
    await run(`UPDATE items SET n = 1 WHERE ${where}`);
    expect((await run(`DELETE FROM items WHERE ${where} RETURNING n`)).rows).toEqual(['{"n":1}']);
    await run(`DELETE FROM items WHERE pk IN ('p', ${others(999)})`);
    await run(`DELETE FROM items WHERE pk IN ('r', ${others(999)}) AND ${sk} = ${a}`);
    expect((await run('SELECT pk FROM items')).rows).toHaveLength(14);
  },
);

it.each([
  ['items', (n: number) => `{"pk":"k${n}","owner":"o${n % 2}","n":${Math.floor(n / 14)}}`],
  [
    'rows of another protocol',
    (n: number) => `{"pk":"k${n}", "owner":"o${n % 2}","n":${Math.floor(n / 14)}.0}`,
  ],
])('a long page of an index has each of its %s once, at a few reads for each', async (kind, format) => {
  const { world, client, tables } = start();
  const KeySchema = toKeySchema('owner', 'n');
  await tables.create(
    { pk: 'S', owner: 'S', n: 'N' },
    {
      KeySchema: toKeySchema('pk'),
      GlobalSecondaryIndexes: [{ IndexName: 'by_owner', KeySchema, Projection: { ProjectionType: 'ALL' } }],
    },
  );
  const rows = client.keyspace('items', { ...text, contentType: 'application/json' });
  await world.settle(rows.setMany(Array.from({ length: 7000 }, (_, n) => [`k${n}`, format(n)] as const)));
  let reads = 0;
  const rights = { ...ALL_RIGHTS, spend: (spent: { rows?: number }) => void (reads += spent.rows ?? 0) };
  const request = {
    TableName: 'items',
    IndexName: 'by_owner',
    KeyConditionExpression: '#owner = :owner',
    ExpressionAttributeNames: { '#owner': 'owner' },
    ExpressionAttributeValues: { ':owner': { S: 'o0' } },
    ScanIndexForward: false,
  };
  const context = { rights, region: 'local', invocation: undefined };
  const { Items } = (await world.settle(
    tables.api.execute('DynamoDB_20120810.Query', request, context),
  )) as Output;
  expect([Items.length, new Set(Items.map((item) => item['pk']['S'])).size]).toEqual([3500, 3500]);
  const numbers = Items.map((item) => Number(item['n']['N']));
  expect(numbers).toEqual(numbers.toSorted((a, b) => b - a));
  expect(reads).toBeLessThan((kind === 'items' ? 4 : 12) * Items.length);
});
