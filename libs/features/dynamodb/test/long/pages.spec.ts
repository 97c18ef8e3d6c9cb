import { ALL_RIGHTS } from '@holdfast/dynamodb';
import { Prng, randomChance, randomPick } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { type Item, Tables, toKeySchema } from '../../testing/tables.ts';

const LONG = 'x'.repeat(1000);
const bytes = (...values: number[]): string => Buffer.from(values).toString('base64');
/** In ascending order. Some agree in more bytes than an index keeps, and some look like times that have another order. */
const VALUES = {
  S: [
    '\0',
    '2026-01-01T09:00:00-05:00',
    '2026-01-01T10:00:00+02:00',
    '2026-01-01T10:00:00Z',
    'a',
    'a\0',
    'a/b',
    'ab',
    LONG,
    `${LONG}a`,
    `${LONG}b`,
    '\ud7ff',
    '\uffff',
    '😀',
    '\u{10ffff}',
    '\u{10ffff}a',
  ],
  N: [
    `-${'9'.repeat(38)}${'0'.repeat(88)}`,
    '-10',
    '-9.51',
    '-9.5',
    '-1',
    '0',
    `0.${'0'.repeat(129)}1`,
    '1',
    `1.${'0'.repeat(36)}1`,
    '9',
    '10',
    '9007199254740992',
    '9007199254740993',
  ],
  B: [
    bytes(0),
    bytes(0, 0),
    bytes(1),
    bytes(...Array<number>(1000).fill(1), 1),
    bytes(...Array<number>(1000).fill(1), 2),
    bytes(0x7f),
    bytes(0xd0),
    bytes(0xfb),
    bytes(0xff),
    bytes(0xff, 0),
  ],
};
const TESTS: Readonly<Record<string, (rank: number, a: number, b: number) => boolean>> = {
  '#s = :a': (rank, a) => rank === a,
  '#s < :a': (rank, a) => rank < a,
  '#s <= :a': (rank, a) => rank <= a,
  ':a < #s': (rank, a) => rank > a,
  '#s >= :a': (rank, a) => rank >= a,
  '#s BETWEEN :a AND :b': (rank, a, b) => rank >= a && rank <= b,
};

