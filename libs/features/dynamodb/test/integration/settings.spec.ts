import { SimulatedCluster } from '@holdfast/sim';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { recordEncryption, recordLogBackup } from '../../testing/protections.ts';
import { Tables, toKeySchema } from '../../testing/tables.ts';

const world = new SimulatedCluster().startAll();
const client = world.connect(0);
const tables = new Tables(world, client);
const describeTable = async (): Promise<object> => (await tables.send('DescribeTable')).Table;
const OnDemandThroughput = { MaxReadRequestUnits: 10, MaxWriteRequestUnits: 20 };
const IndexName = 'by-id';

beforeEach(async () => {
  const index = {
    IndexName,
    KeySchema: toKeySchema('id'),
    Projection: { ProjectionType: 'ALL' },
    OnDemandThroughput,
  };
  await tables.create(
    { id: 'S' },
    { OnDemandThroughput, GlobalSecondaryIndexes: [index], VectorIndexes: [] },
  );
});
afterEach(() => tables.send('DeleteTable'));

it('returns the throughput of a table and its indexes, and changes only the given members', async () => {
  const change = (members: object, ofTable = {}) =>
    tables.send('UpdateTable', {
      ...members,
      ...ofTable,
      GlobalSecondaryIndexUpdates: [{ Update: { IndexName, ...members } }],
    });
  const ofBoth = (members: object): object => ({ ...members, GlobalSecondaryIndexes: [members] });
  const warm = { ReadUnitsPerSecond: 12_000, WriteUnitsPerSecond: 4000, Status: 'ACTIVE' };
  await world.pass(5000);
  expect(await describeTable()).toMatchObject(ofBoth({ OnDemandThroughput, WarmThroughput: warm }));

  await change({
    OnDemandThroughput: { MaxReadRequestUnits: -1 },
    WarmThroughput: { WriteUnitsPerSecond: 5000 },
  });
  expect(await describeTable()).toMatchObject(
    ofBoth({
      OnDemandThroughput: { MaxReadRequestUnits: -1, MaxWriteRequestUnits: 20 },
      WarmThroughput: { ...warm, WriteUnitsPerSecond: 5000 },
    }),
  );

  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 2 };
  await change({ ProvisionedThroughput }, { BillingMode: 'PROVISIONED' });
  await change({ WarmThroughput: { ReadUnitsPerSecond: 13_000 } });
  await expect(change({ OnDemandThroughput })).rejects.toThrow('OnDemandThroughput cannot be specified');
  expect(await describeTable()).toMatchObject(
    ofBoth({
      ProvisionedThroughput,
      OnDemandThroughput: undefined,
      WarmThroughput: { ReadUnitsPerSecond: 13_000, WriteUnitsPerSecond: 5000 },
    }),
  );
});

it.each([
  [{ VectorIndexUpdates: [{}] }, 'VectorIndexUpdates is not supported. Holdfast has no vector search.'],
  [{ OfNextYear: {} }, 'OfNextYear is not supported'],
  [{ SSESpecification: { KMSMasterKeyId: 'alias/own' } }, 'KMSMasterKeyId is not supported'],
])('refuses %j, and changes nothing', async (members, message) => {
  await expect(tables.send('UpdateTable', { ...members, DeletionProtectionEnabled: true })).rejects.toThrow(
    message,
  );
  expect(await describeTable()).toMatchObject({ DeletionProtectionEnabled: false });
});

it('accepts and reports encryption only while every node has it', async () => {
  const request = { SSESpecification: { Enabled: true } };
  await world.settle(recordEncryption(client, 2));
  await expect(tables.send('UpdateTable', request)).rejects.toThrow('HOLDFAST_ENCRYPTION_KEY_FILE');
  await expect(tables.create({ id: 'S' }, { TableName: 'other', ...request })).rejects.toThrow(
    'HOLDFAST_ENCRYPTION_KEY_FILE',
  );
  expect(await tables.send('ListTables')).toEqual({ TableNames: ['items'] });
  await world.settle(recordEncryption(client, 3));
  expect(await describeTable()).toMatchObject({ SSEDescription: undefined });
  await tables.send('UpdateTable', request);
  expect(await describeTable()).toMatchObject({ SSEDescription: { Status: 'ENABLED', SSEType: 'AES256' } });
  await world.settle(recordEncryption(client, 2));
  expect(await describeTable()).toMatchObject({ SSEDescription: undefined });
});

it('accepts and reports point-in-time recovery only while the log backup runs', async () => {
  const request = (PointInTimeRecoveryEnabled: boolean) =>
    tables.send('UpdateContinuousBackups', {
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled, RecoveryPeriodInDays: 7 },
    });
  const toResponse = (PointInTimeRecoveryStatus: string, members = {}): object => ({
    ContinuousBackupsDescription: {
      PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus, ...members },
    },
  });
  await expect(request(true)).rejects.toThrow('HOLDFAST_BACKUP_LOG=true');
  const nowMs = client.world.clock.wallMs();
  await world.settle(recordLogBackup(client, nowMs));
  expect(await request(false)).toMatchObject(toResponse('DISABLED'));
  expect(await request(true)).toMatchObject(
    toResponse('ENABLED', { RecoveryPeriodInDays: 7, LatestRestorableDateTime: nowMs / 1000 }),
  );
  await world.settle(recordLogBackup(client, nowMs - 600_000));
  expect(await tables.send('DescribeContinuousBackups')).toMatchObject(toResponse('DISABLED'));
  await expect(request(true)).rejects.toThrow('HOLDFAST_BACKUP_LOG=true');
});
