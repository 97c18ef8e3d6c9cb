import { ALL_RIGHTS } from '@holdfast/dynamodb';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, expect, it } from 'vitest';
import { Tables, toKeySchema } from '../../testing/tables.ts';

const world = new SimulatedCluster({ nodes: 1 }).startAll();
const tables = new Tables(world, world.connect(0));
const IndexName = 'wide';
const TYPES: Readonly<Record<string, string>> = {
  a: 'S',
  b: 'N',
  c: 'B',
  d: 'S',
  e: 'N',
  f: 'B',
  g: 'S',
  h: 'N',
};
const NAMES = Object.keys(TYPES);
/** The lower and the higher value. As texts, those of `N` and `B` have the opposite order. */
const VALUES: Readonly<Record<string, readonly string[]>> = {
  S: ['x', 'xy'],
  N: ['9', '10'],
  B: ['AA==', '/w=='],
};
/** Each digit of an id chooses the value of one attribute, so the index has the order of the ids. */
const IDS = Array.from({ length: 256 }, (_, i) => i.toString(2).padStart(8, '0'));
const PARTITION = 'a = :a0 AND b = :b1 AND c = :c0 AND d = :d1';

const toValue = (name: string, digit: string): object => ({
  [TYPES[name]]: VALUES[TYPES[name]][Number(digit)],
});
const toItem = (id: string): object => ({
  id: { S: id },
  ...Object.fromEntries(Array.from(id, (digit, i) => [NAMES[i], toValue(NAMES[i], digit)])),
});
const toQuery = (text: string): object => ({
  IndexName,
  KeyConditionExpression: text,
  ExpressionAttributeValues: Object.fromEntries(
    [...text.matchAll(/:(\w)(\d)/g)].map(([all, name, digit]) => [all, toValue(name, digit)]),
  ),
});
const toElements = (kinds: string): readonly object[] =>
  Array.from(kinds, (kind, i) => ({ AttributeName: NAMES[i], KeyType: kind === 'H' ? 'HASH' : 'RANGE' }));
const create = (kinds: string, member = 'GlobalSecondaryIndexes') =>
  tables.create(
    { id: 'S', ...TYPES },
    {
      KeySchema: toKeySchema('id'),
      [member]: [{ IndexName, KeySchema: toElements(kinds), Projection: { ProjectionType: 'KEYS_ONLY' } }],
    },
  );
const readIds = async (operation: 'Query' | 'Scan', input: object) =>
  (await tables.readAll(operation, input)).map(({ id }) => id['S']);

beforeAll(async () => {
  await create('HHHHRRRR');
  // The further item lacks the last attribute, and so is not in the index.
  await world.settle(
    Promise.all([...IDS, '0101000'].map((id) => tables.begin('PutItem', { Item: toItem(id) }))),
  );
  await world.pass(15_000);
});

it.each([
  ['', /^0101/],
  [' AND e = :e1', /^01011/],
  [' AND e < :e1', /^01010/],
  [' AND f BETWEEN :f0 AND :f1 AND e = :e0', /^01010/],
  [' AND e = :e0 AND f = :f1 AND begins_with(g, :g1)', /^0101011/],
  [' AND e = :e0 AND f = :f0 AND g = :g0 AND h = :h1', /^01010001/],
])('pages through a partition of four attributes%s, in both directions', async (text, pattern) => {
  const query = { ...toQuery(PARTITION + text), Limit: 3 };
  const expected = IDS.filter((id) => pattern.test(id));
  expect(await readIds('Query', query)).toEqual(expected);
  expect(await readIds('Query', { ...query, ScanIndexForward: false })).toEqual(expected.toReversed());
});

it('describes and scans the index, and reads few rows for a query', async () => {
  expect((await tables.send('DescribeTable')).Table).toMatchObject({
    GlobalSecondaryIndexes: [{ KeySchema: toElements('HHHHRRRR') }],
  });
  expect(await readIds('Scan', { IndexName, Limit: 100 })).toEqual(IDS);
  let reads = 0;
  const rights = { ...ALL_RIGHTS, spend: ({ rows = 0 }) => void (reads += rows) };
  const input = { TableName: 'items', ...toQuery(`${PARTITION} AND e = :e1`) };
  await world.settle(tables.api.execute('DynamoDB_20120810.Query', input, { rights, region: 'local' }));
  // About 100 of them are a fixed cost of the statement.
  expect(reads).toBeLessThan(150);
});

it.each([
  ['a = :a0 AND b = :b0', 'missed key schema element: c'],
  [`${PARTITION} AND f = :f0`, 'missed key schema element: e'],
  [`${PARTITION} AND e > :e0 AND f = :f0`, 'not supported'],
  [PARTITION.replace('d =', 'd >'), 'not supported'],
])('refuses the condition %s', async (text, message) => {
  await expect(tables.send('Query', toQuery(text))).rejects.toThrow(message);
});

it('refuses other key schemas, and values beyond the size for their key type', async () => {
  for (const kinds of ['HHHHH', 'HRRRRR', 'HRH'])
    await expect(create(kinds)).rejects.toThrow('Invalid KeySchema');
  await expect(create('HRR', 'LocalSecondaryIndexes')).rejects.toThrow('less than or equal to 2');
  const put = (name: string) =>
    tables.send('PutItem', { Item: { id: { S: 'long' }, [name]: { S: 'x'.repeat(2000) } } });
  await put('d');
  await expect(put('g')).rejects.toThrow('size limit of 1024 bytes');
});
