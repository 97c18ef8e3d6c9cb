import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { expect, it } from 'vitest';
import { SimDisk } from '../../../src/world/sim-disk.ts';
import { BackupCluster } from '../../../testing/backup-cluster.ts';
import { Tables, toKeySchema } from './tables.ts';

const WAIT_MS = 300_000;
const Item = { id: { S: 'a' }, at: { N: '1' }, tag: { B: 'AP8=' } };

async function expectTable(world: BackupCluster, tables: Tables, TableName: string): Promise<void> {
  const query = {
    TableName,
    IndexName: 'by-tag',
    KeyConditionExpression: 'tag = :t',
    ExpressionAttributeValues: { ':t': Item.tag },
  };
  await expect(world.within(world.client.keyspace(TableName).set('k', {}))).rejects.toMatchObject({
    code: 'HF_SCHEMA_VIOLATION',
  });
  expect((await tables.send('Query', query)).Items).toEqual([Item]);
}

it('restores a table in place, under another name, and into another cluster', async () => {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const source = new BackupCluster(1, objects);
  const tables = new Tables(source, source.client);
  const { TableDescription } = await tables.create(
    { id: 'S', at: 'N', tag: 'B' },
    {
      GlobalSecondaryIndexes: [
        { IndexName: 'by-tag', KeySchema: toKeySchema('tag'), Projection: { ProjectionType: 'ALL' } },
      ],
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    },
  );
  await tables.send('PutItem', { Item });
  const { id: backup } = await source.within(createBackup(source.backups), WAIT_MS);
  await tables.send('DeleteItem', { Key: { id: Item.id, at: Item.at } });

  await source.within(
    restoreBackup(source.backups, { backup, part: { keyspace: 'items', to: 'copy' } }),
    WAIT_MS,
  );
  await expectTable(source, tables, 'copy');
  await source.within(
    restoreBackup(source.backups, { backup, part: { keyspace: 'items' }, rollback: true }),
    WAIT_MS,
  );
  await expectTable(source, tables, 'items');
  // The stream lacks the changes of the restore.
  await expect(
    tables.send('DescribeStream', { StreamArn: TableDescription.LatestStreamArn }),
  ).rejects.toThrow('not found');
  await tables.send('UpdateTable', {
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
  });

  const target = new BackupCluster(2, objects);
  await target.within(restoreBackup(target.backups, { backup }), WAIT_MS);
  await expectTable(target, new Tables(target, target.client), 'items');
});
