import type { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams';
import { until } from '@holdfast/launcher';
import { NodeHttp2Handler } from '@smithy/node-http-handler';
import aws4 from 'aws4';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { sharedProcess, type LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { connectSdk, defineTable } from '../../framework/dynamodb-sdk.ts';

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await sharedProcess();
});

const connectRoot = (config = {}): Promise<DynamoDB> =>
  connectSdk(cluster.gatewayUrl, cluster.rootKey, config);
const findError = (request: Promise<unknown>): Promise<string> =>
  request.then(
    () => 'none',
    ({ name }: Error) => name,
  );

async function createKey(grants: readonly object[], limits = {}): Promise<{ id: string; sdk: DynamoDB }> {
  const { id, key } = await cluster.call<{ id: string; key: string }>(
    cluster.gatewayUrl,
    'POST',
    '/v1/api-keys',
    { tenant: 'acme', grants, limits },
  );
  return { id, sdk: await connectSdk(cluster.gatewayUrl, key, { maxAttempts: 1 }) };
}

it('lets the administrator of a prefix of names create its tables, and hides all others', async () => {
  await (await connectRoot()).createTable(defineTable('secrets'));
  const { sdk } = await createKey([{ role: 'admin', keyspace: 'acme-*' }]);
  await sdk.createTable(defineTable('acme-orders'));
  expect(await findError(sdk.createTable(defineTable('other')))).toBe('AccessDeniedException');
  expect(await findError(sdk.scan({ TableName: 'secrets' }))).toBe('ResourceNotFoundException');
  expect((await sdk.listTables()).TableNames).toEqual(['acme-orders']);
  await sdk.deleteTable({ TableName: 'acme-orders' });
});

it('applies grants for prefixes to partition keys, and changes nothing when one item of a request is denied', async () => {
  const TableName = 'notes';
  const root = await connectRoot();
  await root.createTable(defineTable(TableName));
  const { sdk } = await createKey([{ role: 'write', keyspace: TableName, prefix: 'ada#' }]);
  const [own, foreign] = ['ada#1', 'bob#1'].map((S) => ({ id: { S } }));
  const denied = [
    sdk.getItem({ TableName, Key: foreign }),
    sdk.scan({ TableName }),
    sdk.batchWriteItem({
      RequestItems: { [TableName]: [own, foreign].map((Item) => ({ PutRequest: { Item } })) },
    }),
    sdk.transactWriteItems({
      TransactItems: [
        { Put: { TableName, Item: own } },
        { ConditionCheck: { TableName, Key: foreign, ConditionExpression: 'attribute_not_exists(id)' } },
      ],
    }),
    sdk.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ends' } }),
    sdk.deleteTable({ TableName }),
  ];
  expect(new Set(await Promise.all(denied.map(findError)))).toEqual(new Set(['AccessDeniedException']));
  expect((await root.scan({ TableName })).Count).toBe(0);
  await sdk.putItem({ TableName, Item: own });
  expect(
    (
      await sdk.query({
        TableName,
        KeyConditionExpression: 'id = :id',
        ExpressionAttributeValues: { ':id': own.id },
      })
    ).Count,
  ).toBe(1);
});

it('lets a reader read, and refuses each of its writes', async () => {
  const [TableName, Key] = ['readable', { id: { S: 'a' } }];
  const Item = { ...Key, n: { N: '1' } };
  const root = await connectRoot();
  await root.createTable(defineTable(TableName));
  await root.putItem({ TableName, Item });
  const { sdk } = await createKey([{ role: 'read', keyspace: TableName }]);
  const denied = [
    sdk.putItem({ TableName, Item: Key }),
    sdk.updateItem({ TableName, Key, UpdateExpression: 'REMOVE n' }),
    sdk.deleteItem({ TableName, Key }),
    sdk.batchWriteItem({ RequestItems: { [TableName]: [{ DeleteRequest: { Key } }] } }),
    sdk.transactWriteItems({ TransactItems: [{ Delete: { TableName, Key } }] }),
    sdk.updateTable({ TableName, DeletionProtectionEnabled: true }),
  ];
  expect(new Set(await Promise.all(denied.map(findError)))).toEqual(new Set(['AccessDeniedException']));
  expect((await sdk.getItem({ TableName, Key })).Item).toEqual(Item);
});

