import { DynamoDbSigner } from '../../dynamodb-signer.ts';
import { httpRequest } from '../harness/load/http-connection.ts';
import { ROOT_KEY } from '../harness/systems/cluster-id.ts';
import { type Connections, UNIQUE } from './connections.ts';
import {
  type Calls,
  countCallers,
  createRow,
  DOCUMENTS,
  expectCount,
  listWrittenKeys,
  type Row,
  ROWS,
  SMALL,
  toDocumentKey,
  toOwner,
  toRowKey,
} from './features.ts';

const BATCH_ITEMS = 25;

interface Page {
  readonly Count: number;
  readonly LastEvaluatedKey?: object;
}

const toItem = (id: string, { owner, n, note }: Row = SMALL): object => ({
  id: { S: id },
  owner: { S: owner },
  n: { N: String(n) },
  note: { S: note },
});
const toKeySchema = (...names: readonly string[]): object[] =>
  names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' }));
const toDefinitions = (...names: readonly string[]): object[] =>
  names.map((AttributeName) => ({ AttributeName, AttributeType: AttributeName === 'n' ? 'N' : 'S' }));

/** Tables with the same rows as the keyspaces, and requests that are signed once. */
export async function prepareDynamoDb(connections: Connections): Promise<Calls> {
  const signer = await DynamoDbSigner.create(`http://${connections.host}`, ROOT_KEY);
  /** @param name of the input, if the request is repeated */
  const send = <T>(
    caller: number,
    operation: string,
    name: number | string | undefined,
    toInput: () => object,
  ): Promise<T> =>
    connections.send<T>(caller, name === undefined ? undefined : `${operation} ${name}`, () => {
      const body = Buffer.from(JSON.stringify(toInput()));
      const headers = signer.sign({ 'x-amz-target': `DynamoDB_20120810.${operation}` }, body);
      // boto3 does not sign its invocation id either.
      return httpRequest(
        'POST',
        connections.host,
        '/dynamodb',
        { ...headers, 'amz-sdk-invocation-id': UNIQUE },
        body,
      );
    });
  const query = async (caller: number, operation: string, rows: number, input: object): Promise<void> => {
    let [count, start] = [0, undefined as object | undefined];
    do {
      const toInput = (): object => ({
        TableName: 'rows',
        ...input,
        Limit: rows - count,
        ExclusiveStartKey: start,
      });
      const page = await send<Page>(caller, operation, start === undefined ? rows : undefined, toInput);
      [count, start] = [count + page.Count, page.LastEvaluatedKey];
    } while (count < rows && start !== undefined);
    expectCount(count, rows);
  };
  const TableName = 'items';
  const toKey = (bytes: number, caller: number): object => ({
    TableName,
    Key: { id: { S: toDocumentKey(bytes, caller) } },
  });
  const put = (bytes: number, caller: number): Promise<unknown> =>
    send(caller, 'PutItem', bytes, () => ({
      TableName,
      Item: toItem(toDocumentKey(bytes, caller), DOCUMENTS.get(bytes)),
    }));

  const table = { KeySchema: toKeySchema('id'), BillingMode: 'PAY_PER_REQUEST' };
  await send(0, 'CreateTable', undefined, () => ({
    ...table,
    TableName,
    AttributeDefinitions: toDefinitions('id'),
  }));
  await send(0, 'CreateTable', undefined, () => ({
    ...table,
    TableName: 'rows',
    AttributeDefinitions: toDefinitions('id', 'owner', 'n'),
    GlobalSecondaryIndexes: [
      { IndexName: 'by_owner', KeySchema: toKeySchema('owner', 'n'), Projection: { ProjectionType: 'ALL' } },
    ],
  }));
  for (let first = 0; first < ROWS; first += BATCH_ITEMS) {
    const items = Array.from({ length: BATCH_ITEMS }, (_, i) =>
      toItem(toRowKey(first + i), createRow(first + i)),
    );
    const rows = items.map((Item) => ({ PutRequest: { Item } }));
    await send(0, 'BatchWriteItem', undefined, () => ({ RequestItems: { rows } }));
  }
  for (const bytes of DOCUMENTS.keys())
    for (let caller = 0; caller < countCallers('put', bytes); caller++) await put(bytes, caller);

  return {
    get: (bytes, caller) => send(caller, 'GetItem', bytes, () => toKey(bytes, caller)),
    put,
    patch: (bytes, caller) =>
      send(caller, 'UpdateItem', bytes, () => ({
        ...toKey(bytes, caller),
        UpdateExpression: 'ADD n :one',
        ExpressionAttributeValues: { ':one': { N: '1' } },
      })),
    listing: (rows, caller) => query(caller, 'Scan', rows, {}),
    index: (rows, caller) =>
      query(caller, 'Query', rows, {
        IndexName: 'by_owner',
        KeyConditionExpression: '#owner = :owner',
        ExpressionAttributeNames: { '#owner': 'owner' },
        ExpressionAttributeValues: { ':owner': { S: toOwner(caller) } },
        ScanIndexForward: false,
      }),
    transaction: (puts, caller) =>
      send(caller, 'TransactWriteItems', puts, () => ({
        TransactItems: [
          {
            ConditionCheck: {
              TableName,
              Key: { id: { S: `absent-${caller}` } },
              ConditionExpression: 'attribute_not_exists(id)',
            },
          },
          ...listWrittenKeys(puts, caller).map((key) => ({ Put: { TableName, Item: toItem(key) } })),
        ],
      })),
  };
}
