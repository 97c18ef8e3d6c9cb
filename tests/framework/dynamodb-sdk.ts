import { type CreateTableCommandInput, DynamoDB, type DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { onTestFinished } from 'vitest';
import { command } from './command.ts';

/** What `holdfast dynamodb env` prints for a token. */
async function readVariables(gatewayUrl: string, token: string): Promise<Readonly<Record<string, string>>> {
  const { out } = await command(['dynamodb', 'env', '--json'], {
    HOLDFAST_URL: gatewayUrl,
    HOLDFAST_TOKEN: token,
  });
  return JSON.parse(out) as Record<string, string>;
}

/** The JavaScript SDK with its default settings, for the current test. */
export async function connectSdk(
  gatewayUrl: string,
  token: string,
  config: DynamoDBClientConfig = {},
): Promise<DynamoDB> {
  const variables = await readVariables(gatewayUrl, token);
  const sdk = new DynamoDB({
    endpoint: variables['AWS_ENDPOINT_URL_DYNAMODB'],
    region: variables['AWS_REGION'],
    credentials: {
      accessKeyId: variables['AWS_ACCESS_KEY_ID'],
      secretAccessKey: variables['AWS_SECRET_ACCESS_KEY'],
    },
    ...config,
  });
  onTestFinished(() => sdk.destroy());
  return sdk;
}

/** A table with the partition key `id`. */
export function defineTable(TableName: string): CreateTableCommandInput {
  return {
    TableName,
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    BillingMode: 'PAY_PER_REQUEST',
  };
}