it('refuses every change of a table to a writer of its items', async () => {
  const TableName = 'writable';
  const ResourceArn = (await (await connectRoot()).createTable(defineTable(TableName))).TableDescription
    ?.TableArn;
  const { sdk } = await createKey([{ role: 'write', keyspace: '*' }]);
  const denied = [
    sdk.createTable(defineTable('further')),
    sdk.updateTable({ TableName, DeletionProtectionEnabled: true }),
    sdk.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ends' } }),
    sdk.tagResource({ ResourceArn, Tags: [{ Key: 'a', Value: 'b' }] }),
    sdk.untagResource({ ResourceArn, TagKeys: ['a'] }),
    sdk.deleteTable({ TableName }),
  ];
  expect(new Set(await Promise.all(denied.map(findError)))).toEqual(new Set(['AccessDeniedException']));
});

it('shows the records of a stream only to callers who may read the whole table', async () => {
  const TableName = 'followed';
  const root = await connectRoot();
  const { TableDescription } = await root.createTable({
    ...defineTable(TableName),
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  });
  const StreamArn = TableDescription?.LatestStreamArn;
  const connect = async (prefix: string): Promise<DynamoDBStreams> => {
    const { region, credentials } = (await createKey([{ role: 'read', keyspace: TableName, prefix }])).sdk
      .config;
    const streams = new DynamoDBStreams({ endpoint: `${cluster.gatewayUrl}/dynamodb`, region, credentials });
    onTestFinished(() => streams.destroy());
    return streams;
  };
  const [whole, part] = [await connect(''), await connect('ada#')];
  const ShardId = (await part.describeStream({ StreamArn })).StreamDescription?.Shards?.[0].ShardId;
  const start = { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' } as const;
  const { ShardIterator } = await whole.getShardIterator(start);
  await whole.getRecords({ ShardIterator });
  expect(await findError(part.getShardIterator(start))).toBe('AccessDeniedException');
  expect(await findError(part.getRecords({ ShardIterator }))).toBe('AccessDeniedException');
});

it('records who has enabled a stream, and lists it when that key is revoked', async () => {
  const { id, sdk } = await createKey([{ role: 'admin', keyspace: 'owned-*' }]);
  const { TableDescription } = await sdk.createTable({
    ...defineTable('owned-table'),
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  });
  expect(await cluster.call(cluster.gatewayUrl, 'DELETE', `/v1/api-keys/${id}`)).toMatchObject({
    streams: [{ keyspace: 'owned-table', name: TableDescription?.LatestStreamLabel }],
  });
  expect(
    await cluster.call(cluster.gatewayUrl, 'GET', `/v1/audit?action=stream.set&actor=${id}`),
  ).toMatchObject({ records: [{ keyspace: 'owned-table', details: { owner: { id } } }] });
});

it('ends with the API key, and counts against its limits', async () => {
  const { id, sdk } = await createKey([{ role: 'read', keyspace: '*' }], { requestsPerSecond: 1 });
  const errors = await Promise.all(Array.from({ length: 30 }, () => findError(sdk.listTables())));
  expect(errors).toContain('ThrottlingException');
  await cluster.call(cluster.gatewayUrl, 'DELETE', `/v1/api-keys/${id}`);
  expect(await findError(sdk.listTables())).toBe('UnrecognizedClientException');
});

it('lists and revokes one credential with the command line, and records its whole life', async () => {
  const { id: owner, sdk } = await createKey([]);
  const { accessKeyId, secretAccessKey } = await sdk.config.credentials();
  const run = async (...args: string[]): Promise<string> =>
    (await command(args, { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey })).out;
  await sdk.listTables();
  expect(await run('dynamodb', 'credential', 'list')).toMatch(
    new RegExp(`${accessKeyId} +- +${owner} +acme +active`),
  );
  expect(await run('dynamodb', 'credential', 'list', '--json')).not.toContain(secretAccessKey);
  expect(await run('dynamodb', 'credential', 'revoke', accessKeyId)).toBe(`${accessKeyId} revoked\n`);
  expect(await findError(sdk.listTables())).toBe('UnrecognizedClientException');
  for (const filter of [
    'action=dynamodb_credential.create',
    'action=dynamodb_credential.revoke',
    `actor=${accessKeyId}`,
  ])
    await until(`${filter} is recorded`, WAIT_MS_MAX, async () =>
      JSON.stringify(await cluster.call(cluster.gatewayUrl, 'GET', `/v1/audit?${filter}`)).includes(
        accessKeyId,
      ),
    );
});

it('refuses a wrong secret, a foreign id, a changed body and a bearer token', async () => {
  const credentials = await (await connectRoot()).config.credentials();
  const listWith = async (changes: object): Promise<string> =>
    findError((await connectRoot({ credentials: { ...credentials, ...changes } })).listTables());
  expect(await listWith({ secretAccessKey: 'wrong' })).toBe('InvalidSignatureException');
  expect(await listWith({ accessKeyId: 'HFother' })).toBe('UnrecognizedClientException');
  const changing = await connectRoot();
  changing.middlewareStack.add(
    (next) => (args) => {
      Object.assign(args.request as object, { body: '{"Limit":2}' });
      return next(args);
    },
    { step: 'deserialize' },
  );
  expect(await findError(changing.listTables({ Limit: 1 }))).toBe('InvalidSignatureException');
  const headers = {
    authorization: `Bearer ${cluster.rootKey}`,
    'x-amz-target': 'DynamoDB_20120810.ListTables',
  };
  const response = await fetch(`${cluster.gatewayUrl}/dynamodb`, { method: 'POST', headers, body: '{}' });
  expect(await response.json()).toMatchObject({
    __type: expect.stringContaining('IncompleteSignatureException') as string,
  });
});

it('verifies signatures over HTTP/2', async () => {
  const connect = (config = {}): Promise<DynamoDB> =>
    connectRoot({ requestHandler: new NodeHttp2Handler(), ...config });
  const sdk = await connect();
  await sdk.createTable(defineTable('streams'));
  await sdk.putItem({ TableName: 'streams', Item: { id: { S: 'a' }, text: { S: 'x'.repeat(300_000) } } });
  const credentials = await sdk.config.credentials();
  for (const [changes, error] of [
    [{ secretAccessKey: 'wrong' }, 'InvalidSignatureException'],
    [{ accessKeyId: 'other' }, 'UnrecognizedClientException'],
  ] as const)
    expect(
      await findError((await connect({ credentials: { ...credentials, ...changes } })).listTables()),
    ).toBe(error);
});

it.each([1, 2])(
  'serves the API at the root path over HTTP/%i, and names that address as its endpoint',
  async (version) => {
    const connect = (config = {}): Promise<DynamoDB> =>
      connectRoot({
        endpoint: cluster.gatewayUrl,
        ...(version === 2 && { requestHandler: new NodeHttp2Handler() }),
        ...config,
      });
    const sdk = await connect();
    expect((await sdk.describeEndpoints()).Endpoints).toEqual([
      { Address: new URL(cluster.gatewayUrl).host, CachePeriodInMinutes: 1440 },
    ]);
    const credentials = { ...(await sdk.config.credentials()), secretAccessKey: 'wrong' };
    expect(await findError((await connect({ credentials })).listTables())).toBe('InvalidSignatureException');
    expect((await fetch(cluster.gatewayUrl, { method: 'POST' })).status).toBe(404);
  },
);

it('accepts a signature for its host without the port, but not for another host', async () => {
  const credentials = await (await connectRoot()).config.credentials();
  const send = async (host: string): Promise<string> => {
    const request = { method: 'POST', body: '{}' };
    const fields = {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': 'DynamoDB_20120810.ListTables',
    };
    const { headers } = aws4.sign({ ...request, host, service: 'dynamodb', headers: fields }, credentials);
    // `fetch` replaces the signed host by that of the URL.
    return (
      await fetch(cluster.gatewayUrl, { ...request, headers: headers as Record<string, string> })
    ).text();
  };
  expect(await send(new URL(cluster.gatewayUrl).hostname)).toContain('TableNames');
  expect(await send('other')).toContain('InvalidSignatureException');
});

it('lets an SDK with a wrong clock correct it', async () => {
  expect(await findError((await connectRoot({ systemClockOffset: -3_600_000 })).listTables())).toBe('none');
});

it('answers PartiQL with the error for an unknown operation', async () => {
  expect(await findError((await connectRoot()).executeStatement({ Statement: 'SELECT * FROM t' }))).toBe(
    'UnknownOperationException',
  );
});

it('records the creation of a table and a denial in the audit log', async () => {
  const { id, sdk } = await createKey([{ role: 'admin', keyspace: 'audited-*' }]);
  await sdk.createTable(defineTable('audited-table'));
  await findError(sdk.createTable(defineTable('forbidden')));
  await until('both are recorded', WAIT_MS_MAX, async () => {
    const { records } = await cluster.call<{ records: { action: string; outcome: string }[] }>(
      cluster.gatewayUrl,
      'GET',
      `/v1/audit?actor=${id}`,
    );
    return (
      records.some(({ action }) => action === 'keyspace.create') &&
      records.some(({ outcome }) => outcome === 'denied')
    );
  });
});
