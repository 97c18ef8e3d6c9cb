// What Auth.js does for a sign-up, a sign-in by link, a session and the deletion of the account.
import assert from 'node:assert/strict';
import { DynamoDBAdapter } from '@auth/dynamodb-adapter';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';

const dynamo = new DynamoDB();
const toKey = (hash, range) => [
  { AttributeName: hash, KeyType: 'HASH' },
  { AttributeName: range, KeyType: 'RANGE' },
];
await dynamo.createTable({
  TableName: 'next-auth',
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: toKey('pk', 'sk'),
  AttributeDefinitions: ['pk', 'sk', 'GSI1PK', 'GSI1SK'].map((AttributeName) => ({
    AttributeName,
    AttributeType: 'S',
  })),
  GlobalSecondaryIndexes: [
    { IndexName: 'GSI1', KeySchema: toKey('GSI1PK', 'GSI1SK'), Projection: { ProjectionType: 'ALL' } },
  ],
});
const adapter = DynamoDBAdapter(
  DynamoDBDocument.from(dynamo, { marshallOptions: { removeUndefinedValues: true } }),
);
const expires = new Date(Date.now() + 3_600_000);

const { id } = await adapter.createUser({ email: 'ada@example.com', emailVerified: null });
const account = { provider: 'example', providerAccountId: '42' };
await adapter.linkAccount({ ...account, userId: id, type: 'oauth' });
await adapter.updateUser({ id, email: 'lovelace@example.com', name: 'Ada' });
assert.equal((await adapter.getUserByAccount(account)).name, 'Ada');
const link = { identifier: 'ada@example.com', token: 'once' };
await adapter.createVerificationToken({ ...link, expires });
assert.equal((await adapter.useVerificationToken(link)).token, 'once');
assert.equal(await adapter.useVerificationToken(link), null);
await adapter.createSession({ sessionToken: 'session', userId: id, expires });
assert.equal((await adapter.getSessionAndUser('session')).user.id, id);
await adapter.deleteUser(id);
assert.equal(await adapter.getSessionAndUser('session'), null);
