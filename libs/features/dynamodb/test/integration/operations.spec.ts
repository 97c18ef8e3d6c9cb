import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, expect, it } from 'vitest';
import { type Item, Tables, toKeySchema } from '../../testing/tables.ts';

const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
const tables = new Tables(cluster, cluster.connect(0));
const toKey = (id: string, n = 1): Item => ({ id: { S: id }, n: { N: String(n) } });
const toNumbers = (items: readonly Item[]): number[] => items.map(({ n }) => Number(n['N']));
const read = async (Key: Item): Promise<Item | undefined> => (await tables.send('GetItem', { Key })).Item;

beforeAll(async () => {
  const index = {
    IndexName: 'by-rank',
    KeySchema: toKeySchema('id', 'place'),
    Projection: { ProjectionType: 'KEYS_ONLY' },
  };
  await tables.create({ id: 'S', n: 'N', place: 'N' }, { GlobalSecondaryIndexes: [index] });
  const items = [10, -1, 2, 3].map((n) => ({
    ...toKey('a', n),
    place: { N: String(-n) },
    even: { BOOL: n % 2 === 0 },
  }));
  await tables.send('BatchWriteItem', {
    RequestItems: { items: [...items, toKey('ab')].map((Item) => ({ PutRequest: { Item } })) },
  });
});

it.each([
  ['', {}, [-1, 2, 3, 10]],
  ['', { ScanIndexForward: false }, [10, 3, 2, -1]],
  ['', { IndexName: 'by-rank' }, [10, 3, 2, -1]],
  ['', { IndexName: 'by-rank', ScanIndexForward: false }, [-1, 2, 3, 10]],
  [' AND n < :n', {}, [-1]],
  [' AND n <= :n', {}, [-1, 2]],
  [' AND n > :n', {}, [3, 10]],
  [' AND n >= :n', {}, [2, 3, 10]],
  [' AND n BETWEEN :n AND :n', {}, [2]],
])('pages through the query id = :id%s with %j', async (bound, options, expected) => {
  const items = await tables.readAll('Query', {
    KeyConditionExpression: `id = :id${bound}`,
    ExpressionAttributeValues: { ':id': { S: 'a' }, ...(bound !== '' && { ':n': { N: '2' } }) },
    Limit: 2,
    ...options,
  });
  expect(toNumbers(items)).toEqual(expected);
});

it('applies the limit of a scan before its filter, and returns only projected attributes', async () => {
  const filter = { FilterExpression: 'even = :t', ExpressionAttributeValues: { ':t': { BOOL: true } } };
  const page = await tables.send('Scan', { ...filter, ProjectionExpression: 'n', Limit: 3 });
  expect(page).toEqual({
    Items: [{ n: { N: '2' } }],
    Count: 1,
    ScannedCount: 3,
    LastEvaluatedKey: toKey('a', 3),
  });
  const [entry] = await tables.readAll('Scan', { IndexName: 'by-rank' });
  expect(Object.keys(entry).toSorted()).toEqual(['id', 'n', 'place']);
});

it('writes an item only if its condition holds, and returns the requested values', async () => {
  const Key = toKey('written');
  const create = { Item: Key, ConditionExpression: 'attribute_not_exists(id)' };
  await tables.send('PutItem', create);
  await expect(tables.send('PutItem', create)).rejects.toThrow('The conditional request failed');
  const update = { Key, UpdateExpression: 'ADD hits :n', ExpressionAttributeValues: { ':n': { N: '1' } } };
  const returned = [];
  for (const ReturnValues of ['ALL_NEW', 'ALL_OLD', 'UPDATED_NEW', 'UPDATED_OLD', 'NONE'])
    returned.push((await tables.send('UpdateItem', { ...update, ReturnValues })).Attributes);
  const [one, three] = ['1', '3'].map((N) => ({ hits: { N } }));
  expect(returned).toEqual([{ ...Key, ...one }, { ...Key, ...one }, three, three, undefined]);
  await tables.send('DeleteItem', { Key });
  expect(await read(Key)).toBeUndefined();
});

it('applies all of a transaction or nothing, and reads several items at once', async () => {
  const [TableName, Key] = ['items', toKey('together')];
  const write = (ConditionExpression: string) =>
    tables.send('TransactWriteItems', {
      TransactItems: [
        { Put: { TableName, Item: Key } },
        { ConditionCheck: { TableName, Key: toKey('ab'), ConditionExpression } },
      ],
    });
  await expect(write('attribute_not_exists(id)')).rejects.toThrow('[None, ConditionalCheckFailed]');
  expect(await read(Key)).toBeUndefined();
  await write('attribute_exists(id)');
  const Keys = [toKey('missing'), Key];
  const TransactItems = Keys.map((one) => ({ Get: { TableName, Key: one } }));
  expect((await tables.send('TransactGetItems', { TransactItems })).Responses).toEqual([{}, { Item: Key }]);
  expect((await tables.send('BatchGetItem', { RequestItems: { items: { Keys } } })).Responses).toEqual({
    items: [Key],
  });
});

it('accepts KeyConditions beside every expression but its successor', async () => {
  const query = {
    KeyConditions: { id: { ComparisonOperator: 'EQ', AttributeValueList: [{ S: 'a' }] } },
    FilterExpression: 'even = :t',
    ProjectionExpression: 'n',
    ExpressionAttributeValues: { ':t': { BOOL: true } },
  };
  expect(toNumbers(await tables.readAll('Query', query))).toEqual([2, 10]);
  await expect(tables.send('Query', { ...query, KeyConditionExpression: 'id = :t' })).rejects.toThrow(
    'Can not use both',
  );
});

it('reports write units for a transaction, and read units for its repetition', async () => {
  const TransactItems = [{ Put: { TableName: 'items', Item: toKey('charged') } }];
  const request = { TransactItems, ClientRequestToken: 'charged', ReturnConsumedCapacity: 'TOTAL' };
  for (const kind of ['WriteCapacityUnits', 'ReadCapacityUnits'])
    expect(await tables.send('TransactWriteItems', request)).toEqual({
      ConsumedCapacity: [{ TableName: 'items', CapacityUnits: 2, [kind]: 2 }],
    });
});