it.each(['S', 'N', 'B'] as const)(
  'pages through a table and its indexes with keys of type %s',
  async (type) => {
    const world = new SimulatedCluster().startAll();
    const client = world.connect(0);
    const tables = new Tables(world, client);
    const random = new Prng(1);
    const values = VALUES[type];
    const partitions = [values[0], values[4], values[8]];
    const index = (IndexName: string, ...key: string[]): object => ({
      IndexName,
      KeySchema: toKeySchema(...key),
      Projection: { ProjectionType: 'ALL' },
    });
    await tables.create(
      { pk: type, sk: type, 'g"1': type, value: type },
      {
        LocalSecondaryIndexes: [index('local', 'pk', 'value')],
        GlobalSecondaryIndexes: [index('global', 'g"1', 'value')],
      },
    );
    const items: Item[] = [];
    for (const pk of partitions) {
      for (const sk of values) {
        const optional = Object.entries({
          'g"1': randomPick(random, partitions),
          value: randomPick(random, values),
        }).filter(() => randomChance(random, 0.85));
        items.push(
          Object.fromEntries(
            [...Object.entries({ pk, sk }), ...optional].map(([name, content]) => [
              name,
              { [type]: content },
            ]),
          ),
        );
      }
    }
    await world.settle(Promise.all(items.map((Item) => tables.begin('PutItem', { Item }))));
    const keys = await world.settle(Array.fromAsync(client.keyspace('items').scan({})));
    for (const at of [5, 20]) await world.settle(client.cluster.split('items', keys[at].key!));
    const rank = (item: Item, name: string): number => values.indexOf(item[name]?.[type] as string);
    const identify = (found: readonly Item[]): string[] =>
      found.map((item) => `${rank(item, 'pk')} ${rank(item, 'sk')}`).sort();
    const toBytes = (content: unknown): string =>
      Buffer.from(content as string, type === 'B' ? 'base64' : 'utf8').toString('hex');

    for (const [IndexName, partition, sort] of [
      [undefined, 'pk', 'sk'],
      ['local', 'pk', 'value'],
      ['global', 'g"1', 'value'],
    ] as const) {
      const members = items.filter((item) => partition in item && sort in item);
      const segments: Item[] = [];
      for (const Segment of [0, 1, 2])
        segments.push(...(await tables.readAll('Scan', { IndexName, Segment, TotalSegments: 3, Limit: 2 })));
      expect(identify(segments)).toEqual(identify(members));

      for (let i = 0; i < 40; i++) {
        const [a, b] = [0, 1].map(() => values.indexOf(randomPick(random, values))).sort((x, y) => x - y);
        const text = randomPick(random, [
          ...Object.keys(TESTS),
          ...(type === 'N' ? [] : ['begins_with(#s, :a)', 'begins_with(#s, :a)']),
        ]);
        const wanted = randomPick(random, partitions);
        const isForward = randomChance(random, 0.5);
        const found = await tables.readAll('Query', {
          IndexName,
          KeyConditionExpression: `#p = :p AND ${text}`,
          ExpressionAttributeNames: { '#p': partition, '#s': sort },
          ExpressionAttributeValues: {
            ':p': { [type]: wanted },
            ':a': { [type]: values[a] },
            ...(text.includes(':b') && { ':b': { [type]: values[b] } }),
          },
          ScanIndexForward: isForward,
          Limit: randomPick(random, [1, 3, undefined]),
        });
        const matches = (item: Item): boolean =>
          TESTS[text]?.(rank(item, sort), a, b) ?? toBytes(item[sort][type]).startsWith(toBytes(values[a]));
        expect(identify(found), `${IndexName} ${text} ${a} ${b}`).toEqual(
          identify(members.filter((item) => item[partition][type] === wanted && matches(item))),
        );
        const ranks = found.map((item) => rank(item, sort));
        expect(ranks).toEqual(ranks.toSorted((x, y) => (isForward ? x - y : y - x)));
      }
    }
  },
);

it('reads few rows for a page in the middle of a large index', async () => {
  const world = new SimulatedCluster().startAll();
  const client = world.connect(0);
  const tables = new Tables(world, client);
  const GlobalSecondaryIndexes = [['state'], ['state', 'due']].map((key) => ({
    IndexName: key.join('-'),
    KeySchema: toKeySchema(...key),
    Projection: { ProjectionType: 'KEYS_ONLY' },
  }));
  await tables.create(
    { id: 'S', state: 'S', due: 'S' },
    { KeySchema: toKeySchema('id'), GlobalSecondaryIndexes },
  );
  const documents = Array.from(
    { length: 3000 },
    (_, i) => [`k${1000 + i}`, { id: `k${1000 + i}`, state: 'open', due: '2026-01-01T10:00:00Z' }] as const,
  );
  await world.settle(client.keyspace('items').setMany(documents));
  await world.pass(15_000);
  let reads = 0;
  const spend = ({ rows = 0 }): void => void (reads += rows);
  const options = { rights: { ...ALL_RIGHTS, spend }, region: 'local' };
  const start = { id: { S: 'k2500' }, state: { S: 'open' } };
  const query = {
    KeyConditionExpression: '#s = :s',
    ExpressionAttributeNames: { '#s': 'state' },
    ExpressionAttributeValues: { ':s': start.state },
  };
  for (const [IndexName, ExclusiveStartKey] of [
    ['state', start],
    ['state-due', { ...start, due: { S: '2026-01-01T10:00:00Z' } }],
  ] as const) {
    for (const [operation, input] of [
      ['Scan', {}],
      ['Query', query],
      ['Query', { ...query, ScanIndexForward: false }],
    ] as const) {
      reads = 0;
      const request = { TableName: 'items', IndexName, ExclusiveStartKey, Limit: 10, ...input };
      expect(
        await world.settle(tables.api.execute(`DynamoDB_20120810.${operation}`, request, options)),
      ).toMatchObject({ Count: 10 });
      expect(reads, JSON.stringify(request)).toBeLessThan(200);
    }
  }
});
