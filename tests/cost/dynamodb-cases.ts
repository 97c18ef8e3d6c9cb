import type { Request } from './cases.ts';
import type { Genes } from './genes.ts';
import { characters, fill } from './inputs.ts';

/** The keyspace that the fuzzer deletes after each case. */
const TableName = 'fuzz';
const ITEM_BYTES = 390 * 1024;

function send(operation: string, input: object): Request {
  const headers = { 'x-amz-target': `DynamoDB_20120810.${operation}` };
  return { method: 'POST', path: '/dynamodb', headers, body: JSON.stringify({ TableName, ...input }) };
}

/** A value of up to so many bytes, as DynamoDB counts them. */
function drawValue(genes: Genes, bytesMax: number): object {
  const bytes = genes.size('bytes', bytesMax);
  const many = <T>(each: number, create: (i: number) => T): T[] =>
    Array.from({ length: Math.ceil(bytes / each) }, (_, i) => create(i));
  return genes.pick('shape', [
    () => ({ S: JSON.parse(`"${characters(genes, 'text', bytes)}"`) as string }),
    () => ({ S: '\u0001'.repeat(bytes) }),
    () => ({ L: many(2, () => ({ NULL: true })) }),
    () => ({ L: many(1, () => ({ B: '' })) }),
    () => ({ L: many(3, () => ({ N: '1e125' })) }),
    () => ({ NS: many(5, (i) => `${i}.1`) }),
    () => ({ M: Object.fromEntries(many(8, (i) => [i.toString(36), { M: {} }])) }),
  ] satisfies readonly (() => object)[])();
}

/** Items of the costliest shapes are written, updated, filtered and read in every way. */
export function dynamoDb(genes: Genes): readonly Request[] {
  const count = genes.size('items', 25);
  const a = drawValue(genes.part('a'), ITEM_BYTES);
  const keys = Array.from({ length: count }, (_, i) => ({ id: { S: String(i) } }));
  const items = keys.map((key) => ({ ...key, g: { S: 'g' }, a }));
  const term = genes.pick('term', ['a = :v', 'contains(a, :v)', 'size(a) = :v', '(NOT (a <> :v))']);
  const condition = fill(genes.size('terms', 300), 2500, () => term).join(' OR ');
  const ExpressionAttributeValues = {
    ':v': genes.flag('isSame') ? a : drawValue(genes.part('v'), ITEM_BYTES),
  };
  const action = genes.pick('action', ['a', 'list_append(a, :v)', 'if_not_exists(b, :v)']);
  const UpdateExpression = `SET c = :v, ${fill(genes.size('actions', 200), 3000, (i) => `x${i} = ${action}`).join()}`;
  const update = { TableName, UpdateExpression, ExpressionAttributeValues };
  const read = {
    FilterExpression: `NOT (${condition} OR b = :v)`,
    ExpressionAttributeValues,
    ReturnConsumedCapacity: 'INDEXES',
  };
  const index = {
    IndexName: 'by-g',
    KeySchema: [{ AttributeName: 'g', KeyType: 'HASH' }],
    Projection: { ProjectionType: 'ALL' },
  };
  return [
    send('CreateTable', {
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: ['id', 'g'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
      GlobalSecondaryIndexes: [index],
      BillingMode: 'PAY_PER_REQUEST',
    }),
    send('TransactWriteItems', {
      TransactItems: items.map((Item) => ({ Put: { TableName, Item } })),
      ClientRequestToken: 'token',
    }),
    send('BatchWriteItem', {
      RequestItems: { [TableName]: items.map((Item) => ({ PutRequest: { Item } })) },
    }),
    send('PutItem', { Item: items[0], ReturnValues: 'ALL_OLD', ReturnConsumedCapacity: 'INDEXES' }),
    send('BatchGetItem', { RequestItems: { [TableName]: { Keys: keys } } }),
    send('TransactGetItems', { TransactItems: keys.map((Key) => ({ Get: { TableName, Key } })) }),
    send('Scan', { ...read, IndexName: genes.pick('index', [undefined, index.IndexName]) }),
    send('UpdateItem', { ...update, Key: keys[0], ReturnValues: 'ALL_NEW' }),
    send('TransactWriteItems', {
      TransactItems: keys.slice(0, 4).map((Key) => ({ Update: { ...update, Key } })),
    }),
  ];
}
