import { join } from 'node:path';
import { until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { connectSdk, defineTable } from '../../framework/dynamodb-sdk.ts';
import { LaunchedCluster, sharedProcess, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';

const TableName = 'protected';
const ENCRYPTED = { ...defineTable(TableName), SSESpecification: { Enabled: true } };
const RECOVERY = { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } };

it('refuses encryption if the node has no key', async () => {
  const cluster = await sharedProcess();
  const sdk = await connectSdk(cluster.gatewayUrl, cluster.rootKey);
  await expect(sdk.createTable(ENCRYPTED)).rejects.toThrow('HOLDFAST_ENCRYPTION_KEY_FILE');
});

it('accepts encryption and point-in-time recovery once the processes have their settings', async () => {
  await using cluster = await LaunchedCluster.start({
    nodeSettings: { HOLDFAST_ENCRYPTION_KEY: '0123456789abcdef'.repeat(4) },
  });
  const sdk = await connectSdk(cluster.gatewayUrl, cluster.rootKey);
  const { TableDescription } = await until('all nodes have reported their encryption', WAIT_MS_MAX, () =>
    sdk.createTable(ENCRYPTED).catch(() => undefined),
  );
  expect(TableDescription?.SSEDescription?.Status).toBe('ENABLED');

  await expect(sdk.updateContinuousBackups(RECOVERY)).rejects.toThrow('HOLDFAST_BACKUP_LOG=true');
  await cluster.replaceAdmin({
    HOLDFAST_BACKUP_LOG: 'true',
    HOLDFAST_BACKUP_TO: join(cluster.directory, 'backups'),
  });
  const { ContinuousBackupsDescription } = await until('the log backup runs', WAIT_MS_MAX, () =>
    sdk.updateContinuousBackups(RECOVERY).catch(() => undefined),
  );
  expect(ContinuousBackupsDescription?.PointInTimeRecoveryDescription).toMatchObject({
    PointInTimeRecoveryStatus: 'ENABLED',
    RecoveryPeriodInDays: 35,
  });
});
