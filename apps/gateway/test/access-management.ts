import {
  type AccessManagement,
  Accounts,
  ApiKeyRing,
  ApiKeyStore,
  DynamoDbCredentials,
  RootKey,
  SystemRecords,
  TemporaryTokens,
  UsageStore,
  WrappedSecrets,
  WrappingKeys,
} from '@holdfast/access';
import type { Clock } from '@holdfast/io';
import { createLogger } from '@holdfast/telemetry';

/** Management of access whose records are in `client`, without limits of its own. */
export function managementOver(
  client: ConstructorParameters<typeof SystemRecords>[0],
  clock: Clock,
  rootKey = new RootKey(),
): AccessManagement {
  const records = new SystemRecords(client);
  const store = new ApiKeyStore(records);
  const ring = new ApiKeyRing(store, clock);
  const tokens = new TemporaryTokens({ records, keys: ring, rootKey, clock });
  const accounts = new Accounts(clock);
  const log = createLogger({ app: 'gateway', level: 'silent' });
  const wrappingKeys = new WrappingKeys('1'.repeat(64));
  const dynamoDbCredentials = new DynamoDbCredentials({
    records,
    wrappingKeys,
    apiKeys: ring,
    rootKey,
    clock,
  });
  const secrets = new WrappedSecrets(wrappingKeys, records, clock);
  return {
    store,
    ring,
    tokens,
    dynamoDbCredentials,
    secrets,
    accounts,
    usage: new UsageStore(records, accounts, 'this', log),
    clock,
  };
}
